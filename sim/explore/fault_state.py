"""The part of a model-checker state that lies outside the nodes and messages.

This "environment" holds the remaining fault budgets, the current network partition and the history
variables.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import combinations
from typing import Any, NamedTuple

from splitbrain.protocols import canonical
from splitbrain.protocols.contract import kind_of
from splitbrain.protocols.values import NodeId
from splitbrain.sim.check.agreement import LEARNED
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
    """

    left: tuple[int, ...]
    side: int
    history: Any
    history_ids: tuple[int, ...] = ()


class EnvironmentTable:
    """Assigns integer ids to `Environment` values, and caches how each step changes them.

    An environment holds the fault budgets, network partition and history variables of a state.
    """

    def __init__(self, model: Model, steps: list[Step], names: Sequence[NodeId]) -> None:
        self.model = model
        self.steps = steps
        self.sides = _bipartitions(len(names)) if model.partitions else [frozenset()]
        self.names = names
        self._byzantine = model.byzantine
        self.remembered = [HistoryTable(memory) for memory in model.history_variables]
        self._entries: dict[int, StepEntries] = {}
        self.known: list[Environment] = []
        self.hashes: list[int] = []
        self.side: list[int] = []
        self._numbers: dict[bytes, int] = {}
        self._after: dict[tuple[int, int], int] = {}
        self._moves: dict[int, list[tuple[int, int]]] = {}
        self.moves_possible = model.partitions > 0
        left: tuple[int, ...] = (model.crashes, model.drops, model.duplicates, model.partitions)
        assert (CRASH, DROP, DUPLICATE, PARTITION) == (0, 1, 2, 3)
        self.intern(Environment(left, 0, model.history, (0,) * len(self.remembered)))

    def intern(self, world: Environment) -> int:
        """Return the id of an environment state, assigning one if it is new."""
        key = canonical.encode(tuple(world))
        found = self._numbers.get(key)
        if found is None:
            found = self._numbers[key] = len(self.known)
            self.known.append(world)
            recorded = (
                r.hashes[n] for r, n in zip(self.remembered, world.history_ids, strict=True)
            )
            self.hashes.append(hash_to_int128("world", *world[:3], *recorded))
            self.side.append(world.side)
        return found

    def id_after_step(self, number: int, step: int) -> int:
        """Return the id of the fault budgets, partition and history (`Environment`) after a step.

        Return -1 if the step is a fault that would exceed the model's fault budget.
        """
        found = self._after.get((number, step))
        if found is None:
            found = self._after[number, step] = self._compute_successor(number, step)
        return found

    def _compute_successor(self, number: int, step: int) -> int:
        world, cost = self.known[number], self.steps[step].cost
        if cost != FREE:
            left = world.left
            if not left[cost]:
                return -1
            world = world._replace(left=(*left[:cost], left[cost] - 1, *left[cost + 1 :]))
        return self.intern(
            self._record_step(world, self.steps[step], self.history_entries_for_step(step))
        )

    # -- histories ----------------------------------------------------------------------------

    def record_startup_step(self, world: Environment, step: Step) -> Environment:
        """Record a node's startup step in the history variables, and return the new environment."""
        return self._record_step(world, step, self._compute_step_history_entries(step))

    def _record_step(self, world: Environment, step: Step, recorded: StepEntries) -> Environment:
        if self.model.record is not None and step.node not in self._byzantine:
            world = world._replace(history=self.model.record(world.history, step))
        if recorded:
            new = zip(self.remembered, world.history_ids, recorded, strict=True)
            world = world._replace(
                history_ids=tuple(one.id_after_append(n, entries) for one, n, entries in new)
            )
        return world

    def _compute_step_history_entries(self, step: Step) -> StepEntries:
        found = tuple(one.entry_ids_for_step(step) for one in self.remembered)
        if step.node in self._byzantine:
            both = zip(self.remembered, found, strict=True)
            found = tuple(
                tuple(n for n in recorded if not _is_learned_value_observation(one.entries[n]))
                for one, recorded in both
            )
        return found if any(found) else ()

    def may_update_history(self, step: int) -> bool:
        """Return whether a step may update a history variable of the model or of a property."""
        return self.model.record is not None or bool(self.history_entries_for_step(step))

    def history_entries_for_step(self, step: int) -> StepEntries:
        """Return the entries that a step adds to each history variable."""
        if not self.remembered:
            return ()
        found = self._entries.get(step)
        if found is None:
            found = self._entries[step] = self._compute_step_history_entries(self.steps[step])
        return found

    def step_order_affects_history(self, a: int, b: int) -> bool:
        """Return whether any history variable depends on the order of two steps."""
        return bool(self.remembered) and any(
            one.entry_order_matters(x, y)
            for one, xs, ys in zip(
                self.remembered,
                self.history_entries_for_step(a),
                self.history_entries_for_step(b),
                strict=False,
            )
            for x in xs
            for y in ys
        )

    # -- partitions ---------------------------------------------------------------------------

    def partition_transitions(self, number: int) -> list[tuple[int, int]]:
        """List the enabled steps that create or heal a network partition.

        Each item pairs the step's id with the id of the resulting `Environment`.
        """
        found = self._moves.get(number)
        if found is None:
            found = self._moves[number] = self._build_partition_transitions(number)
        return found

    def _build_partition_transitions(self, number: int) -> list[tuple[int, int]]:
        world = self.known[number]
        if world.side:
            return [self._add_partition_transition(world._replace(side=0), "heal", ())]
        left = world.left[PARTITION]
        if not left:
            return []
        spent = (*world.left[:PARTITION], left - 1)
        return [
            self._add_partition_transition(
                world._replace(left=spent, side=side), "partition", self._nodes_on_side(side)
            )
            for side in range(1, len(self.sides))
        ]

    def _nodes_on_side(self, side: int) -> tuple[NodeId, ...]:
        return tuple(self.names[slot] for slot in sorted(self.sides[side]))

    def _add_partition_transition(
        self, world: Environment, kind: str, group: tuple[NodeId, ...]
    ) -> tuple[int, int]:
        self.steps.append(Step(kind, "", None, side=group))
        return len(self.steps) - 1, self.intern(world)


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
