"""Checks the completeness and accuracy of a failure detector on a finite run.

The properties are from Chandra and Toueg, "Unreliable Failure Detectors for Reliable Distributed
Systems", JACM 43(2), 1996, section 2. They are defined for infinite runs, so a deadline replaces
"eventually": from ``bound_us`` after the relevant event (crash, last recovery, end of the last
fault), a property must hold until the run ends. The verdict is ``Unknown`` if the run ends before
the deadline or exercises none of the check's properties.

A process is *crashed* if it is down at the end of the run, and *correct* otherwise, even if it has
recovered from crashes. A recovery of monitor or target gives the pair another ``bound_us``.

The checks are pure functions of the records they are given. Pass one record for every
monitor-target pair of the run.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import TypeAlias

from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation, Result
from splitbrain.sim.check.suspicion_timeline import Change, PairRecord
from splitbrain.sim.units import format_duration as shown


def _property(
    name: str, unit: str, if_none: str, text: str = "", *, liveness: bool = True
) -> Obligation:
    rule = name.replace(" ", "-")
    why = f"{name}: {if_none}"
    return Obligation(rule, unit, why, name, text=text, liveness=liveness, standalone=True)


_CRASH = (
    "no process with a correct monitor crashed permanently: completeness was not exercised; "
    "add a crash without `for` or `until`"
)
_BOTH_UP = "monitor and target were never up together: accuracy was not exercised"
_CORRECT_PAIR = "there is no pair of correct processes: accuracy was not exercised"
STRONG_COMPLETENESS = _property(
    "strong completeness",
    "pairs with a crashed target",
    _CRASH,
    "every correct node permanently suspects every crashed node within the time bound",
)
EVENTUAL_STRONG_ACCURACY = _property(
    "eventual strong accuracy",
    "pairs of correct nodes",
    _CORRECT_PAIR,
    "correct nodes stop suspecting each other within the time bound after the last fault",
)
STRONG_ACCURACY = _property("strong accuracy", "monitored pairs", _BOTH_UP, liveness=False)
WEAK_COMPLETENESS = _property("weak completeness", "crashed targets", _CRASH)
WEAK_ACCURACY = _property("weak accuracy", "unsuspected targets", _CORRECT_PAIR, liveness=False)
EVENTUAL_WEAK_ACCURACY = _property("eventual weak accuracy", "trusted targets", _CORRECT_PAIR)
EVENTUALLY_PERFECT_OBLIGATIONS = (STRONG_COMPLETENESS, EVENTUAL_STRONG_ACCURACY)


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
    return _evaluate(records, {STRONG_COMPLETENESS: _completeness_check(bound_us, stable_from_us)})


def check_weak_completeness(
    records: Sequence[PairRecord], bound_us: int, stable_from_us: int | None = None
) -> Result:
    """Check that every crashed process is eventually suspected permanently by some correct one.

    The deadline is as in :func:`check_strong_completeness`.
    """
    return _evaluate(records, {WEAK_COMPLETENESS: _completeness_check(bound_us, stable_from_us)})


def check_strong_accuracy(records: Sequence[PairRecord], bound_us: int = 0) -> Result:
    """Check that no process is suspected before it crashes.

    With crash recovery, this means that a monitor must not suspect a target while both are up.
    Suspicions are tolerated for ``bound_us`` after either node recovers, but not after the start of
    the run.
    """
    return _evaluate(records, {STRONG_ACCURACY: _accuracy_check(bound_us)})


def check_weak_accuracy(records: Sequence[PairRecord], bound_us: int = 0) -> Result:
    """Check that some correct process is never suspected, by anyone.

    As in ``check_strong_accuracy``, suspicions are tolerated for ``bound_us`` after a recovery.
    """
    return _evaluate(records, {WEAK_ACCURACY: _accuracy_check(bound_us)})


def check_eventual_strong_accuracy(
    records: Sequence[PairRecord], stable_from_us: int, bound_us: int
) -> Result:
    """Check that eventually no correct process is suspected by a correct one.

    The deadline is ``bound_us`` after both ``stable_from_us`` (the end of the last fault, or the
    global stabilisation time) and the last recovery of either node. From then on the monitor must
    trust the target. Returns Unknown if the run does not continue past the deadline.
    """
    accuracy = _eventual_accuracy_check(stable_from_us, bound_us)
    return _evaluate(records, {EVENTUAL_STRONG_ACCURACY: accuracy})


def check_eventual_weak_accuracy(
    records: Sequence[PairRecord], stable_from_us: int, bound_us: int
) -> Result:
    """Check that eventually some correct process is suspected by no correct one.

    The deadline for "eventually" is the same as in ``check_eventual_strong_accuracy``.
    """
    accuracy = _eventual_accuracy_check(stable_from_us, bound_us)
    return _evaluate(records, {EVENTUAL_WEAK_ACCURACY: accuracy})


def check_perfect_detector(records: Sequence[PairRecord], bound_us: int) -> Result:
    """Check for a perfect failure detector (class P): strong completeness and strong accuracy."""
    complete, accurate = _completeness_check(bound_us, None), _accuracy_check(bound_us)
    return _evaluate(records, {STRONG_COMPLETENESS: complete, STRONG_ACCURACY: accurate})


def check_strong_detector(records: Sequence[PairRecord], bound_us: int) -> Result:
    """Check for a strong failure detector (class S): strong completeness and weak accuracy."""
    complete, accurate = _completeness_check(bound_us, None), _accuracy_check(bound_us)
    return _evaluate(records, {STRONG_COMPLETENESS: complete, WEAK_ACCURACY: accurate})


def check_eventually_perfect(
    records: Sequence[PairRecord], stable_from_us: int, bound_us: int
) -> Result:
    """Check that the failure detector is eventually perfect (class ◇P).

    After ``stable_from_us + bound_us``, it must suspect all crashed processes and no others.

    If no process crashed, accuracy decides, and the result lists completeness as not tested.
    """
    complete = _completeness_check(bound_us, stable_from_us)
    accurate = _eventual_accuracy_check(stable_from_us, bound_us)
    return _evaluate(records, {STRONG_COMPLETENESS: complete, EVENTUAL_STRONG_ACCURACY: accurate})


def check_eventually_strong(
    records: Sequence[PairRecord], stable_from_us: int, bound_us: int
) -> Result:
    """Check that the failure detector is eventually strong (class ◇S).

    This requires strong completeness and eventual weak accuracy.
    """
    complete = _completeness_check(bound_us, stable_from_us)
    accurate = _eventual_accuracy_check(stable_from_us, bound_us)
    return _evaluate(records, {STRONG_COMPLETENESS: complete, EVENTUAL_WEAK_ACCURACY: accurate})


def check_eventually_weak(
    records: Sequence[PairRecord], stable_from_us: int, bound_us: int
) -> Result:
    """Check that the failure detector is eventually weak (class ◇W).

    This requires weak completeness and eventual weak accuracy. ◇W is the weakest class that can
    solve consensus.

    Chandra, Hadzilacos, Toueg, JACM 43(4), 1996.
    """
    complete = _completeness_check(bound_us, stable_from_us)
    accurate = _eventual_accuracy_check(stable_from_us, bound_us)
    return _evaluate(records, {WEAK_COMPLETENESS: complete, EVENTUAL_WEAK_ACCURACY: accurate})


# --- checks of one monitor-target pair --------------------------------------------------------


def _completeness_check(bound_us: int, stable_from_us: int | None) -> _PairChecker:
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


def _eventual_accuracy_check(stable_from_us: int, bound_us: int) -> _PairChecker:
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


def _accuracy_check(bound_us: int) -> _PairChecker:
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


def _evaluate(records: Sequence[PairRecord], rules: Mapping[Obligation, _PairChecker]) -> Result:
    evidence, summaries = Evidence(*rules), []
    facts: dict[str, object] = {}
    for rule, check_pair in rules.items():
        if rule in (WEAK_ACCURACY, EVENTUAL_WEAK_ACCURACY):
            summaries.append(_require_some_target(evidence, facts, rule, records, check_pair))
        else:
            summaries.append(_require_every_case(evidence, facts, rule, records, check_pair))
    held = (text for rule, text in zip(rules, summaries, strict=True) if evidence[rule])
    return evidence.verdict("; ".join(held), facts if len(rules) == 1 else ())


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


def _require_every_case(
    evidence: Evidence,
    facts: dict[str, object],
    rule: Obligation,
    records: Sequence[PairRecord],
    check_pair: _PairChecker,
) -> str:
    """Record a property that every pair, or every target, must satisfy; describe a pass."""
    if rule is WEAK_COMPLETENESS:
        by_target = _results_by_target(records, check_pair)
        unit, answers = "target", [_combine_requiring_any(answers) for answers in by_target]
    else:
        unit, answers = "pair", [one for one in map(check_pair, records) if one is not None]
    evidence.count(rule, sum(not isinstance(answer, _Pending) for answer in answers))
    if answers:
        worst = _combine_requiring_all(answers)
        _record_failure(evidence, rule, worst, answers, unit)
        facts |= {f"{unit}s": len(answers), "shortest_watch_us": _pair_result_tiebreak_key(worst)}
    return f"{rule.title} held for all {len(answers)} {unit}s"


def _require_some_target(
    evidence: Evidence,
    facts: dict[str, object],
    rule: Obligation,
    records: Sequence[PairRecord],
    check_pair: _PairChecker,
) -> str:
    """Record weak accuracy, for which one unsuspected correct node suffices; describe a pass."""
    correct = [record for record in records if record.permanent_crash_us() is None]
    targets = [_combine_requiring_all(one) for one in _results_by_target(correct, check_pair)]
    if not targets:
        return ""
    best = _combine_requiring_any(targets)
    facts["unsuspected"] = kept = [t.record.target for t in targets if isinstance(t, _PairHeld)]
    evidence.count(rule, len(kept))
    prefix = f"all {len(targets)} correct targets; the last: "
    _record_failure(evidence, rule, best, targets, "target", prefix)
    return f"{rule.title} held: {best.record.target} was not suspected"


def _record_failure(
    evidence: Evidence,
    rule: Obligation,
    decisive: _PairResult,
    answers: Sequence[_PairResult],
    unit: str,
    prefix: str = "",
) -> None:
    """Record the result that decides a property, unless it held."""
    if isinstance(decisive, _PairViolation):
        record, (at_us, _, event), what = decisive.record, decisive.change, decisive.what
        nodes = (record.monitor, record.target)
        evidence.violate(
            rule, prefix + what, nodes, at_us, (event,), explanation=what, keys=[record.target]
        )
    elif isinstance(decisive, _Pending):
        due = [answer.due_us for answer in answers if isinstance(answer, _Pending)]
        why = (
            f"the run ended at {shown(decisive.record.end_us)}, before the deadline for {len(due)} "
            f"of {len(answers)} {unit}s (the latest deadline is {shown(max(due))})"
        )
        evidence.undecided(rule, rule.render(why), due_us=max(due))
