"""Per-node clocks with offset and drift relative to global time, in integer arithmetic."""

from __future__ import annotations

from splitbrain.sim.cluster.late_timers import LateTimers

_MILLION = 1_000_000


class NodeClock:
    """A node's local clock in µs. Offsets change its reading; drift also affects timers."""

    __slots__ = ("_local", "_true", "late_timers", "ppm")

    def __init__(self, offset_us: int = 0, ppm: int = 0) -> None:
        self._true = 0
        self._local = offset_us
        self.ppm = ppm
        self.late_timers = LateTimers()

    @property
    def rate(self) -> int:
        """How many local µs pass in a second of global time."""
        return _MILLION + self._clamped_drift_ppm()

    def to_local_time(self, true_us: int) -> int:
        """Return the local time at global time ``true_us``."""
        elapsed = true_us - self._true
        return self._local + elapsed + elapsed * self._clamped_drift_ppm() // _MILLION

    def to_global_delay(self, local_us: int) -> int:
        """Convert a duration from local to global time, rounding up."""
        if not self.ppm:
            return local_us
        return -(-local_us * _MILLION // self.rate)

    def _clamped_drift_ppm(self) -> int:
        """Return the drift in ppm, clamped so that the clock always moves forward."""
        return max(self.ppm, 1 - _MILLION)

    def jump_by(self, true_us: int, by_us: int) -> None:
        """Make the clock jump by ``by_us`` at global time ``true_us``."""
        self._reset_reference_point(true_us)
        self._local += by_us

    def add_drift(self, true_us: int, ppm: int) -> None:
        """Add ``ppm`` to the drift rate. Timers that are already set keep their deadlines."""
        self._reset_reference_point(true_us)
        self.ppm += ppm

    def _reset_reference_point(self, true_us: int) -> None:
        self._local = self.to_local_time(true_us)
        self._true = true_us
