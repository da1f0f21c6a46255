"""The checks of a failure detector that have no bound.

No deadline separates a detector that works from one that does nothing, so a pass needs something to
have happened. Only if no node crashed is a detector right to suspect nobody.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.scenarios.checks.definition import Parameters
from splitbrain.scenarios.checks.detectors.failure_detectors import check_timing
from splitbrain.scenarios.checks.inputs.connectivity import is_steady_loss
from splitbrain.scenarios.checks.inputs.lasting_conditions import loses_for_ever
from splitbrain.sim.check import detectors
from splitbrain.sim.check.detector_timing import TRUST_TIME
from splitbrain.sim.check.detectors import EVENTUAL_STRONG_ACCURACY, STRONG_COMPLETENESS
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Ok, Result
from splitbrain.sim.check.suspicion_timeline import PairRecord
from splitbrain.sim.units import format_duration

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

_DETECTION_MARGIN = 2  # in multiples of the longest time that a detection took in the run


def has_lasting_loss(run: RunResult) -> bool:
    """Return whether some link loses or corrupts messages until the end of a run."""
    scenario = run.scenario
    if scenario.has_lossy_links and scenario.link_losses_end_us is None:
        return True
    links = scenario.topology.configured_links()
    return any(link.corrupt for link in links) or any(map(is_steady_loss, run.plan))


def check_completeness(records: Sequence[PairRecord], run: RunResult, p: Parameters) -> Result:
    """Check ``strong-completeness`` from the time ``due_us`` on."""
    if not _has_permanent_crash(records):
        return _see_outages(records)
    result = detectors.check_strong_completeness(records, 0, p["due_us"])
    return _unless_outage_is_missed(result, records)


def _has_permanent_crash(records: Sequence[PairRecord]) -> bool:
    return any(record.permanent_crash_us() is not None for record in records)


class _Outage(NamedTuple):
    """A downtime of a target, throughout which its monitor was running."""

    record: PairRecord
    from_us: int
    until_us: int

    @property
    def length_us(self) -> int:
        return self.until_us - self.from_us

    def detection_us(self) -> int | None:
        """Return how long the monitor took to raise a suspicion, or None if it raised none."""
        for change in self.record.suspicion_changes():
            if change.suspected and self.from_us <= change.time_us < self.until_us:
                return change.time_us - self.from_us
        return None

    def is_trusted_after(self, delay_us: int) -> bool:
        """Return whether the monitor trusts the target although it has been down for this long."""
        if delay_us >= self.length_us:
            return False
        start_us = self.from_us + delay_us
        trust = self.record.find_first_output_equal_to(False, start_us, self.until_us - 1)
        return trust is not None

    def as_missed(self) -> Result:
        why = (
            f"{self.record.monitor} trusted {self.record.target} late in its outage of "
            f"{format_duration(self.length_us)}"
        )
        if self.until_us < self.record.end_us:
            why += "; let it stay down"
        return Evidence().lacks(STRONG_COMPLETENESS, why)


def _outages(records: Sequence[PairRecord]) -> Iterator[_Outage]:
    for record in records:
        absences = (*record.monitor_downs, *record.monitor_pauses)
        for from_us, back_us in record.target_downtimes():
            until_us = min(back_us, record.end_us)
            if not any(start < until_us and from_us < end for start, end in absences):
                yield _Outage(record, from_us, until_us)


def _see_outages(records: Sequence[PairRecord]) -> Result:
    """Pass if every node comes back, but the one with the longest outage was suspected by then."""
    evidence = Evidence(STRONG_COMPLETENESS)
    outages = [*_outages(records)]
    longest_us = max((outage.length_us for outage in outages), default=0)
    if not longest_us:
        return evidence.lacks(STRONG_COMPLETENESS, "no node crashed while its monitor was running")
    for outage in outages:
        if outage.length_us == longest_us and outage.is_trusted_after(longest_us - 1):
            return outage.as_missed()
        evidence.count(STRONG_COMPLETENESS, int(outage.detection_us() is not None))
    return _unless_outage_is_missed(evidence.verdict("a node was suspected while down"), records)


def _unless_outage_is_missed(result: Result, records: Sequence[PairRecord]) -> Result:
    """Withdraw a pass if an outage went unsuspected for far longer than any detection took.

    A detector that spares one node, or that withdraws a suspicion, may be right about the rest.
    """
    if not isinstance(result, Ok):
        return result
    outages = [*_outages(records)]
    slowest_us = max((outage.detection_us() or 0 for outage in outages), default=0)
    if not slowest_us:
        return result
    for outage in outages:
        if outage.is_trusted_after(_DETECTION_MARGIN * slowest_us):
            return outage.as_missed()
    return result


def _has_crash(records: Sequence[PairRecord]) -> bool:
    return any(record.target_downtimes() for record in records)


def check_accuracy(records: Sequence[PairRecord], run: RunResult, p: Parameters) -> Result:
    """Check ``eventual-strong-accuracy`` from the time ``due_us`` on."""
    result = detectors.check_eventual_strong_accuracy(records, p["due_us"], 0)
    changes = (change for record in records for change in record.suspicion_changes())
    if not isinstance(result, Ok) or any(change.suspected for change in changes):
        return result
    if _has_crash(records):
        why = "no node was ever suspected, not even one that crashed"
        if not _has_permanent_crash(records):
            why += "; let it stay down"
        return Evidence().lacks(EVENTUAL_STRONG_ACCURACY, why)
    # This is a caveat and no untested rule, because a campaign must test every rule of its checks.
    caveat = "not tested: strong completeness, because no node crashed"
    return replace(result, evidence={**result.facts(), "caveat": caveat})


def check_both(records: Sequence[PairRecord], run: RunResult, p: Parameters) -> Result:
    """Check ``eventually-perfect`` from the time ``due_us`` on."""
    result = detectors.check_eventually_perfect(records, p["due_us"], 0)
    if not _has_crash(records):
        return result
    if _has_permanent_crash(records) or not isinstance(result, Ok):
        return _unless_outage_is_missed(result, records)
    outages = _see_outages(records)
    return result if isinstance(outages, Ok) else outages


def _is_wrongly_suspected_since(record: PairRecord, since_us: int) -> bool:
    are_both_up = record.monitor_is_correct() and record.permanent_crash_us() is None
    suspicion = record.find_first_output_equal_to(True, record.end_us, record.end_us)
    trust = record.find_first_output_equal_to(False, since_us, record.end_us)
    return are_both_up and suspicion is not None and trust is None


def check_outages(records: Sequence[PairRecord], run: RunResult, p: Parameters) -> Result:
    """Check ``timely-detection``. A false suspicion must have ended, however young it is.

    Under lasting loss, pass with an untested rule only if no outage went unnoticed.
    """
    result = check_timing(records, run, p)
    # If the loss goes on in the calm, so do new mistakes, and we wait only for those before it.
    since_us = run.calm.from_us if run.calm is not None and loses_for_ever(run) else run.end_us
    is_mistaken = any(_is_wrongly_suspected_since(record, since_us) for record in records)
    if isinstance(result, Ok) and is_mistaken:
        why = "a live node is still suspected when the run ends"
        return Evidence().undecided(TRUST_TIME, why, due_us=run.end_us)
    untested = [rule.id for rule, instances in result.evaluated if not instances]
    if not isinstance(result, Ok) or not untested or not has_lasting_loss(run):
        return result
    if _has_crash(records) and not isinstance(outages := _see_outages(records), Ok):
        return outages
    tested = tuple(one for one in result.evaluated if one.instances)
    caveat = f"not tested: {', '.join(untested)} of timely-detection"
    return replace(result, evaluated=tested, evidence={**result.facts(), "caveat": caveat})
