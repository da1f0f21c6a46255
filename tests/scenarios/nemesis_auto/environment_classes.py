"""Subclasses of Raft whose bugs need an ordinary situation, at which no case is aimed."""

from splitbrain.protocols.api import message, on, process, volatile
from splitbrain.protocols.consensus.raft.messages import AppendEntries
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.consensus.raft.state import LEADER, ElectionTimeout


class TrustsCheckQuorum(RaftServer):
    """Takes CheckQuorum for a lease, so a deposed leader serves stale reads."""

    def answer_or_queue_read(self, ctx, request):
        if self.options.check_quorum and self.has_committed_in_own_term:
            self.answer_read(ctx, request)
        else:
            super().answer_or_queue_read(ctx, request)


@process(clock=True)
class SleepsWhenIdle(RaftServer):
    """After forty empty heartbeats, a follower no longer notices that its leader has failed."""

    empty_heartbeats: int = volatile(0)

    def receive_append_entries(self, ctx, src, m):
        self.empty_heartbeats = 0 if m.entries else self.empty_heartbeats + 1
        super().receive_append_entries(ctx, src, m)

    def postpone_election(self, ctx):
        super().postpone_election(ctx)
        if self.empty_heartbeats > 40:
            ctx.cancel_timer(ElectionTimeout())


@message(depends_on=("current_term",))
class AppendAhead(AppendEntries):
    """Leaves before the leader's own disk has the entries."""


@message
class Flushed:
    """A leader's message to itself, which waits for its disk like any other."""

    term: int
    index: int


@process(clock=True)
class WritesInParallel(RaftServer):
    """Correct: replicates while it writes, and commits only what it has flushed (diss. §10.2.1)."""

    flushed_index: int = volatile(0)

    def become_leader(self, ctx):
        self.flushed_index = 0
        super().become_leader(ctx)

    def append_entry(self, ctx, command):
        super().append_entry(ctx, command)
        ctx.send(self.me, Flushed(self.current_term, self.last_index))

    def build_append_entries(self, index, max_entries=None):
        m = super().build_append_entries(index, max_entries)
        if m is None or not m.entries:
            return m
        return AppendAhead(
            m.term, m.prev_log_index, m.prev_log_term, m.entries, m.leader_commit, m.round
        )

    @on(AppendAhead)
    def receive_append_ahead(self, ctx, src, m):
        self.receive_append_entries(ctx, src, m)

    @on(Flushed)
    def receive_flushed(self, ctx, src, m):
        if self.role is LEADER and m.term == self.current_term:
            self.flushed_index = max(self.flushed_index, m.index)
            self.advance_commit_index(ctx)

    def may_commit(self, index):
        return index <= self.flushed_index and super().may_commit(index)


class CountsUnflushedEntry(WritesInParallel):
    """Counts its own copy of an entry before that is on its disk."""

    def may_commit(self, index):
        return RaftServer.may_commit(self, index)
