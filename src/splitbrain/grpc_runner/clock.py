"""The clock of a run on real processes, which counts µs since the nodes started."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from typing import Any, TypeVar

A = TypeVar("A")


class RunClock:
    """A real-time scheduler whose clock stays at 0 until :meth:`begin`."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._early: list[tuple[int, Callable[[Any], object], Any]] = []
        self.began_us = 0

    def begin(self) -> None:
        """Start the clock and schedule the callbacks registered so far."""
        self.began_us = time.monotonic_ns() // 1000
        early, self._early = self._early, []
        for at_us, fn, arg in early:
            self.call_at(at_us, fn, arg)

    @property
    def now(self) -> int:
        """Microseconds since the run started, or 0 before the start."""
        return time.monotonic_ns() // 1000 - self.began_us if self.began_us else 0

    def call_at(self, time_us: int, fn: Callable[[A], object], arg: A) -> None:
        """Call ``fn(arg)`` ``time_us`` µs after the run's start, or now if that time has passed."""
        if self.began_us:
            self._loop.call_later(max(0, time_us - self.now) / 1_000_000, fn, arg)
        else:
            self._early.append((time_us, fn, arg))

    def call_at_with_priority(
        self, time_us: int, rank: int, fn: Callable[[A], object], arg: A
    ) -> None:
        """Schedule a callback exactly as :meth:`call_at` does.

        ``rank`` orders simultaneous events in the simulator, and is ignored in real time.
        """
        self.call_at(time_us, fn, arg)

    def call_later(self, delay_us: int, fn: Callable[[A], object], arg: A) -> None:
        """Call ``fn(arg)`` after ``delay_us`` µs."""
        self.call_at(self.now + delay_us, fn, arg)

    async def until(self, time_us: int) -> None:
        """Sleep until ``time_us`` µs after the start of the run."""
        while (left := time_us - self.now) > 0:
            await asyncio.sleep(left / 1_000_000)
