"""A key-value store: Get, Put, Delete, Append, Cas.

Every key is a register of its own, so a history of operations can be checked key by key
(linearizability is local: Herlihy and Wing, "Linearizability", TOPLAS 12(3), 1990, Theorem 1).
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any, ClassVar, Self

from splitbrain.protocols.api import Map, operation
from splitbrain.protocols.machines.machine import Machine, raise_unknown_command, split_into_chunks

__all__ = ["Append", "Cas", "Delete", "Get", "KeyValueStore", "Put"]


@operation
class Get:
    """Read the value of ``key``. Returns None if it is absent."""

    key: str


@operation
class Put:
    """Set ``key`` to ``value``, which must be immutable and not None. Returns None."""

    key: str
    value: Any


@operation
class Delete:
    """Delete ``key``. Returns whether it existed."""

    key: str


@operation
class Append:
    """Append the string ``value`` to the value of ``key``, treating an absent key as "".

    Returns the new string, or None without any change if the key holds a non-string.
    """

    key: str
    value: str


@operation
class Cas:
    """Compare-and-set: write ``new`` if ``key`` holds ``expected``. Returns whether it did.

    An ``expected`` of None matches an absent key.
    """

    key: str
    expected: Any
    new: Any


@dataclass(frozen=True, slots=True)
class KeyValueStore(Machine):
    """A key-value state machine. Commands take effectively constant time."""

    items: Map[str, Any] = field(default_factory=Map)

    commands: ClassVar[tuple[type, ...]] = (Get, Put, Delete, Append, Cas)
    reads: ClassVar[tuple[type, ...]] = (Get,)

    def apply(self, command: Any, now_us: int = 0) -> tuple[Self, Any]:
        """Apply ``command`` and return the new store and the result."""
        match command:
            case Get(key):
                return self, self.items.get(key)
            case Put(key, value):
                return self._with_value(key, value), None
            case Delete(key):
                held = key in self.items
                return (type(self)(self.items.delete(key)) if held else self), held
            case Append(key, value):
                return self._append(key, value)
            case Cas(key, expected, new):
                as_expected = self.items.get(key) == expected
                return (self._with_value(key, new) if as_expected else self), as_expected
        raise_unknown_command(self, command)

    def _with_value(self, key: str, value: Any) -> Self:
        return type(self)(self.items.set(key, value))

    def _append(self, key: str, value: str) -> tuple[Self, str | None]:
        held = self.items.get(key, "")
        if not isinstance(held, str):
            return self, None
        return self._with_value(key, held + value), held + value

    def parts(self, size: int) -> tuple[Any, ...]:
        """Split the sorted (key, value) pairs into chunks of ``size``."""
        return split_into_chunks(self.items.items(), size) or ((),)

    @classmethod
    def from_parts(cls, parts: Iterable[Any]) -> Self:
        """Rebuild the store from its snapshot chunks."""
        return cls(Map(pair for part in parts for pair in part))
