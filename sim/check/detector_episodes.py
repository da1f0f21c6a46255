"""Extracts raw failure-detector samples: false suspicions, good periods and detection times.

See :mod:`splitbrain.sim.check.qos` for what is counted and what is censored.
"""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass
from typing import TypeAlias

from splitbrain.sim.check.suspicion_timeline import (
    Change,
    PairRecord,
    Stretch,
    count_changes_before,
)

Piece: TypeAlias = tuple[int, int, int]  # (suspected_us, length_us, mistakes)


@dataclass(frozen=True, slots=True)
class Observations:
    """Failure-detector quality-of-service samples for one monitor and the node it monitors.

    Samples are in µs and in time order.

    :mod:`splitbrain.sim.check.qos` defines the names. ``pieces`` split the observed time at the
    start of each suspicion; each is ``(suspected_us, length_us, mistakes)``, and the lengths sum to
    ``observed_us``. ``undetected_us`` holds lower bounds on the detection time of undetected
    crashes; ``missed_downs`` counts those from which the target recovered. ``interrupted`` counts
    the crashes that the monitor had not yet detected when it crashed itself.

    The other samples are complete periods. The end of a stretch cuts off a mistake
    (``open_mistakes_us``), a good period (``open_good_us``) or a suspicion of a recovered target
    (``open_recoveries``). ``first_good_us`` holds the good periods that began with their stretch.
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
    tally, mistakes = _Tally(), set(record.mistakes())
    for stretch in record.both_up_intervals():
        _tally_suspicions_in_interval(tally, record, stretch, changes, mistakes)
    detected, undetected, missed, interrupted = _measure_detection_times(record, changes)
    return Observations(
        observed_us=sum(length for _, length, _ in tally.pieces),
        suspected_us=sum(suspected for suspected, _, _ in tally.pieces),
        mistakes=sum(mistakes for _, _, mistakes in tally.pieces),
        open_mistakes=len(tally.open_mistakes),
        missed_downs=missed,
        t_d_us=tuple(detected),
        undetected_us=tuple(undetected),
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
        interrupted=interrupted,
    )


def _tally_suspicions_in_interval(
    tally: _Tally,
    record: PairRecord,
    stretch: Stretch,
    changes: list[Change],
    mistakes: set[Change],
) -> None:
    tally.begin_interval(stretch, _suspects_before(record, changes, stretch.start_us))
    for change in record.changes_during(stretch, changes):
        if change in mistakes:
            tally.record_suspicion(change.time_us)
        elif change.suspected:
            tally.record_initial_suspicion(change.time_us)
        else:
            tally.record_trust(change.time_us)
    tally.end_interval(stretch.end_us)


def _suspects_before(record: PairRecord, changes: list[Change], time_us: int) -> bool:
    count = count_changes_before(changes, time_us)
    return changes[count - 1].suspected if count else record.initially_suspected


class _Tally:
    """Accumulates how long a failure detector suspects and trusts the node it monitors.

    Only periods in which both the monitor and the monitored node are up count.
    """

    def __init__(self) -> None:
        self.t_mr: list[int] = []
        self.t_m: list[int] = []
        self.t_g: list[int] = []
        self.t_r: list[int] = []
        self.pieces: list[Piece] = []
        self.open_mistakes: list[int] = []
        self.open_good: list[int] = []
        self.first_good: list[int] = []
        self.open_recoveries = self.stretches = 0

    def begin_interval(self, stretch: Stretch, suspected: bool) -> None:
        self.stretches += 1
        self.after, self.start = stretch.after, stretch.start_us
        self.piece_start, self.piece_suspected, self.piece_mistakes = stretch.start_us, 0, 0
        self.suspected_since = stretch.start_us if suspected else None
        self.last_s: int | None = None
        self.last_t: int | None = None

    def record_suspicion(self, time_us: int) -> None:
        if self.last_s is not None:
            self.t_mr.append(time_us - self.last_s)
        if self.last_t is not None:
            self.t_g.append(time_us - self.last_t)
        else:
            self.first_good.append(time_us - self.start)
        self._close_sample(time_us)
        self.piece_mistakes = 1
        self.last_s = self.suspected_since = time_us

    def record_initial_suspicion(self, time_us: int) -> None:
        self.suspected_since, self.after = time_us, "monitor"

    def record_trust(self, time_us: int) -> None:
        assert self.suspected_since is not None, "a change to trusted follows a suspicion"
        lasted = time_us - self.suspected_since
        if self.last_s is not None:
            self.t_m.append(lasted)
        elif self.after == "target":
            self.t_r.append(lasted)
        self.piece_suspected += lasted
        self.suspected_since, self.last_t = None, time_us

    def end_interval(self, time_us: int) -> None:
        if self.suspected_since is None:
            self.open_good.append(time_us - (self.start if self.last_t is None else self.last_t))
        else:
            self.piece_suspected += time_us - self.suspected_since
            if self.last_s is not None:
                self.open_mistakes.append(time_us - self.last_s)
            elif self.after == "target":
                self.open_recoveries += 1
        self._close_sample(time_us)

    def _close_sample(self, time_us: int) -> None:
        length = time_us - self.piece_start
        if length or self.piece_mistakes:
            self.pieces.append((self.piece_suspected, length, self.piece_mistakes))
        self.piece_start, self.piece_suspected, self.piece_mistakes = time_us, 0, 0


def _measure_detection_times(
    record: PairRecord, changes: list[Change]
) -> tuple[list[int], list[int], int, int]:
    """Measure how long the monitor took to detect each crash of the monitored node.

    Return the detection times, how long each undetected crash was observed, the number of crashes
    from which the node recovered without being suspected, and the number of crashes whose detection
    the monitor's own crash interrupted.
    """
    detected, undetected, missed, interrupted = [], [], 0, 0
    for crash, recovery in record.target_downtimes():
        if not record.start_us <= crash < record.end_us:
            continue
        until = min(recovery, _next_monitor_crash_us(record, crash))
        is_detected = _suspects_before(record, changes, until)
        if crash < until and is_detected:
            at = count_changes_before(changes, until)
            detected.append(max(0, changes[at - 1].time_us - crash) if at else 0)
        # A correct monitor must suspect a dead node in the end, even if it has restarted since.
        is_owed = recovery >= record.end_us and record.monitor_is_correct()
        if is_owed and not _suspects_before(record, changes, min(recovery, record.end_us + 1)):
            undetected.append(min(until, record.end_us) - crash)
            missed += until == recovery
        elif crash < until and not is_detected:
            if until == recovery:
                undetected.append(until - crash)
                missed += 1
            else:
                interrupted += 1
    return detected, undetected, missed, interrupted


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
