"""Linearizable reads that bypass the log: ReadIndex and leases (§8; dissertation §6.4).

A read must see every write that completed before it arrived. The leader's state machine has them
all if two conditions hold. The leader has committed an entry of its own term, so it knows of all
that its predecessors committed. And no successor had been elected when the read arrived, which is
certain once a majority answers heartbeats sent after that moment (ReadIndex), or during a lease.
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, Log, Map, NodeId, on_timer
from splitbrain.protocols.client import fail, ok
from splitbrain.protocols.clients.messages import NOT_LEADER, Request
from splitbrain.protocols.consensus.raft import quorum
from splitbrain.protocols.consensus.raft.messages import ReadIndexReply
from splitbrain.protocols.consensus.raft.read_queue import WaitingRead
from splitbrain.protocols.consensus.raft.serving import Serving
from splitbrain.protocols.consensus.raft.state import LEADER, HeartbeatDue, LeaseDue


class LeaderReads(Serving):
    """Answers read-only requests at the leader, without appending them to the log."""

    def serve_as_leader(self, ctx: Context, request: Request) -> None:
        """Keep read-only requests out of the log, unless the ``reads`` option is ``log``."""
        bypass = self.transfer is None and self.options.reads != "log"
        if bypass and self.machine.read_only(request.command):
            self.answer_or_queue_read(ctx, request)
        else:
            super().serve_as_leader(ctx, request)

    def answer_or_queue_read(self, ctx: Context, request: Request) -> None:
        """Answer a read at once during a lease, and otherwise after the next heartbeat round."""
        if self.has_valid_lease(ctx):
            self.answer_read(ctx, request)
        else:
            # A round that is already in flight does not count: its replies may have been sent
            # before a successor was elected and completed a write.
            self.queue_read(ctx, WaitingRead(self.round + 1, request))

    def answer_read(self, ctx: Context, request: Request) -> None:
        """Answer a read from the local state machine."""
        _, value = self.machine.apply(request.command, self.last_entry_time_us)
        self.respond(ctx, request, ok(value))

    def step_down(self, ctx: Context) -> None:
        """Reject the waiting reads, and give up the lease."""
        super().step_down(ctx)
        self.reject_waiting_reads(ctx)
        self.round, self.acked, self.round_times, self.lease_from_us = 0, Map(), Log(), None

    def reject_waiting_reads(self, ctx: Context) -> None:
        """Fail all waiting reads, which is safe because a read has no effect."""
        for read in self.reads:
            if read.request is not None:
                self.respond(ctx, read.request, fail(NOT_LEADER))
            else:
                ctx.send(read.asker, ReadIndexReply(self.current_term, read.attempt, -1))
        self.reads = Log()

    # -- ReadIndex ------------------------------------------------------------------------

    def queue_read(self, ctx: Context, read: WaitingRead) -> None:
        """Queue a read. Start its heartbeat round now, unless earlier reads are still waiting."""
        idle = not self.reads
        self.reads = self.reads.append(read)
        if idle:
            self.broadcast_heartbeat(ctx)

    def on_heartbeat_timeout(self, ctx: Context, t: HeartbeatDue) -> None:
        """Also append the no-op that waiting reads need, if no client has written in this term."""
        super().on_heartbeat_timeout(ctx, t)
        if self.reads and self.transfer is None:
            self.ensure_entry_in_own_term(ctx)

    def broadcast_heartbeat(self, ctx: Context) -> None:
        """Number each round of heartbeats. The replies echo that number."""
        self.round += 1
        if self.options.reads == "lease":
            self.round_times = self.round_times.append(ctx.now())
            ctx.set_timer(LeaseDue(self.current_term, self.round), after=self.options.lease_us)
        super().broadcast_heartbeat(ctx)
        if self.reads:  # the leader of a one-server cluster confirms its own round
            self.answer_confirmed_reads(ctx)

    def record_heartbeat_ack(self, ctx: Context, peer: NodeId, number: int) -> None:
        """Record a follower's acknowledgement of heartbeat round ``number``."""
        if number <= self.acked.get(peer, 0):
            return
        self.acked = self.acked.set(peer, number)
        if self.options.reads == "lease":
            self.renew_lease()
        if self.reads:
            self.answer_confirmed_reads(ctx)

    def confirmed_heartbeat_round(self) -> int:
        """Return the latest heartbeat round that a majority has acknowledged."""
        return quorum.committed_index(self.configuration, self.acked.set(self.me, self.round))

    def answer_confirmed_reads(self, ctx: Context) -> None:
        """Answer the reads whose round is confirmed, and start one round for all the others."""
        # Until then the leader has all committed entries, but may not have applied them.
        if not self.has_committed_in_own_term:
            return
        confirmed = self.confirmed_heartbeat_round()
        while self.reads and self.reads[self.reads.first].round <= confirmed:
            read = self.reads[self.reads.first]
            self.reads = self.reads.discard(self.reads.first)
            self.answer_read_or_send_read_index(ctx, read)
        if self.reads and self.reads[self.reads.first].round > self.round:
            self.broadcast_heartbeat(ctx)

    def answer_read_or_send_read_index(self, ctx: Context, read: WaitingRead) -> None:
        """Answer a client's confirmed read, or send a follower its read index."""
        if read.request is not None:
            self.answer_read(ctx, read.request)
        else:
            message = ReadIndexReply(self.current_term, read.attempt, self.commit_index)
            ctx.send(read.asker, message)

    # -- leases (dissertation §6.4.1) -----------------------------------------------------

    def has_valid_lease(self, ctx: Context) -> bool:
        """Return whether no other leader can have been elected yet."""
        # After TimeoutNow, followers may vote at any time, despite their promise.
        if self.options.reads != "lease" or self.lease_from_us is None or self.handed_over:
            return False
        # Check the clock as well, because the timer fires late in a process that was paused.
        unexpired = 0 <= ctx.now() - self.lease_from_us < self.options.lease_us
        return unexpired and self.has_committed_in_own_term

    def renew_lease(self) -> None:
        """Extend the lease to the latest confirmed heartbeat round."""
        # Count from when the heartbeats were sent. Each follower's promise not to vote began after
        # that moment, but possibly long before its reply arrived.
        confirmed = self.confirmed_heartbeat_round()
        if confirmed >= self.round_times.first:
            self.lease_from_us = self.round_times[confirmed]
            self.round_times = self.round_times.discard(confirmed)

    @on_timer(LeaseDue)
    def on_lease_timeout(self, ctx: Context, t: LeaseDue) -> None:
        """End the lease unless a later round renewed it, even if the clock has jumped back."""
        leads = self.role is LEADER and t.term == self.current_term
        if leads and t.number >= self.round_times.first - 1:
            self.lease_from_us = None
            self.round_times = self.round_times.discard(t.number)
