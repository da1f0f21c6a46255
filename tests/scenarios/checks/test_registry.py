"""Tests for evaluating checks, mainly ``always``, ``eventually-always`` and ``finally``."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.runner import run_scenario


@pytest.mark.moderate
def test_always_holds_when_the_second_node_knows_the_lock_is_taken(lock: dict[str, Any]) -> None:
    ((name, result),) = run_scenario(from_value(lock), 1).checks
    assert (name, result.verdict) == ("always[eager_lock:one_holder]", "ok")
    assert "after each of 4 steps" in result.why  # the last start, two calls, one message


@pytest.mark.parametrize("trace", [True, False])
def test_always_is_violated_at_the_offending_step(lock: dict[str, Any], trace: bool) -> None:
    lock["workload"][1]["at"] = "1s"  # both before either has heard
    run = run_scenario(from_value(lock), 1, trace=trace)
    result: Any = run.checks[0][1]
    assert (result.verdict, result.why) == ("violated", "n1 and n2 hold it")
    assert (result.counterexample.time_us, result.counterexample.nodes) == (1_000_000, ("n2",))
    assert len(result.counterexample.event_ids) == int(trace)


@pytest.mark.parametrize("order", [1, -1])
def test_one_invariant_with_two_start_times_has_two_results(
    lock: dict[str, Any], order: int
) -> None:
    def results(*starts: str) -> list[Any]:
        lock["checks"] = [{"always": {"that": "eager_lock:one_holder", "from": t}} for t in starts]
        return list(run_scenario(from_value(lock), 1).checks)

    lock["workload"][1]["at"] = "1s"
    first, second = ("0s", "1500ms")[::order]
    assert results(first) != results(second)
    assert results(first, second) == results(first) + results(second)


def test_several_invariants_are_checked_independently(lock: dict[str, Any]) -> None:
    lock["workload"][1]["at"] = "1s"
    lock["checks"].append({"always": {"that": "eager_lock:never_asked_twice"}})
    run = run_scenario(from_value(lock), 1)
    checks = run.checks
    reasons = {name.partition(":")[2]: found.why for name, found in checks}
    assert reasons == {
        "one_holder]": "n1 and n2 hold it",
        "never_asked_twice]": "the predicate is false",
    }
    kinds = [kind for kind, _ in failures(run)]
    assert sorted(kinds) == ["always: never_asked_twice", "always: one_holder"]


HEARD = {"that": "eager_lock:second_has_heard"}  # true from 1.001s on: n1 claims at 1s


@pytest.mark.parametrize(
    ("check", "crash", "verdict", "why"),
    [
        ({"always": HEARD}, None, "violated", "n2 has not heard"),
        ({"always": {**HEARD, "from": "1.001s"}}, None, "ok", "from 1.001s on"),
        ({"always": {**HEARD, "from": "1.001s"}}, "2.9s", "violated", "n2 has not heard"),
        ({"always": {**HEARD, "from": "4s"}}, None, "unknown", "ended before 4s"),
        ({"eventually-always": {**HEARD, "bound": "1s"}}, None, "violated", "n2 has not heard"),
        ({"eventually-always": {**HEARD, "bound": "2s"}}, None, "ok", "from 1.001s until the end"),
        ({"eventually-always": {**HEARD, "bound": "0s"}}, "2.9s", "violated", "n2 has not heard"),
        ({"eventually-always": {**HEARD, "bound": "1s"}}, "2.9s", "unknown", "ended before 3.9s"),
        ({"finally": HEARD}, None, "ok", "at the end"),
        ({"finally": HEARD}, "2.9s", "violated", "n2 has not heard"),
    ],
)
def test_invariant_can_be_required_from_a_given_time_or_at_the_end(
    lock: dict[str, Any], check: dict[str, Any], crash: str | None, verdict: str, why: str
) -> None:
    """A crash is not a handler step, but it still changes the state that an invariant sees."""
    lock["checks"] = [check]
    lock["faults"] = [] if crash is None else [{"at": crash, "crash": "n2"}]
    run = run_scenario(from_value(lock), 1)
    ((name, found),) = run.checks
    assert name.endswith("[eager_lock:second_has_heard]")
    assert found.verdict == verdict
    assert why in found.why
    kinds = [f"{next(iter(check))}: second_has_heard"]
    assert [kind for kind, _ in failures(run)] == kinds * (verdict == "violated")


def test_invariant_that_stops_holding_is_reported_with_times(lock: dict[str, Any]) -> None:
    lock["checks"] = [{"eventually-always": {**HEARD, "bound": "500ms"}}]
    result: Any = run_scenario(from_value(lock), 1).checks[0][1]
    assert result.counterexample.explanation == (
        "the property must hold from 500ms on, and did not from 0s to 1.001s"
    )


@pytest.mark.moderate
def test_a_dead_node_that_nobody_ever_suspects_breaks_completeness() -> None:
    raw = {
        "name": "patient",
        "title": "A timeout longer than the run",
        "protocol": "ping-ack",
        "parameters": {"timeout": "1h"},
        "nodes": 2,
        "faults": [{"at": "1s", "crash": "n2"}],
        "checks": [{"strong-completeness": {"bound": "5s"}}],
        "duration": "10s",
    }
    ((_, result),) = run_scenario(from_value(raw), 1).checks
    assert result.verdict == "violated"
    silent = {**raw, "protocol": "rumor", "parameters": {}, "faults": []}
    ((_, result),) = run_scenario(from_value(silent), 1).checks
    assert (result.verdict, "expected a failure detector" in result.why) == ("unknown", True)


SLOW_DISK = {
    "name": "slow",
    "title": "A crash while the disk is still busy",
    "nodes": 3,
    "link": {"latency": "5ms"},
    "disk": {"sync": "40ms"},
    "duration": "8s",
}


@pytest.mark.moderate
def test_paxos_promise_lost_before_fsync_does_not_count() -> None:
    """The Prepare reaches n3 at 1.045s; its promise would be stored at 1.085s."""
    raw = {
        **SLOW_DISK,
        "protocol": "paxos",
        "workload": [{"at": "1s", "node": "n1", "invoke": "Propose", "with": {"value": 7}}],
        "faults": [{"at": "1060ms", "for": "200ms", "crash": "n3"}],
        "checks": ["agreement"],
    }
    run = run_scenario(from_value(raw), 1)
    assert [result.verdict for _, result in run.checks] == ["ok"]
    assert "lost_writes" in "".join(map(str, run.cluster.recorder.events()))


@pytest.mark.moderate
def test_servers_that_agree_on_a_whole_log_do_not_agree_on_one_value() -> None:
    raw = {**SLOW_DISK, "protocol": "multi-paxos", "checks": ["agreement"]}
    assert run_scenario(from_value(raw), 1).checks[0][1].why == (
        "no server ever learned a chosen value, so agreement cannot be checked"
    )


def test_commit_decision_lost_before_fsync_does_not_count() -> None:
    """Both votes arrive by 1.050s; the commit would become durable at 1.090s."""
    raw = {
        **SLOW_DISK,
        "protocol": "two-phase-commit",
        "parameters": {"shards": ["n2", "n3"]},
        "workload": [
            {
                "at": "1s",
                "node": "n1",
                "invoke": "Transact",
                "with": {"write": {"n2/a": 1, "n3/b": 2}},
            }
        ],
        "faults": [{"at": "1070ms", "for": "1s", "crash": "n1"}],
        "checks": ["atomic-commit"],
    }
    run = run_scenario(from_value(raw), 1)
    decided = [type(seen).__name__ for _, node, seen, _ in run.observations if node == "n1"]
    assert "Decided" in decided
    ((_, result),) = run.checks
    assert (result.verdict, result.facts()["aborted"]) == ("ok", 1)
