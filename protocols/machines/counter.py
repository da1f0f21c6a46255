"""A counter: the simplest state machine that exposes a command applied twice."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, ClassVar, Self

from splitbrain.protocols.api import operation
from splitbrain.protocols.machines.machine import Machine, raise_unknown_command, split_into_chunks


@operation
class Add:
    """Add ``by``, which may be negative. Returns the new count."""

    by: int = 1


@operation
class Read:
    """Read the current count."""


@dataclass(frozen=True, slots=True)
class Counter(Machine):
    """A counter state machine whose value is the sum of all Add commands."""

    count: int = 0

    commands: ClassVar[tuple[type, ...]] = (Add, Read)
    reads: ClassVar[tuple[type, ...]] = (Read,)

    def apply(self, command: Any, now_us: int = 0) -> tuple[Self, Any]:
        """Apply ``command`` and return the new counter and its count."""
        match command:
            case Add(by):
                return type(self)(self.count + by), self.count + by
            case Read():
                return self, self.count
        raise_unknown_command(self, command)

    def parts(self, size: int) -> tuple[Any, ...]:
        """Return the count as a single snapshot chunk."""
        return split_into_chunks((self.count,), size)

    @classmethod
    def from_parts(cls, parts: Iterable[Any]) -> Self:
        """Rebuild the counter from its snapshot chunk."""
        ((count,),) = parts
        return cls(count)
