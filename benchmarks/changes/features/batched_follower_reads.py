"""Follower reads that share ReadIndex requests.

A standard follower asks the leader once per read. This follower has one request in flight, and the
reads that arrive meanwhile share the next. A request that gets no reply is followed by another. A
read may use the reply to any request that was sent after the read arrived.

Without the option ``follower_reads``, the server behaves like its base class.

Source: TiKV #17158 proposes the batching, and TiKV #7971 reports a read index shared too widely.
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, on_timer, process, timer, volatile
from splitbrain.protocols.client import fail
from splitbrain.protocols.clients.messages import NOT_LEADER, Request
from splitbrain.protocols.consensus.raft.messages import ReadIndex, ReadIndexReply
from splitbrain.protocols.consensus.raft.read_queue import GrantedRead
from splitbrain.protocols.consensus.raft.server import RaftServer


@timer
class ReadBatchOverdue:
    """Timer for asking again, because the latest ReadIndex request has no reply."""


@process(clock=True)
class BatchedFollowerReadsRaft(RaftServer):
    """A Raft server that asks for one read index per batch of follower reads."""

    # Each read is paired with the first attempt whose reply it may use.
    batched_reads: tuple[tuple[int, Request], ...] = volatile(())

    def request_read_index(self, ctx: Context, request: Request) -> None:
        """Queue a read, and ask the leader unless a request is in flight."""
        idle = not self.batched_reads
        self.batched_reads = (*self.batched_reads, (self.first_usable_attempt(), request))
        if idle:
            self.send_read_batch(ctx)

    def first_usable_attempt(self) -> int:
        """Return the first attempt whose read index is valid for a read that arrives now."""
        # The leader may have answered the request in flight, and completed a write since.
        return self.attempts + 1

    def send_read_batch(self, ctx: Context) -> None:
        """Ask for one read index for all queued reads, or fail them if there is nobody to ask."""
        if self.leader is None or self.leader == self.me:
            self.reject_reads_awaiting_index(ctx)
            return
        self.attempts += 1
        ctx.send(self.leader, ReadIndex(self.current_term, (self.boots, self.attempts)))
        ctx.set_timer(ReadBatchOverdue(), after=2 * self.options.heartbeat_us)

    @on_timer(ReadBatchOverdue)
    def on_read_batch_overdue(self, ctx: Context, t: ReadBatchOverdue) -> None:
        """Ask again, so that a lost message does not block all later reads."""
        if self.batched_reads:
            self.send_read_batch(ctx)

    def receive_read_index_reply(self, ctx: Context, src: NodeId, m: ReadIndexReply) -> None:
        """Release the reads that the reply covers, and ask for the others."""
        self.adopt_higher_term(ctx, m.term)
        if m.attempt[0] != self.boots:
            return
        attempt, reads = self.answered_attempt(m), self.batched_reads
        self.batched_reads = tuple(read for read in reads if read[0] > attempt)
        for request in (request for first, request in reads if first <= attempt):
            if m.index < 0:
                self.respond(ctx, request, fail(NOT_LEADER))
            else:
                self.granted = (*self.granted, GrantedRead(m.index, request))
        self.answer_follower_reads(ctx)
        if self.batched_reads and self.batched_reads[0][0] > self.attempts:
            self.send_read_batch(ctx)

    def answered_attempt(self, m: ReadIndexReply) -> int:
        """Return the attempt that ``m`` answers, which need not be the latest."""
        return m.attempt[1]

    def reject_reads_awaiting_index(self, ctx: Context) -> None:
        """Fail the queued reads too."""
        super().reject_reads_awaiting_index(ctx)
        for _, request in self.batched_reads:
            self.respond(ctx, request, fail(NOT_LEADER))
        self.batched_reads = ()


class JoinsReadIndexInFlight(BatchedFollowerReadsRaft):
    """Lets a read share a request that was sent before the read arrived."""

    def first_usable_attempt(self) -> int:
        """Return the attempt in flight, if there is one."""
        return self.attempts if self.batched_reads else self.attempts + 1


class TakesLateReadIndexForLatest(BatchedFollowerReadsRaft):
    """Assumes that a reply answers the latest request, since only one should be in flight."""

    def answered_attempt(self, m: ReadIndexReply) -> int:
        """Return the latest attempt."""
        return self.attempts
