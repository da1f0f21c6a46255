"""Corrupts a value, and keeps its type.

The corrupted values test whether an invariant can fail. Suppose that it has a bug and compares a
field with a constant of the wrong type: a value of another type could make it fail, and so hide the
bug. A replacement is therefore a *donor*, a value that stood in the same place on another node or
at another time. It may also be an invented neighbour such as ``n + 1``, without which a bound on a
counter could not be exceeded.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Sequence
from copy import copy
from dataclasses import dataclass
from enum import Enum
from random import Random
from typing import Any

from splitbrain.protocols.values import MAPS, Log, NodeId
from splitbrain.sim.check.corruption.snapshots import SCALARS, replaced, state_attributes
from splitbrain.sim.check.vocabulary import Vocabulary

_SETS = (set, frozenset)
_COLLECTIONS = (tuple, list, deque, Log, *_SETS)
_DEFAULT_BOUND = 100  # for a bound on a size that is not in the invariant's code, but a parameter
_MAX_BOUND = 2000
_DONORS_PER_COLLECTION = 4


@dataclass(frozen=True)
class _Unseen:
    """Goes where the runs had nothing: into a field that was always None or empty."""

    number: int = 0


class ValueCorrupter:
    """Makes corrupted copies of values.

    Args:
        vocabulary: The names and numbers in the invariant's code.
        node_ids: The ids of the nodes, any of which can replace another.
        words: Strings that the protocol might store, although the runs do not show them.
        rng: The source of all choices.
        invents: Whether to use values that no run had.
    """

    def __init__(
        self,
        vocabulary: Vocabulary,
        node_ids: Sequence[NodeId],
        words: Sequence[str],
        rng: Random,
        *,
        invents: bool,
    ) -> None:
        self._vocabulary = vocabulary
        self._node_ids = node_ids
        self._words = words
        self._rng = rng
        self._invents = invents

    def choose_attribute(self, owner: object) -> str | None:
        """Choose an attribute of an object's state, and mostly one that the invariant names."""
        self._vocabulary.follow_members(type(owner))
        names = state_attributes(owner)
        named = [name for name in names if name in self._vocabulary.names or name == "app"]
        if named and self._has_chance(0.9):
            return self._rng.choice(named)
        return self._rng.choice(names) if names else None

    def corrupt(self, value: Any, donors: Sequence[Any]) -> Any:
        """Return a corrupted copy of a value, which by chance may equal it."""
        if donors and (value is None or self._has_chance(0.25)):
            value = self._rng.choice(donors)
            if value is not None and self._has_chance(0.7):
                return value
        if type(value) is str and value in self._node_ids and self._has_chance(0.5):
            return self._rng.choice(self._node_ids)
        same_type_donors = [donor for donor in donors if type(donor) is type(value)]
        if isinstance(value, (dict, *MAPS)):
            return self._corrupt_mapping(value, same_type_donors)
        if _is_record(value, same_type_donors):
            return self._corrupt_record(value, same_type_donors)
        if isinstance(value, _COLLECTIONS):
            return self._corrupt_collection(value, same_type_donors)
        is_object = value is not None and not isinstance(value, SCALARS)
        if is_object and (name := self.choose_attribute(value)):
            parts = [getattr(donor, name) for donor in same_type_donors if hasattr(donor, name)]
            return replaced(value, {name: self.corrupt(getattr(value, name), parts)})
        if self._invents and self._has_chance(0.5):
            return self._neighbour(value, donors)
        return self._rng.choice(donors) if donors else value

    def _has_chance(self, probability: float) -> bool:
        return self._rng.random() < probability

    def _corrupt_mapping(self, value: Any, donors: Sequence[Any]) -> Any:
        donor_items = next((list(donor.items()) for donor in donors if donor), [])
        unseen_item = (_Unseen(), _Unseen())  # a key and its value
        items = self._corrupt_items(list(value.items()), donor_items, unseen_item)
        if isinstance(value, MAPS):
            return type(value)(items)
        new = copy(value)  # keeps the factory of a defaultdict
        new.clear()
        for key, item in items:
            new[key] = item
        return new

    def _corrupt_record(self, value: tuple[Any, ...], donors: Sequence[Any]) -> Any:
        at = self._rng.randrange(len(value))
        parts = list(value)
        parts[at] = self.corrupt(value[at], [donor[at] for donor in donors])
        return tuple.__new__(type(value), parts)  # builds a NamedTuple as well as a plain tuple

    def _corrupt_collection(self, value: Any, donors: Sequence[Any]) -> Any:
        donor_items = next((_in_order(donor) for donor in donors if donor), [])
        items = self._corrupt_items(_in_order(value), donor_items, _Unseen())
        return Log(items, first=value.first) if type(value) is Log else type(value)(items)

    def _corrupt_items(self, items: list[Any], donor_items: list[Any], unseen: object) -> list[Any]:
        """Add, drop, move or corrupt the items of a collection, in place.

        Args:
            items: The collection's items.
            donor_items: The items of the first donor that is not empty.
            unseen: The item to add if both lists are empty.
        """
        rng = self._rng
        donors: list[Any] = []  # for a single item
        for source in (items, donor_items):
            if source:
                donors += [rng.choice(source) for _ in range(_DONORS_PER_COLLECTION)]
        if not (donors or self._invents):
            return items
        example = rng.choice(donors) if donors else unseen
        if self._invents and self._has_chance(0.03):
            count = self._choose_bound() + 1  # enough new items to exceed the bound
            return items + [_variant(example, number) for number in range(1, count + 1)]
        if not items or self._has_chance(0.25):
            items.insert(rng.randrange(len(items) + 1), example)
            return items
        at = rng.choice((0, len(items) - 1, rng.randrange(len(items))))
        if self._has_chance(0.5):
            items[at] = self.corrupt(items[at], donors)
            return items
        match rng.choice(("drop", "drop", "truncate", "shuffle", "append")):
            case "drop":
                del items[at]
            case "truncate":
                del items[at:]
            case "shuffle":
                rng.shuffle(items)
            case "append":
                items.append(self.corrupt(items[at], donors))
        return items

    def _choose_bound(self) -> int:
        """Choose a number that the invariant might use as the limit of a collection's size."""
        bounds = [number for number in self._vocabulary.numbers if 1 < number <= _MAX_BOUND]
        return self._rng.choice([*bounds, _DEFAULT_BOUND])

    def _neighbour(self, value: Any, donors: Sequence[Any]) -> Any:
        rng = self._rng
        match value:
            case bool():
                return not value
            case Enum():
                return rng.choice(list(type(value)))
            case int() | float() if self._vocabulary.numbers and self._has_chance(0.3):
                bound = rng.choice(list(self._vocabulary.numbers))
                return rng.choice((bound, bound + 1, value + bound + 1))
            case int() | float():
                return rng.choice((value + 1, value - 1, 0, -1, 2 * value, 10 * value + 1000))
            case str():
                return rng.choice([*self._words, f"{value}?"])
            case None if all(donor is None for donor in donors):
                return _Unseen()
        return value


def _is_record(value: object, donors: Sequence[Any]) -> bool:
    """Return whether a value is a tuple of fixed length, whose parts may have different types."""
    if not (isinstance(value, tuple) and value):
        return False
    return hasattr(value, "_fields") or all(len(donor) == len(value) for donor in donors)


def _in_order(items: Iterable[Any]) -> list[Any]:
    return sorted(items, key=repr) if isinstance(items, _SETS) else list(items)


def _variant(item: Any, number: int) -> Any:
    """Return an item of the same type that differs for each number, so that a set can grow."""
    if type(item) is int:
        return item + number
    if type(item) is str:
        return f"{item}?{number}"
    if isinstance(item, tuple) and item:
        return tuple.__new__(type(item), (_variant(item[0], number), *item[1:]))
    return _Unseen(number) if isinstance(item, _Unseen) else item
