"""Decides whether a predicate is false only because a preempted thread is in mid-update.

A thread may be preempted between ``term += 1`` and ``role = "candidate"``. No other node can see
that state, so reporting it would be a false positive. A failure is therefore in doubt for as long
as a thread that was preempted when it began has not finished.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from splitbrain.sim.units import format_duration

_MAX_UPDATE_US = 50_000  # ten times the longest preemption


@dataclass(slots=True)
class _Doubt:
    why: str
    from_us: int
    suspects: dict[object, object]
    began_with_stall: bool
    until_us: int | None = None


class HalfUpdates:
    """The doubtful failures of one predicate.

    Args:
        preempted: For each node, its preempted threads and an object that identifies each stall.
    """

    def __init__(self, preempted: Mapping[str, Mapping[object, object]]) -> None:
        self._preempted = preempted
        self._stalls: dict[object, object] = {}  # at the previous evaluation
        self._doubt: _Doubt | None = None
        self._unresolved: list[_Doubt] = []

    def excuses(self, why: str | None, now_us: int) -> bool:
        """Record an evaluation, a failure unless ``why`` is None; return whether to ignore it."""
        before, doubt = self._stalls, self._doubt
        stalls = self._stalls = {t: s for node in self._preempted.values() for t, s in node.items()}
        new = {thread: stall for thread, stall in stalls.items() if before.get(thread) is not stall}
        if why is None:
            has_resumed = any(stalls.get(thread) is not stall for thread, stall in before.items())
            # Only the thread that was interrupted can have completed its update.
            if doubt and not (has_resumed and now_us - doubt.from_us <= _MAX_UPDATE_US):
                doubt.until_us = now_us
                self._unresolved.append(doubt)
            self._doubt = None
            return False
        doubt = doubt or _Doubt(why, now_us, stalls, bool(new))
        if doubt.began_with_stall:  # another update may begin before this one ends
            doubt.suspects = doubt.suspects | new
        doubt.suspects = {thread: None for thread in doubt.suspects if thread in stalls}
        self._doubt = doubt if doubt.suspects else None
        return self._doubt is not None

    def unresolved(self, from_us: int, now_us: int, *, has_held: bool) -> Iterator[str]:
        """Describe the failures from ``from_us`` on that may have been real.

        One that began just before the end of the run counts only if the predicate never held.
        """
        doubts = [one for one in self._unresolved if (one.until_us or 0) > from_us]
        if (last := self._doubt) and (now_us - last.from_us > _MAX_UPDATE_US or not has_held):
            doubts.append(last)
        for doubt in doubts:
            yield (
                f"the invariant failed at {format_duration(doubt.from_us)} ({doubt.why}), but only "
                "while a thread was preempted, perhaps halfway through an update; if this is "
                "frequent, lower the parameter `preemption`"
            )
