"""Linearizable reads at followers (dissertation §6.4).

The follower asks the leader for a read index: its commit index, once it has confirmed that it still
leads. Every write that completed before the read arrived is at or below that index, so the follower
can answer as soon as it has applied its log that far.
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, Map, NodeId, on
from splitbrain.protocols.client import fail
from splitbrain.protocols.clients.messages import NOT_LEADER, Request
from splitbrain.protocols.consensus.raft.messages import ReadIndex, ReadIndexReply
from splitbrain.protocols.consensus.raft.read_queue import GrantedRead, WaitingRead
from splitbrain.protocols.consensus.raft.reads import LeaderReads
from splitbrain.protocols.consensus.raft.state import LEADER, ElectionTimeout


class FollowerReads(LeaderReads):
    """Answers read-only requests at a follower, with a read index from the leader."""

    def serve_as_follower(self, ctx: Context, request: Request) -> None:
        """Serve a read-only request here, if the ``follower_reads`` option is enabled."""
        enabled = self.leader is not None and self.options.follower_reads
        if enabled and self.machine.read_only(request.command):
            self.request_read_index(ctx, request)
        else:
            super().serve_as_follower(ctx, request)

    def request_read_index(self, ctx: Context, request: Request) -> None:
        """Ask the leader for a read index."""
        assert self.leader is not None
        # The id is unique even across restarts. Otherwise a delayed reply to an earlier request
        # could release this read at a stale index.
        self.attempts += 1
        self.asked = self.asked.set(self.attempts, request)
        attempt = (self.boots, self.attempts)
        ctx.send(self.leader, ReadIndex(self.current_term, attempt))

    @on(ReadIndex)
    def receive_read_index_request(self, ctx: Context, src: NodeId, m: ReadIndex) -> None:
        """Give a follower a read index, under the same conditions as for a client's read."""
        self.adopt_higher_term(ctx, m.term)
        if self.role is not LEADER or self.transfer is not None:
            ctx.send(src, ReadIndexReply(self.current_term, m.attempt, -1))
        elif self.has_valid_lease(ctx):
            ctx.send(src, ReadIndexReply(self.current_term, m.attempt, self.commit_index))
        else:
            self.queue_read(ctx, WaitingRead(self.round + 1, None, src, m.attempt))

    @on(ReadIndexReply)
    def receive_read_index_reply(self, ctx: Context, src: NodeId, m: ReadIndexReply) -> None:
        """Answer the waiting read now, or once the log is applied up to its read index."""
        self.adopt_higher_term(ctx, m.term)
        incarnation, number = m.attempt
        request = self.asked.get(number)
        if request is None or incarnation != self.boots:
            return
        self.asked = self.asked.delete(number)
        if m.index < 0:
            self.respond(ctx, request, fail(NOT_LEADER))
        elif m.index <= self.last_applied:
            self.answer_read(ctx, request)
        else:
            self.granted = (*self.granted, GrantedRead(m.index, request))

    def answer_follower_reads(self, ctx: Context) -> None:
        """Answer the reads whose read index has been applied."""
        waiting = self.granted
        self.granted = tuple(read for read in waiting if read.index > self.last_applied)
        for read in waiting:
            if read.index <= self.last_applied:
                self.answer_read(ctx, read.request)

    # -- losing the leader ----------------------------------------------------------------

    def on_election_timeout(self, ctx: Context, t: ElectionTimeout) -> None:
        """Stop waiting for a silent leader's read indexes."""
        self.reject_reads_awaiting_index(ctx)
        super().on_election_timeout(ctx, t)

    def become_follower(self, ctx: Context, term: int, leader: NodeId | None) -> None:
        """Stop waiting for a former leader's read indexes."""
        if leader != self.leader or term > self.current_term:
            self.reject_reads_awaiting_index(ctx)
        super().become_follower(ctx, term, leader)

    def reject_reads_awaiting_index(self, ctx: Context) -> None:
        """Fail the reads that have no read index yet. An index that was granted stays valid."""
        if not self.asked:
            return
        for request in self.asked.values():
            self.respond(ctx, request, fail(NOT_LEADER))
        self.asked = Map()
