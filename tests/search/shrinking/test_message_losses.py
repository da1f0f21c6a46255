"""Shrinking replaces random message loss by explicit drops."""

from __future__ import annotations

import pytest

from splitbrain.protocols.values import SECOND
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.runner import run_scenario
from splitbrain.search.shrinking.candidates import BudgetExhausted, CandidateRunner, Case
from splitbrain.search.shrinking.failing_cases import explicit_scenario
from splitbrain.search.shrinking.message_losses import _drop_faults, with_explicit_losses
from splitbrain.search.shrinking.shrink import Shrinker
from splitbrain.sim.faults.faults import OneMessage

LOSSY = {
    "name": "lossy",
    "title": "A rumor told once may be lost",
    "protocol": "rumor",
    "parameters": {"mode": "push", "k": 1, "period": "1s"},
    "nodes": 3,
    "link": {"latency": "5ms", "loss": "30%"},
    "workload": [{"at": "500ms", "node": "n1", "invoke": "Publish", "with": {"rumor": "r"}}],
    "checks": [{"delivered-to-all": {"bound": "20s"}}],
    "duration": "30s",
}


def find_failing_case(max_lost: int = 100) -> tuple[Case, str]:
    """Find the first seed of LOSSY that fails after losing 1 to ``max_lost`` messages.

    Return the case to shrink, and its kind of failure.
    """
    for seed in range(1, 200):
        run = run_scenario(from_value(LOSSY), seed, trace=False)
        lost = run.cluster.network.drop_counts_by_reason().get("loss", 0)
        if failures(run) and 0 < lost <= max_lost:
            kind, violation = failures(run)[0]
            check_name = kind.split(":")[0]
            raw = explicit_scenario(run, check_name)
            return Case(raw, seed, violation.counterexample.time_us), kind
    raise AssertionError("no seed of 200 loses a rumor")


@pytest.mark.moderate
def test_lost_messages_become_drop_faults() -> None:
    case, kind = find_failing_case()
    raw = with_explicit_losses(case)
    assert raw is not None and "loss" not in raw["link"]
    run = run_scenario(from_value(raw), case.seed, trace=False)
    assert kind in [name for name, _ in failures(run)]
    assert all(isinstance(fault, OneMessage) for fault in run.plan.faults)


@pytest.mark.moderate
def test_an_exhausted_budget_reverts_unreduced_drop_faults() -> None:
    """A loss rate is easier to read than hundreds of individual drops."""
    case, kind = find_failing_case()
    with_drops = with_explicit_losses(case)
    assert with_drops is not None
    assert len(from_value(with_drops).faults) > 3
    shrinker = Shrinker(case, CandidateRunner(kind, runs=1))  # no budget left to reduce the drops
    with pytest.raises(BudgetExhausted):
        shrinker.name_losses()
    assert shrinker.best == case


@pytest.mark.slow
def test_shrinking_leaves_no_randomness_in_the_network() -> None:
    case, kind = find_failing_case(max_lost=3)  # more drops are kept as a loss rate
    best = Shrinker(case, CandidateRunner(kind)).run()
    scenario = from_value(best.raw)
    assert "loss" not in best.raw["link"]
    assert len(scenario.faults) <= 3
    assert scenario.duration_us >= 20 * SECOND


def test_drop_faults_distinguish_simultaneous_messages() -> None:
    """n1 sends three messages in one step, and the first and the last are lost."""
    first = {"$": "Tell", "n": 0}
    second = {"$": "Tell", "n": 1}
    third = {"$": "Tell", "n": 2}
    sends = [{"send": "n2", "value": message} for message in (first, second, third)]
    drop = {"t": 5, "node": "n2", "kind": "drop", "src": "n1", "cause": 1, "reason": "loss"}
    events = [
        {"id": 1, "t": 5, "node": "n1", "kind": "timer", "effects": sends},
        {**drop, "id": 2, "index": 0, "value": first},
        {**drop, "id": 4, "index": 2, "value": third},
    ]
    drops_first, drops_third = _drop_faults(events)
    assert (drops_first.type, drops_first.skip) == ("Tell", 0)
    # This fault never sees the first message, which is dropped already. It skips only the second.
    assert (drops_third.type, drops_third.skip) == ("Tell", 1)
