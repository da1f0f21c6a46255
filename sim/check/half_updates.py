"""Decides whether a predicate is false only because a preempted thread is in mid-update.

A thread may be preempted between ``term += 1`` and ``role = "candidate"``. No other node can see
that state, so reporting it would be a false positive. A failure is therefore in doubt for as long
as a thread that was preempted when it began has not finished.

Nor may a predicate remember such a state, so its writes to ``state.memory`` are discarded while a
thread is preempted. It repeats them afterwards if the state was real and has lasted.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from copy import copy
from dataclasses import dataclass
from typing import Any

from splitbrain.sim.programs.lifecycle import AppUsage
from splitbrain.sim.units import format_duration

_MAX_UPDATE_US = 50_000  # ten times the longest preemption, unless a fault lengthens them


def copy_containers(value: Any) -> Any:
    """Copy nested containers, but not the objects in them, which may be a program's own."""
    if not isinstance(value, dict | list | set | deque):
        return value
    copied: Any = copy(value)
    if not isinstance(value, set):
        items = value.items() if isinstance(value, dict) else enumerate(value)
        for key, item in items:
            copied[key] = copy_containers(item)
    return copied


@dataclass(slots=True)
class _Doubt:
    """A period in which the predicate failed while a thread was preempted (stalled)."""

    why: str
    from_us: int
    suspects: dict[object, object]  # its keys are the threads that may be in mid-update
    began_with_stall: bool  # whether a thread was preempted in the step in which it began
    until_us: int | None = None


class HalfUpdates:
    """The doubtful failures of one predicate."""

    def __init__(self, apps: AppUsage) -> None:
        self._apps = apps
        self._stalls: dict[object, object] = {}  # at the previous evaluation
        self._doubt: _Doubt | None = None
        self._unresolved: list[_Doubt] = []
        self._discarding_from_us: int | None = None
        self._forgotten_us: int | None = None  # when a state that may have been real was discarded

    def note_writes(self, *, are_discarded: bool, now_us: int) -> None:
        """Record whether an evaluation's writes were discarded. Call this before `excuses`."""
        from_us = self._discarding_from_us
        if are_discarded:
            self._discarding_from_us = now_us if from_us is None else from_us
        elif from_us is not None:
            self._discarding_from_us = None
            if not self._has_completed_update(from_us, now_us):
                self._forgotten_us = from_us

    @property
    def _max_update_us(self) -> int:
        return _MAX_UPDATE_US * self._apps.thread_slowdown

    def _current_stalls(self) -> dict[object, object]:
        """Map each preempted thread to an object that identifies its stall."""
        return {
            thread: stall
            for node_stalls in self._apps.preempted.values()
            for thread, stall in node_stalls.items()
        }

    def _has_completed_update(self, from_us: int, now_us: int) -> bool:
        # Only the thread that was interrupted can have completed its update.
        stalls = self._current_stalls()
        has_resumed = any(stalls.get(thread) is not stall for thread, stall in self._stalls.items())
        return has_resumed and now_us - from_us <= self._max_update_us

    def excuses(self, why: str | None, now_us: int) -> bool:
        """Record an evaluation, a failure unless ``why`` is None; return whether to ignore it."""
        before = self._stalls
        doubt = self._doubt
        is_complete = doubt is not None and self._has_completed_update(doubt.from_us, now_us)
        stalls = self._stalls = self._current_stalls()
        new = {thread: stall for thread, stall in stalls.items() if before.get(thread) is not stall}
        if why is None:
            if doubt and not is_complete:
                doubt.until_us = now_us
                self._unresolved.append(doubt)
            self._doubt = None
            return False
        doubt = doubt or _Doubt(why, now_us, suspects=stalls, began_with_stall=bool(new))
        if doubt.began_with_stall:  # another update may begin before this one ends
            doubt.suspects = doubt.suspects | new
        doubt.suspects = {thread: None for thread in doubt.suspects if thread in stalls}
        self._doubt = doubt if doubt.suspects else None
        return self._doubt is not None

    def unresolved(self, from_us: int, now_us: int, *, has_held: bool) -> Iterator[str]:
        """Describe the failures from ``from_us`` on that may have been real.

        One that began just before the end of the run counts only if the predicate never held.
        """
        doubts = [doubt for doubt in self._unresolved if (doubt.until_us or 0) > from_us]
        ongoing = self._doubt
        if ongoing and (now_us - ongoing.from_us > self._max_update_us or not has_held):
            doubts.append(ongoing)
        for doubt in doubts:
            yield (
                f"the invariant failed at {format_duration(doubt.from_us)} ({doubt.why}), but only "
                "while a thread was preempted, perhaps halfway through an update; if this is "
                "frequent, lower the parameter `preemption`"
            )
        forgotten_us = self._forgotten_us
        discarding_from_us = self._discarding_from_us
        if discarding_from_us is not None and now_us - discarding_from_us > self._max_update_us:
            forgotten_us = discarding_from_us
        if forgotten_us is not None:
            yield (
                f"what the invariant wrote to state.memory at {format_duration(forgotten_us)} was "
                "discarded, because a thread was preempted, perhaps halfway through an update; if "
                "this is frequent, lower the parameter `preemption`"
            )
