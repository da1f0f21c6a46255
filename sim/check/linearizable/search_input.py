"""Preprocesses one object's operations for the linearizability search.

Events are sorted by time. At equal times invocations precede completions, so operations that touch
are concurrent. The exception is a sequential client that invokes an operation at the instant its
previous one completes: those two stay ordered.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

from splitbrain.sim.check.linearizable.model import PENDING, Call, Model, ModelError
from splitbrain.sim.check.linearizable.strict_booleans import to_strict_booleans
from splitbrain.sim.history.operations import Operation


class Task(NamedTuple):
    """An operation prepared for the linearizability search.

    If its outcome is unknown, ``end`` is None and ``result`` is PENDING.

    ``client`` is None if the client has overlapping operations.
    """

    operation: Operation
    call: Call
    result: Any
    start: int
    end: int | None
    client: str | None


class StateTable:
    """Assigns an integer id to each distinct model state.

    For each state, ``places`` records the search positions already visited with that state.
    """

    __slots__ = ("ids", "model", "places", "states")

    def __init__(self, model: Model) -> None:
        self.model = model
        self.states: list[Any] = [model.initial]
        self.ids: dict[Any, int] = {model.initial: 0}
        self.places: list[set[int]] = [set()]

    def intern(self, state: Any) -> int:
        """Return a state's id, assigning one if the state is new."""
        found = self.ids.setdefault(state, len(self.states))
        if found == len(self.states):
            self.states.append(state)
            self.places.append(set())
        return found


class TransitionTable(dict[int, int]):
    """Caches how one operation (a call and its result) changes the model's state.

    It maps each state id to the next state id, or to -1 if the result is illegal in that state.

    Operations with equal calls and results share a table. For an indeterminate call, a no-op
    transition counts as illegal, since omitting the call is equivalent. ``eager`` marks a completed
    read, which is linearized as early as possible.
    """

    __slots__ = ("call", "eager", "result", "space")

    def __init__(self, space: StateTable, call: Call, result: Any) -> None:
        self.space, self.call, self.result = space, call, result
        self.eager = result is not PENDING and call.op in space.model.reads

    def __missing__(self, state: int) -> int:
        space = self.space
        possible, after = space.model.step(space.states[state], self.call, self.result)
        number = space.intern(after) if possible else -1
        if number == state and self.result is PENDING:
            number = -1
        elif self.eager and number not in (state, -1):
            raise ModelError(
                f"model {space.model.name!r} declares {self.call.op!r} read-only, but "
                f"{self.call} changed {space.states[state]!r} to {after!r}"
            )
        self[state] = number
        return number


class Entry(NamedTuple):
    """An operation that the search may linearize next.

    It is eligible when ``mask & care == need``, where ``mask`` is the bit set of operations already
    linearized.

    Linearizing it sets ``bit`` in the mask. ``task`` is the operation's index.
    """

    care: int
    need: int
    bit: int
    row: TransitionTable
    task: int


def operations_to_linearize(operations: Sequence[Operation], model: Model) -> list[Task]:
    """Return the operations to linearize, dropping failed operations and indeterminate reads.

    ``operations`` must be a whole history, sorted by start. Raises ModelError if one is invalid for
    the model.
    """
    several = _clients_with_overlapping_ops(operations)
    tasks = []
    for operation in operations:
        pending = operation.kind == "info"
        if operation.kind == "fail":
            continue
        call = _to_model_call(operation, model)
        if pending and operation.op in model.reads:
            continue
        result, end = (PENDING, None) if pending else (operation.result, operation.end)
        if model.succeeds is not None and operation.op not in model.succeeds:
            result = to_strict_booleans(result)
        client = None if operation.client in several else operation.client
        task = Task(operation, call, result, operation.start, end, client)
        if model.check is not None:
            _validate_call_and_result(task, model)
        tasks.append(task)
    return tasks


def _to_model_call(operation: Operation, model: Model) -> Call:
    if model.ops and operation.op not in model.ops:
        raise ModelError(
            f"{_operation_label(operation)} is a {operation.op!r}, "
            f"which model {model.name!r} does not have; "
            f"expected one of: {', '.join(model.ops)}"
        )
    client = operation.client if model.by_client else None
    key, value = operation.key, operation.value
    try:
        hash((key, value, operation.result))
    except TypeError:
        raise ModelError(
            f"{_operation_label(operation)} has a mutable key, "
            f"value or result ({operation}); use tuples and "
            "frozensets"
        ) from None
    if model.succeeds is not None:
        key, value = to_strict_booleans(key), to_strict_booleans(value)
    return Call(operation.op, key, value, client)


def _validate_call_and_result(task: Task, model: Model) -> None:
    assert model.check is not None
    try:
        model.check(task.call, task.result)
    except ValueError as why:
        named = _operation_label(task.operation)
        what = f"{named} is not a valid {task.call.op} of model {model.name!r}"
        raise ModelError(f"{what}: {why}") from None


def _operation_label(operation: Operation) -> str:
    line = f" (line {operation.line})" if operation.line else ""
    return f"operation {operation.id}{line}"


class SearchInput:
    """One object's history, preprocessed for the linearizability search.

    For each completion event, numbered from 0, it lists the operations that may be linearized at
    that point.

    A search configuration is a state plus one integer. The bits from ``shift`` up hold the number
    of the next completion; the lower bits mark which operations pending then are already
    linearized. Concurrent operations have different bits. A bit is reused after its operation
    completes; indeterminate operations keep theirs.

    Attributes:
        open: ``open[p]`` lists the operations pending at completion ``p``, reads first.
        waiting: Indeterminate operations; the first ``available[p]`` were invoked before ``p``.
        due: ``due[p]`` is the bit of the operation that completes at ``p``.
        rows: The transition table of each operation.
    """

    __slots__ = (
        "available",
        "due",
        "open",
        "returns",
        "rows",
        "shift",
        "space",
        "tasks",
        "waiting",
    )

    def __init__(self, tasks: Sequence[Task], model: Model, alone: int | None = None) -> None:
        """Precompute which operations may be linearized at each completion event.

        Identical operations normally share a cache of state transitions. The operation with index
        ``alone`` gets its own cache, so that the caller can see in which states the search tried
        it.
        """
        self.tasks = tasks
        self.space = StateTable(model)
        self.returns: list[int] = []
        self.due: list[int] = []
        self.open: list[tuple[Entry, ...]] = []
        self.available: list[int] = []
        self.waiting: list[Entry] = []
        rows = build_transition_caches(tasks, self.space)
        if alone is not None:
            rows[alone] = TransitionTable(self.space, tasks[alone].call, tasks[alone].result)
        self.rows = rows
        slots, width = _assign_mask_bits(tasks)
        self.shift = width + sum(task.end is None for task in tasks)
        self._index_pending_at_completions(slots, width)
        self.due.append(0)

    def _index_pending_at_completions(self, slots: list[int], width: int) -> None:
        """Sweep over the events, recording the operations pending at each completion."""
        before = back_to_back_predecessors(self.tasks)
        in_progress: dict[int, Entry] = {}
        latest: dict[int, int] = {}
        for is_return, number in sorted_call_return_events(self.tasks):
            if is_return:
                self.returns.append(number)
                self.due.append(slots[number])
                entries = in_progress.values()
                reads = [entry for entry in entries if entry.row.eager]
                self.open.append((*reads, *[e for e in entries if not e.row.eager]))
                self.available.append(len(self.waiting))
                del in_progress[number]
                self._unblock_successors(number, before, in_progress)
                continue
            need = self._predecessor_mask(before.get(number), in_progress, slots)
            if self.tasks[number].end is not None:
                entry = self._build_entry(number, slots[number], need)
            else:
                slots[number] = bit = 1 << width
                width += 1
                entry = self._build_indeterminate_entry(number, bit, need, latest)
            if need or self.tasks[number].end is not None:
                in_progress[number] = entry
            else:
                self.waiting.append(entry)

    def _predecessor_mask(
        self, first: int | None, in_progress: dict[int, Entry], slots: list[int]
    ) -> int:
        """Return the bit mask that makes a client's next operation wait for operation ``first``.

        The search tracks the linearized operations in a bit set, and the mask selects the bit of
        ``first``. The mask is 0 if ``first`` does not exist or is certainly linearized already.
        """
        if first is None:
            return 0
        return slots[first] if first in in_progress or self.tasks[first].end is None else 0

    def _build_entry(self, number: int, bit: int, need: int) -> Entry:
        return Entry(bit | need, need, bit, self.rows[number], number)

    def _build_indeterminate_entry(
        self, number: int, bit: int, need: int, latest: dict[int, int]
    ) -> Entry:
        """Build the search entry that says when an operation of unknown outcome can be linearized.

        Identical calls are interchangeable, so the search tries them in invocation order only.
        ``need`` is the bit mask of the same client's previous operation, if that must be linearized
        first, and otherwise 0. Later identical calls do not wait for a call with such a
        prerequisite.
        """
        row = id(self.rows[number])
        entry = self._build_entry(number, bit, need | latest.get(row, 0))
        if not need:
            latest[row] = bit
        return entry

    def _unblock_successors(
        self, number: int, before: dict[int, int], in_progress: dict[int, Entry]
    ) -> None:
        """Lift the ordering constraint on operations that had to wait for operation ``number``.

        These were invoked by the same client at the exact time that operation ``number`` completed.
        """
        for later in [n for n in in_progress if before.get(n) == number]:
            entry = in_progress[later]
            need = entry.need & ~self.due[-1]
            entry = entry._replace(care=entry.bit | need, need=need)
            if self.tasks[later].end is None:
                del in_progress[later]
                self.waiting.append(entry)
            else:
                in_progress[later] = entry


def build_transition_caches(tasks: Sequence[Task], space: StateTable) -> list[TransitionTable]:
    """Return a cache of model state transitions for each operation.

    Operations with the same call and the same result share a cache.
    """
    rows: dict[tuple[Any, ...], TransitionTable] = {}
    each = []
    for task in tasks:
        key = (
            task.call,
            task.result,
            _type_signature(task.call.value),
            _type_signature(task.result),
        )
        row = rows.get(key)
        if row is None:
            row = rows[key] = TransitionTable(space, task.call, task.result)
        each.append(row)
    return each


def _type_signature(value: Any) -> Any:
    """Return a type signature that distinguishes 1, True and 1.0, which compare equal."""
    return tuple(map(_type_signature, value)) if isinstance(value, tuple) else type(value)


def sorted_call_return_events(tasks: Sequence[Task]) -> list[tuple[bool, int]]:
    """Return the operations' invocation and completion events in time order.

    Each event is a pair ``(is_completion, operation_index)``. At equal times, invocations come
    first.
    """
    events = [(task.start, False, n) for n, task in enumerate(tasks)]
    events += [(task.end, True, n) for n, task in enumerate(tasks) if task.end is not None]
    events.sort()
    return [(is_return, number) for _, is_return, number in events]


def _assign_mask_bits(tasks: Sequence[Task]) -> tuple[list[int], int]:
    """Assign each completed operation a bit in the search's mask of linearized operations.

    Operations that do not overlap may share a bit. Return each operation's bit and the number of
    bits used.
    """
    bits = [0] * len(tasks)
    free: list[int] = []
    width = 0
    for is_return, number in sorted_call_return_events(tasks):
        if is_return:
            free.append(bits[number])
        elif tasks[number].end is not None:
            if free:
                bits[number] = free.pop()
            else:
                bits[number] = 1 << width
                width += 1
    return bits, width


def back_to_back_predecessors(tasks: Sequence[Task]) -> dict[int, int]:
    """Map each operation to its client's previous operation, if the two are back-to-back.

    Back-to-back means that one is invoked at the exact time that the other completes.
    """
    ended: dict[tuple[str | None, int], int] = {}
    before_of: dict[int, int] = {}
    for number, task in enumerate(tasks):
        if task.client is None:
            continue
        before = ended.get((task.client, task.start))
        if before is not None:
            before_of[number] = before
        if task.operation.kind == "ok" and task.operation.end is not None:
            ended[task.client, task.operation.end] = number
    return before_of


def _clients_with_overlapping_ops(operations: Iterable[Operation]) -> frozenset[str]:
    """Return the clients that have overlapping operations."""
    until: dict[str, int | None] = {}
    several = []
    for operation in operations:
        client = operation.client
        if client in until:
            last = until[client]
            if last is None or operation.start < last:
                several.append(client)
        until[client] = operation.end
    return frozenset(several)
