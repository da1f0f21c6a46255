"""Backtracking search for a sequentially consistent order of all operations.

A configuration consists of each client's position in its program and each object's state; none is
visited twice. The worst case is exponential in the number of clients, and the problem is
NP-complete (Gibbons and Korach, SIAM J. Computing 26(4), 1997). These rules prune the search
without losing solutions:

* a read whose result matches the state is ordered immediately, since it changes no state;
* an indeterminate operation is not ordered where it would have no effect;
* once all completed operations are ordered, the rest may be omitted.

Registers with unique values allow two more: no operation is ordered before its predecessors in the
inferred `Order`, and no value is overwritten before
all its reads, since it can never reappear.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from splitbrain.sim.check.consistency.order_constraints import Order
from splitbrain.sim.check.consistency.program_order import Programs
from splitbrain.sim.check.linearizable.model import Model
from splitbrain.sim.check.linearizable.search_input import (
    StateTable,
    TransitionTable,
    build_transition_caches,
)

_STATES = 32  # bits for the number of an object's state


@dataclass(frozen=True, slots=True)
class Hints:
    """Precomputed constraints that prune the search for a sequentially consistent order.

    Attributes:
        before: The required predecessors of each operation.
        owes: For a write, the number of reads of its value; -1 for a read.
        at_first: For each object, the number of reads of its initial value.
        useless: Operations that may be omitted.
    """

    before: Sequence[Sequence[int]]
    owes: Sequence[int]
    at_first: Sequence[int]
    useless: frozenset[int] = frozenset()


def pruning_hints(order: Order) -> Hints:
    """Derive pruning hints from the partial order inferred for a register history."""
    registers = order.registers
    tasks = registers.programs.tasks
    numbers = registers.numbers
    before: list[list[int]] = [[] for _ in tasks]
    owes, at_first = [0] * len(tasks), [0] * len(registers.programs.keys)
    for n, number in enumerate(numbers):
        if number < 0:
            continue
        before[number] = [numbers[one] for one in order.before[n] if numbers[one] >= 0]
        source = registers.source[n]
        if source is None or source == n:
            continue
        owes[number] = -1
        if numbers[source] < 0:
            at_first[source] += 1
        else:
            owes[numbers[source]] += 1
    return Hints(before, owes, at_first, frozenset(range(len(tasks))) - frozenset(numbers))


class Search:
    """A resumable backtracking search for a sequentially consistent order of operations.

    ``found`` is True if an order exists, False if none does, and None while undecided. ``best``
    records the search's furthest progress: how many completed operations it had ordered, and which
    operations were candidates to come next.
    """

    def __init__(self, programs: Programs, model: Model, hints: Hints | None = None) -> None:
        self._tasks, self._objects = programs.tasks, programs.objects
        self._hints = hints or _empty_pruning_hints(programs)
        self._rows = _transition_tables(programs, model)
        self._lanes = _sequences_to_interleave(programs, self._hints.useless)
        self._define_state_encoding(len(programs.keys))
        self._placed = bytearray(len(programs.tasks))
        self._owed = list(self._hints.at_first)
        self._returned = self._left = programs.completed_count
        self._stack: list[tuple[Iterator[int], int, int]] = []
        self._tries = iter(self._next_candidates())
        self.steps = 0
        self.found: bool | None = None
        self.best: tuple[int, tuple[int, ...]] = (0, self._first_unordered_per_client())

    def _define_state_encoding(self, objects: int) -> None:
        """Define the bit layout that packs a search state into one integer.

        The integer holds each client's position in its program, followed by each object's state.
        """
        self._lane_of = {n: lane for lane, of in enumerate(self._lanes) for n in of}
        self._heads = [0] * len(self._lanes)  # the position in each lane
        self._holds = [0] * objects  # the number of each object's state
        self._lane_unit, shift = [], 0
        for lane in self._lanes:
            self._lane_unit.append(1 << shift)
            shift += len(lane).bit_length()
        self._object_unit = [1 << shift + _STATES * n for n in range(objects)]
        self._at = 0
        self._seen = {0}

    def run(self, steps: int) -> bool | None:
        """Continue the search for at most ``steps`` steps.

        Return whether a sequentially consistent order exists, or None if the search has not
        finished.
        """
        for _ in range(steps):
            if self.found is not None:
                break
            self.steps += 1
            if not self._left:
                self.found = True
            elif not any(self._push_operation(number) for number in self._tries):
                self._backtrack()
        return self.found

    def current_order(self) -> list[int]:
        """Return the sequence of operations ordered so far."""
        return [number for _, number, _ in self._stack]

    def _next_candidates(self) -> list[int]:
        """Return the operations that may come next in the total order, sorted by start time.

        If a read is legal now, return only that read, since ordering it first rules nothing out.
        """
        choices = []
        for lane, at in zip(self._lanes, self._heads, strict=True):
            if at < len(lane) and self._is_legal_next(lane[at]):
                if self._rows[lane[at]].eager:
                    return [lane[at]]
                choices.append(lane[at])
        return sorted(choices)

    def _is_legal_next(self, number: int) -> bool:
        which, hints = self._objects[number], self._hints
        if self._owed[which] and hints.owes[number] >= 0:
            return False
        if not all(self._placed[one] for one in hints.before[number]):
            return False
        return self._rows[number][self._holds[which]] >= 0

    def _push_operation(self, number: int) -> bool:
        """Append an operation to the order being built, unless that revisits a search state."""
        which, lane = self._objects[number], self._lane_of[number]
        held = self._holds[which]
        after = self._rows[number][held]
        at = self._at + self._lane_unit[lane] + (after - held) * self._object_unit[which]
        if at in self._seen:
            return False
        self._seen.add(at)
        self._stack.append((self._tries, number, held))
        self._update_encoded_state(number, 1, after)
        self._at = at
        if self._returned - self._left > self.best[0]:
            self.best = (self._returned - self._left, self._first_unordered_per_client())
        self._tries = iter(self._next_candidates())
        return True

    def _backtrack(self) -> None:
        """Backtrack by removing the last operation from the order being built.

        If the order is already empty, conclude that the history is not sequentially consistent.
        """
        if not self._stack:
            self.found = False
            return
        self._tries, number, held = self._stack.pop()
        which, lane = self._objects[number], self._lane_of[number]
        self._at -= self._lane_unit[lane]
        self._at -= (self._holds[which] - held) * self._object_unit[which]
        self._update_encoded_state(number, -1, held)

    def _update_encoded_state(self, number: int, direction: int, state: int) -> None:
        which = self._objects[number]
        self._holds[which] = state
        self._owed[which] += direction * self._hints.owes[number]
        self._heads[self._lane_of[number]] += direction
        self._placed[number] = direction > 0
        if self._tasks[number].end is not None:
            self._left -= direction

    def _first_unordered_per_client(self) -> tuple[int, ...]:
        """Return each client's first completed operation that the search has yet to order."""
        heads = [
            lane[at] for lane, at in zip(self._lanes, self._heads, strict=True) if at < len(lane)
        ]
        return tuple(sorted(n for n in heads if self._tasks[n].end is not None))


def _empty_pruning_hints(programs: Programs) -> Hints:
    before = [[n] if n >= 0 else [] for n in programs.previous]
    return Hints(before, [0] * len(before), [0] * len(programs.keys))


def _transition_tables(programs: Programs, model: Model) -> list[TransitionTable]:
    """Return, for each operation, a table that maps an object's state to its next state."""
    members: dict[int, list[int]] = {}
    for number, which in enumerate(programs.objects):
        members.setdefault(which, []).append(number)
    rows: dict[int, TransitionTable] = {}
    for numbers in members.values():
        own = build_transition_caches([programs.tasks[n] for n in numbers], StateTable(model))
        rows.update(zip(numbers, own, strict=True))
    return [rows[number] for number in range(len(programs.tasks))]


def _sequences_to_interleave(programs: Programs, useless: frozenset[int]) -> list[list[int]]:
    """Split the operations into sequences that the search interleaves.

    Each client has one sequence, and each operation with an unknown outcome forms a sequence of its
    own.
    """
    clients: dict[str, list[int]] = {}
    alone = []
    for number, task in enumerate(programs.tasks):
        if task.end is not None:
            clients.setdefault(task.operation.client, []).append(number)
        elif number not in useless:
            alone.append([number])
    return [*clients.values(), *alone]
