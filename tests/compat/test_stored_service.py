"""What 1.0 stored keeps its results: suppositions, late transactions and seeds of ``fuzz-*``."""

from __future__ import annotations

import runpy
from pathlib import Path

import pytest

from tests.compat.support import (
    HERE,
    RELEASE_1_0,
    cli_json,
    missing,
    read_json,
    read_jsonl,
    resume,
)
from tests.compat.tools.json_keys import key_paths

pytestmark = [
    pytest.mark.slow,
    pytest.mark.parametrize("release", [RELEASE_1_0]),
    pytest.mark.usefixtures("stored"),
]

RUNS = ["supposition", "late-transactions"]
# These fields of a row follow from its seed's draws and events.
RESULTS = ("seed", "verdict", "drawn", "nemesis", "faults", "delivered", "handled", "states")


def results(rows):
    return [{key: row[key] for key in RESULTS if key in row} for row in rows]


@pytest.mark.parametrize("run", RUNS)
def test_failure_that_only_a_second_run_showed_replays(run):
    replay = cli_json(f"replay runs/{run}")
    assert replay["outcome"] in ("identical", "same-events")
    assert replay["verdict"] == "violated"


@pytest.mark.parametrize("run", RUNS)
def test_scenario_with_the_release_fails_with_the_stored_events(run):
    again = cli_json(f"run {run}.yaml --set release=1.0 --out new")
    stored = read_json(f"runs/{run}/result.json")
    assert (again["verdict"], again["simulated_us"]) == ("violated", stored["simulated_us"])
    assert ("supposition" in again) == (run == "supposition")
    assert cli_json("trace new")["events"] == cli_json(f"trace runs/{run}")["events"]


@pytest.mark.parametrize("campaign", ["supposition", "stopped-raft", "stopped-two-phase-commit"])
def test_fixed_finds_the_stored_failure_again(campaign):
    rows = read_jsonl(f"campaigns/{campaign}/seeds.jsonl")
    first = next(row for row in rows if row["verdict"] == "violated")
    result = cli_json(f"fixed campaigns/{campaign} --workers 1")
    assert (result["verdict"], result["seed"]) == ("fails", first["seed"])
    now, before = result["failures"][0], first["failures"][0]
    assert (now["kind"], now["time_us"]) == (before["kind"], before["time_us"])


def test_regression_test_of_a_supposition_fails_on_its_bug(stored, monkeypatch):
    monkeypatch.syspath_prepend(stored)
    names = runpy.run_path("campaigns/supposition/minimal/recovers/test_minimal.py")
    with pytest.raises(AssertionError, match="recovers"):
        names["test_minimal"]()


@pytest.mark.parametrize(
    ("campaign", "scenario"),
    [
        ("fuzz-raft", "fuzz-raft"),
        ("fuzz-two-phase-commit", "fuzz-two-phase-commit"),
        ("replayed", "replayed.yaml"),
    ],
)
def test_interrupted_campaign_continues_with_the_results_that_the_release_had(campaign, scenario):
    folder = Path("campaigns", campaign)
    rows = read_jsonl(folder / "seeds.jsonl")
    lines = (folder / "seeds.jsonl").read_bytes().splitlines(keepends=True)
    (folder / "seeds.jsonl").write_bytes(b"".join(lines[:2]))
    resumed = resume(f"fuzz {scenario} --seeds 1..{len(rows)} --set release=1.0", folder)
    assert resumed["seeds"]["done"] == len(rows)
    assert results(read_jsonl(folder / "seeds.jsonl")) == results(rows)


def test_json_output_keeps_its_keys(release):
    for command, keys in read_json(HERE / release / "json_keys.json").items():
        assert missing(keys, {*key_paths(cli_json(f"{command} --set release=1.0"))}) == [], command
