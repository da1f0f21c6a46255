"""Seeded bugs in Raft's snapshots."""

from __future__ import annotations

from dataclasses import replace

from splitbrain.protocols.api import Context
from splitbrain.protocols.consensus.raft.entries import Chunk, Snapshot
from splitbrain.protocols.consensus.raft.messages import InstallSnapshot
from splitbrain.protocols.consensus.raft.server import RaftServer

__all__ = [
    "SnapshotHeldByIndex",
    "SnapshotKeepsOldConfiguration",
    "SnapshotOverwritesNewer",
    "SnapshotTakesPendingConfiguration",
    "SnapshotWithoutSessions",
]


class SnapshotOverwritesNewer(RaftServer):
    """Installs a snapshot that is older than its own state (figure 13, receiver step 6).

    A delayed duplicate rolls the state machine back.
    """

    def is_entry_logged_or_committed(self, index: int, term: int) -> bool:
        return False


class SnapshotHeldByIndex(RaftServer):
    """Skips a snapshot if its log reaches the snapshot's last index, without comparing terms.

    Both index and term must match (figure 13, receiver step 6). Otherwise it commits a deposed
    leader's entries.
    """

    def is_entry_logged_or_committed(self, index: int, term: int) -> bool:
        return index <= self.last_index


class SnapshotKeepsOldConfiguration(RaftServer):
    """Ignores the configuration in an installed snapshot (dissertation §5.1, figure 5.2).

    A server that missed a membership change keeps using the old members.
    """

    def install_snapshot(self, ctx: Context, m: InstallSnapshot) -> None:
        super().install_snapshot(ctx, replace(m, configuration=self.configuration))


class SnapshotTakesPendingConfiguration(RaftServer):
    """Stores the configuration in use in its snapshot, even if uncommitted (dissertation §5.1).

    If that entry is truncated, a restart revives a configuration that the cluster never adopted.
    """

    def take_snapshot(self, ctx: Context) -> None:
        previous = self.snapshot
        super().take_snapshot(ctx)
        if self.snapshot is not None and self.snapshot is not previous:
            self.snapshot = replace(self.snapshot, configuration=self.configuration)


class SnapshotWithoutSessions(RaftServer):
    """Omits the client sessions from the snapshots that it sends (dissertation §6.3).

    A server that installs one applies a retried command twice and diverges.
    """

    def split_into_chunks(self, snapshot: Snapshot) -> tuple[Chunk, ...]:
        return tuple(c for c in super().split_into_chunks(snapshot) if c.kind == "machine")
