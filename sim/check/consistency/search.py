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

_STATE_BITS = 32  # for the number of an object's state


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
    owes = [0] * len(tasks)
    at_first = [0] * len(registers.programs.keys)
    # `index` counts in `registers`, and `number` in the programs, which have no initial values.
    for index, number in enumerate(numbers):
        if number < 0:
            continue
        predecessors = [numbers[earlier] for earlier in order.before[index]]
        before[number] = [predecessor for predecessor in predecessors if predecessor >= 0]
        source = registers.source[index]
        if source is None or source == index:
            continue
        owes[number] = -1
        if numbers[source] < 0:
            at_first[source] += 1
        else:
            owes[numbers[source]] += 1
    useless = frozenset(range(len(tasks))) - frozenset(numbers)
    return Hints(before, owes, at_first, useless)


class Search:
    """A resumable backtracking search for a sequentially consistent order of operations.

    ``found`` is True if an order exists, False if none does, and None while undecided. ``best``
    records the search's furthest progress: how many completed operations it had ordered, and which
    operations were candidates to come next.

    The search interleaves *lanes*, which are the results of `_sequences_to_interleave`.
    """

    def __init__(self, programs: Programs, model: Model, hints: Hints | None = None) -> None:
        self._tasks, self._objects = programs.tasks, programs.objects
        self._hints = hints or _empty_pruning_hints(programs)
        self._transitions = _transition_tables(programs, model)
        self._lanes = _sequences_to_interleave(programs, self._hints.useless)
        self._define_state_encoding(len(programs.keys))
        self._placed = bytearray(len(programs.tasks))
        self._reads_owed = list(self._hints.at_first)  # of each object's current value
        self._completed_count = programs.completed_count
        self._unplaced_count = programs.completed_count
        # For each placed operation: the untried alternatives to it, its number, and its object's
        # previous state. These are plain tuples, because one is pushed in every step.
        self._stack: list[tuple[Iterator[int], int, int]] = []
        self._untried = iter(self._next_candidates())
        self.steps = 0
        self.found: bool | None = None
        self.best: tuple[int, tuple[int, ...]] = (0, self._first_unordered_per_client())

    def _define_state_encoding(self, objects: int) -> None:
        """Define the bit layout that packs a search state into one integer.

        The integer holds each client's position in its program, followed by each object's state.
        Adding a *unit* to it raises the corresponding part by one.
        """
        self._lane_of = {number: index for index, lane in enumerate(self._lanes) for number in lane}
        self._positions = [0] * len(self._lanes)
        self._object_states = [0] * objects
        self._lane_unit = []
        shift = 0
        for lane in self._lanes:
            self._lane_unit.append(1 << shift)
            shift += len(lane).bit_length()
        self._object_unit = [1 << (shift + _STATE_BITS * index) for index in range(objects)]
        self._configuration = 0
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
            if not self._unplaced_count:
                self.found = True
            elif not any(self._push_operation(number) for number in self._untried):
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
        for lane, position in zip(self._lanes, self._positions, strict=True):
            if position < len(lane) and self._is_legal_next(lane[position]):
                number = lane[position]
                if self._transitions[number].eager:
                    return [number]
                choices.append(number)
        return sorted(choices)

    def _is_legal_next(self, number: int) -> bool:
        target = self._objects[number]
        if self._reads_owed[target] and self._hints.owes[number] >= 0:
            return False  # a write would overwrite a value that has yet to be read
        if not all(self._placed[predecessor] for predecessor in self._hints.before[number]):
            return False
        # The next state is negative if the operation is not possible in this state.
        return self._transitions[number][self._object_states[target]] >= 0

    def _push_operation(self, number: int) -> bool:
        """Append an operation to the order being built, unless that revisits a search state."""
        target = self._objects[number]
        old_state = self._object_states[target]
        new_state = self._transitions[number][old_state]
        configuration = self._configuration + self._lane_unit[self._lane_of[number]]
        configuration += (new_state - old_state) * self._object_unit[target]
        if configuration in self._seen:
            return False
        self._seen.add(configuration)
        self._stack.append((self._untried, number, old_state))
        self._update_encoded_state(number, 1, new_state)
        self._configuration = configuration
        placed_count = self._completed_count - self._unplaced_count
        best_count, _ = self.best
        if placed_count > best_count:
            self.best = (placed_count, self._first_unordered_per_client())
        self._untried = iter(self._next_candidates())
        return True

    def _backtrack(self) -> None:
        """Backtrack by removing the last operation from the order being built.

        If the order is already empty, conclude that the history is not sequentially consistent.
        """
        if not self._stack:
            self.found = False
            return
        self._untried, number, old_state = self._stack.pop()
        target = self._objects[number]
        self._configuration -= self._lane_unit[self._lane_of[number]]
        self._configuration -= (self._object_states[target] - old_state) * self._object_unit[target]
        self._update_encoded_state(number, -1, old_state)

    def _update_encoded_state(self, number: int, direction: int, state: int) -> None:
        """Place an operation if ``direction`` is 1, or remove it if that is -1."""
        target = self._objects[number]
        self._object_states[target] = state
        self._reads_owed[target] += direction * self._hints.owes[number]
        self._positions[self._lane_of[number]] += direction
        self._placed[number] = direction > 0
        if self._tasks[number].end is not None:
            self._unplaced_count -= direction

    def _first_unordered_per_client(self) -> tuple[int, ...]:
        """Return each client's first completed operation that the search has yet to order."""
        heads = [
            lane[position]
            for lane, position in zip(self._lanes, self._positions, strict=True)
            if position < len(lane)
        ]
        return tuple(sorted(number for number in heads if self._tasks[number].end is not None))


def _empty_pruning_hints(programs: Programs) -> Hints:
    before = [[previous] if previous >= 0 else [] for previous in programs.previous]
    return Hints(before, [0] * len(before), [0] * len(programs.keys))


def _transition_tables(programs: Programs, model: Model) -> list[TransitionTable]:
    """Return, for each operation, a table that maps an object's state to its next state."""
    operations_by_object: dict[int, list[int]] = {}
    for number, target in enumerate(programs.objects):
        operations_by_object.setdefault(target, []).append(number)
    tables: dict[int, TransitionTable] = {}
    for numbers in operations_by_object.values():
        tasks = [programs.tasks[number] for number in numbers]
        caches = build_transition_caches(tasks, StateTable(model))
        tables.update(zip(numbers, caches, strict=True))
    return [tables[number] for number in range(len(programs.tasks))]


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
