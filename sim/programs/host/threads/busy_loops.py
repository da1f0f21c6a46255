"""Lets simulated time pass in a thread that loops without blocking."""

from __future__ import annotations

from splitbrain.sim.programs.host.clock import Clock
from splitbrain.sim.programs.host.threads.fiber import Fiber, Threads, Waiters

SPINNING = "a busy loop"
FREE_ITERATIONS = 2000  # a thread whose `while` loops iterate more often without blocking spins,
_SLICE_ITERATIONS, _SLICE_S = 50, 0.002  # and from then on this many iterations take this long
_POLLING_ITERATIONS = 25_000  # a thread that has once spun for these, a second, is taken to poll
_POLLING_ERROR, _MAX_POLLING_S = 0.05, 0.1  # its slices last this share of the node's quiet time


class BusyLoops:
    """Counts the loop iterations of one scheduler's threads, and suspends those that spin."""

    def __init__(self, threads: Threads, clock: Clock) -> None:
        self._threads, self._clock = threads, clock
        self._active_us = 0
        self._slowed_pollers: Waiters = {}

    def count_iteration(self) -> None:
        """Let time pass in a busy loop, since computation is otherwise free."""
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
        """Let polling threads look at once, because a packet or a thread may change their state."""
        self._active_us = self._clock.now_us
        while self._slowed_pollers:
            self._threads.wake(self._slowed_pollers.popitem()[0])
