"""Orders parsed probes: sequence wrap-around, duplicates, late replies and restarts."""

from __future__ import annotations

from array import array
from collections import Counter
from collections.abc import Iterator
from itertools import accumulate, pairwise
from statistics import median_low

from splitbrain.protocols.values import MS, SECOND
from splitbrain.sim.recordings.recording import LOST, MAX_PROBES, LineError, Recording, Segment

_UNTIMED = -(1 << 62)
_SEQUENCES = 1 << 16
_REORDER_WINDOW = 1000
_FIRST_SEQUENCES = 10


class RecordingBuilder:
    """Collects probes in file order. ``rows_omit_losses`` means that a gap in time is a loss."""

    def __init__(self, interval_us: int | None) -> None:
        self.interval_us = interval_us
        self.summary_interval_us: int | None = None
        self.rows_omit_losses = False
        self.counts: Counter[str] = Counter()
        self.notes: list[str] = []
        self.probes = 0
        self._segments = [Segment()]
        self._sequence: int | None = None
        self._latest_us = _UNTIMED

    def start_segment(self) -> None:
        """Start a new segment."""
        if self._segments[-1].rtt_us:
            self._segments.append(Segment())
        self._sequence, self._latest_us = None, _UNTIMED

    def finish_ping_run(self, sent: int, received: int) -> None:
        """End a segment with ping's totals, the only sign of losses at its start and end."""
        segment = self._segments[-1]
        size = len(segment.rtt_us)
        if size - segment.rtt_us.count(LOST) != received:
            self.counts["runs whose replies do not add up to ping's summary"] += 1
        elif sent > size:
            skipped = 0 if self._sequence is None else (self._sequence - size) % _SEQUENCES
            leading = skipped if skipped <= sent - size else 0  # macOS and BusyBox count from 0
            self.add_losses(sent - size - leading)
            self._add_to_probe_count(leading)
            segment.sent_us[:0] = array("q", [_UNTIMED]) * leading
            segment.rtt_us[:0] = array("q", [LOST]) * leading
        self.start_segment()

    def add_probe(
        self, rtt_us: int, sequence: int | None = None, sent_us: int | None = None
    ) -> None:
        """Add a reply, or a loss that a late reply may still replace."""
        sent = _UNTIMED if sent_us is None else sent_us
        step = 1 if sequence is None else self._distance_from_newest_probe(sequence, rtt_us, sent)
        if step <= 0:
            if rtt_us != LOST:
                self._add_late_reply(step - 1, rtt_us, sent)
            return
        if sequence is not None and _UNTIMED < sent < self._latest_us - SECOND:
            self.counts["backward steps of the clock, treated as restarts"] += 1
            self.start_segment()
        self.add_losses(step)
        segment = self._segments[-1]
        segment.sent_us[-1], segment.rtt_us[-1] = sent, rtt_us
        self._sequence, self._latest_us = sequence, max(sent, self._latest_us)

    def add_losses(self, count: int) -> None:
        """Append ``count`` unanswered probes."""
        self._add_to_probe_count(count)
        self._segments[-1].sent_us.extend([_UNTIMED] * count)
        self._segments[-1].rtt_us.extend([LOST] * count)

    def _add_to_probe_count(self, count: int) -> None:
        self.probes += count
        if self.probes > MAX_PROBES:
            raise LineError(self.probes, f"at most {MAX_PROBES:,} probes, lost ones included")

    def _distance_from_newest_probe(self, sequence: int, rtt_us: int, sent_us: int) -> int:
        """Return a probe's distance from the newest one, starting a segment if ping restarted."""
        if self._sequence is None:
            return 1
        step = (sequence - self._sequence + _REORDER_WINDOW) % _SEQUENCES - _REORDER_WINDOW
        if step > 0:
            # A wrap-around inside a long outage looks like a restart, but rarely ends near 0.
            near_zero = sequence < _FIRST_SEQUENCES or step > _SEQUENCES // 2
            restarted = sequence < self._sequence and step > _REORDER_WINDOW and near_zero
        elif rtt_us == LOST:
            restarted = False
        elif -step >= len(rtts := self._segments[-1].rtt_us):
            restarted = True
        elif rtts[step - 1] == LOST:
            restarted = False
        elif sent_us != _UNTIMED:
            restarted = sent_us > self._segments[-1].sent_us[step - 1] + SECOND
        else:
            restarted = step < 0 and (sequence < _FIRST_SEQUENCES or rtt_us < rtts[step - 1])
        if restarted:
            self.start_segment()
        return 1 if restarted else step

    def _add_late_reply(self, index: int, rtt_us: int, sent_us: int) -> None:
        segment = self._segments[-1]
        if segment.rtt_us[index] == LOST:
            segment.sent_us[index], segment.rtt_us[index] = sent_us, rtt_us
            self.counts["late replies"] += 1
        else:
            self.counts["duplicates ignored"] += 1

    def build(self) -> Recording:
        """Give every probe a send time. Raise LineError if there are fewer than two replies."""
        segments = [segment for segment in self._segments if segment.rtt_us]
        replies = sum(len(one.rtt_us) - one.rtt_us.count(LOST) for one in segments)
        if replies < 2:
            raise LineError(replies, "at least 2 replies")
        if self.rows_omit_losses:
            segments = [_sorted_by_time(segment) for segment in segments]
        interval_us = self._estimate_interval(segments)
        if self.rows_omit_losses:
            segments = [self._fill_gaps_with_losses(segment, interval_us) for segment in segments]
        start_us = 0
        for segment in segments:
            pauses = sum(gap > 2 * interval_us + SECOND for gap in _probe_spacings(segment))
            self.counts["pauses of the recorder, which look like missing heartbeats"] += pauses
            _align_probe_send_times(segment, start_us, interval_us)
            start_us = max(start_us, segment.sent_us[-1]) + interval_us
        self.counts["restarts (the time between runs is left out)"] = len(segments) - 1
        counted = (f"{what}: {count:,}" for what, count in self.counts.items() if count)
        return Recording(tuple(segments), interval_us, (*self.notes, *counted))

    def _estimate_interval(self, segments: list[Segment]) -> int:
        spacings = [gap for segment in segments for gap in _probe_spacings(segment)]
        measured = median_low(spacings) if spacings else self.summary_interval_us
        if self.interval_us is not None:
            if spacings and measured and not 0.8 < measured / self.interval_us < 1.25:
                expected = f"an interval near that of the timestamps, {measured / SECOND:g}s"
                raise LineError(f"{self.interval_us / SECOND:g}s", expected)
            return self.interval_us
        if measured is None:
            self.notes.append("no timestamps: assuming one probe per second (see --interval)")
            return SECOND
        if measured < MS:
            raise LineError(f"{measured}us", "timestamps that are typically at least 1ms apart")
        return round(float(f"{measured:.2g}"))  # ping's 1 s is about 1.001 s

    def _fill_gaps_with_losses(self, rows: Segment, interval_us: int) -> Segment:
        steps = (round((b - a) / interval_us) for a, b in pairwise(rows.sent_us))
        slots = array("q", accumulate(steps, initial=0))
        for at in reversed(range(len(slots) - 1)):  # delayed arrivals bunch up after their gap
            slots[at] = min(slots[at], slots[at + 1] - 1)
        size = slots[-1] - slots[0] + 1
        self._add_to_probe_count(size - len(slots))
        full = Segment(array("q", [_UNTIMED]) * size, array("q", [LOST]) * size)
        for slot, sent_us, rtt_us in zip(slots, rows.sent_us, rows.rtt_us, strict=True):
            full.sent_us[slot - slots[0]], full.rtt_us[slot - slots[0]] = sent_us, rtt_us
        return full


def _sorted_by_time(rows: Segment) -> Segment:
    order = sorted(range(len(rows.sent_us)), key=rows.sent_us.__getitem__)
    return Segment(
        array("q", (rows.sent_us[at] for at in order)),
        array("q", (rows.rtt_us[at] for at in order)),
    )


def _iter_known_send_times(segment: Segment) -> Iterator[tuple[int, int]]:
    return ((at, sent) for at, sent in enumerate(segment.sent_us) if sent != _UNTIMED)


def _probe_spacings(segment: Segment) -> Iterator[int]:
    return ((b - a) // (j - i) for (i, a), (j, b) in pairwise(_iter_known_send_times(segment)))


def _align_probe_send_times(segment: Segment, start_us: int, interval_us: int) -> None:
    first, first_us = next(_iter_known_send_times(segment), (0, 0))
    shift_us = start_us + first * interval_us - first_us
    now_us = start_us - interval_us
    for at, sent_us in enumerate(segment.sent_us):
        now_us = now_us + interval_us if sent_us == _UNTIMED else sent_us + shift_us
        segment.sent_us[at] = now_us
