"""Checks a failure detector's time bounds throughout a run, not only after its last fault.

A timeout-based detector promises nothing while a fault delays or drops its messages. But in every
stable period of a monitor and its target, its output must be right once a bound has passed: the
detection time if the target is down, and the time to regain trust if it is up.

A node's pause or recovery excuses a wrong output only where that node is the monitor or the target.
Other faults, such as a partition, excuse the pairs that they can affect, by default all, until the
messages that they delayed have arrived. A node whose monitors are all down for good is never
suspected, which is a violation too. If a wrong output is still excused when the run ends, the
verdict is ``Unknown``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation, Result
from splitbrain.sim.check.suspicion_timeline import Change, PairRecord, Span, find_orphans
from splitbrain.sim.units import format_duration as shown

DETECTION_TIME = Obligation(
    "detection-time",
    "periods with a crashed target",
    "no node stayed down for the bound without another fault: detection was not exercised",
    text="a node that is down is suspected within the time bound",
    liveness=True,
    standalone=True,
)
TRUST_TIME = Obligation(
    "trust-time",
    "periods with a live target",
    "monitor and target were never up for long enough without a fault: trust was not exercised",
    text="a node that is up is trusted within the time bound, and until the next fault",
    liveness=True,
    standalone=True,
)
OBLIGATIONS = (DETECTION_TIME, TRUST_TIME)
_FaultsOf = Callable[[PairRecord], Sequence[Span]]


@dataclass(frozen=True, slots=True)
class TimingBounds:
    """What a detector promises in a stable period. All times are in µs.

    Attributes:
        detection_us: The time until a target that is down is suspected.
        trust_us: The time until a target that is up is trusted.
        memory_us: For how long an adaptive detector's timeout may stay inflated after a fault.
            Until it has seen the target up for that long, or either node has restarted, a crash
            need not be detected in time.
        max_mistake_us: False suspicions that are shorter than this are tolerated.
        pause_guard_us: If not 0, a longer pause of the monitor itself excuses no false suspicion.
    """

    detection_us: int
    trust_us: int
    memory_us: int = 0
    max_mistake_us: int = 0
    pause_guard_us: int = 0


class _WrongOutput(NamedTuple):
    """A monitor's output that breaks a rule in a stable period, which began at ``due_us``."""

    rule: Obligation
    record: PairRecord
    output: Change
    due_us: int


def check_timely_detection(
    records: Sequence[PairRecord],
    bounds: TimingBounds,
    faults: Sequence[Span],
    pauses: Mapping[str, Sequence[Span]],
    *,
    from_us: int = 0,
    faults_of_pair: Callable[[str, str], Sequence[Span]] | None = None,
) -> Result:
    """Check that each monitor's output is right in every stable period, within ``bounds``.

    Args:
        records: One record for every monitor-target pair.
        bounds: What the detector promises.
        faults: When a fault other than a crash or pause may have affected any pair.
        pauses: When each node was paused.
        from_us: The time before which outputs are not checked.
        faults_of_pair: Returns those of the ``faults`` that can affect a monitor and its target.
    """

    def faults_of(record: PairRecord) -> Sequence[Span]:
        return faults if faults_of_pair is None else faults_of_pair(record.monitor, record.target)

    evidence = Evidence(*OBLIGATIONS)
    wrong_outputs: list[_WrongOutput] = []
    for record in records:
        own_faults = faults_of(record)
        wrong_outputs += _check_pair(evidence, record, bounds, own_faults, pauses, from_us, faults)
    _check_orphans(evidence, records, bounds, faults_of)
    if wrong_outputs:
        _report_wrong_output(evidence, min(wrong_outputs, key=lambda wrong: wrong.output.time_us))
    if not evidence[DETECTION_TIME]:
        due_us = _last_detection_deadline_us(records, bounds, faults_of, pauses)
        if records and due_us >= records[0].end_us:
            why = f"the run ended before a crash had to be detected, at {shown(due_us)}"
            evidence.undecided(DETECTION_TIME, why, due_us=due_us)
    return evidence.verdict()


def _check_pair(
    evidence: Evidence,
    record: PairRecord,
    bounds: TimingBounds,
    faults: Sequence[Span],
    pauses: Mapping[str, Sequence[Span]],
    from_us: int,
    faults_anywhere: Sequence[Span],
) -> list[_WrongOutput]:
    """Count a pair's stable periods, and return the first wrong output in each."""
    own_pauses = pauses.get(record.monitor, ())
    other_faults = [*faults, *pauses.get(record.target, ())]
    all_faults = [*other_faults, *own_pauses]
    periods_by_rule = {
        DETECTION_TIME: list(_detection_periods(record, bounds, all_faults)),
        TRUST_TIME: _trust_periods(record, bounds, other_faults, own_pauses),
    }
    wrong_outputs = []
    for rule, periods in periods_by_rule.items():
        for start_us, end_us in periods:
            if end_us <= from_us:
                continue
            evidence.count(rule)
            period = max(start_us, from_us), end_us
            output = _find_wrong_output(record, rule, period, bounds, own_pauses)
            if output is not None:
                wrong_outputs.append(_WrongOutput(rule, record, output, start_us))
        if _ends_wrong(record, rule) and all(end < record.end_us for _, end in periods):
            # A generated run is lengthened by this deadline. So that a seed keeps its events, it
            # counts from the faults of other pairs too.
            _owe_correction(evidence, record, rule, bounds, [*all_faults, *faults_anywhere])
    return wrong_outputs


def _check_orphans(
    evidence: Evidence, records: Sequence[PairRecord], bounds: TimingBounds, faults_of: _FaultsOf
) -> None:
    """Report each crashed node that had to be detected after all its monitors were down."""
    for orphan in find_orphans(records):
        record = orphan.records[0]
        overdue = (orphan.since_us + bounds.detection_us, record.end_us)
        faults = [span for pair in orphan.records for span in faults_of(pair)]
        unexcused = _without(overdue, _extended(faults, bounds.detection_us))
        if unexcused:
            due_us, _ = unexcused[0]
            nodes = (record.monitor, record.target)
            what = orphan.describe()
            evidence.violate(
                DETECTION_TIME, what, nodes, due_us, explanation=what, keys=[record.target]
            )


def _report_wrong_output(evidence: Evidence, wrong: _WrongOutput) -> None:
    rule, record, output, due_us = wrong
    verb = "trusted" if rule is DETECTION_TIME else "suspected"
    state = "down" if rule is DETECTION_TIME else "up"
    what = (
        f"{record.monitor} {verb} {record.target} at {shown(output.time_us)}, although "
        f"{record.target} was {state} and the time bound had passed at {shown(due_us)}"
    )
    nodes = (record.monitor, record.target)
    evidence.violate(
        rule, what, nodes, output.time_us, [output.event_id], explanation=what, keys=[record.target]
    )


def _ends_wrong(record: PairRecord, rule: Obligation) -> bool:
    """Return whether a live monitor's last output is the one that ``rule`` forbids."""
    is_down = record.permanent_crash_us() is not None
    if not record.monitor_is_correct() or is_down != (rule is DETECTION_TIME):
        return False
    end_us = record.end_us
    wrong = record.find_first_output_equal_to(suspected=not is_down, from_us=end_us, to_us=end_us)
    return wrong is not None


def _owe_correction(
    evidence: Evidence,
    record: PairRecord,
    rule: Obligation,
    bounds: TimingBounds,
    faults: Sequence[Span],
) -> None:
    """Record that the run ended while a wrong output was excused, so its correction is owed."""
    ends = [record.last_recovery_us() or 0, *(end for _, end in faults)]
    crash_us = record.permanent_crash_us()
    if crash_us is None:
        due_us = max(record.observed_from_us(), *ends) + bounds.trust_us
        why = f"the run ended while {record.monitor} still suspected {record.target}, which is up"
    else:
        due_us = max(crash_us, *ends) + bounds.detection_us
        why = f"the run ended before {record.monitor} had detected the crash of {record.target}"
    if due_us < record.end_us:
        why += ", which `memory` excuses; crash it later, or lower `memory`"
    evidence.undecided(rule, why, due_us=due_us)


def _last_detection_deadline_us(
    records: Sequence[PairRecord],
    bounds: TimingBounds,
    faults_of: _FaultsOf,
    pauses: Mapping[str, Sequence[Span]],
) -> int:
    """Return when the correct monitors must suspect the nodes that stay down; 0 if none does."""
    deadlines = [0]
    for record in records:
        crash_us = record.permanent_crash_us()
        if crash_us is not None and record.monitor_is_correct():
            excuses = [*faults_of(record), *record.monitor_downs, *pauses.get(record.monitor, ())]
            deadlines.append(max([crash_us, *(end for _, end in excuses)]) + bounds.detection_us)
    return max(deadlines)


def _detection_periods(
    record: PairRecord, bounds: TimingBounds, faults: Sequence[Span]
) -> Iterator[Span]:
    """Yield the periods in which the monitor must suspect the target."""
    excuses = _extended([*faults, *record.monitor_downs], bounds.detection_us)
    for crash_us, recovery_us in record.target_downtimes():
        down = (crash_us + bounds.detection_us, min(recovery_us, record.end_us))
        for from_us, until_us in _without(down, excuses):
            earlier_faults = [(start, end) for start, end in faults if start < from_us]
            if not _may_remember_fault(record, bounds, earlier_faults, crash_us):
                yield from_us, until_us


def _may_remember_fault(
    record: PairRecord, bounds: TimingBounds, faults: Sequence[Span], crash_us: int
) -> bool:
    """Return whether an adaptive timeout may still be inflated by ``faults`` at the crash."""
    if not faults or not bounds.memory_us:
        return False
    stable_us = max(end for _, end in faults)
    for start, end, after in record.both_up_intervals():
        # The monitor learns of a restart only from a message, which takes up to the trust bound.
        restarted = after != "start" and start >= stable_us
        needed_us = bounds.trust_us if restarted else bounds.memory_us
        if min(end, crash_us) - max(start, stable_us) >= needed_us:
            return False
    return True


def _trust_periods(
    record: PairRecord, bounds: TimingBounds, faults: Sequence[Span], own_pauses: Sequence[Span]
) -> list[Span]:
    """Return the periods in which the monitor must trust the target."""
    boot = (record.start_us, record.observed_from_us())
    excuses = _extended([boot, *faults, *record.target_and_monitor_downtimes()], bounds.trust_us)
    for start, end in own_pauses:
        # A guard prevents new suspicions. It cannot withdraw one that another fault has caused.
        undisturbed = _without((start, end), excuses) == [(start, end)]
        if not (undisturbed and 0 < bounds.pause_guard_us < end - start):
            excuses.append((start, end + bounds.trust_us))
    return _without((record.start_us, record.end_us), excuses)


def _find_wrong_output(
    record: PairRecord,
    rule: Obligation,
    period: Span,
    bounds: TimingBounds,
    own_pauses: Sequence[Span],
) -> Change | None:
    """Return the first output that breaks ``rule`` in a period, which excludes its end."""
    start, end = period
    last = end - 1
    if rule is DETECTION_TIME:
        return record.find_first_output_equal_to(suspected=False, from_us=start, to_us=last)
    changes = record.suspicion_changes()  # only once, because loss can cause thousands of mistakes
    while mistake := record.find_output_among(changes, True, start, last):
        correction = record.find_output_among(changes, False, mistake.time_us, last)
        start = end if correction is None else correction.time_us
        # A monitor cannot correct a mistake while it is paused.
        running = _without((mistake.time_us, start), own_pauses)
        if sum(until - since for since, until in running) >= bounds.max_mistake_us:
            return mistake
        if correction is None:
            break
    return None


def _extended(spans: Sequence[Span], by_us: int) -> list[Span]:
    return [(start, end + by_us) for start, end in spans]


def _without(whole: Span, holes: Sequence[Span]) -> list[Span]:
    """Return the non-empty parts of ``whole`` that no hole covers."""
    at, until = whole
    parts = []
    # The empty hole at the end closes the last part.
    for start, end in sorted([*holes, (until, until)]):
        if at < min(start, until):
            parts.append((at, min(start, until)))
        at = max(at, end)
    return parts
