"""Tests for callers: how they are declared, what they are given, and the verdicts that follow."""

from __future__ import annotations

from typing import Any, Literal

import pytest

import splitbrain as sb
from splitbrain.scenarios.traffic.drawn_calls import sample_calls
from tests.scenarios.traffic import locks
from tests.scenarios.traffic.desks import Book, Cancel, Desk, OnlyAsserts, picky


def customer():
    ticket = yield Book()
    yield Cancel(ticket.receipts[0])


def traveller(other: sb.NodeId, seats: Literal[4, 5], draw):
    yield other, Cancel(f"{seats} {draw({'a', 'b', 'c'})} {draw(range(10**9))}")


def persistent():
    try:
        yield Book()
    except sb.CallFailed as failure:
        yield Cancel(failure.outcome.kind)


def forgets_parentheses():
    yield Book


@sb.contract(callers=[customer, traveller, persistent, picky, forgets_parentheses])
@sb.process
class Shop(Desk):
    pass


@sb.contract(callers=[customer])
@sb.process
class ChecksNothing(Desk):
    pass


def start(caller: str, at: str = "0s", **arguments: Any) -> dict[str, Any]:
    return {"at": at, "node": "n1", "invoke": caller, "with": arguments}


def run(*workload: dict[str, Any], protocol: type = Shop, **more: Any) -> Any:
    raw = {"name": "shop", "protocol": protocol, "nodes": 2, "link": {"latency": "1ms"}}
    return sb.run({**raw, "duration": "2s", "workload": list(workload), **more}, seed=1)


def calls(result: Any) -> list[tuple[int, str, Any]]:
    return [(one.invoked_us // sb.MS, one.node, one.call) for one in result.history]


def test_a_caller_goes_on_with_the_result_after_thinking() -> None:
    result = run(start("customer", think="30ms"))
    assert calls(result) == [(0, "n1", Book()), (40, "n1", Cancel("n1-1"))]


def test_a_caller_s_draws_depend_only_on_its_argument() -> None:
    entries = [start("traveller", other="n2", seats=4, draw=seed) for seed in (7, 7, 8)]
    first, same, other = calls(run(*entries))
    assert first == same != other
    assert first[1] == "n2"


def test_a_caller_s_parameters_are_drawn_from_their_annotations() -> None:
    kinds = run(start("customer")).scenario.kinds
    drawn = [one["with"] for one in sample_calls(kinds, sb.SECOND) if one["invoke"] == "traveller"]
    assert {one["other"] for one in drawn} <= {"n1", "n2"}
    assert {one["seats"] for one in drawn} <= {4, 5}
    assert len({one["draw"] for one in drawn}) > 1


def test_a_caller_outlives_a_crash_and_its_next_call_waits_for_the_restart() -> None:
    result = run(start("persistent"), faults=[{"at": "5ms", "until": "1s", "crash": "n1"}])
    assert calls(result) == [(0, "n1", Book()), (1010, "n1", Cancel("info"))]


def test_an_uncaught_failure_ends_only_its_caller() -> None:
    crash = {"at": "5ms", "until": "1s", "crash": "n1"}
    result = run(start("customer"), start("customer", "1500ms"), faults=[crash])
    assert [call for _, _, call in calls(result)] == [Book(), Book(), Cancel("n1-1")]


@pytest.mark.parametrize("checks", [["callers"], []])
@pytest.mark.parametrize("faults", [[], [{"at": "1025ms", "crash": "n1"}]])
def test_a_failed_assert_is_a_violation_even_if_a_call_fails_afterwards(checks, faults) -> None:
    result = run(start("picky"), start("picky", "1s"), checks=checks, faults=faults)
    ((name, violation),) = result.checks
    assert (name, violation.verdict) == ("callers", "violated")
    assert "picky 2: got seat 3" in violation.why


def test_assertions_hold_only_if_some_caller_could_have_failed() -> None:
    assert run(start("picky"), checks=["callers"]).passed
    assert not run(start("Book"), checks=["callers"]).passed
    assert not run(start("customer"), protocol=ChecksNothing, checks=["callers"]).passed


@pytest.mark.moderate
def test_a_report_names_the_caller_of_each_call() -> None:
    story = str(sb.explain(run(start("picky"), start("picky", "1s"))))
    assert "invokes Book for picky 1" in story


def test_a_wrong_yield_is_an_error_with_its_line() -> None:
    with pytest.raises(sb.RunError, match=r"forgets_parentheses 1.* line \d+ of test_callers.py"):
        run(start("forgets_parentheses"))


@pytest.mark.slow
def test_an_assert_in_a_caller_is_enough_to_fuzz_a_class() -> None:
    assert [*sb.campaign(OnlyAsserts, seeds=10, stop_after=1).failures] == ["callers"]
    with pytest.raises(ValueError, match="a class that states a property"):
        sb.campaign(ChecksNothing, seeds=1)


def haggler(seats: int):
    yield Cancel("")
    assert seats > 0


@sb.contract(callers=[haggler])
@sb.process
class Market(Desk):
    pass


@pytest.mark.slow
def test_a_failure_offers_to_narrow_a_caller_s_parameter_and_not_its_calls() -> None:
    report = str(sb.campaign(Market, seeds=100, stop_after=1).summary["failures"])
    assert "haggler got seats=" in report
    assert "Cancel got" not in report


def thinks(think: int):
    yield Book()


@pytest.mark.parametrize(
    ("callers", "complaint"),
    [
        ([locks.answered], "functions that yield, got answered"),
        ([locks.Acquire], "be its operations"),
        ([customer, customer], "different names"),
        ([thinks], "no parameter `think`"),
    ],
)
def test_a_wrong_declaration_is_refused(callers: list[Any], complaint: str) -> None:
    with pytest.raises(TypeError, match=complaint):
        sb.contract(callers=callers)(sb.process(type("Wrong", (Desk,), {})))


def test_the_model_checker_refuses_callers() -> None:
    with pytest.raises(Exception, match="runs no caller"):
        sb.explore(locks.WithInvariant)


@pytest.mark.slow
@pytest.mark.parametrize("cls", [locks.QueueLock, locks.TryLock])
def test_a_lock_holds_if_its_callers_release_it(cls: type) -> None:
    assert sb.campaign(cls, seeds=8).passed


@pytest.mark.slow
@pytest.mark.parametrize("cls", [locks.WakesLast, locks.Stuck])
def test_a_broken_lock_is_violated(cls: type) -> None:
    (kind, *_) = sb.campaign(cls, seeds=8, stop_after=1).failures
    assert kind.startswith("eventually-always")


@pytest.mark.slow
def test_episodes_make_only_the_calls_that_callers_would() -> None:
    result = sb.campaign(locks.WithInvariant, seeds=6)
    assert result.passed
    assert result.summary["episodes"]["steps"] > 1_000
    assert result.summary["episodes"]["unconfirmed"] == 0


def lock_verdict(cls: type, caller: str, count: int) -> Any:
    free = {"eventually-always": {"that": locks.free, "after": "calls"}}
    return run(*[start(caller, think="300ms")] * count, protocol=cls, checks=[free]).verdict


def test_the_calm_waits_for_callers_that_come_to_an_end() -> None:
    assert lock_verdict(locks.Patient, "slow_user", 6).verdict == "ok"  # after two minutes


@pytest.mark.parametrize("caller", ["endless_user", "sleeping_user"])
def test_a_caller_that_outlasts_the_calm_convicts_nobody(caller: str) -> None:
    verdict = lock_verdict(locks.Patient, caller, 1)
    assert verdict.verdict == "unknown"
    assert f"{caller} 1 was still busy" in verdict.why


def test_a_caller_that_retries_in_vain_does_not_hide_a_stuck_lock() -> None:
    assert lock_verdict(locks.Stuck, "retrying_user", 2).verdict == "violated"
