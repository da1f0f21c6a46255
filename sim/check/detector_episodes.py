"""Extracts raw failure-detector samples: false suspicions, good periods and detection times.

See :mod:`splitbrain.sim.check.qos` for what is counted and what is censored.
"""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass, field
from typing import NamedTuple

from splitbrain.sim.check.suspicion_timeline import (
    Change,
    PairRecord,
    Stretch,
    count_changes_before,
)


class Piece(NamedTuple):
    """The observed time from the start of a stretch or a mistake to the next mistake or the end."""

    suspected_us: int
    length_us: int
    mistakes: int  # 1 if the piece begins with a mistake, and otherwise 0


@dataclass(frozen=True, slots=True)
class Observations:
    """Failure-detector quality-of-service samples for one monitor and the node it monitors.

    Samples are in µs and in time order. :mod:`splitbrain.sim.check.qos` defines their names. A
    stretch is an interval in which both nodes are up.

    Attributes:
        t_d_us: Detection times.
        t_mr_us: Mistake recurrence times, from the start of one mistake to that of the next.
        t_m_us: The durations of the mistakes that ended.
        t_g_us: Good periods, from the end of a suspicion to the next mistake.
        t_r_us: How long a recovered target remained suspected.
        undetected_us: Lower bounds on the detection time of undetected crashes.
        missed_downs: The number of undetected crashes from which the target recovered.
        interrupted: The number of crashes that the monitor had not yet detected when it crashed
            itself.
        pieces: The observed time, split at each mistake. The lengths sum to ``observed_us``.
        open_mistakes_us: The mistakes that the end of a stretch cut off.
        open_good_us: The good periods that the end of a stretch cut off.
        open_recoveries: The number of suspicions of a recovered target that it cut off.
        first_good_us: The good periods that began with their stretch.
    """

    observed_us: int
    suspected_us: int
    mistakes: int
    open_mistakes: int
    missed_downs: int
    t_d_us: tuple[int, ...]
    undetected_us: tuple[int, ...]
    t_mr_us: tuple[int, ...]
    t_m_us: tuple[int, ...]
    t_g_us: tuple[int, ...]
    t_r_us: tuple[int, ...]
    pieces: tuple[Piece, ...]
    open_mistakes_us: tuple[int, ...] = ()
    open_good_us: tuple[int, ...] = ()
    first_good_us: tuple[int, ...] = ()
    open_recoveries: int = 0
    stretches: int = 0
    interrupted: int = 0

    @property
    def mistakes_us(self) -> tuple[int, ...]:
        """How long each mistake was seen to last, whether or not it ended."""
        return self.t_m_us + self.open_mistakes_us


def extract_qos_samples(record: PairRecord) -> Observations:
    """Extract the raw QoS samples from one monitor-target timeline."""
    changes = record.suspicion_changes()
    mistakes = set(record.mistakes())
    tally = _Tally()
    for stretch in record.both_up_intervals():
        _tally_stretch(tally, record, stretch, changes, mistakes)
    detections = measure_detection_times(record, changes)
    return Observations(
        observed_us=sum(piece.length_us for piece in tally.pieces),
        suspected_us=sum(piece.suspected_us for piece in tally.pieces),
        mistakes=sum(piece.mistakes for piece in tally.pieces),
        open_mistakes=len(tally.open_mistakes),
        missed_downs=detections.missed,
        t_d_us=tuple(detections.detected_us),
        undetected_us=tuple(detections.undetected_us),
        t_mr_us=tuple(tally.t_mr),
        t_m_us=tuple(tally.t_m),
        t_g_us=tuple(tally.t_g),
        t_r_us=tuple(tally.t_r),
        pieces=tuple(tally.pieces),
        open_mistakes_us=tuple(tally.open_mistakes),
        open_good_us=tuple(tally.open_good),
        first_good_us=tuple(tally.first_good),
        open_recoveries=tally.open_recoveries,
        stretches=tally.stretches,
        interrupted=detections.interrupted,
    )


def _tally_stretch(
    tally: _Tally,
    record: PairRecord,
    stretch: Stretch,
    changes: list[Change],
    mistakes: set[Change],
) -> None:
    tally.stretches += 1
    is_suspected = _suspects_before(record, changes, stretch.start_us)
    recorder = _StretchRecorder(tally, stretch, is_suspected)
    for change in record.changes_during(stretch, changes):
        if change in mistakes:
            recorder.record_mistake(change.time_us)
        elif change.suspected:
            recorder.record_initial_suspicion(change.time_us)
        else:
            recorder.record_trust(change.time_us)
    recorder.finish(stretch.end_us)


def _suspects_before(record: PairRecord, changes: list[Change], time_us: int) -> bool:
    count = count_changes_before(changes, time_us)
    return changes[count - 1].suspected if count else record.initially_suspected


@dataclass
class _Tally:
    """The samples of all stretches so far. `Observations` explains the fields."""

    t_mr: list[int] = field(default_factory=list)
    t_m: list[int] = field(default_factory=list)
    t_g: list[int] = field(default_factory=list)
    t_r: list[int] = field(default_factory=list)
    pieces: list[Piece] = field(default_factory=list)
    open_mistakes: list[int] = field(default_factory=list)
    open_good: list[int] = field(default_factory=list)
    first_good: list[int] = field(default_factory=list)
    open_recoveries: int = 0
    stretches: int = 0


class _StretchRecorder:
    """Follows the detector's output through one stretch, and adds the samples to a tally."""

    def __init__(self, tally: _Tally, stretch: Stretch, is_suspected: bool) -> None:
        self._tally = tally
        self._start_us = stretch.start_us
        self._measures_recovery = stretch.after == "target"  # the target has just recovered
        self._suspected_since_us = stretch.start_us if is_suspected else None
        self._last_mistake_us: int | None = None
        self._last_trust_us: int | None = None
        self._piece_start_us = stretch.start_us
        self._piece_suspected_us = 0

    def record_mistake(self, time_us: int) -> None:
        if self._last_mistake_us is not None:
            self._tally.t_mr.append(time_us - self._last_mistake_us)
        if self._last_trust_us is not None:
            self._tally.t_g.append(time_us - self._last_trust_us)
        else:
            self._tally.first_good.append(time_us - self._start_us)
        self._close_piece(time_us)
        self._last_mistake_us = time_us
        self._suspected_since_us = time_us

    def record_initial_suspicion(self, time_us: int) -> None:
        self._suspected_since_us = time_us
        self._measures_recovery = False

    def record_trust(self, time_us: int) -> None:
        assert self._suspected_since_us is not None, "a change to trusted follows a suspicion"
        lasted_us = time_us - self._suspected_since_us
        if self._last_mistake_us is not None:
            self._tally.t_m.append(lasted_us)
        elif self._measures_recovery:
            self._tally.t_r.append(lasted_us)
        self._piece_suspected_us += lasted_us
        self._suspected_since_us = None
        self._last_trust_us = time_us

    def finish(self, time_us: int) -> None:
        """Record the period that the end of the stretch cuts off."""
        if self._suspected_since_us is None:
            good_since_us = self._start_us if self._last_trust_us is None else self._last_trust_us
            self._tally.open_good.append(time_us - good_since_us)
        else:
            self._piece_suspected_us += time_us - self._suspected_since_us
            if self._last_mistake_us is not None:
                self._tally.open_mistakes.append(time_us - self._last_mistake_us)
            elif self._measures_recovery:
                self._tally.open_recoveries += 1
        self._close_piece(time_us)

    def _close_piece(self, time_us: int) -> None:
        length_us = time_us - self._piece_start_us
        mistakes = 0 if self._last_mistake_us is None else 1
        if length_us or mistakes:
            self._tally.pieces.append(Piece(self._piece_suspected_us, length_us, mistakes))
        self._piece_start_us = time_us
        self._piece_suspected_us = 0


@dataclass
class _Detections:
    """What became of the target's crashes. `Observations` explains the fields."""

    detected_us: list[int] = field(default_factory=list)
    undetected_us: list[int] = field(default_factory=list)
    missed: int = 0
    interrupted: int = 0


def measure_detection_times(record: PairRecord, changes: list[Change]) -> _Detections:
    """Measure how long the monitor took to detect each crash of the monitored node."""
    detections = _Detections()
    for crash_us, recovery_us in record.target_downtimes():
        if not record.start_us <= crash_us < record.end_us:
            continue
        # The monitor can observe the crash until the target recovers or the monitor crashes.
        until_us = min(recovery_us, _next_monitor_crash_us(record, crash_us))
        is_observed = crash_us < until_us
        lasts_until_recovery = until_us == recovery_us
        is_detected = _suspects_before(record, changes, until_us)
        if is_observed and is_detected:
            count = count_changes_before(changes, until_us)
            suspected_at_us = changes[count - 1].time_us if count else crash_us
            detections.detected_us.append(max(0, suspected_at_us - crash_us))

        # A correct monitor must suspect a dead node in the end, even if it has restarted since.
        must_suspect = recovery_us >= record.end_us and record.monitor_is_correct()
        deadline_us = min(recovery_us, record.end_us + 1)
        if must_suspect and not _suspects_before(record, changes, deadline_us):
            detections.undetected_us.append(min(until_us, record.end_us) - crash_us)
            if lasts_until_recovery:
                detections.missed += 1
        elif is_observed and not is_detected:
            if lasts_until_recovery:
                detections.undetected_us.append(until_us - crash_us)
                detections.missed += 1
            else:
                detections.interrupted += 1
    return detections


def _next_monitor_crash_us(record: PairRecord, time_us: int) -> int:
    """Return the time of the monitor's next crash after ``time_us``.

    If the monitor is already down then, return ``time_us``. If it stays up, return the first time
    after the run.
    """
    ends = [to for _, to in record.monitor_downs]
    at = bisect_right(ends, time_us)  # the first downtime that ends later
    if at == len(ends):
        return record.end_us + 1
    return max(time_us, record.monitor_downs[at][0])
