"""The part of a model-checker state that lies outside the nodes and messages.

This "environment" holds the remaining fault budgets, the current network partition and the history
variables.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import combinations, product
from typing import Any, NamedTuple

from splitbrain.protocols import canonical
from splitbrain.protocols.contract import kind_of
from splitbrain.protocols.values import NodeId
from splitbrain.sim.check.agreement import LEARNED
from splitbrain.sim.explore.calls import Calls, calls_after_step, may_change_calls
from splitbrain.sim.explore.hashing import hash_to_int128
from splitbrain.sim.explore.history_variables import Entry, HistoryTable
from splitbrain.sim.explore.model import Model
from splitbrain.sim.explore.steps import CRASH, DROP, DUPLICATE, FREE, PARTITION, Step

StepEntries = tuple[tuple[int, ...], ...]
"""The ids of the entries that a step adds to each history variable; () if it adds none."""


class Environment(NamedTuple):
    """The part of a model-checker state that lies outside the nodes and messages.

    Attributes:
        left: How many more crashes, drops, duplicates and partitions are allowed.
        side: The current network partition.
        history: The value of the model's own history variable.
        history_ids: The value of each property's history variable, as an id in its `HistoryTable`.
        calls: The calls so far, if the model tracks them.
        memories: The digest of each remembering property's ``state.memory``; see `memories`.
    """

    left: tuple[int, ...]
    side: int
    history: Any
    history_ids: tuple[int, ...] = ()
    calls: Calls = ()
    memories: tuple[bytes, ...] = ()


class EnvironmentTable:
    """Assigns integer ids to `Environment` values, and caches how each step changes them.

    An environment holds the fault budgets, network partition and history variables of a state.

    Attributes:
        sides: The possible partitions, which `Environment.side` indexes.
        remembered: A table for each history variable of the properties.
        known: The environments, by id.
        hashes: The hash of each environment, by id.
        side: The partition of each environment, by id.
        moves_possible: Whether the model allows partitions.
    """

    def __init__(self, model: Model, steps: list[Step], names: Sequence[NodeId]) -> None:
        self.model = model
        self.steps = steps
        self.sides = _bipartitions(len(names)) if model.partitions else [frozenset()]
        self.names = names
        self._byzantine = model.byzantine
        self.remembered = [HistoryTable(memory) for memory in model.history_variables]
        self.known: list[Environment] = []
        self.hashes: list[int] = []
        self.side: list[int] = []
        self.moves_possible = model.partitions > 0
        self._ids_by_encoding: dict[bytes, int] = {}
        self._entries_by_step: dict[int, StepEntries] = {}
        self._successor_ids: dict[tuple[int, int], int] = {}  # by environment id and step id
        self._partition_transitions: dict[int, list[tuple[int, int]]] = {}  # by environment id
        # Environment 0 is the initial one. `Environment.left` is indexed by the kind of fault.
        budgets = (model.crashes, model.drops, model.duplicates, model.partitions)
        assert (CRASH, DROP, DUPLICATE, PARTITION) == (0, 1, 2, 3)
        empty_histories = (0,) * len(self.remembered)
        self.intern(
            Environment(left=budgets, side=0, history=model.history, history_ids=empty_histories)
        )

    def intern(self, world: Environment) -> int:
        """Return the id of an environment state, assigning one if it is new."""
        encoding = canonical.encode(tuple(world))
        environment_id = self._ids_by_encoding.get(encoding)
        if environment_id is None:
            environment_id = len(self.known)
            self._ids_by_encoding[encoding] = environment_id
            self.known.append(world)
            self.hashes.append(self._hash(world))
            self.side.append(world.side)
        return environment_id

    def _hash(self, environment: Environment) -> int:
        # The ids of histories depend on the order of discovery, so their hashes stand in for them.
        history_hashes = [
            table.hashes[history_id]
            for table, history_id in zip(self.remembered, environment.history_ids, strict=True)
        ]
        left, side, history, _, calls, memories = environment
        return hash_to_int128("world", left, side, history, *history_hashes, *calls, *memories)

    def id_after_step(self, number: int, step: int) -> int:
        """Return the id of the environment that a step leads to from the one with id ``number``.

        Return -1 if the step is a fault that would exceed the model's fault budget.
        """
        successor_id = self._successor_ids.get((number, step))
        if successor_id is None:
            successor_id = self._compute_successor(self.known[number], step)
            self._successor_ids[number, step] = successor_id
        return successor_id

    def _compute_successor(self, environment: Environment, step_id: int) -> int:
        step = self.steps[step_id]
        if step.cost != FREE:
            if not environment.left[step.cost]:
                return -1
            environment = _spend_fault(environment, step.cost)
        entries = self.history_entries_for_step(step_id)
        return self.intern(self._record_step(environment, step, entries))

    # -- histories ----------------------------------------------------------------------------

    def record_startup_step(self, world: Environment, step: Step) -> Environment:
        """Record a node's startup step in the history variables, and return the new environment."""
        return self._record_step(world, step, self._compute_step_history_entries(step))

    def _record_step(
        self, environment: Environment, step: Step, entries: StepEntries
    ) -> Environment:
        if self.model.record is not None and step.node not in self._byzantine:
            history = self.model.record(environment.history, step)
            environment = environment._replace(history=history)
        if self.model.tracks_calls:
            environment = environment._replace(calls=calls_after_step(environment.calls, step))
        if entries:
            variables = zip(self.remembered, environment.history_ids, entries, strict=True)
            history_ids = tuple(
                table.id_after_append(history_id, entry_ids)
                for table, history_id, entry_ids in variables
            )
            environment = environment._replace(history_ids=history_ids)
        return environment

    def _compute_step_history_entries(self, step: Step) -> StepEntries:
        entries = []
        for table in self.remembered:
            entry_ids = table.entry_ids_for_step(step)
            if step.node in self._byzantine:  # what it claims to have learned does not count
                entry_ids = tuple(
                    entry_id
                    for entry_id in entry_ids
                    if not _is_learned_value_observation(table.entries[entry_id])
                )
            entries.append(entry_ids)
        return tuple(entries) if any(entries) else ()

    def may_update_history(self, step: int) -> bool:
        """Return whether a step may update a history variable of the model or of a property."""
        if self.model.tracks_calls and may_change_calls(self.steps[step]):
            return True
        return self.model.record is not None or bool(self.history_entries_for_step(step))

    def history_entries_for_step(self, step: int) -> StepEntries:
        """Return the entries that a step adds to each history variable."""
        if not self.remembered:
            return ()
        entries = self._entries_by_step.get(step)
        if entries is None:
            entries = self._compute_step_history_entries(self.steps[step])
            self._entries_by_step[step] = entries
        return entries

    def step_order_affects_history(self, a: int, b: int) -> bool:
        """Return whether any history variable depends on the order of two steps."""
        if not self.remembered:
            return False
        variables = zip(
            self.remembered,
            self.history_entries_for_step(a),
            self.history_entries_for_step(b),
            strict=False,  # a step that adds no entry at all has ()
        )
        for table, entries_of_a, entries_of_b in variables:
            for entry_of_a, entry_of_b in product(entries_of_a, entries_of_b):
                if table.entry_order_matters(entry_of_a, entry_of_b):
                    return True
        return False

    # -- partitions ---------------------------------------------------------------------------

    def partition_transitions(self, number: int) -> list[tuple[int, int]]:
        """List the steps that create or heal a partition in the environment with id ``number``.

        Each item pairs the step's id with the id of the resulting `Environment`.
        """
        transitions = self._partition_transitions.get(number)
        if transitions is None:
            transitions = self._build_partition_transitions(self.known[number])
            self._partition_transitions[number] = transitions
        return transitions

    def _build_partition_transitions(self, environment: Environment) -> list[tuple[int, int]]:
        if environment.side:
            healed = environment._replace(side=0)
            return [self._add_partition_transition(healed, "heal", ())]
        if not environment.left[PARTITION]:
            return []
        transitions = []
        for side in range(1, len(self.sides)):
            partitioned = _spend_fault(environment, PARTITION)._replace(side=side)
            group = self._nodes_on_side(side)
            transitions.append(self._add_partition_transition(partitioned, "partition", group))
        return transitions

    def _nodes_on_side(self, side: int) -> tuple[NodeId, ...]:
        return tuple(self.names[slot] for slot in sorted(self.sides[side]))

    def _add_partition_transition(
        self, successor: Environment, kind: str, group: tuple[NodeId, ...]
    ) -> tuple[int, int]:
        step_id = len(self.steps)
        self.steps.append(Step(kind, "", None, side=group))
        return step_id, self.intern(successor)


def _spend_fault(environment: Environment, fault: int) -> Environment:
    """Deduct one fault from its budget. ``fault`` is CRASH, DROP, DUPLICATE or PARTITION."""
    budgets = list(environment.left)
    budgets[fault] -= 1
    return environment._replace(left=tuple(budgets))


def _is_learned_value_observation(entry: Entry) -> bool:
    return kind_of(entry.what) in LEARNED


def _bipartitions(nodes: int) -> list[frozenset[int]]:
    """List every way to partition the nodes into two groups.

    Each partition is represented by the group that contains node 0. Index 0 of the list means no
    partition.
    """
    sides: list[frozenset[int]] = [frozenset()]
    for size in range(nodes - 1):
        sides += [frozenset((0, *others)) for others in combinations(range(1, nodes), size)]
    return sides
