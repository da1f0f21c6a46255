"""Immutable values that process fields and messages may hold.

Times are integer microseconds. :class:`Log` and :class:`Map` are persistent data structures: an
update returns a new value that shares structure with the old one, so a snapshot of a node's state
copies nothing. ``Map`` iterates in sorted key order, so that runs do not depend on
``PYTHONHASHSEED``.
"""

from __future__ import annotations

import builtins
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import fields, is_dataclass
from enum import Enum
from typing import Annotated, Any, TypeVar, cast, overload

from splitbrain.protocols.persistent_map import PersistentMap
from splitbrain.protocols.value_class import value_class

NodeId = str
"""The name of a node, such as ``"n1"``."""

US = 1
"""One microsecond, the unit of all times and delays."""
MS = 1_000
"""One millisecond in microseconds, as in ``150 * MS``."""
SECOND = 1_000_000
"""One second in microseconds."""
MINUTE = 60 * SECOND
"""One minute in microseconds."""

T = TypeVar("T")

PAYLOAD, KEY = "splitbrain.Payload", "splitbrain.Key"
Payload = Annotated[T, PAYLOAD]
"""Marks an operation's argument that differs in every drawn call, as in ``line: Payload[str]``."""
Key = Annotated[T, KEY]
"""Marks an operation's argument that drawn calls often share, as in ``item: Key[str]``."""

# Python 3.15 has both. On 3.14, a class without instances takes the place of each.
FrozenDict: type[Any] = getattr(builtins, "frozendict", type("frozendict", (), {}))
Sentinel: type[Any] = getattr(builtins, "sentinel", type("sentinel", (), {}))

_CHUNK = 32
_MAX_CHANGES = 1024  # maximum length of a Map's change history
_ABSENT = object()
_Change = tuple[Any, Any, int]
_MUTABLE: frozenset[type] = frozenset({list, dict, set, bytearray})


def _raise_mutable_value_error(value: object) -> None:
    raise TypeError(
        f"a Log or Map holds immutable values, not the {type(value).__name__} {value!r}"
    )


class Log[T]:
    """An immutable sequence for replicated logs, indexed from 1 as in the Raft paper.

    Updates return a new log: ``self.log = self.log.append(entry)``. An entry keeps its index when
    earlier entries are discarded, and slices use the same indexes. Negative indexes do not count
    from the end; the last entry is ``log[log.last_index]``. ``append`` and ``log[i]`` take
    effectively constant time; ``truncate`` and ``discard`` take one step per 32 entries removed.

    >>> log = Log("abc")
    >>> log[1], log.last_index, log.append("d")[4]
    ('a', 3, 'd')

    Args:
        entries: The initial entries, which must be immutable and hashable.
        first: The index of the first entry.
    """

    __slots__ = ("_chunks", "_hash", "_tail", "first", "last_index")

    first: int
    """The index of the first entry."""
    last_index: int
    """The index of the last entry, or ``first - 1`` if the log is empty."""

    def __init__(self, entries: Iterable[T] = (), *, first: int = 1) -> None:
        self._chunks: PersistentMap[int, tuple[T, ...]] = PersistentMap()
        self._tail: tuple[T, ...] = ()
        self._hash: int | None = None
        self.first = first
        self.last_index = first - 1
        items = tuple(entries)
        if items:
            grown = self.extend(items)
            self._chunks, self._tail = grown._chunks, grown._tail
            self.last_index = grown.last_index

    @classmethod
    def _from_chunks(
        cls, chunks: PersistentMap[int, tuple[T, ...]], tail: tuple[T, ...], first: int, last: int
    ) -> Log[T]:
        self = cls.__new__(cls)
        self._chunks, self._tail, self._hash = chunks, tail, None
        self.first, self.last_index = first, last
        return self

    # Chunk c holds positions 32c .. 32c+31, counted from index 0; ``_tail`` is the last,
    # unfinished chunk. A discarded prefix leaves its chunk in place, masked by ``first``.

    def append(self, entry: T) -> Log[T]:
        """Return a new log with ``entry`` appended."""
        if type(entry) in _MUTABLE:
            _raise_mutable_value_error(entry)
        last = self.last_index + 1
        tail = (*self._tail, entry) if self._tail else self._padded_chunk_for_entry(last, entry)
        if (last + 1) % _CHUNK:
            return self._from_chunks(self._chunks, tail, self.first, last)
        return self._from_chunks(self._chunks.set(last // _CHUNK, tail), (), self.first, last)

    @staticmethod
    def _padded_chunk_for_entry(index: int, entry: T) -> tuple[T, ...]:
        # A log need not begin at a chunk border: pad, so that position in chunk = index % 32.
        return (*cast("tuple[T, ...]", (None,) * (index % _CHUNK)), entry)

    def extend(self, entries: Iterable[T]) -> Log[T]:
        """Return a new log with ``entries`` appended."""
        items = tuple(entries)
        for entry in items:
            if type(entry) in _MUTABLE:
                _raise_mutable_value_error(entry)
        if not items:
            return self
        begin, chunks = self.last_index + 1, self._chunks
        if self._tail and len(self._tail) + len(items) < _CHUNK:  # the common case: they all fit
            return self._from_chunks(
                chunks, self._tail + items, self.first, self.last_index + len(items)
            )
        held = (*(self._tail or (None,) * (begin % _CHUNK)), *items)
        whole = len(held) // _CHUNK
        for number in range(whole):
            part = cast("tuple[T, ...]", held[number * _CHUNK : (number + 1) * _CHUNK])
            chunks = chunks.set(begin // _CHUNK + number, part)
        tail = cast("tuple[T, ...]", held[whole * _CHUNK :])
        return self._from_chunks(chunks, tail, self.first, self.last_index + len(items))

    @overload
    def __getitem__(self, index: int) -> T: ...
    @overload
    def __getitem__(self, index: slice) -> tuple[T, ...]: ...
    def __getitem__(self, index: int | slice) -> T | tuple[T, ...]:
        """Return the entry at a log index, or a slice of entries as a tuple."""
        if type(index) is slice:
            start = self.first if index.start is None else max(index.start, self.first)
            stop = self.last_index + 1 if index.stop is None else index.stop
            return self._entries_in_range(start, min(stop, self.last_index + 1))
        last = self.last_index
        if not self.first <= index <= last:
            index_range = f"{self.first}..{last}" if len(self) else "nothing"
            raise IndexError(f"no entry at log index {index}: the log holds {index_range}")
        if index >= (last + 1) & -_CHUNK:  # the common case: in the last, partial chunk
            return self._tail[index % _CHUNK]
        return self._chunks[index // _CHUNK][index % _CHUNK]

    def _get_chunk(self, number: int) -> tuple[T, ...]:
        chunk = self._chunks.get(number)
        return self._tail if chunk is None else chunk

    def _entries_in_range(self, start: int, stop: int) -> tuple[T, ...]:
        tail_start = (self.last_index + 1) & -_CHUNK
        if tail_start <= start <= stop:
            return self._tail[start - tail_start : stop - tail_start]
        parts: list[T] = []
        while start < stop:
            number, offset = divmod(start, _CHUNK)
            part = self._get_chunk(number)[offset : offset + stop - start]
            parts.extend(part)
            start += len(part)
        return tuple(parts)

    def truncate(self, index: int) -> Log[T]:
        """Return the log without entry ``index`` and all that follow it."""
        if index > self.last_index:
            return self
        index = max(index, self.first)
        number, offset = divmod(index, _CHUNK)
        tail = self._get_chunk(number)[:offset]
        chunks = self._chunks
        for later in range(number, self.last_index // _CHUNK + 1):
            if later in chunks:
                chunks = chunks.delete(later)
        return self._from_chunks(chunks, tail, self.first, index - 1)

    def discard(self, index: int) -> Log[T]:
        """Return the log without entry ``index`` and all before it (log compaction)."""
        if index < self.first:
            return self
        if index > self.last_index:
            raise IndexError(
                f"cannot discard log entries up to index {index}: the last index is "
                f"{self.last_index}"
            )
        chunks = self._chunks
        for number in range(self.first // _CHUNK, (index + 1) // _CHUNK):
            chunks = chunks.delete(number)
        return self._from_chunks(chunks, self._tail, index + 1, self.last_index)

    def shared_prefix(self, other: Log[T]) -> int:
        """Return the last index of the prefix shared with ``other``, or ``first - 1`` if none.

        This is fast for two versions of one log, because shared chunks are compared by identity.
        """
        last = min(self.last_index, other.last_index)
        first = max(self.first, other.first)
        number = last // _CHUNK
        while number >= first // _CHUNK and self._get_chunk(number) is not other._get_chunk(number):
            number -= 1
        begin = max(first, (number + 1) * _CHUNK)
        for number in range(begin // _CHUNK, last // _CHUNK + 1):
            low, high = max(begin, number * _CHUNK), min(last, number * _CHUNK + _CHUNK - 1)
            span = slice(low % _CHUNK, high % _CHUNK + 1)
            mine, theirs = self._get_chunk(number)[span], other._get_chunk(number)[span]
            if mine != theirs:
                return low + next(i for i, e in enumerate(mine) if e != theirs[i]) - 1
        return max(last, self.first - 1)

    def added_since(self, older: Log[T]) -> tuple[T, ...] | None:
        """Return the entries appended since ``older``, or None if the log changed in other ways."""
        if self.first != older.first:
            return None
        held = older._tail
        if held and self._chunks is older._chunks and self._tail[: len(held)] == held:
            return self._tail[len(held) :]  # the common case: all full chunks are shared
        if self.shared_prefix(older) < older.last_index:
            return None
        return self[older.last_index + 1 :]

    def __len__(self) -> int:
        return self.last_index - self.first + 1

    def __iter__(self) -> Iterator[T]:
        return iter(self._entries_in_range(self.first, self.last_index + 1))

    def __eq__(self, other: object) -> bool:
        if self is other:
            return True
        if not isinstance(other, Log):
            return NotImplemented
        same_span = self.first == other.first and self.last_index == other.last_index
        return same_span and self.shared_prefix(other) == self.last_index

    def __hash__(self) -> int:
        if self._hash is None:
            self._hash = hash((self.first, tuple(self)))
        return self._hash

    def __repr__(self) -> str:
        head = ", ".join(
            map(repr, self._entries_in_range(self.first, min(self.first + 8, self.last_index + 1)))
        )
        more = f", … {len(self) - 8} more" if len(self) > 8 else ""
        numbered = f", first={self.first}" if self.first != 1 else ""
        return f"Log([{head}{more}]{numbered})"


class Map[K, V](Mapping[K, V]):
    """An immutable mapping that iterates in sorted key order. Use it in place of ``dict``.

    It supports the read operations of a ``dict``. Updates return a new map, in effectively constant
    time: ``self.data = self.data.set(key, value)``. A map tracks its recently changed keys, so
    comparing two versions takes time proportional to the changes between them.

    >>> m = Map({"b": 2}).set("a", 1)
    >>> list(m.items()), m.delete("b")
    ([('a', 1), ('b', 2)], Map({'a': 1}))

    Args:
        items: A mapping or key-value pairs. Keys must be mutually comparable, and values immutable.
    """

    __slots__ = ("_change", "_map")

    # Head of the change history: (key, previous change or None, length). Older maps are not kept
    # alive; an older version is recognized by the identity of its change record.
    _change: _Change

    def __init__(self, items: Mapping[K, V] | Iterable[tuple[K, V]] = ()) -> None:
        self._map: PersistentMap[K, V] = PersistentMap(_immutable_items(items))
        self._change = (object(), None, 0)

    def set(self, key: K, value: V) -> Map[K, V]:
        """Return the map with ``key`` set to ``value``. Raise TypeError if the value is mutable."""
        if type(value) in _MUTABLE:
            _raise_mutable_value_error(value)
        new: Map[K, V] = _new_map(Map)
        new._map = self._map.set(key, value)
        before = self._change
        new._change = (key, before, before[2] + 1) if before[2] < _MAX_CHANGES else (key, None, 0)
        return new

    def delete(self, key: K) -> Map[K, V]:
        """Return the map without ``key``. Raise KeyError if the key is absent."""
        new: Map[K, V] = _new_map(Map)
        new._map = self._map.delete(key)
        before = self._change
        new._change = (key, before, before[2] + 1) if before[2] < _MAX_CHANGES else (key, None, 0)
        return new

    def update(self, items: Mapping[K, V] | Iterable[tuple[K, V]]) -> Map[K, V]:
        """Return the map with all ``items`` set."""
        changed: Map[K, V] = Map()
        changed._map = self._map.update(_immutable_items(items))
        return changed

    def __getitem__(self, key: K) -> V:
        return self._map[key]

    @overload
    def get(self, key: K, /) -> V | None: ...
    @overload
    def get(self, key: K, /, default: V | T) -> V | T: ...
    def get(self, key: K, /, default: Any = None) -> Any:
        """Return the value of ``key``, or ``default`` if it is absent."""
        return self._map.get(key, default)

    def __contains__(self, key: object) -> bool:
        return key in self._map

    def __len__(self) -> int:
        return len(self._map)

    def __reduce__(self) -> tuple[type[Map[K, V]], tuple[tuple[tuple[K, V], ...]]]:
        return Map, (tuple(self.items()),)  # omit the deeply nested change history

    def changed_since(self, older: Map[K, V]) -> tuple[K, ...] | None:
        """Return the keys set or deleted since version ``older``, most recent first.

        A key may be listed more than once, and is listed even if it was changed back to its old
        value. Returns None if this map is not derived from ``older``, or if ``older`` is too many
        updates ago: a map remembers only its recent changes.
        """
        wanted, change = older._change, self._change
        if change[1] is wanted:  # the common case: one update
            return (change[0],)
        keys = []
        while change is not wanted:
            if change[1] is None or change[2] <= wanted[2]:
                return None
            keys.append(change[0])
            change = change[1]
        return tuple(keys)

    def raw_items(self) -> Iterable[tuple[K, V]]:
        """Return the items unsorted, which is faster. Use only where order cannot matter."""
        return self._map.items()

    def __iter__(self) -> Iterator[K]:
        return iter(in_order(self._map))

    def __eq__(self, other: object) -> bool:
        if self is other:
            return True
        if not isinstance(other, Map):
            return NotImplemented
        one, two = self._map, other._map
        if len(one) != len(two):
            return False
        is_newer = self._change[2] >= other._change[2]
        keys = self.changed_since(other) if is_newer else other.changed_since(self)
        if keys is None:
            return one == two
        for key in keys:  # noqa: SIM110 (a generator would cost more than the rest)
            if one.get(key, _ABSENT) != two.get(key, _ABSENT):
                return False
        return True

    def __hash__(self) -> int:
        return hash(self._map)

    def __repr__(self) -> str:
        return f"Map({dict(self.items())!r})"


_new_map = Map.__new__
MAPS: tuple[type[Map[Any, Any]], type[Any]] = (Map, FrozenDict)
"""The mappings that a field or a message may hold."""


def _immutable_items[K, V](items: Mapping[K, V] | Iterable[tuple[K, V]]) -> dict[K, V]:
    given = dict(items)
    for value in given.values():
        if type(value) in _MUTABLE:
            _raise_mutable_value_error(value)
    return given


@value_class
class Signed[T]:
    """A value with an unforgeable signature. Only ``ctx.sign(value)`` creates one.

    Other nodes can forward it, and message corruption never alters it, so no verification is needed
    beyond checking who the signer is.

    Attributes:
        by: The node that signed the value.
        value: The signed value.
    """

    by: NodeId
    value: T

    def __init__(self, by: NodeId, value: T) -> None:
        raise TypeError(
            f"Signed({by!r}, …) is a forgery, because calling the constructor would let a node "
            "sign as any other node: use ctx.sign(value) to sign a value"
        )


def make_signed[T](by: NodeId | None, value: T) -> Signed[T]:
    """Create a value signed by node ``by``. For runtimes and tests; protocols use ``ctx.sign``."""
    if type(by) is not str:
        raise TypeError("ctx.sign() requires a process with the parameter `me`, its node id")
    new: Signed[T] = object.__new__(Signed)
    object.__setattr__(new, "by", by)
    object.__setattr__(new, "value", value)
    return new


def in_order[T](items: Iterable[T]) -> tuple[T, ...]:
    """Return the items as a sorted tuple. Use it to iterate over a set deterministically."""
    ordered: list[Any] = list(items)
    try:
        ordered.sort()
    except TypeError:
        ordered.sort(key=_sort_key)
    if ordered and _has_set(ordered[0]):  # its `<` means "subset", which is no total order
        ordered.sort(key=_sort_key)
    return tuple(ordered)


def _has_set(value: object) -> bool:
    return type(value) is frozenset or (type(value) is tuple and any(map(_has_set, value)))


def _sort_key(value: Any) -> tuple[Any, ...]:
    """Order values that have no `<`, such as messages, or None beside a string."""
    if value is None or isinstance(value, int | float):
        return () if value is None else ("", value)
    kind = type(value).__name__
    if isinstance(value, Enum):
        return kind, value.name or ""
    if isinstance(value, Sentinel):
        return kind, value.__name__
    if isinstance(value, FrozenDict):
        return kind, sorted(map(_sort_key, value.items()))
    if isinstance(value, frozenset):
        return kind, sorted(map(_sort_key, value))
    if is_dataclass(value):
        return kind, [_sort_key(getattr(value, field.name)) for field in fields(value)]
    if isinstance(value, tuple | Log | Map):
        return kind, [*map(_sort_key, value.items() if isinstance(value, Map) else value)]
    return kind, value
