"""TCP's timers. Nearly all of them are stopped before they expire, so that must cost little.

Starting or stopping a timer only changes a dict of its connection. The connections of a network
stack share a heap, whose entries may be too early and are corrected when they reach the top.
"""

from __future__ import annotations

from collections.abc import Callable
from heapq import heappop, heappush
from itertools import count
from typing import Protocol

NEVER = 1 << 62


class MonotonicClock(Protocol):
    """The clock to which deadlines refer."""

    now_us: int


class Timers(dict[str, tuple[int, str, Callable[[], None]]]):
    """The running timers of one connection: deadline, name and callback, by name.

    To stop a timer, remove it.

    Attributes:
        queued_us: The time of this object's valid entry in the heap, or `NEVER` if it has none.
    """

    __slots__ = ("_deadlines", "queued_us")

    def __init__(self, deadlines: Deadlines) -> None:
        self._deadlines, self.queued_us = deadlines, NEVER

    def start(self, name: str, delay_us: int, callback: Callable[[], None]) -> None:
        """Start or restart a timer. It expires after at least 1 µs, so it cannot stop the clock."""
        due_us = self._deadlines.clock.now_us + (delay_us if delay_us > 0 else 1)
        self[name] = due_us, name, callback
        if due_us < self.queued_us:
            self._deadlines.unqueued.append(self)

    def start_expired(self, name: str, callback: Callable[[], None]) -> None:
        """Start a timer that is due already, and so runs before all others."""
        self[name] = 0, name, callback
        self._deadlines.unqueued.append(self)


class Deadlines:
    """Finds the first timer among those of a network stack's connections.

    Attributes:
        unqueued: The `Timers` that may need an earlier entry. They get it only when somebody asks
            for the first deadline, since many timers are stopped in the step that starts them.
    """

    def __init__(self, clock: MonotonicClock) -> None:
        self.clock = clock
        self.unqueued: list[Timers] = []
        self._heap: list[tuple[int, int, Timers]] = []
        self._order = count()

    def earliest_us(self, limit_us: int = NEVER) -> int:
        """Return the time at which the first timer expires, or ``limit_us`` if that is earlier."""
        heap, unqueued = self._heap, self.unqueued
        while True:
            while unqueued:
                timers = unqueued.pop()
                if timers and (due_us := min(timers.values())[0]) < timers.queued_us:
                    timers.queued_us = due_us
                    heappush(heap, (due_us, next(self._order), timers))
            if not heap or heap[0][0] >= limit_us:
                return limit_us
            due_us, _, timers = heap[0]
            if due_us == timers.queued_us:  # otherwise an earlier entry has replaced this one
                if timers and min(timers.values())[0] == due_us:
                    return due_us
                timers.queued_us = NEVER
                unqueued.append(timers)
            heappop(heap)

    def run_expired(self) -> None:
        """Run the callbacks of the expired timers, in the order of their deadlines."""
        now_us = self.clock.now_us
        while self.earliest_us(now_us + 1) <= now_us:
            timers = self._heap[0][2]
            _, name, callback = min(timers.values())
            del timers[name]
            callback()

    def clear(self) -> None:
        """Forget all timers."""
        self._heap.clear()
        self.unqueued.clear()
