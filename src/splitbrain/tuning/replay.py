"""Replays a recording through a detector. The peer is alive, so every suspicion is false."""

from __future__ import annotations

from array import array
from collections.abc import Sequence
from itertools import chain, groupby
from typing import NamedTuple

from splitbrain.protocols.detectors.estimator import Estimator
from splitbrain.sim.recordings.recording import LOST, Recording


class Outcome(NamedTuple):
    """The mean time from a crash to its detection, and the times of the false positives."""

    detection_us: float
    false_positives_us: Sequence[int]


class Heartbeats:
    """The arrivals of heartbeats sent every ``period_us``, and the silence after each.

    A heartbeat takes half of its probe's round trip, or all of it if ``round_trip``.
    """

    def __init__(self, recording: Recording, period_us: int, *, round_trip: bool) -> None:
        divisor = 1 if round_trip else 2
        self.segments: list[tuple[array[int], array[int]]] = []
        self.arrivals_us, self.silences_us = array("q"), array("q")
        # On average a crash comes half a period after the last heartbeat was sent.
        self.lag_us = (recording.median_rtt_us - period_us) / 2
        for segment in recording.segments:
            # A run that starts in an outage needs an earlier heartbeat for its silence to count.
            earlier = (segment.sent_us[0] - period_us, recording.median_rtt_us)
            assumed = [earlier] if segment.rtt_us[0] == LOST else []
            probes = enumerate(chain(assumed, recording.resample_at_period(segment, period_us)), 1)
            beats = sorted(
                (sent + rtt // divisor, number) for number, (sent, rtt) in probes if rtt != LOST
            )
            times = array("q", (time for time, _ in beats))
            self.segments.append((array("q", (number for _, number in beats)), times))
            ends = times[1:] + array("q", [segment.sent_us[-1]])
            self.arrivals_us.extend(times)
            self.silences_us.extend(end - time for time, end in zip(times, ends, strict=False))

    def timeouts(self, initial: Estimator) -> array[int]:
        """Return the silence that the estimator tolerates after each arrival."""
        timeouts = array("q")
        for numbers, times in self.segments:
            estimator = initial
            for number, now_us in zip(numbers, times, strict=True):
                estimator = estimator.heartbeat(number, now_us)
                deadline_us = estimator.deadline_us()
                assert deadline_us is not None
                timeouts.append(deadline_us - now_us)
        return timeouts

    def outcome(self, timeouts: Sequence[int], *, scale: float = 1, extra_us: int = 0) -> Outcome:
        """Find the silences longer than ``timeout * scale + extra_us``.

        One replay thus serves all values of a parameter that does not affect the estimator's
        state. After a negative timeout the earlier suspicion continues, and is not counted again.
        """
        beats = zip(self.arrivals_us, self.silences_us, timeouts, strict=True)
        times = array("q", (at for at, gap, limit in beats if gap > limit * scale + extra_us > 0))
        mean_us = sum(timeouts) / len(timeouts) * scale + extra_us
        return Outcome(max(0, mean_us + self.lag_us), times)

    def longer_than(self, timeout_us: int) -> array[int]:
        """Return the start of each silence longer than ``timeout_us``."""
        beats = zip(self.arrivals_us, self.silences_us, strict=True)
        return array("q", (at for at, gap in beats if gap > timeout_us))


def failure_streaks(recording: Recording, period_us: int, timeout_us: int) -> list[tuple[int, int]]:
    """Return (start time, length) of each run of periodic probes that get no reply in time."""
    streaks = []
    for segment in recording.segments:
        probes = recording.resample_at_period(segment, period_us)
        for answered, run in groupby(probes, lambda probe: 0 <= probe[1] <= timeout_us):
            if not answered:
                times = [sent_us for sent_us, _ in run]
                streaks.append((times[0], len(times)))
    return streaks
