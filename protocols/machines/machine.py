"""The base class of deterministic, immutable state machines for replicated logs.

Source: Schneider, "Implementing Fault-Tolerant Services Using the State Machine Approach",
ACM Computing Surveys 22(4), 1990: replicas that start in the same state and apply the same commands
in the same order reach the same state and return the same results.

``apply`` returns a new machine that shares structure with the old one, so taking a snapshot copies
nothing.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable
from typing import Any, ClassVar, NoReturn, Self, cast


class Machine(ABC):
    """A deterministic state machine. Subclasses are frozen dataclasses with slots.

    ``commands`` lists the command classes that ``apply`` accepts. ``reads`` lists those that are
    read-only. Since they change nothing, clients and servers may safely repeat or abandon them.
    """

    __slots__ = ()

    commands: ClassVar[tuple[type, ...]] = ()
    reads: ClassVar[tuple[type, ...]] = ()

    @abstractmethod
    def apply(self, command: Any, now_us: int = 0) -> tuple[Self, Any]:
        """Apply ``command`` and return the new machine (``self`` if unchanged) and the result.

        This must be a pure function. A command that cannot be carried out, such as a failed
        compare-and-set, reports that in its result.

        Args:
            command: An instance of one of the ``commands`` classes.
            now_us: The log entry's timestamp, equal on all replicas, or 0 if the protocol has none.

        Raises:
            TypeError: If the command's class is not supported.
        """

    def read_only(self, command: Any) -> bool:
        """Return whether ``command`` never changes the machine."""
        return isinstance(command, self.reads)

    def parts(self, size: int) -> tuple[Any, ...]:
        """Split the state into one or more immutable chunks of at most ``size`` items.

        This supports chunked snapshots, such as Raft's InstallSnapshot. Equal machines must give
        equal chunks. Raises ValueError if ``size`` is less than 1. By default the whole machine is
        one chunk.
        """
        return split_into_chunks((self,), size)

    @classmethod
    def from_parts(cls, parts: Iterable[Any]) -> Self:
        """Rebuild a machine from all the chunks that `parts` returned, in order."""
        ((machine,),) = parts
        return cast(Self, machine)


def split_into_chunks(items: Iterable[Any], size: int) -> tuple[tuple[Any, ...], ...]:
    """Split ``items`` into tuples of ``size``. The last may be shorter."""
    if size < 1:
        raise ValueError(f"the chunk size must be at least 1, got {size}")
    everything = tuple(items)
    return tuple(everything[at : at + size] for at in range(0, len(everything), size))


def raise_unknown_command(machine: Machine, command: object) -> NoReturn:
    """Raise a TypeError saying that ``machine`` does not support ``command``."""
    name = type(machine).__name__
    known = ", ".join(cls.__name__ for cls in machine.commands)
    raise TypeError(f"{name} has no command {command!r}; supported commands: {known}")
