"""What 0.9 stored of a short scenario keeps its events, although ``auto`` now assumes others."""

from __future__ import annotations

import runpy
from pathlib import Path

import pytest

from tests.compat.support import HERE, RELEASE_0_9, cli_json, missing, read_json, read_jsonl
from tests.compat.tools.json_keys import key_paths

pytestmark = [
    pytest.mark.slow,
    pytest.mark.parametrize("release", [RELEASE_0_9]),
    pytest.mark.usefixtures("stored"),
]

RUNS = ["heartbeat", "phi-accrual", "raft", "random-commit", "rumor", "two-phase-commit"]
CAMPAIGN = "campaigns/random-commit"


@pytest.mark.parametrize("run", RUNS)
def test_run_replays_with_its_recorded_events_and_verdict(run):
    replay = cli_json(f"replay runs/{run}")
    assert replay["outcome"] in ("identical", "same-events")
    assert replay["verdict"] == read_json(f"runs/{run}/result.json")["verdict"]


@pytest.mark.parametrize("run", RUNS)
def test_short_scenario_with_the_release_is_completed_as_before(run):
    again = cli_json(f"run {run}.yaml --set release=0.9 --out new")
    stored = read_json(f"runs/{run}/result.json")
    for key in ("assumed", "verdict", "simulated_us"):
        assert again[key] == stored[key], key
    assert cli_json("trace new")["events"] == cli_json(f"trace runs/{run}")["events"]


def test_fixed_finds_the_stored_failure_again():
    rows = read_jsonl(f"{CAMPAIGN}/seeds.jsonl")
    first = next(row for row in rows if row["verdict"] == "violated")
    result = cli_json(f"fixed {CAMPAIGN} --workers 1")
    assert (result["verdict"], result["seed"]) == ("fails", first["seed"])
    now, before = result["failures"][0], first["failures"][0]
    assert (now["kind"], now["time_us"]) == (before["kind"], before["time_us"])


# 0.9 gave this warning too: its shrinker removed a shard that a key of the workload names.
@pytest.mark.filterwarnings("ignore:the key .* is not a shard")
def test_generated_regression_tests_fail_on_their_bug():
    paths = sorted(Path(CAMPAIGN).glob("minimal/*/test_minimal.py"))
    assert paths
    for path in paths:
        names = runpy.run_path(str(path))
        (test,) = (one for name, one in names.items() if name.startswith("test_"))
        with pytest.raises(AssertionError, match="atomic-"):
            test()


def test_json_output_keeps_its_keys(release):
    for command, keys in read_json(HERE / release / "json_keys.json").items():
        assert missing(keys, {*key_paths(cli_json(f"{command} --set release=0.9"))}) == [], command
