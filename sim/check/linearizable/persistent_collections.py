"""Persistent (structure-sharing) lists, maps and strings for use as model states.

The search keeps every visited state, so the cost of updating, storing and hashing one must not grow
with its size.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from splitbrain.protocols.persistent_map import PersistentMap
from splitbrain.protocols.values import Log

# The modulus and the base of the polynomial hashes.
_PRIME = (1 << 61) - 1
_BASE = 1_000_003


class Items:
    """A persistent list that supports appending at the back and removing from the front.

    It keeps a rolling polynomial hash, so either end can change without rehashing the rest.
    """

    __slots__ = ("_hash", "_log")

    def __init__(self, log: Log[Any] | None = None, hashed: int = 0) -> None:
        self._log: Log[Any] = Log() if log is None else log
        self._hash = hashed

    @classmethod
    def from_iterable(cls, items: Iterable[Any]) -> Items:
        """Build a list from an iterable."""
        made = cls()
        for item in items:
            made = made.append(item)
        return made

    def append(self, item: Any) -> Items:
        """Return a new list with ``item`` appended."""
        return Items(self._log.append(item), (self._hash * _BASE + hash(item)) % _PRIME)

    def without_first(self) -> Items:
        """Return a new list without the first item."""
        gone = hash(self.first()) * pow(_BASE, len(self) - 1, _PRIME)
        return Items(self._log.discard(self._log.first), (self._hash - gone) % _PRIME)

    def first(self) -> Any:
        """Return the first item."""
        return self._log[self._log.first]

    def matches_read_result(self, answer: Any) -> bool:
        """Return whether a read's result equals this list; None counts as the empty list."""
        items = () if answer is None else answer
        return isinstance(items, tuple) and len(items) == len(self) and tuple(self) == items

    def __len__(self) -> int:
        return len(self._log)

    def __iter__(self) -> Iterator[Any]:
        return iter(self._log)

    def __hash__(self) -> int:
        return self._hash

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Items) or self._hash != other._hash:
            return False
        if self._log.first == other._log.first:
            return self._log == other._log
        return tuple(self) == tuple(other)


class Table:
    """A persistent map, also used as a set. Its hash is the sum of its entries' hashes."""

    __slots__ = ("_hash", "_map")

    def __init__(self, entries: PersistentMap[Any, Any] | None = None, hashed: int = 0) -> None:
        self._map: PersistentMap[Any, Any] = PersistentMap() if entries is None else entries
        self._hash = hashed

    @classmethod
    def from_keys(cls, keys: Iterable[Any]) -> Table:
        """Build a set containing ``keys``."""
        made = cls()
        for key in keys:
            made = made.set(key)
        return made

    def set(self, key: Any, value: Any = None) -> Table:
        """Return a table with ``key`` set to ``value``, or this table if nothing changes."""
        if key in self._map and self._map[key] == value:
            return self
        without = self.delete(key)
        hashed = (without._hash + hash((key, value))) % _PRIME
        return Table(self._map.set(key, value), hashed)

    def delete(self, key: Any) -> Table:
        """Return a table without ``key``."""
        if key not in self._map:
            return self
        hashed = (self._hash - hash((key, self._map[key]))) % _PRIME
        return Table(self._map.delete(key), hashed)

    def get(self, key: Any) -> Any:
        """Return the value of ``key``, or None if it is absent."""
        return self._map.get(key)

    def items(self) -> Iterable[tuple[Any, Any]]:
        """Return the key-value pairs in arbitrary order."""
        return self._map.items()

    def __contains__(self, key: object) -> bool:
        return key in self._map

    def __len__(self) -> int:
        return len(self._map)

    def __iter__(self) -> Iterator[Any]:
        return iter(self._map)

    def __hash__(self) -> int:
        return self._hash

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Table) and self._hash == other._hash and self._map == other._map


class Text:
    """A persistent append-only string, stored as linked pieces; compares equal to a plain str.

    Its polynomial hash depends only on the bytes, not on how they were split into pieces.
    """

    __slots__ = ("_before", "_hash", "_length", "_piece")

    def __init__(self, piece: str, before: Text | None = None) -> None:
        data = piece.encode("utf-8", "surrogatepass")
        own = int.from_bytes(data, "big") % _PRIME
        self._piece, self._before = piece, before
        self._length: int = len(piece) + (0 if before is None else before._length)
        shifted = 0 if before is None else before._hash * pow(256, len(data), _PRIME)
        self._hash: int = (shifted + own) % _PRIME

    def append(self, piece: str) -> Text:
        """Return a new string with ``piece`` appended."""
        return Text(piece, self) if piece else self

    def __str__(self) -> str:
        pieces = []
        at: Text | None = self
        while at is not None:
            pieces.append(at._piece)
            at = at._before
        return "".join(reversed(pieces))

    __repr__ = __str__

    def __hash__(self) -> int:
        return self._hash

    def __eq__(self, other: object) -> bool:
        if isinstance(other, str):
            return self._length == len(other) and str(self) == other
        if not isinstance(other, Text) or self._hash != other._hash:
            return False
        # Skip the equal pieces at the ends. Reaching a shared prefix saves building the strings.
        one, two = self, other
        while one is not two and one._piece == two._piece:
            if one._before is None or two._before is None:
                break
            one, two = one._before, two._before
        return one is two or str(one) == str(two)
