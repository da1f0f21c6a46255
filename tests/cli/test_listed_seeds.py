"""A verdict covers all the seeds that a scenario lists or a command counts."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import splitbrain as sb
from splitbrain.scenarios import runner

pytestmark = pytest.mark.moderate

SCENARIO = f"""\
protocol: heartbeat
nodes: 2
checks: ["{__name__}:by_seed"]
duration: 100ms
"""


def by_seed(run):
    """Fail in seeds 3 and 5, and be inconclusive in seed 7."""
    return None if run.seed == 7 else run.seed not in (3, 5)


@pytest.fixture(autouse=True)
def _file(folder):
    Path("seeds.yaml").write_text(SCENARIO)


@pytest.mark.parametrize(
    ("seeds", "seed", "verdict", "exit_code"),
    [
        ("1..6", 3, "violated", 1),
        ("[7, 1, 5]", 5, "violated", 1),
        ("[2, 7, 8]", 7, "unknown", 4),
        ("[2, 1, 4]", 2, "ok", 0),
    ],
)
def test_run_reports_and_stores_the_deciding_seed(splitbrain, seeds, seed, verdict, exit_code):
    Path("seeds.yaml").write_text(f"{SCENARIO}seeds: {seeds}\n")
    done = splitbrain("run", "seeds.yaml", "--out", "run", "--json")
    result = json.loads(done.stdout)
    assert (result["seed"], result["verdict"], done.exit_code) == (seed, verdict, exit_code)
    assert sb.load("run/scenario.yaml").seeds == (seed,)
    run = sb.run("seeds.yaml")
    assert (run.seed, run.verdict.verdict, run.digest) == (seed, verdict, result["digest"])


def test_report_says_why_it_shows_that_seed(splitbrain):
    done = splitbrain("run", "seeds.yaml", "--set", "seeds=1..6", "--no-trace")
    assert "Seed 3 is the first of the 6 seeds that fails" in done.stdout


def test_seed_selects_one(splitbrain):
    assert (
        splitbrain("run", "seeds.yaml", "--set", "seeds=1..6", "--seed", 4, "--json").exit_code == 0
    )
    assert sb.run("seeds.yaml", 4, seeds="1..6").passed


@pytest.mark.parametrize("command", ["run", "sweep --vary nodes=2 --workers 1", "fuzz --workers 1"])
@pytest.mark.parametrize(("count", "exit_code"), [(2, 0), (4, 1)])
def test_bare_number_is_a_count(splitbrain, command, count, exit_code):
    done = splitbrain(*command.split(), "seeds.yaml", "--seeds", count, "--json")
    assert done.exit_code == exit_code


def test_bare_number_in_a_scenario_is_refused_unless_an_earlier_release_stored_it():
    with pytest.raises(sb.ScenarioError, match=r"1\.\.4 for that many seeds, or \[4\]"):
        sb.run("seeds.yaml", seeds=4)
    Path("seeds.yaml").write_text(f'{SCENARIO}seeds: 4\nrelease: "1.3"\n')
    assert sb.load("seeds.yaml").seeds == (4,)


def n1_leads(state):
    return state["n1"].role == "leader"


def test_some_seed_must_reach_each_coverage_condition(splitbrain):
    keys = {"protocol": "raft", "nodes": 3, "duration": "1s", "traffic": "none"}
    keys |= {"checks": ["replicated-log"], "sometimes": {"led": f"{__name__}:n1_leads"}}
    reached = {seed: sb.run(keys, seed, trace=False).situations["led"][0] for seed in range(1, 9)}
    missing = [seed for seed in reached if not reached[seed]][:2]
    reaching = next(seed for seed in reached if reached[seed])

    for seeds, verdict, exit_code in ((missing, "unknown", 4), ([*missing, reaching], "ok", 0)):
        Path("led.yaml").write_text(json.dumps(keys | {"seeds": seeds}))
        assert sb.run("led.yaml").verdict.verdict == verdict
        assert splitbrain("run", "led.yaml", "--json").exit_code == exit_code
        assert splitbrain("run", "led.yaml", "--json", "--seeds", "all").exit_code == exit_code


POOLED = {
    "protocol": "phi-accrual",
    "nodes": 3,
    "parameters": {"sample_every": "500ms"},
    "link": {"loss": "20%"},
    "faults": [{"at": "10s", "crash": "n1"}],
    "checks": [{"strong-completeness": {"bound": "15s"}}],
    "metrics": ["qos-over-seeds"],
    "duration": "30s",
    "seeds": "1..4",
}


def test_metric_over_seeds_does_not_simulate_the_checked_seeds_again(monkeypatch):
    simulated, begin = [], runner.begin

    def record(scenario, seed, **options):
        simulated.append(seed)
        return begin(scenario, seed, **options)

    monkeypatch.setattr(runner, "begin", record)
    run = sb.run(POOLED)
    assert run.passed
    assert simulated == [1, 2, 3, 4, 1]  # the last one has the trace


@pytest.mark.parametrize(
    "changes",
    [
        {},
        {"checks": [f"{__name__}:by_seed"]},
        {"checks": [{"strong-completeness": {"bound": "unknown"}}], "duration": "11s"},
        {"nemesis": "auto", "faults": [], "checks": "auto", "seeds": "1..2"},
    ],
    ids=["passes", "fails", "calm", "drawn"],
)
def test_metric_over_seeds_is_the_same_with_and_without_a_seed(changes):
    run = sb.run(POOLED | changes, trace=False)
    assert run.metrics["qos-over-seeds"]
    assert run.metrics == sb.run(POOLED | changes, run.seed, trace=False).metrics


def has_no_levels_in_seed_2(run):
    kinds = {type(observation).__name__ for _, _, observation, _ in run.observations}
    return run.seed != 2 or "SuspicionLevel" not in kinds


def test_own_check_sees_the_suspicion_levels_of_every_seed():
    run = sb.run(POOLED, checks=[f"{__name__}:has_no_levels_in_seed_2"], trace=False)
    assert (run.seed, run.verdict.verdict) == (2, "violated")
