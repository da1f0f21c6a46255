"""What 1.2 stored keeps its results: environments, scripted calls and inferred deadlines."""

from __future__ import annotations

import runpy

import pytest

from tests.compat.support import HERE, RELEASE_1_2, cli_json, missing, read_json, read_jsonl
from tests.compat.tools.json_keys import key_paths

pytestmark = [
    pytest.mark.slow,
    pytest.mark.parametrize("release", [RELEASE_1_2]),
    pytest.mark.usefixtures("stored"),
]

RUNS = ["environment", "small-cluster", "scripted", "copied-demo", "overridden-demo", "lossy-auto"]
# These fields of a row follow from its seed's draws and events.
RESULTS = ("seed", "verdict", "drawn", "environment", "faults", "delivered", "handled", "states")


def json_keys(release):
    return read_json(HERE / release / "json_keys.json")


def results(rows):
    return [{key: row[key] for key in RESULTS if key in row} for row in rows]


@pytest.mark.parametrize("run", RUNS)
def test_run_replays_with_its_verdict(run):
    replay = cli_json(f"replay runs/{run}")
    assert replay["outcome"] in ("identical", "same-events")
    assert replay["verdict"] == read_json(f"runs/{run}/result.json")["verdict"]


def test_regression_test_of_a_store_fails_on_its_bug(stored, monkeypatch):
    monkeypatch.syspath_prepend(stored)
    names = runpy.run_path("campaigns/store/minimal/linearizable/test_minimal.py")
    with pytest.raises(AssertionError, match="linearizable"):
        names["test_minimal"]()


def test_fixed_finds_the_failure_of_a_store_again():
    rows = read_jsonl("campaigns/store/seeds.jsonl")
    first = next(row for row in rows if row["verdict"] == "violated")
    result = cli_json("fixed campaigns/store --workers 1")
    assert (result["verdict"], result["seed"]) == ("fails", first["seed"])
    assert not result["scenario_changed"]


@pytest.mark.parametrize(
    ("arguments", "campaign"),
    [("fuzz-gossip --seeds 1..7", "environments"), ("register:Forgetful --seeds 1..2", "store")],
)
def test_campaign_keeps_its_results_and_json_keys(release, arguments, campaign):
    command = f"fuzz {arguments} --workers 1"
    output = cli_json(f"{command} --set release=1.2 --out new")
    assert missing(json_keys(release)[command], {*key_paths(output)}) == []
    stored = read_jsonl(f"campaigns/{campaign}/seeds.jsonl")
    assert results(read_jsonl("new/seeds.jsonl")) == results(stored)


def test_runs_keep_their_json_keys(release):
    for command, keys in json_keys(release).items():
        if command.startswith("run"):
            output = cli_json(f"{command} --set release=1.2")
            assert missing(keys, {*key_paths(output)}) == [], command
