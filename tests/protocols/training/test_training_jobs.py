"""Ring all-reduce and both models of a training job, against hand-computed timelines."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.scenarios.loader import load_scenario
from splitbrain.scenarios.reading.errors import ScenarioError
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.result import RunResult

TWO_SECOND_STEPS = "parameters.compute=1400ms"


def run(name: str, *changes: str, seed: int = 1) -> RunResult:
    return run_scenario(load_scenario(name, changes), seed, trace=False)


def shares(result: RunResult, total: int) -> Any:
    """Scale (goodput, checkpoints, detection, waiting, restart, recomputation) to ``total``."""
    found = result.metrics["training"]
    return [total * share for share in (found["goodput"], *found["lost"].values())]


@pytest.mark.parametrize("ranks", [1, 2, 3, 7])
def test_sums_survive_reordering_and_duplication(ranks: int) -> None:
    link = "link={latency: 1ms..30ms, duplicate: 20%}"
    result = run("all-reduce-straggler", f"nodes={ranks}", "node_parameters={}", link)
    assert result.verdict.verdict == "ok"


def test_straggler_waits_least() -> None:
    found = run("all-reduce-straggler").metrics["collectives"]
    assert found["waits_least"] == "n3"
    # Six hops of 10 ms, and for the others n3's extra 60 ms.
    waits = [rank["wait_us"] for rank in found["ranks"].values()]
    assert waits == pytest.approx([120_000, 120_000, 60_000, 120_000], rel=0.002)


def test_dead_rank_hangs_all_others() -> None:
    assert "n1, n2, n4 hung" in run("beyond-all-reduce-crash").verdict.why


@pytest.mark.parametrize(
    ("failures", "detection", "minutes"),
    [
        # Training starts at 5; checkpoints complete at 21, 37, and so on.
        ({40: [2]}, "heartbeat", [90, 5, 0, 0, 5, 0]),  # only the spare
        ({40: [0]}, "heartbeat", [81, 5, 1, 0, 10, 3]),
        ({40: [0]}, "timeout", [54, 3, 30, 0, 10, 3]),
        ({40: [0, 1]}, "heartbeat", [63, 4, 1, 19, 10, 3]),
        ({2: [0]}, "heartbeat", [87, 5, 1, 0, 7, 0]),
        ({2: [0]}, "timeout", [57, 3, 33, 0, 7, 0]),
        ({90: [0]}, "timeout", [75, 5, 10, 0, 5, 5]),
    ],
)
def test_coarse_timeline(
    failures: dict[int, list[int]], detection: str, minutes: list[int]
) -> None:
    calls = [
        {"at": f"{at}m", "node": "n1", "invoke": "FailMachines", "with": {"machines": machines}}
        for at, machines in failures.items()
    ]
    result = run(
        "training-cluster",
        "parameters={gpus: 16, spares: 1, failure_rate: 0, repair: 20m, heartbeat_timeout: 1m}",
        f"parameters.detection={detection}",
        f"workload={calls}",
        "duration=100m",
    )
    assert shares(result, 100) == pytest.approx(minutes)
    assert result.verdict.verdict == ("ok" if minutes[0] >= 75 else "violated")


@pytest.mark.parametrize(("machine", "verdict"), [(1, "ok"), (9999, "unknown")])
def test_goal_in_percent_holds_only_if_the_incident_took_effect(machine: int, verdict: str) -> None:
    call = {"at": "1h", "node": "n1", "invoke": "FailMachines", "with": {"machines": [machine]}}
    goal = "checks=[training-goodput: {at_least: 50%}]"
    result = run("training-cluster", f"workload={[call]}", goal, "duration=1d")
    assert result.verdict.verdict == verdict


def test_rack_failure_needs_a_rack_of_spares() -> None:
    racks = ("parameters.failure_rate=0", "parameters.repair=5m")
    few, enough = (run("training-cluster", *racks, f"parameters.spares={n}") for n in (3, 4))
    assert shares(few, 1)[3] > 0 == shares(enough, 1)[3]


@pytest.mark.moderate
def test_job_resumes_from_the_last_complete_checkpoint() -> None:
    # w3 dies while saving step 20, from 46 s to 47 s; the other shards are written.
    result = run(
        "training-job", "faults=[{at: 46500ms, crash: w3}]", TWO_SECOND_STEPS, "duration=60s"
    )
    first: dict[int, int] = {}
    for _, _, seen, _ in result.observations:
        if hasattr(seen, "collective"):
            first.setdefault(*seen.collective)
    assert list(first.values()) == [0, 10]
    assert shares(result, 60) == pytest.approx([26, 1, 2.5, 0, 10, 20.5], abs=0.01)


def test_reboot_between_heartbeats_is_detected() -> None:
    result = run("training-job", "faults=[{at: 10200ms, for: 100ms, crash: w2}]", "duration=30s")
    assert shares(result, 30)[2] == pytest.approx(0.1, abs=0.01)


def test_hang_without_a_crash_is_not_goodput() -> None:
    cut = "faults=[{at: 10s, partition: {from: w1, to: w2}}]"
    assert shares(run("training-job", cut, TWO_SECOND_STEPS, "duration=30s"), 30) == pytest.approx(
        [0, 0, 21, 0, 5, 4], abs=0.01
    )


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(1, 13))
def test_job_recovers_from_random_faults(seed: int) -> None:
    nemesis = "nemesis={mode: liveness, stop: 50s}"
    result = run("training-job", "faults=[]", "checks=[all-reduce]", nemesis, seed=seed)
    assert result.verdict.verdict == "ok"
    assert sum(shares(result, 1)) == pytest.approx(1)
    assert shares(result, 200)[0] > 100  # 150 s less one timeout, one restart and the saves


@pytest.mark.parametrize("change", ["gpus=0", "spares=-1", "failure_rate=-1", "checkpoint_every=0"])
def test_invalid_parameter_is_named(change: str) -> None:
    with pytest.raises(ScenarioError, match=change.partition("=")[0]):
        load_scenario("training-cluster", [f"parameters.{change}"])


@pytest.mark.parametrize("change", ["gpus=900000000", "failure_rate=1e9", "rack_failure_rate=1e9"])
def test_more_than_one_failure_per_second_is_refused(change: str) -> None:
    with pytest.raises(ScenarioError, match=rf"\.{change.partition('=')[0]}: .*at most 86,400"):
        load_scenario("training-cluster", [f"parameters.{change}"])


def test_huge_cluster_runs_if_it_rarely_fails() -> None:
    rare = ("parameters.failure_rate=1e-6", "parameters.rack_failure_rate=0")
    assert run("training-cluster", "parameters.gpus=900000000", *rare).verdict.verdict == "ok"


def test_goodput_of_several_jobs_is_unknown() -> None:
    assert run("training-cluster", "nodes=2", "duration=1d").verdict.verdict == "unknown"
