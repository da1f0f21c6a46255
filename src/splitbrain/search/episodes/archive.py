"""Keeps states of the world that look rare, so that later episodes can go on from them.

A bug that needs four rare steps is found much sooner if the search need not repeat the first three.
The archive knows no protocol. It puts states into *cells* by how values compare, and so tells
"one log has diverged from two equal ones" from "one log is ahead", whatever the fields are called.
Continuing from the least visited cells is the idea of Go-Explore (Ecoffet et al., 2021).
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Mapping
from dataclasses import dataclass, field
from enum import IntEnum
from itertools import combinations
from random import Random
from typing import Any

from splitbrain.protocols.message_dependencies import content_of
from splitbrain.protocols.step import (
    Event,
    Fire,
    Receive,
    Snapshot,
    durable_state,
    field_names,
    flatten_snapshot,
)
from splitbrain.scenarios.checks.inputs.failed_operations import has_succeeded
from splitbrain.search.episodes.world import Saved, World

_STATES_PER_CELL = 4
_MAX_CALLS = 5  # a state with more leaves too few for what follows
_TOURNAMENT = 4  # cells, of which the least visited is continued
_VISITS_PER_CONTINUATION = 3
_SHARE_DURABLE_FIELDS, _SHARE_VOLATILE_FIELDS = 0.8, 0.15


class Order(IntEnum):
    """How a value compares with another. The negative of a member is the opposite order."""

    EQUAL = 0
    LESS = 1  # or a prefix
    SHORTER = 2  # and no prefix
    LESS_IN_PART = 3  # as long, and less in the first part that differs


def compare(first: Any, second: Any) -> int | None:
    """Return the `Order` of two values of a field or its negative, or None if they have none."""
    if first is second or first == second:
        return Order.EQUAL
    if first is None or second is None:
        return Order.LESS if first is None else -Order.LESS
    if isinstance(first, int | float) and isinstance(second, int | float):
        return Order.LESS if first < second else -Order.LESS
    if type(first) is not type(second) or type(first) is str or not isinstance(first, Collection):
        return None
    if len(first) > len(second):
        return _opposite(compare(second, first))
    if len(first) < len(second):
        if isinstance(first, frozenset | Mapping):
            return Order.LESS
        is_prefix = all(one == other for one, other in zip(first, second, strict=False))
        return Order.LESS if is_prefix else Order.SHORTER
    if isinstance(first, Mapping):
        pairs = [(value, second.get(key)) for key, value in first.items()]
    elif type(first) is tuple:
        pairs = [*zip(first, second, strict=True)]
    else:
        return None
    order = next((compare(one, other) for one, other in pairs if one != other), None)
    if order is None:
        return None
    return Order.LESS_IN_PART if order > 0 else -Order.LESS_IN_PART


def _opposite(order: int | None) -> int | None:
    return None if order is None else -order


@dataclass(slots=True)
class _Cell:
    states: list[Saved] = field(default_factory=list[Saved])
    visits: int = 0
    continuations: int = 0


class _Cells:
    """The cells of one way to classify states."""

    def __init__(self, world: World, rng: Random) -> None:
        self._world, self._rng = world, rng
        self._by_key: dict[Hashable, _Cell] = {}
        self.filled: list[_Cell] = []

    def visit(self, key: Hashable) -> None:
        """Count the current state, and perhaps keep it. Shorter executions are preferred."""
        world, rng = self._world, self._rng
        cell = self._by_key.get(key)
        if cell is None:
            cell = self._by_key[key] = _Cell()
        cell.visits += 1
        if len(world.outside.invocations) > _MAX_CALLS:
            return
        if not cell.states:
            self.filled.append(cell)
        if len(cell.states) < _STATES_PER_CELL:
            cell.states.append(world.save())
            return
        index = int(rng.random() * _STATES_PER_CELL)
        rival = cell.states[index]
        is_simpler = (len(world.operations), world.now_us) < (len(rival.operations), rival.now_us)
        if is_simpler or rng.random() * cell.visits < 1:
            cell.states[index] = world.save()


class Archive:
    """Classifies the states of a world by their shape, and by the step that led to them."""

    def __init__(self, world: World, rng: Random) -> None:
        self._world, self._rng = world, rng
        self._by_shape, self._by_step = _Cells(world, rng), _Cells(world, rng)
        self._classifies_steps = rng.random() < 0.5
        self._steps: list[Hashable] = []  # of the current move
        self._has_changed = False
        self._kinds: list[tuple[list[int], list[int]]] = []  # their nodes, and the fields compared
        for nodes in filter(None, world.stage.model.groups):
            slots = [world.slots[node] for node in nodes]
            self._kinds.append((slots, self._draw_fields(world.processes.live[slots[0]])))
        world.observer = self._note_step

    def _draw_fields(self, process: Any) -> list[int]:
        """Draw the fields that make a shape. With all of them, every state would look rare."""
        durable = durable_state(process)
        chosen = []
        for index, name in enumerate(field_names(process)):
            is_durable = name in durable or not durable
            share = _SHARE_DURABLE_FIELDS if is_durable else _SHARE_VOLATILE_FIELDS
            if self._rng.random() < share:
                chosen.append(index)
        return chosen

    def _note_step(self, slot: int, event: Event, before: Snapshot, after: Snapshot) -> None:
        self._has_changed = True
        if self._classifies_steps:
            process = self._world.processes.live[slot]
            old, new = flatten_snapshot(process, before), flatten_snapshot(process, after)
            self._steps.append((_type_of(event), *map(compare, old, new, strict=False)))

    def after_move(self) -> None:
        """Classify the state by what each step of the latest move did to each field."""
        for step in self._steps:
            self._by_step.visit(step)
        self._steps.clear()

    def after_episode(self) -> None:
        """Classify the state by how the nodes of each kind compare, whichever node is which."""
        if self._has_changed:
            self._has_changed = False
            answered = sum(map(has_succeeded, self._world.operations))
            shapes = [self._shape(slots, fields) for slots, fields in self._kinds]
            self._by_shape.visit((min(answered, 2), *shapes))

    def _shape(self, slots: list[int], fields: list[int]) -> Hashable:
        world = self._world
        values = {}
        for slot in slots:
            state = flatten_snapshot(world.processes.live[slot], world.states[slot])
            values[slot] = [state[index] for index in fields]
        orders: dict[int, list[Hashable]] = {slot: [] for slot in slots}
        for one, other in combinations(slots, 2):
            order = tuple(map(compare, values[one], values[other], strict=False))
            orders[one].append(order)
            orders[other].append(tuple(map(_opposite, order)))
        return _multiset([_multiset(of_node) for of_node in orders.values()])

    def pick(self) -> Saved | None:
        """Return a state from a rarely visited cell, or None if there is none yet."""
        rng = self._rng
        self._steps.clear()
        is_by_step = self._classifies_steps and rng.random() < 0.5
        if not (cells := (self._by_step if is_by_step else self._by_shape).filled):
            return None
        rivals = rng.choices(cells, k=_TOURNAMENT)
        cell = min(rivals, key=lambda c: c.visits + _VISITS_PER_CONTINUATION * c.continuations)
        cell.continuations += 1
        return rng.choice(cell.states)


def _multiset(items: list[Hashable]) -> Hashable:
    return frozenset((item, items.count(item)) for item in items)


def _type_of(event: Event) -> type:
    if type(event) is Receive:
        return type(content_of(event.message))
    return type(content_of(event.timer)) if type(event) is Fire else type(event)
