"""Checks the completeness and accuracy of a failure detector on a finite run.

The properties are from Chandra and Toueg, "Unreliable Failure Detectors for Reliable Distributed
Systems", JACM 43(2), 1996, section 2. They are defined for infinite runs, so a deadline replaces
"eventually": from ``bound_us`` after the relevant event (crash, last recovery, end of the last
fault), a property must hold until the run ends. The verdict is ``Unknown`` if the run ends before
the deadline or never exercises the property.

A process is *crashed* if it is down at the end of the run, and *correct* otherwise, even if it has
recovered from crashes. A recovery of monitor or target gives the pair another ``bound_us``.

The checks are pure functions of the records they are given. Pass one record for every
monitor-target pair of the run.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import TypeAlias

from splitbrain.sim.check.evidence import combine_results
from splitbrain.sim.check.result import (
    Counterexample,
    Ok,
    Result,
    Unknown,
    Violated,
)
from splitbrain.sim.check.suspicion_timeline import Change, PairRecord
from splitbrain.sim.units import format_duration as shown


@dataclass(frozen=True, slots=True)
class _Pending:
    """An inconclusive result: the run ended before the property had to hold for this node pair."""

    record: PairRecord
    due_us: int


@dataclass(frozen=True, slots=True)
class _PairHeld:
    """The result for a monitor-target pair that satisfied a failure-detector property.

    ``watched_us`` is how long the property was observed to hold.
    """

    record: PairRecord
    watched_us: int


@dataclass(frozen=True, slots=True)
class _PairViolation:
    """A violation by one monitor-target pair; ``change`` is the offending detector output."""

    record: PairRecord
    change: Change
    what: str


_PairResult: TypeAlias = _Pending | _PairHeld | _PairViolation
_PairChecker: TypeAlias = Callable[[PairRecord], _PairResult | None]


def check_strong_completeness(
    records: Sequence[PairRecord], bound_us: int, stable_from_us: int | None = None
) -> Result:
    """Check that every correct process eventually suspects every crashed one permanently.

    The deadline is ``bound_us`` after the latest of the crash, the monitor's last recovery and
    ``stable_from_us``. Returns Unknown if no process crashed.
    """
    return _check_every_pair(
        "strong completeness", records, _make_completeness_check(bound_us, stable_from_us), _CRASH
    )


def check_weak_completeness(
    records: Sequence[PairRecord], bound_us: int, stable_from_us: int | None = None
) -> Result:
    """Check that every crashed process is eventually suspected permanently by some correct one.

    The deadline is as in :func:`check_strong_completeness`.
    """
    check_pair = _make_completeness_check(bound_us, stable_from_us)
    targets = [
        _combine_requiring_any(answers) for answers in _results_by_target(records, check_pair)
    ]
    return _verdict_from_pair_results("weak completeness", targets, _CRASH, "target")


def check_strong_accuracy(records: Sequence[PairRecord], bound_us: int = 0) -> Result:
    """Check that no process is suspected before it crashes.

    With crash recovery, this means that a monitor must not suspect a target while both are up.
    Suspicions are tolerated for ``bound_us`` after either node recovers, but not after the start of
    the run.
    """
    return _check_every_pair("strong accuracy", records, _make_accuracy_check(bound_us), _BOTH_UP)


def check_weak_accuracy(records: Sequence[PairRecord], bound_us: int = 0) -> Result:
    """Check that some correct process is never suspected, by anyone.

    As in ``check_strong_accuracy``, suspicions are tolerated for ``bound_us`` after a recovery.
    """
    correct = [r for r in records if r.permanent_crash_us() is None]
    targets = [
        _combine_requiring_all(answers)
        for answers in _results_by_target(correct, _make_accuracy_check(bound_us))
    ]
    return _weak_accuracy_verdict("weak accuracy", targets)


def check_eventual_strong_accuracy(
    records: Sequence[PairRecord], stable_from_us: int, bound_us: int
) -> Result:
    """Check that eventually no correct process is suspected by a correct one.

    The deadline is ``bound_us`` after both ``stable_from_us`` (the end of the last fault, or the
    global stabilisation time) and the last recovery of either node. From then on the monitor must
    trust the target. Returns Unknown if the run does not continue past the deadline.
    """
    check_pair = _make_eventual_accuracy_check(stable_from_us, bound_us)
    return _check_every_pair("eventual strong accuracy", records, check_pair, _CORRECT_PAIR)


def check_eventual_weak_accuracy(
    records: Sequence[PairRecord], stable_from_us: int, bound_us: int
) -> Result:
    """Check that eventually some correct process is suspected by no correct one.

    The deadline for "eventually" is the same as in ``check_eventual_strong_accuracy``.
    """
    check_pair = _make_eventual_accuracy_check(stable_from_us, bound_us)
    targets = [
        _combine_requiring_all(answers) for answers in _results_by_target(records, check_pair)
    ]
    return _weak_accuracy_verdict("eventual weak accuracy", targets)


def check_perfect_detector(records: Sequence[PairRecord], bound_us: int) -> Result:
    """Check for a perfect failure detector (class P): strong completeness and strong accuracy."""
    return combine_results(
        [check_strong_completeness(records, bound_us), check_strong_accuracy(records, bound_us)]
    )


def check_strong_detector(records: Sequence[PairRecord], bound_us: int) -> Result:
    """Check for a strong failure detector (class S): strong completeness and weak accuracy."""
    return combine_results(
        [check_strong_completeness(records, bound_us), check_weak_accuracy(records, bound_us)]
    )


def check_eventually_perfect(
    records: Sequence[PairRecord], stable_from_us: int, bound_us: int
) -> Result:
    """Check that the failure detector is eventually perfect (class ◇P).

    After ``stable_from_us + bound_us``, it must suspect all crashed processes and no others.

    Returns Unknown if no process crashed, because completeness was not exercised. Use
    :func:`check_eventual_strong_accuracy` to check accuracy alone.
    """
    complete = check_strong_completeness(records, bound_us, stable_from_us)
    return combine_results(
        [complete, check_eventual_strong_accuracy(records, stable_from_us, bound_us)]
    )


def check_eventually_strong(
    records: Sequence[PairRecord], stable_from_us: int, bound_us: int
) -> Result:
    """Check that the failure detector is eventually strong (class ◇S).

    This requires strong completeness and eventual weak accuracy.
    """
    complete = check_strong_completeness(records, bound_us, stable_from_us)
    return combine_results(
        [complete, check_eventual_weak_accuracy(records, stable_from_us, bound_us)]
    )


def check_eventually_weak(
    records: Sequence[PairRecord], stable_from_us: int, bound_us: int
) -> Result:
    """Check that the failure detector is eventually weak (class ◇W).

    This requires weak completeness and eventual weak accuracy. ◇W is the weakest class that can
    solve consensus.

    Chandra, Hadzilacos, Toueg, JACM 43(4), 1996.
    """
    complete = check_weak_completeness(records, bound_us, stable_from_us)
    return combine_results(
        [complete, check_eventual_weak_accuracy(records, stable_from_us, bound_us)]
    )


# --- checks of one monitor-target pair --------------------------------------------------------


def _make_completeness_check(bound_us: int, stable_from_us: int | None) -> _PairChecker:
    _require_nonnegative_bound(bound_us)

    def check_pair(record: PairRecord) -> _PairResult | None:
        crash = record.permanent_crash_us()
        if crash is None or not record.monitor_is_correct():
            return None
        stable = crash if stable_from_us is None else stable_from_us
        due = _convergence_deadline_us(record, max(crash, stable), bound_us)
        return _check_output_after_deadline(
            record,
            True,
            due,
            f"crashed at {shown(crash)}, {record.monitor} must suspect it",
        )

    return check_pair


def _make_eventual_accuracy_check(stable_from_us: int, bound_us: int) -> _PairChecker:
    _require_nonnegative_bound(bound_us)

    def check_pair(record: PairRecord) -> _PairResult | None:
        if record.permanent_crash_us() is not None or not record.monitor_is_correct():
            return None
        due = _convergence_deadline_us(record, stable_from_us, bound_us)
        if due == record.end_us:  # one moment proves nothing
            return _Pending(record, due)
        return _check_output_after_deadline(
            record, False, due, f"is up, {record.monitor} must trust it"
        )

    return check_pair


def _check_output_after_deadline(
    record: PairRecord, suspected: bool, due_us: int, name: str
) -> _PairResult:
    """Check that a monitor's view of its target is right from ``due_us`` to the end of the run.

    The monitor must suspect the target throughout if ``suspected`` is true, and trust it otherwise.
    """
    if due_us > record.end_us:
        return _Pending(record, due_us)
    wrong = record.find_first_output_equal_to(not suspected, due_us, record.end_us)
    if wrong is None:
        return _PairHeld(record, record.end_us - due_us)
    outcome = "still did not" if wrong.time_us == due_us else "no longer did"
    what = (
        f"{record.target} {name} from {shown(due_us)} on, and {outcome} at {shown(wrong.time_us)}"
    )
    return _PairViolation(record, wrong, what)


def _make_accuracy_check(bound_us: int) -> _PairChecker:
    _require_nonnegative_bound(bound_us)

    def check_pair(record: PairRecord) -> _PairResult | None:
        watched, downs = 0, record.target_and_monitor_downtimes()
        for start, end, _ in record.both_up_intervals():
            recovery = max((to for _, to in downs if to <= start), default=start - bound_us)
            from_us = max(start, recovery + bound_us)
            goes_down = any(at == end for at, _ in downs)  # then it is down at ``end`` already
            last = end - 1 if goes_down else end
            if from_us > last:
                continue
            wrong = record.find_first_output_equal_to(True, from_us, last)
            if wrong is not None:
                what = (
                    f"{record.monitor} suspected {record.target} at {shown(wrong.time_us)} while "
                    "both were up"
                )
                return _PairViolation(record, wrong, what)
            watched += end - from_us
        return _PairHeld(record, watched) if watched else None

    return check_pair


def _convergence_deadline_us(record: PairRecord, from_us: int, bound_us: int) -> int:
    recovery = record.last_recovery_us()
    since = from_us if recovery is None else max(from_us, recovery)
    return max(since + bound_us, record.start_us)


def _require_nonnegative_bound(bound_us: int) -> None:
    if bound_us < 0:
        raise ValueError(f"bound_us must be at least 0 µs, got {bound_us}")


# --- from pairs to the run --------------------------------------------------------------------

_CRASH = "no process with a correct monitor crashed permanently: completeness was not exercised"
_BOTH_UP = "monitor and target were never up together: accuracy was not exercised"
_CORRECT_PAIR = "there is no pair of correct processes: accuracy was not exercised"


def _check_every_pair(
    name: str, records: Iterable[PairRecord], check_pair: _PairChecker, missing: str
) -> Result:
    answers = [answer for answer in map(check_pair, records) if answer is not None]
    return _verdict_from_pair_results(name, answers, missing, "pair")


def _results_by_target(
    records: Iterable[PairRecord], check_pair: _PairChecker
) -> list[list[_PairResult]]:
    targets: dict[tuple[str, str], list[_PairResult]] = {}
    for record in records:
        answer = check_pair(record)
        if answer is not None:
            targets.setdefault((record.run, record.target), []).append(answer)
    return list(targets.values())


def _combine_requiring_any(answers: Sequence[_PairResult]) -> _PairResult:
    """Combine the results of monitor-target pairs when only one pair must satisfy the property.

    Prefer a pair that satisfied it, then an inconclusive pair, then the latest violation.
    """
    return max(answers, key=lambda a: (_severity_rank(a), _pair_result_tiebreak_key(a)))


def _combine_requiring_all(answers: Sequence[_PairResult]) -> _PairResult:
    """Combine the results of monitor-target pairs when every pair must satisfy the property.

    Prefer the first violation, then an inconclusive pair, then the pair observed for the shortest
    time.
    """
    return min(answers, key=lambda a: (_severity_rank(a), _pair_result_tiebreak_key(a)))


def _severity_rank(answer: _PairResult) -> int:
    return 0 if isinstance(answer, _PairViolation) else 1 if isinstance(answer, _Pending) else 2


def _pair_result_tiebreak_key(answer: _PairResult) -> int:
    if isinstance(answer, _PairHeld):
        return answer.watched_us
    return answer.change.time_us if isinstance(answer, _PairViolation) else -answer.due_us


def _verdict_from_pair_results(
    name: str, answers: Sequence[_PairResult], missing: str, unit: str
) -> Result:
    """Return the verdict for a failure-detector property that must hold in every case checked.

    ``answers`` has one result per monitor-target pair, or one per monitored node.
    """
    if not answers:
        return Unknown(f"{name}: {missing}")
    worst = _combine_requiring_all(answers)
    if isinstance(worst, _PairViolation):
        return _build_violation(name, worst)
    pending = [answer for answer in answers if isinstance(answer, _Pending)]
    if pending:
        return _run_too_short_verdict(name, pending, len(answers), unit)
    watched = min(_pair_result_tiebreak_key(answer) for answer in answers)
    facts = {f"{unit}s": len(answers), "shortest_watch_us": watched}
    return Ok(f"{name} held for all {len(answers)} {unit}s", facts)


def _weak_accuracy_verdict(name: str, targets: Sequence[_PairResult]) -> Result:
    """Return the verdict for weak accuracy, which needs only one correct node to go unsuspected.

    ``targets`` has one result for each correct node that was monitored.
    """
    if not targets:
        return Unknown(f"{name}: {_CORRECT_PAIR}")
    best = _combine_requiring_any(targets)
    if isinstance(best, _PairViolation):
        return _build_violation(name, best, f"all {len(targets)} correct targets; the last: ")
    pending = [answer for answer in targets if isinstance(answer, _Pending)]
    if isinstance(best, _Pending):
        return _run_too_short_verdict(name, pending, len(targets), "target")
    kept = [answer.record.target for answer in targets if isinstance(answer, _PairHeld)]
    return Ok(f"{name} held: {best.record.target} was not suspected", {"unsuspected": kept})


def _build_violation(name: str, broken: _PairViolation, prefix: str = "") -> Violated:
    record, change = broken.record, broken.change
    events = () if change.event_id < 0 else (change.event_id,)
    nodes = (record.monitor, record.target)
    shown = Counterexample(nodes, change.time_us, events, broken.what)
    return Violated(f"{name}: {prefix}{broken.what}", shown)


def _run_too_short_verdict(
    name: str, pending: Sequence[_Pending], total: int, unit: str
) -> Unknown:
    last = max(pending, key=lambda answer: answer.due_us)
    return Unknown(
        f"{name}: the run ended at {shown(last.record.end_us)}, before the deadline for "
        f"{len(pending)} of {total} {unit}s (the latest deadline is {shown(last.due_us)}); "
        "run longer or give a smaller bound"
    )
