"""Lets simulated time pass in a thread that loops without blocking.

Computation takes no simulated time, so a loop such as ``while not done: pass`` would never end.
A thread that iterates for long is said to *spin*, and is suspended after each *slice* of its loop.
"""

from __future__ import annotations

from splitbrain.sim.programs.host.clock import Clock
from splitbrain.sim.programs.host.threads.fiber import Fiber, Threads, Waiters

SPINNING = "a busy loop"
FREE_ITERATIONS = 2000  # of `while` loops since a thread last blocked; after these, it spins
_SLICE_ITERATIONS, _SLICE_S = 50, 0.002  # the size of a slice, and the time that it takes
# A thread that has once spun for this many iterations (one second) is taken to be polling. Its
# slices then last `_POLLING_ERROR` times as long as the node has been quiet, up to the maximum.
_POLLING_ITERATIONS = 25_000
_POLLING_ERROR, _MAX_POLLING_S = 0.05, 0.1


class BusyLoops:
    """Counts the loop iterations of one scheduler's threads, and suspends those that spin."""

    def __init__(self, threads: Threads, clock: Clock) -> None:
        self._threads, self._clock = threads, clock
        self._active_us = 0  # the time of the last `note_activity`
        self._slowed_pollers: Waiters = {}

    def count_iteration(self) -> None:
        """Count an iteration of the running thread, and suspend the thread if a slice has ended."""
        if (fiber := self._threads.current) is not None:
            fiber.iterations += 1
            if fiber.iterations > FREE_ITERATIONS and fiber.iterations % _SLICE_ITERATIONS == 0:
                self._end_slice(fiber)

    def _end_slice(self, fiber: Fiber) -> None:
        # While nothing happens on the node, only the clock can end a polling loop. Longer slices
        # then save most of the work, and make a deadline late by a small share of its length.
        fiber.is_poller |= fiber.iterations >= FREE_ITERATIONS + _POLLING_ITERATIONS
        quiet_s = (self._clock.now_us - self._active_us) / 1e6 if fiber.is_poller else 0
        if quiet_s * _POLLING_ERROR <= _SLICE_S:
            self._threads.block(fiber, SPINNING, _SLICE_S)
            return
        self._slowed_pollers[fiber] = None
        self._threads.block(fiber, SPINNING, min(quiet_s * _POLLING_ERROR, _MAX_POLLING_S))
        self._slowed_pollers.pop(fiber, None)

    def note_activity(self) -> None:
        """Wake the polling threads: a packet or another thread may change what they wait for."""
        self._active_us = self._clock.now_us
        while self._slowed_pollers:
            self._threads.wake(self._slowed_pollers.popitem()[0])
