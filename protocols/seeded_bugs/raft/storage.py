"""Seeded bugs in the durability of Raft's log."""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import (
    MS,
    Context,
    Log,
    Map,
    NodeId,
    durable,
    message,
    on,
    on_timer,
    timer,
    volatile,
)
from splitbrain.protocols.consensus.raft import server
from splitbrain.protocols.consensus.raft.entries import Entry
from splitbrain.protocols.consensus.raft.messages import AppendEntries
from splitbrain.protocols.consensus.raft.server import RaftServer

__all__ = [
    "AcksBeforeSync",
    "EarlyAppendEntries",
    "EntriesOvertakeDisk",
    "LeaderCountsUnsynced",
    "SyncDue",
]

_NONE: Map[NodeId, Any] = Map()


@timer
class SyncDue:
    """Timer for the next background fsync of the log."""


class AcksBeforeSync(RaftServer):
    """Acknowledges log entries before they are fsynced (figure 2).

    A crash loses entries that a majority appeared to have stored.
    """

    log: Log[Entry] = volatile(Log())
    synced: Log[Entry] = durable(Log())

    @staticmethod
    def scenario_start(
        parameters: object,
        nodes: tuple[NodeId, ...],
        *,
        logs: Map[NodeId, tuple[int, ...]] = _NONE,
        terms: Map[NodeId, int] = _NONE,
    ) -> dict[NodeId, dict[str, Any]]:
        """Put a scenario's initial logs into the field that this server keeps on disk."""
        start = server.scenario_start(parameters, nodes, logs=logs, terms=terms)
        for fields in start.values():
            fields["synced"] = fields.pop("log")
        return start

    def on_start(self, ctx: Context) -> None:
        self.log = self.synced
        super().on_start(ctx)
        ctx.set_timer(SyncDue(), after=100 * MS)

    @on_timer(SyncDue)
    def sync_log_to_disk(self, ctx: Context, t: SyncDue) -> None:
        """Flush the log to disk and schedule the next flush."""
        self.synced = self.log
        ctx.set_timer(t, after=100 * MS)


class LeaderCountsUnsynced(AcksBeforeSync):
    """The leader counts itself towards the commit quorum before its own log is fsynced.

    Writing the leader's log in parallel with replication (dissertation §10.2.1) is safe only if the
    leader counts itself after the fsync.
    """

    def truncate_and_append(self, index: int, entries: tuple[Entry, ...]) -> None:
        super().truncate_and_append(index, entries)
        self.synced = self.log


@message(depends_on=("current_term",))
class EarlyAppendEntries(AppendEntries):
    """An AppendEntries that leaves before its entries are on the leader's disk."""


class EntriesOvertakeDisk(RaftServer):
    """Lets AppendEntries pass the leader's pending writes, as if it were a mere heartbeat.

    The leader still counts itself as holding the entries. With one follower's acknowledgement it
    commits an entry that only that follower has on disk, and the next message announces the commit.
    If the leader then loses power, a majority lacks a committed entry (dissertation §10.2.1).
    """

    def build_append_entries(
        self, index: int, max_entries: int | None = None
    ) -> AppendEntries | None:
        m = super().build_append_entries(index, max_entries)
        if m is None:
            return None
        return EarlyAppendEntries(
            m.term, m.prev_log_index, m.prev_log_term, m.entries, m.leader_commit, m.round
        )

    @on(EarlyAppendEntries)
    def receive_early_append_entries(self, ctx: Context, src: NodeId, m: AppendEntries) -> None:
        """Handle it like any AppendEntries."""
        self.receive_append_entries(ctx, src, m)
