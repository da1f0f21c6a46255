"""The wall clock and the monotonic clock of a host."""

from __future__ import annotations

from splitbrain.sim.cluster.node import Node

EPOCH_US = 1_800_000_000_000_000
"""The Unix time at which every run starts: 2027-01-15 08:00 UTC."""
# A step that reads the clock more often than this is taken to busy-wait. Each further read then
# advances the clock by `_READ_US`, so that the wait ends.
_FREE_READS = 10_000
_READ_US = 10


class Clock:
    """Both clocks drift with the node's clock, but only the wall clock jumps."""

    def __init__(self, node: Node, uptime_us: int) -> None:
        self._node = node
        self._seen_us = node.cluster.now  # the simulated time of the last sync
        self._reads = 0  # since the last sync
        self._spun_us = 0  # how far busy waits have put this clock ahead
        self._remainder = 0  # the fraction of a µs that drift has left over, in millionths
        self._cpu_us = 0
        self.now_us = uptime_us  # monotonic

    def sync_to_simulated_time(self) -> None:
        """Catch up with simulated time."""
        now, clock = self._node.cluster.engine.now, self._node.clock
        passed = now - self._seen_us
        self._seen_us = now
        self._reads = 0
        if clock is not None and clock.ppm:
            rate = max(1, 1_000_000 + clock.ppm)
            passed, self._remainder = divmod(passed * rate + self._remainder, 1_000_000)
        if self._spun_us:  # let simulated time catch up, or busy waits would add up to clock skew
            repaid = min(passed, self._spun_us)
            passed, self._spun_us = passed - repaid, self._spun_us - repaid
        self.now_us += passed

    def monotonic_us(self) -> int:
        """Read the monotonic clock. It stands still in a step, unless the step busy-waits."""
        self._reads += 1
        if self._reads > _FREE_READS:
            self.now_us += _READ_US
            self._spun_us += _READ_US
            self._cpu_us += _READ_US
        return self.now_us

    def cpu_us(self) -> int:
        """Read the CPU time. Computation is free, so only busy waits count."""
        self.monotonic_us()  # counts the read
        return self._cpu_us

    def wall_us(self) -> int:
        """Read the Unix time."""
        self.monotonic_us()  # counts the read
        return EPOCH_US + self._node.local_time() + self._spun_us
