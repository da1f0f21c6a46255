"""Seeded bugs for :class:`~splitbrain.protocols.replication.dynamo.Dynamo` (SOSP 2007)."""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, process, volatile
from splitbrain.protocols.replication.dynamo import Dynamo
from splitbrain.protocols.replication.dynamo_messages import PutVersions, Stored, TakenOver
from splitbrain.protocols.replication.versions import Versions

__all__ = [
    "CountsInMemory",
    "ForgetsDeletions",
    "RepairsByReplacing",
    "RepeatsHints",
    "TrustsItsClock",
]


@process
class ForgetsDeletions(Dynamo):
    """Garbage-collects tombstones immediately, even if a replica missed the deletion.

    That replica later resurrects the key, as in Cassandra when a node is down for longer than
    ``gc_grace_seconds``.
    """

    def is_expired_tombstone(self, ctx: Context, versions: Versions) -> bool:
        return versions.death is not None


@process
class RepeatsHints(Dynamo):
    """Keeps a hint after handing it off, and redelivers it forever (§4.6).

    Once the key is deleted and its tombstone collected, the hint resurrects it.
    """

    def receive_handoff_ack(self, ctx: Context, src: NodeId, m: TakenOver) -> None:
        pass


@process
class RepairsByReplacing(Dynamo):
    """Read repair overwrites a replica's versions instead of merging with them (§5).

    A slow read restores a value that a concurrent write has just replaced.
    """

    def receive_put_versions(self, ctx: Context, src: NodeId, m: PutVersions) -> None:
        if m.hint is not None:
            super().receive_put_versions(ctx, src, m)
            return
        self.copies = self.copies.set(m.key, m.versions)
        ctx.send(src, Stored(m.operation))


@process
class CountsInMemory(Dynamo):
    """Numbers versions with a volatile counter, so numbers are reused after a crash (§4.4).

    New writes then appear older than earlier ones and are discarded.
    """

    counted: int = volatile(0)

    def next_timestamp(self, ctx: Context, known: Versions) -> int:
        self.counted += 1
        return self.counted


@process
class TrustsItsClock(Dynamo):
    """Timestamps a write with the local clock, even after reading a later timestamp (§4.4).

    With last-write-wins, an acknowledged write from a node with a slow clock is lost, as in
    Cassandra, which uses timestamps without version vectors.
    """

    def next_timestamp(self, ctx: Context, known: Versions) -> int:
        return ctx.now()
