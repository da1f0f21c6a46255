"""Program order: the sequence of operations of each client.

Models weaker than linearizability ignore real time and keep only this order: an operation follows
those of the same client that completed before it. An indeterminate operation has predecessors but
no successors, because it may take effect long after its client timed out.
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from dataclasses import dataclass

from splitbrain._runtime.text import truncate
from splitbrain.sim.check.linearizable.model import Model
from splitbrain.sim.check.linearizable.search_input import Task, back_to_back_predecessors

_MAX_LENGTH = 120


class UncheckableHistory(ValueError):
    """The consistency model does not apply to the history, or no checker supports it."""


@dataclass(frozen=True, slots=True)
class Programs:
    """A history's operations, numbered by start time, with their program order.

    ``previous[n]`` is the same client's last completed operation before ``n``, or -1.
    ``objects[n]`` is the index in ``keys`` of the object that ``n`` accesses.
    """

    tasks: Sequence[Task]
    previous: Sequence[int]
    objects: Sequence[int]
    keys: Sequence[Hashable]

    @property
    def completed_count(self) -> int:
        """The number of operations that completed."""
        return sum(task.end is not None for task in self.tasks)


def build_program_order(tasks: Sequence[Task], model: Model) -> Programs:
    """Compute program order; raise `UncheckableHistory` if one client's operations overlap."""
    keys: dict[Hashable, int] = {}
    objects = [keys.setdefault(model.object_accessed_by(task.call), len(keys)) for task in tasks]
    return Programs(tasks, _program_order_predecessors(tasks), objects, tuple(keys))


def _program_order_predecessors(tasks: Sequence[Task]) -> list[int]:
    last: dict[str, int] = {}
    previous = []
    for number, task in enumerate(tasks):
        client = task.operation.client
        before = last.get(client, -1)
        if before >= 0 and not _is_completed_before(tasks[before], task):
            raise UncheckableHistory(
                f"client {client} has overlapping operations "
                f"({format_operation_briefly(tasks[before])} and "
                f"{format_operation_briefly(task)}), so its program order is undefined"
            )
        previous.append(before)
        if task.end is not None:
            last[client] = number
    return previous


def _is_completed_before(earlier: Task, later: Task) -> bool:
    """Return whether the client completed ``earlier`` before invoking ``later``."""
    assert earlier.end is not None
    if earlier.end == later.start:  # equal times imply an order only for a sequential client
        return later.client is not None
    return earlier.end < later.start


def has_back_to_back_operations(tasks: Sequence[Task], model: Model) -> bool:
    """Return whether any client has back-to-back operations on different objects.

    Back-to-back means that the second operation starts at the exact time that the first completes.

    Linearizability is checked per object, so it does not enforce the order of such a pair.
    """
    split = model.partition
    if split is None:
        return False
    pairs = back_to_back_predecessors(tasks).items()
    return any(split(tasks[a].call) != split(tasks[b].call) for a, b in pairs)


def format_operation_briefly(task: Task) -> str:
    """Format an operation for a message, truncated if it is long."""
    return truncate(str(task.operation).removeprefix("client "), _MAX_LENGTH, "...")
