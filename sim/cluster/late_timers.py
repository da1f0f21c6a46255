"""Tracks the timers that keep a slow clock's rate after its drift has ended.

Suppose that a clock runs at half speed until 10 s, and its node sets a timer for 2 s at 9 s. The
timer fires at 13 s. Had it followed the clock, it would have fired at 11.5 s, so it is 1.5 s late,
as if the node had been paused for that long. Liveness deadlines allow for this time.

A timer is late only while it is overdue. One that is cancelled at 12 s was late by 0.5 s, and one
that would have been due after the end of the run is not late at all.
"""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(slots=True)
class LateTimer:
    """A timer that was set during a drift, and was still pending at its end.

    Attributes:
        on_time_us: When it would have fired, had it followed the clock.
        pending_until_us: When it fires, or when it was cancelled or set again.
    """

    on_time_us: int
    pending_until_us: int

    def lateness_us(self, end_us: int) -> int:
        """Return for how long the timer was overdue in a run that ends at ``end_us``."""
        return max(0, min(self.pending_until_us, end_us) - self.on_time_us)


class LateTimers:
    """The late timers of one node, by their values."""

    __slots__ = ("_by_value",)

    def __init__(self) -> None:
        self._by_value: dict[object, LateTimer] = {}

    def speed_up(
        self, value: object, due_us: int, now_us: int, *, old_rate: int, new_rate: int
    ) -> LateTimer:
        """Record that the clock gets faster while a timer is pending, and return its record."""
        timer = self._by_value.setdefault(value, LateTimer(due_us, due_us))
        # If drifts overlap, the end of an earlier one may have made the timer overdue already.
        remaining_us = max(0, timer.on_time_us - now_us)
        timer.on_time_us -= remaining_us - remaining_us * old_rate // new_rate
        return timer

    def cancel(self, value: object, now_us: int) -> None:
        """Record that a timer is cancelled or replaced. It need not be a late one."""
        timer = self._by_value.pop(value, None) if self._by_value else None
        if timer is not None:
            timer.pending_until_us = min(timer.pending_until_us, now_us)
