"""Counts the entries in which the replicas' traced values differ, as deltas change them.

Suppose that three replicas hold 10,000 keys, and that a step writes one. Comparing the whole maps
after every step would take time quadratic in the length of the run. The step's delta names the key,
so only that one is compared again.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterable, Mapping, Sequence
from itertools import chain
from typing import Any

import msgspec

_ABSENT = object()


class DifferingEntries:
    """The keys and elements in which one field differs among replicas, looking into records.

    Args:
        holders: If the field is a sharded map, the nodes to which each key belongs.
        is_nested: Whether the field is part of a record.
    """

    def __init__(
        self, holders: Mapping[str, Container[str]] | None = None, *, is_nested: bool = False
    ) -> None:
        self._holders = holders
        self._is_nested = is_nested
        # At most one of these three is in use, depending on the type of the values.
        self._fields: dict[str, DifferingEntries] | None = None
        self._keys: set[str] | None = None
        self._unequal: list[Any] = []

    def update(self, values: Mapping[str, Any], deltas: Sequence[Any]) -> None:
        """Compare the replicas' values again, as far as the deltas since the last call reach.

        A delta that is not a patch, such as None, stands for any change.
        """
        if self._fields is not None and _are_patches(deltas, "~fields"):
            by_field = defaultdict(list)
            for delta in deltas:
                for name, part in delta["~fields"].items():
                    by_field[name].append(part)
            for name, parts in by_field.items():
                field = self._fields.setdefault(name, DifferingEntries(is_nested=True))
                field.update(_parts(values, name), parts)
        elif self._keys is not None and _are_patches(deltas, "~set"):
            for delta in deltas:
                self._compare_keys(self._keys, values, chain(delta["~set"], delta.get("~del", ())))
        else:
            self._compare_all(values)

    def __bool__(self) -> bool:
        return bool(self._keys or self._unequal or any((self._fields or {}).values()))

    def count(self) -> int:
        """Return the number of entries. For sets, this takes time in proportion to their size."""
        if self._fields is not None:
            return sum(field.count() for field in self._fields.values())
        if self._keys is not None:
            return len(self._keys)
        if self._unequal and all(isinstance(value, list) for value in self._unequal):
            first, *others = ({*map(msgspec.json.encode, value)} for value in self._unequal)
            # Lists with the same elements differ in their order.
            return len(first.union(*others) - first.intersection(*others)) or 1
        return 1 if self._unequal else 0

    def _compare_all(self, values: Mapping[str, Any]) -> None:
        self._fields, self._keys, self._unequal = None, None, []
        held = [*values.values()]
        if not held or not all(isinstance(value, dict) for value in held):
            self._unequal = [] if _are_equal(held) else held
        elif "$" in held[0]:
            self._fields = {name: DifferingEntries(is_nested=True) for name in chain(*held)}
            for name, field in self._fields.items():
                field.update(_parts(values, name), [None])
        else:
            self._keys = set()
            self._compare_keys(self._keys, values, {*chain(*held)})

    def _compare_keys(
        self, differing: set[str], values: Mapping[str, Any], keys: Iterable[str]
    ) -> None:
        for key in keys:
            if self._holders is not None:
                holders = self._holders.get(key, ())
                entries = [value.get(key) for node, value in values.items() if node in holders]
                entries = [None if _is_deleted(entry) else entry for entry in entries]
            else:
                entries = [value.get(key, _ABSENT) for value in values.values()]
                if not self._is_nested:  # as in the check: nodes discard tombstones at any time
                    entries = [_ABSENT if _is_tombstone(entry) else entry for entry in entries]
            if _are_equal(entries):
                differing.discard(key)
            else:
                differing.add(key)


def _are_patches(deltas: Sequence[Any], marker: str) -> bool:
    return all(isinstance(delta, dict) and marker in delta for delta in deltas)


def _parts(records: Mapping[str, Any], name: str) -> dict[str, Any]:
    return {node: record.get(name, _ABSENT) for node, record in records.items()}


def _are_equal(values: Sequence[Any]) -> bool:
    return all(value == values[0] for value in values[1:])


def _is_deleted(entry: Any) -> bool:
    return isinstance(entry, dict) and entry.get("death") is not None and entry.get("value") is None


def _is_tombstone(entry: Any) -> bool:
    return _is_deleted(entry) and "value" in entry
