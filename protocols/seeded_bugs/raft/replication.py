"""Seeded bugs in Raft's log replication."""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, on
from splitbrain.protocols.consensus.raft.entries import Entry
from splitbrain.protocols.consensus.raft.messages import AppendEntries, AppendReply
from splitbrain.protocols.consensus.raft.progress import Progress
from splitbrain.protocols.consensus.raft.server import RaftServer

__all__ = [
    "ErasesMatchingEntries",
    "HeartbeatErases",
    "MatchGoesBack",
    "NextBelowMatch",
    "NoConsistencyCheck",
    "StaleLeaderHeard",
]


class ErasesMatchingEntries(RaftServer):
    """Truncates its log on receiving entries, even if they do not conflict (§5.3).

    A delayed AppendEntries erases entries that were acknowledged since (RaftOS issue 26).
    """

    def truncate_and_append(self, index: int, entries: tuple[Entry, ...]) -> None:
        self.log = self.log.truncate(max(index, self.log.first))
        super().truncate_and_append(index, entries)


class HeartbeatErases(RaftServer):
    """Truncates its log after prevLogIndex on every heartbeat (figure 2, receiver step 3).

    A delayed heartbeat erases newer entries (SandTable, RaftOS#2).
    """

    @on(AppendEntries)
    def receive_append_entries(self, ctx: Context, src: NodeId, m: AppendEntries) -> None:
        current = m.term >= self.current_term and self.log_matches(
            m.prev_log_index, m.prev_log_term
        )
        if current and not m.entries:
            self.log = self.log.truncate(max(m.prev_log_index + 1, self.log.first))
        super().receive_append_entries(ctx, src, m)


class NoConsistencyCheck(RaftServer):
    """Does not check prevLogTerm in AppendEntries (§5.3, Log Matching).

    Logs diverge below the commit index, as WRaft's did (SandTable, WRaft#1, #2).
    """

    def log_matches(self, index: int, term: int) -> bool:
        return index <= self.last_index


class MatchGoesBack(RaftServer):
    """A delayed success response lowers matchIndex, which must be monotonic (figure 2).

    RaftOS and PySyncObj had this bug (SandTable, RaftOS#1, PySyncObj#4).
    """

    @on(AppendReply)
    def receive_append_reply(self, ctx: Context, src: NodeId, m: AppendReply) -> None:
        super().receive_append_reply(ctx, src, m)
        if m.success and m.term == self.current_term and src in self.match_index:
            self.match_index = self.match_index.set(src, m.index)


class NextBelowMatch(RaftServer):
    """A stale rejection lowers nextIndex to matchIndex or below (figure 2).

    PySyncObj and WRaft had this bug (SandTable, PySyncObj#3, WRaft#7).
    """

    def decrement_next_index(self, ctx: Context, peer: NodeId, m: AppendReply) -> None:
        self.next_index = self.next_index.set(peer, max(1, m.index))
        self.progress = self.progress.set(peer, Progress.PROBE)
        self.send_probe(ctx, peer)


class StaleLeaderHeard(RaftServer):
    """Resets the election timer on AppendEntries from a stale term (figure 2).

    While the deposed leader keeps sending, no election starts and the cluster has no leader.
    """

    @on(AppendEntries)
    def receive_append_entries(self, ctx: Context, src: NodeId, m: AppendEntries) -> None:
        super().receive_append_entries(ctx, src, m)
        self.postpone_election(ctx)
