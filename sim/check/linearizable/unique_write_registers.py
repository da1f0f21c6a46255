"""An O(n log n) linearizability check for registers with unique written values.

If every value is written once, a read identifies the write it read from. Take each write with the
reads of its value as a *cluster*. Gibbons and Korach ("Testing shared memories", SIAM J. Computing
26(4), 1997, section 4) look at two moments of each: f, the earliest end of its operations, and s,
the latest start. If f < s, the value must have been in the register all the time from f to s: the
*forward zone* [f, s]. If s < f all operations of the cluster overlap in [s, f], its *backward
zone*, and one moment of that is enough. The history is linearizable exactly if

* every value that was read was written (or is the initial one), and no read of it ended before
  its write began,
* no two forward zones overlap, and
* no backward zone lies wholly within a forward zone.

The initial value is a cluster whose write ended before everything else. A write that never
returned has no end; if nobody read its value it may be left out.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from operator import attrgetter
from typing import Any

from splitbrain.sim.check.linearizable.model import Model
from splitbrain.sim.check.linearizable.search_input import (
    Task,
    back_to_back_predecessors,
    sorted_call_return_events,
)

_NEVER = 1 << 62  # the end of an operation that never returned


def can_use_zone_check(tasks: Sequence[Task], model: Model) -> bool:
    """Return whether the O(n log n) linearizability check can be used for these operations.

    It requires that all operations are register reads or writes, and that written values are
    unique.
    """
    if model.register is None:
        return False
    read, write = model.register
    written = [task.call.value for task in tasks if task.call.op == write]
    if len(written) + sum(task.call.op == read for task in tasks) != len(tasks):
        return False
    distinct = len(frozenset(written)) == len(written) and model.initial not in written
    return distinct and not back_to_back_predecessors(tasks)


class _Cluster:
    """A write (None for the initial value) and the reads of its value.

    ``ends`` is the earliest end of these operations and ``starts`` their latest start.
    """

    __slots__ = ("ends", "point", "reads", "starts", "write")

    def __init__(self) -> None:
        self.write: int | None = None
        self.reads: list[int] = []
        self.ends, self.starts = _NEVER, -1
        # The sort key in a linearization: (event index, 0 for a forward zone or 1 for a backward).
        self.point = (0, 0)

    def add_operation(self, start: int, end: int) -> None:
        """Add an operation to this group, updating the group's earliest end and latest start."""
        self.starts, self.ends = max(self.starts, start), min(self.ends, end)


class Zones:
    """Gibbons and Korach's zone test for one register; the verdict is in ``linearizable``.

    If ``before`` is given, only the history before the completion event with that 0-based number is
    checked. Operations pending at that point have unknown outcomes, and later operations are
    ignored.
    """

    def __init__(self, tasks: Sequence[Task], model: Model, before: int | None = None) -> None:
        self._tasks = tasks
        assert model.register is not None
        self._write = model.register[1]
        self._start: dict[int, int] = {}
        self._end: dict[int, int] = {}
        self._index_events(before)
        self._clusters = self._cluster_by_value(model.initial)
        self.linearizable = self._reads_have_writes() and self._are_zones_compatible()

    def _index_events(self, before: int | None) -> None:
        """Record the index of each invocation and completion in the event order."""
        returns = 0
        for place, (is_return, number) in enumerate(sorted_call_return_events(self._tasks)):
            if not is_return:
                self._start[number] = place
                self._end[number] = _NEVER
                continue
            if returns == before:
                return
            returns += 1
            self._end[number] = place

    def _cluster_by_value(self, initial: Any) -> dict[Any, _Cluster]:
        first = _Cluster()
        first.add_operation(-1, -1)
        clusters = {initial: first}
        for number, start in self._start.items():
            task, end = self._tasks[number], self._end[number]
            is_write = task.call.op == self._write
            if not is_write and end == _NEVER:
                continue
            cluster = clusters.setdefault(task.call.value if is_write else task.result, _Cluster())
            cluster.add_operation(start, end)
            if is_write:
                cluster.write = number
            else:
                cluster.reads.append(number)
        return {value: c for value, c in clusters.items() if c is first or self._took_effect(c)}

    def _took_effect(self, cluster: _Cluster) -> bool:
        """Return whether a write certainly took effect: it completed, or its value was read."""
        return bool(cluster.reads) or (
            cluster.write is not None and self._end[cluster.write] < _NEVER
        )

    def _reads_have_writes(self) -> bool:
        """Return whether each read got its value from a write invoked before the read ended."""
        _, *others = self._clusters.values()  # the first is the initial value's, and needs no write
        for cluster in others:
            if cluster.write is None:
                return False
            write_start = self._start[cluster.write]
            if any(self._end[read] < write_start for read in cluster.reads):
                return False
        return True

    def _are_zones_compatible(self) -> bool:
        """Return whether the register can hold each value during the interval that its reads need.

        That interval (the value's zone) lies between the earliest end and the latest start of the
        operations that write or read the value. This method also assigns linearization points.
        """
        forward = [c for c in self._clusters.values() if c.ends < c.starts]
        backward = [c for c in self._clusters.values() if c.ends >= c.starts]
        forward.sort(key=attrgetter("ends"))
        for earlier, later in pairwise(forward):
            if later.ends < earlier.starts:
                return False
        for cluster in forward:
            cluster.point = (cluster.ends, 0)
        backward.sort(key=attrgetter("starts"))
        index = 0
        for cluster in backward:
            while index < len(forward) and forward[index].starts < cluster.starts:
                index += 1
            point = (cluster.starts, 1)
            # A backward zone that begins inside a forward zone must end after it, and follows it.
            if index < len(forward) and forward[index].ends < cluster.starts:
                if cluster.ends < forward[index].starts:
                    return False
                point = (forward[index].starts, 1)
            cluster.point = point
        return True

    def build_linearization(self) -> list[int]:
        """Return a linearization as operation indexes; valid only if ``linearizable``."""
        placed = []
        for cluster in sorted(self._clusters.values(), key=attrgetter("point")):
            if cluster.write is not None:
                placed.append(cluster.write)
            placed += sorted(cluster.reads, key=self._start.__getitem__)
        return placed
