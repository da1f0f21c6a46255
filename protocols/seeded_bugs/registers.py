"""Seeded bugs for the ABD and single-copy registers in :mod:`splitbrain.protocols.replication`."""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import Context, Map, process, volatile
from splitbrain.protocols.replication.abd import AbdServer, Copy, Operation
from splitbrain.protocols.replication.register import Asker, reply_to_client
from splitbrain.protocols.replication.single_copy import SingleCopy

__all__ = [
    "AnswersOnce",
    "CopiesNotDurable",
    "CountsOldAnswers",
    "LastToArrive",
    "ReadsWithoutWritingBack",
    "StoresNothing",
    "WritesCopiesToo",
    "WritesToOne",
]


@process
class ReadsWithoutWritingBack(AbdServer):
    """A read returns after its query phase, without writing the value back to a majority.

    Successive reads may see a new value and then the old one. The register is regular but not
    atomic (Lamport, "On Interprocess Communication", 1986).
    """

    def try_start_store_phase(self, ctx: Context) -> None:
        current = self.current
        if current is None or not current.is_read or len(current.copies) < self.majority_size:
            super().try_start_store_phase(ctx)
            return
        reply_to_client(ctx, current.asker, read=True, value=self.highest_tagged_copy(current)[1])
        self.begin_next_operation(ctx)


@process
class LastToArrive(AbdServer):
    """Stores whichever value arrives last, ignoring its tag.

    A delayed old write overwrites a newer one.
    """

    def store_if_newer(self, key: str, copy: Copy) -> None:
        self.copies = self.copies.set(key, copy)


@process
class WritesToOne(AbdServer):
    """Uses quorums of n // 2 servers instead of a majority.

    Such quorums need not intersect, so a read may miss an acknowledged write.
    """

    @property
    def majority_size(self) -> int:
        return (len(self.peers) + 1) // 2


@process
class WritesCopiesToo(AbdServer):
    """Does not deduplicate write requests, so a delayed duplicate rewrites an old value.

    The duplicate gets a new, higher tag. An operation must take effect once, between its invocation
    and its response (Herlihy and Wing 1990, §2).
    """

    def write_unless_duplicate(self, ctx: Context, asker: Asker, key: str, value: Any) -> None:
        self.write(ctx, asker, key, value)


@process
class CountsOldAnswers(AbdServer):
    """Reuses the operation id for a duplicated read, so responses to the first attempt count.

    The read can return a value that no majority stores, and a later read may return an older one.
    """

    def operation_id(self, operation: Operation) -> Asker:
        return operation.asker


@process
class AnswersOnce(AbdServer):
    """Never responds to the retry of a write that has already taken effect.

    If the first response was lost, the client never gets one. Deduplication must resend it.
    """

    def handle_duplicate_write(self, ctx: Context, asker: Asker) -> None:
        pass


@process
class CopiesNotDurable(AbdServer):
    """Does not persist register values.

    If two of three servers restart, even one after the other, an acknowledged write can be lost.
    """

    copies: Map[str, Copy] = volatile(Map())


@process
class StoresNothing(SingleCopy):
    """Acknowledges writes that it keeps only in memory.

    A crash empties all registers.
    """

    values: Map[str, Any] = volatile(Map())
