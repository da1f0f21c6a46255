"""A lock service with fencing tokens.

Each acquisition gets a token larger than all earlier ones. A resource that rejects stale tokens is
safe from a paused former holder (the *sequencer* of Burrows, "The Chubby Lock Service", OSDI 2006,
§2.4).

A lock with a lease expires by the machine's time, the highest ``now_us`` of any Acquire or Release
so far. That time is monotonic despite clock skew between leaders, and equal on all replicas. Reads
do not advance it.

Under Raft, a new leader continues from the timestamp of its last entry, so the time between that
entry and the election is not counted. A failover therefore makes a lock last longer.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any, ClassVar, Self

from splitbrain.protocols.api import Map, operation
from splitbrain.protocols.machines.machine import Machine, raise_unknown_command, split_into_chunks


@operation
class Acquire:
    """Acquire lock ``name`` for ``owner``, with a lease of ``lease_us`` (0: until released).

    Returns the fencing token, or None if another owner holds the lock. The current holder gets the
    same token and a renewed lease, so retries are safe.
    """

    name: str
    owner: str
    lease_us: int = 0


@operation
class Release:
    """Release lock ``name``. Returns whether ``owner`` held it with this ``token``."""

    name: str
    owner: str
    token: int


@operation
class Holder:
    """Read the ``(owner, token)`` of lock ``name``. Returns None if it is free."""

    name: str


@dataclass(frozen=True, slots=True)
class Held:
    """A held lock's owner, fencing token and lease expiry (None: until released)."""

    owner: str
    token: int
    until_us: int | None = None


@dataclass(frozen=True, slots=True)
class LockService(Machine):
    """A state machine of named locks, each with at most one holder. Tokens strictly increase."""

    held: Map[str, Held] = field(default_factory=Map)
    issued: int = 0
    time_us: int = 0

    commands: ClassVar[tuple[type, ...]] = (Acquire, Release, Holder)
    reads: ClassVar[tuple[type, ...]] = (Holder,)

    def apply(self, command: Any, now_us: int = 0) -> tuple[Self, Any]:
        """Apply ``command`` and return the new lock service and the result."""
        now_us = max(now_us, self.time_us)
        match command:
            case Acquire(name, owner, lease_us):
                return self._acquire(name, owner, lease_us, now_us)
            case Release(name, owner, token):
                return self._release(name, owner, token, now_us)
            case Holder(name):
                held = self._unexpired_holder(name, self.time_us)
                return self, None if held is None else (held.owner, held.token)
        raise_unknown_command(self, command)

    def _unexpired_holder(self, name: str, now_us: int) -> Held | None:
        held = self.held.get(name)
        if held is None or held.until_us is None or now_us < held.until_us:
            return held
        return None

    def _acquire(
        self, name: str, owner: str, lease_us: int, now_us: int
    ) -> tuple[Self, int | None]:
        held = self._unexpired_holder(name, now_us)
        if held is not None and held.owner != owner:
            return self._with_time(now_us), None
        issued = self.issued if held is not None else self.issued + 1
        token = held.token if held is not None else issued
        taken = Held(owner, token, now_us + lease_us if lease_us else None)
        return type(self)(self.held.set(name, taken), issued, now_us), token

    def _release(self, name: str, owner: str, token: int, now_us: int) -> tuple[Self, bool]:
        held = self._unexpired_holder(name, now_us)
        if held is None or (held.owner, held.token) != (owner, token):
            return self._with_time(now_us), False
        return type(self)(self.held.delete(name), self.issued, now_us), True

    def _with_time(self, now_us: int) -> Self:
        if now_us == self.time_us:
            return self
        return type(self)(self.held, self.issued, now_us)

    def parts(self, size: int) -> tuple[Any, ...]:
        """Split the lock service's state into snapshot chunks.

        The first chunk is ``(issued, time_us)``. The others hold (name, owner, token, until_us)
        tuples, sorted by lock name.
        """
        rows = ((name, x.owner, x.token, x.until_us) for name, x in self.held.items())
        return ((self.issued, self.time_us), *split_into_chunks(rows, size))

    @classmethod
    def from_parts(cls, parts: Iterable[Any]) -> Self:
        """Rebuild the lock service from its snapshot chunks."""
        (issued, time_us), *rest = parts
        held = ((row[0], Held(*row[1:])) for part in rest for row in part)
        return cls(Map(held), issued, time_us)
