"""What 2.0 stored keeps its events, although it relies on defaults that have changed."""

from __future__ import annotations

import runpy
from pathlib import Path

import pytest

import splitbrain as sb
from splitbrain.classroom.live.export import SessionStore
from splitbrain.classroom.live.playgrounds import PLAYGROUNDS
from splitbrain.classroom.live.session import Session
from splitbrain.scenarios.loader import from_bytes, load
from splitbrain.sim.trace.read import read_trace
from tests.compat.support import HERE, LATEST, cli_json, read_json, read_jsonl

pytestmark = [
    pytest.mark.moderate,
    pytest.mark.parametrize("release", [LATEST]),
    pytest.mark.usefixtures("stored"),
]
STORED = HERE / LATEST / "stored"
RUNS = sorted(folder.name for folder in (STORED / "runs").iterdir())
SHRUNK = sorted(test.parent.relative_to(STORED).as_posix() for test in STORED.rglob("test_*.py"))


def events(run: str) -> list[dict]:
    return list(read_trace(f"{run}/trace.jsonl.gz").events)


@pytest.mark.parametrize("run", RUNS)
def test_trace_replays_with_its_events(run: str) -> None:
    assert cli_json(f"replay runs/{run}")["outcome"] in ("same", "same-events")


@pytest.mark.parametrize("run", RUNS)
def test_scenario_of_a_run_repeats_its_events_and_its_verdict(run: str) -> None:
    stored = read_json(f"runs/{run}/result.json")
    result = cli_json(f"run runs/{run}/scenario.yaml --seed {stored['seed']} --out new")
    assert events("new") == events(f"runs/{run}")
    assert result["verdict"] == stored["verdict"]
    assert load("new/scenario.yaml").raw == load(f"runs/{run}/scenario.yaml").raw


@pytest.mark.parametrize("folder", SHRUNK)
def test_regression_test_fails_at_the_stored_time(folder: str, stored, monkeypatch) -> None:
    monkeypatch.syspath_prepend(stored)
    test = runpy.run_path(f"{folder}/test_minimal.py")
    result = sb.run(from_bytes(test["SCENARIO"].encode(), version="2.0.0"), seed=test["SEED"])
    expected = read_json(f"{folder}/explanation.json")["time_us"]
    assert result.verdict.counterexample.time_us == expected


@pytest.mark.slow
@pytest.mark.parametrize("name", ["ballot", "partial-traffic"])
def test_fixed_finds_the_stored_failure_again(name: str) -> None:
    rows = read_jsonl(f"campaigns/{name}/seeds.jsonl")
    first = next(row for row in rows if row["verdict"] == "violated")
    result = cli_json(f"fixed campaigns/{name} --workers 1")
    assert (result["verdict"], result["seed"]) == ("fails", first["seed"])
    assert result["failures"][0]["time_us"] == first["failures"][0]["time_us"]


@pytest.mark.parametrize(
    "name", ["classroom/partial-traffic", "playgrounds/gossip", "playgrounds/raft"]
)
def test_class_resumes_with_its_branches(name: str) -> None:
    folder = Path(name)
    branches = read_json(folder / "branches.json")["branches"]
    expected = {one["name"]: load(folder / one["file"]).raw for one in branches if one["file"]}
    assert expected
    playground = PLAYGROUNDS.get(folder.name)
    session = Session(playground.scenario() if playground else load(f"{folder.name}.yaml"))
    assert SessionStore(folder, warn=pytest.fail).take_up(session)
    assert {one: from_bytes(session.text(one).encode()).raw for one in expected} == expected
