"""Thread stacks and possible races, recorded in a rerun to explain a program's failure."""

from __future__ import annotations

from collections import Counter
from types import FrameType
from typing import NamedTuple

from splitbrain._runtime.error_attribution import SourceLine
from splitbrain.sim.programs.host.threads.busy_loops import SPINNING
from splitbrain.sim.programs.host.threads.fiber import Fiber
from splitbrain.sim.programs.host.threads.locks import LOCK_WAIT
from splitbrain.sim.programs.host.threads.scheduler import PREEMPTED, ThreadHost

_RUNNABLE = "runnable"
_WAITS_ON_LOCKS = {
    "threading": ("Barrier.wait", "Condition.wait", "Event.wait", "Semaphore.acquire"),
    "queue": ("Queue.get", "Queue.join", "Queue.put"),
    "concurrent.futures._base": ("Future.result",),
}
"""The functions that wait for a signal, which the standard library implements with a lock."""


class ThreadStack(NamedTuple):
    """The threads that are suspended in one place. ``lines`` are the user's, outermost first."""

    name: str  # of one of these threads
    others: int  # how many more there are
    waits_for: str
    lines: tuple[SourceLine, ...]

    @property
    def is_idle(self) -> bool:
        """Whether the threads wait for input, a signal or a timer, and are not held up at work."""
        return self.waits_for not in (_RUNNABLE, PREEMPTED, SPINNING, LOCK_WAIT, "fsync()")


class Overtaking(NamedTuple):
    """A possible race: one thread was preempted just before a line, and another then ran it."""

    time_us: int
    node: str
    line: SourceLine
    preempted: str
    overtaker: str


class ThreadReports:
    """Possible races, and each node's thread stacks after the last step that is explained."""

    def __init__(self) -> None:
        self.stacks: dict[str, tuple[int, list[ThreadStack]]] = {}
        self.overtakings: list[Overtaking] = []

    def record_stacks(self, host: ThreadHost, step: int) -> None:
        """Record where the host's threads are suspended."""
        names: dict[tuple[str, tuple[SourceLine, ...]], str] = {}
        counts: Counter[object] = Counter()
        for fiber in host.threads.fibers:
            place = _describe_wait(fiber), tuple(reversed(fiber.user_lines(host.process)))
            names.setdefault(place, fiber.thread.name)
            counts[place] += 1
        found = [ThreadStack(name, counts[place] - 1, *place) for place, name in names.items()]
        self.stacks[host.node.id] = step, found

    def record_statement(self, host: ThreadHost, frame: FrameType) -> None:
        """Note if the running thread has reached a statement at which another one is preempted."""
        me, node = host.threads.current, host.node
        for fiber, place in host.threads.preempted.items():
            if me is not None and fiber is not me and place == (frame.f_code, frame.f_lasti):
                line = SourceLine.of(frame, frame.f_lineno)
                names = fiber.thread.name, me.thread.name
                self.overtakings.append(Overtaking(node.cluster.now, node.id, line, *names))


def _describe_wait(fiber: Fiber) -> str:
    if fiber.waits_for == LOCK_WAIT:
        for frame, _ in reversed(fiber.frames()):
            function = frame.f_code.co_qualname
            if function in _WAITS_ON_LOCKS.get(frame.f_globals.get("__name__", ""), ()):
                return f"{function}()"
    return fiber.waits_for or _RUNNABLE
