"""Seeded bugs in Raft's commitment rules."""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, on
from splitbrain.protocols.consensus.raft import quorum
from splitbrain.protocols.consensus.raft.configuration import Configuration
from splitbrain.protocols.consensus.raft.messages import AppendEntries
from splitbrain.protocols.consensus.raft.server import RaftServer

__all__ = [
    "CommitGoesBack",
    "CommitsOldTerms",
    "CommitsPastVerified",
    "CountsLearners",
    "WaitsForOwnEntries",
]


class CommitsOldTerms(RaftServer):
    """Commits entries from earlier terms by counting replicas (§5.4.2, figure 8).

    PySyncObj had this bug before pull request 169 (SandTable, PySyncObj#5).
    """

    def may_commit(self, index: int) -> bool:
        return index <= self.last_index


class CommitsPastVerified(RaftServer):
    """A follower commits beyond the last entry that AppendEntries verified (figure 2).

    The later entries may come from a different leader (receiver step 5).
    """

    @on(AppendEntries)
    def receive_append_entries(self, ctx: Context, src: NodeId, m: AppendEntries) -> None:
        super().receive_append_entries(ctx, src, m)
        if m.term == self.current_term and self.log_matches(m.prev_log_index, m.prev_log_term):
            self.commit_to(ctx, min(m.leader_commit, self.last_index))


class CommitGoesBack(RaftServer):
    """A follower adopts the leader's commit index even if it is lower (figure 2).

    A new leader or a delayed message uncommits entries, as in PySyncObj (SandTable, PySyncObj#2).
    """

    @on(AppendEntries)
    def receive_append_entries(self, ctx: Context, src: NodeId, m: AppendEntries) -> None:
        super().receive_append_entries(ctx, src, m)
        if m.term == self.current_term:
            self.commit_index = min(self.commit_index, m.leader_commit)


class CountsLearners(RaftServer):
    """Counts learners towards the commit quorum (dissertation §4.2.1).

    An entry can commit without being stored on a majority of the voters.
    """

    def advance_commit_index(self, ctx: Context) -> None:
        everybody = Configuration(self.configuration.members())
        index = quorum.committed_index(everybody, self.match_index)
        if self.may_commit(index):
            self.commit_to(ctx, index)


class WaitsForOwnEntries(RaftServer):
    """Never commits past an uncommitted entry from an earlier term (§5.4.2).

    The commit index stops advancing, as in RaftOS (SandTable, RaftOS#4).
    """

    def may_commit(self, index: int) -> bool:
        return self.term_at(self.commit_index + 1) == self.current_term
