"""A set that only grows: with unique elements, one read shows every write that was lost."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, ClassVar, Self

from splitbrain.protocols.api import operation
from splitbrain.protocols.machines.machine import Machine, raise_unknown_command


@operation
class Add:
    """Add ``value`` to the set. Returns None."""

    value: str


@operation
class Read:
    """Read all elements."""


@dataclass(frozen=True, slots=True)
class GrowOnlySet(Machine):
    """The state machine of the workload ``set``."""

    elements: frozenset[str] = frozenset()

    commands: ClassVar[tuple[type, ...]] = (Add, Read)
    reads: ClassVar[tuple[type, ...]] = (Read,)

    def apply(self, command: Any, now_us: int = 0) -> tuple[Self, Any]:
        """Apply ``command`` and return the new set and the result."""
        match command:
            case Add(value):
                return type(self)(self.elements | {value}), None
            case Read():
                return self, tuple(sorted(self.elements))
        raise_unknown_command(self, command)
