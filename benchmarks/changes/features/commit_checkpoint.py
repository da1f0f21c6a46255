"""A durable checkpoint of Raft's commit index, from which a restarted server replays its log.

A standard server restarts with the state of its snapshot, and applies the rest only when a leader
tells it what is committed. This server stores its commit index with each write to the log, which
costs no extra fsync, and once more when the log falls idle. It applies that prefix at startup.

The checkpoint may lag, but it never names an entry that was not committed.

Source: hashicorp/raft #549 and #613.
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, durable, on_timer, process, timer
from splitbrain.protocols.assumptions import assumes
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.consensus.raft.messages import AppendEntries
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.consensus.raft.sessions import cache_response


@timer
class CommitCheckpointDue:
    """Timer for storing a commit index that no write to the log has carried to the disk."""


@assumes(early_timers=True)  # its timer only decides when a checkpoint is stored
@process(clock=True)
class CommitCheckpointRaft(RaftServer):
    """A Raft server that recovers its committed state without waiting for a leader."""

    commit_checkpoint: tuple[int, int] = durable((0, 0))  # index and term of a committed entry

    def on_start(self, ctx: Context) -> None:
        """Load the snapshot, and apply the log up to the checkpoint."""
        super().on_start(ctx)
        index, term = self.commit_checkpoint
        if index > self.commit_index and self.term_at(index) == term:
            self.replay_to(ctx, index)

    def replay_to(self, ctx: Context, index: int) -> None:
        """Apply the entries up to ``index`` exactly as they were applied before the crash."""
        self.commit_to(ctx, index)

    def store_checkpoint(self, index: int) -> None:
        """Advance the checkpoint to ``index``."""
        if index > self.commit_checkpoint[0]:
            self.commit_checkpoint = (index, self.term_at(index))

    def append_entry(self, ctx: Context, command: object) -> None:
        """Store the leader's commit index together with its new entry."""
        super().append_entry(ctx, command)
        self.store_checkpoint(self.commit_index)

    def receive_append_entries(self, ctx: Context, src: NodeId, m: AppendEntries) -> None:
        """Handle ``m``, and update the checkpoint unless its sender was deposed."""
        log = self.log
        super().receive_append_entries(ctx, src, m)
        if m.term == self.current_term:
            self.checkpoint_after_append(m, log_changed=self.log is not log)

    def checkpoint_after_append(self, m: AppendEntries, *, log_changed: bool) -> None:
        """Store the follower's commit index if this step writes to the disk anyway."""
        # The leader's commit index says nothing about entries that were not compared with its log.
        if log_changed:
            self.store_checkpoint(self.commit_index)

    def commit_to(self, ctx: Context, index: int) -> None:
        """Commit, and schedule a checkpoint in case no further entry follows."""
        if index > self.commit_index:
            ctx.set_timer(CommitCheckpointDue(), after=self.options.election_timeout_us[1])
        super().commit_to(ctx, index)

    @on_timer(CommitCheckpointDue)
    def on_commit_checkpoint_due(self, ctx: Context, t: CommitCheckpointDue) -> None:
        """Store the commit index of an idle log."""
        self.store_checkpoint(self.commit_index)


class CheckpointsLeaderCommit(CommitCheckpointRaft):
    """Stores the leader's commit index, even from a message that fails the consistency check."""

    def checkpoint_after_append(self, m: AppendEntries, *, log_changed: bool) -> None:
        """Store the leader's commit index, limited only by the length of the log."""
        self.store_checkpoint(min(m.leader_commit, self.last_index))


class ReplaysWithoutDeduplication(CommitCheckpointRaft):
    """Replays the log through a fast path that fills the session table but never consults it."""

    def replay_to(self, ctx: Context, index: int) -> None:
        """Execute every command up to ``index``, including the duplicates."""
        for entry in self.log[self.last_applied + 1 : index + 1]:
            request = entry.command
            if type(request) is Request:
                self.machine, answer = self.machine.apply(request.command, entry.time_us)
                self.sessions = cache_response(self.sessions, request, answer, entry.time_us)
        self.commit_index = self.last_applied = index
