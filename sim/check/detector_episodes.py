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
    crashes; ``missed_downs`` counts those from which the target recovered.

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

    @property
    def mistakes_us(self) -> tuple[int, ...]:
        """How long each mistake was seen to last, whether or not it ended."""
        return self.t_m_us + self.open_mistakes_us


def extract_qos_samples(record: PairRecord) -> Observations:
    """Extract the raw QoS samples from one monitor-target timeline."""
    changes = record.suspicion_changes()
    tally = _Tally()
    for stretch in record.both_up_intervals():
        _tally_suspicions_in_interval(tally, record, stretch, changes)
    detected, undetected, missed = _measure_detection_times(record, changes)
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
    )


def _tally_suspicions_in_interval(
    tally: _Tally, record: PairRecord, stretch: Stretch, changes: list[Change]
) -> None:
    low, high = (
        count_changes_before(changes, stretch.start_us),
        count_changes_before(changes, stretch.end_us),
    )
    suspected = changes[low - 1].suspected if low else record.initially_suspected
    tally.begin_interval(stretch, suspected)
    for change in changes[low:high]:
        if change.suspected:
            tally.record_suspicion(change.time_us)
        else:
            tally.record_trust(change.time_us)
    tally.end_interval(stretch.end_us)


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
) -> tuple[list[int], list[int], int]:
    """Measure how long the monitor took to detect each crash of the monitored node.

    Return three values: the detection times, how long each undetected crash was observed, and the
    number of crashes from which the node recovered without being suspected.
    """
    detected, undetected, missed = [], [], 0
    for crash, recovery in record.target_downtimes():
        until = min(recovery, record.end_us, _next_monitor_crash_us(record, crash))
        if not record.start_us <= crash < until:
            continue
        at = count_changes_before(changes, until)
        if not (changes[at - 1].suspected if at else record.initially_suspected):
            undetected.append(until - crash)
            missed += until == recovery
        else:
            since = changes[at - 1].time_us if at else crash
            detected.append(max(0, since - crash))
    return detected, undetected, missed


def _next_monitor_crash_us(record: PairRecord, time_us: int) -> int:
    """Return the time of the monitor's next crash after ``time_us``.

    If the monitor is already down then, return ``time_us``.
    """
    ends = [to for _, to in record.monitor_downs]
    at = bisect_right(ends, time_us)  # the first downtime that ends later
    if at == len(ends):
        return record.end_us
    return max(time_us, record.monitor_downs[at][0])
