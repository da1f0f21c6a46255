"""The wall clock and the monotonic clock of a host."""

from __future__ import annotations

from splitbrain.sim.cluster.node import Node

EPOCH_US = 1_800_000_000_000_000
"""The Unix time at which every run starts: 2027-01-15 08:00 UTC."""
_FREE_READS = 10_000
_READ_US = 10


class Clock:
    """Both clocks drift with the node's clock, but only the wall clock jumps."""

    def __init__(self, node: Node, uptime_us: int) -> None:
        self._node = node
        self._seen_us = node.cluster.now
        self._reads = self._spun_us = self._remainder = self._cpu_us = 0
        self.now_us = uptime_us  # monotonic

    def sync_to_simulated_time(self) -> None:
        """Catch up with simulated time."""
        now, clock = self._node.cluster.engine.now, self._node.clock
        passed, self._seen_us, self._reads = now - self._seen_us, now, 0
        if clock is not None and clock.ppm:
            rate = max(1, 1_000_000 + clock.ppm)
            passed, self._remainder = divmod(passed * rate + self._remainder, 1_000_000)
        if self._spun_us:  # a busy wait borrowed this time; keeping it would be clock skew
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
        self.monotonic_us()
        return self._cpu_us

    def wall_us(self) -> int:
        """Read the Unix time."""
        self.monotonic_us()
        return EPOCH_US + self._node.local_time() + self._spun_us
