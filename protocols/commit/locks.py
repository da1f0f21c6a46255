"""Transaction locks: shared locks for reads and exclusive locks for writes.

A transaction takes all its locks on a shard at once. On a conflict, the participant votes no
instead of waiting. This no-wait policy prevents deadlock at the cost of more aborts.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field

from splitbrain.protocols.api import Map
from splitbrain.protocols.commit.transactions import Tx

LockSets = tuple[frozenset[str], frozenset[str]]


@dataclass(frozen=True, slots=True)
class Locks:
    """An immutable lock table that maps each transaction to its shared and exclusive keys."""

    held: Map[Tx, LockSets] = field(default_factory=Map)

    def can_acquire(self, tx: Tx, shared: Iterable[str], exclusive: Iterable[str]) -> bool:
        """Return whether ``tx`` can acquire these locks without a conflict."""
        reads, writes = frozenset(shared), frozenset(exclusive)
        return not any(
            other != tx and (writes & (other_reads | other_writes) or reads & other_writes)
            for other, (other_reads, other_writes) in self.held.raw_items()
        )

    def acquire(self, tx: Tx, shared: Iterable[str], exclusive: Iterable[str]) -> Locks:
        """Return the lock table with these locks granted to ``tx``."""
        return Locks(self.held.set(tx, (frozenset(shared), frozenset(exclusive))))

    def release(self, tx: Tx) -> Locks:
        """Return the lock table with all locks of ``tx`` released."""
        return Locks(self.held.delete(tx)) if tx in self.held else self
