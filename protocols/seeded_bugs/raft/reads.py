"""Seeded bugs in Raft's ReadIndex and lease reads."""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, on, on_timer
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.consensus.raft.messages import (
    AppendEntries,
    AppendReply,
    InstallSnapshot,
    RequestVote,
)
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.consensus.raft.state import LeaseDue, TransferDue

__all__ = [
    "LeaseByClockAlone",
    "LeaseFromReply",
    "LeaseOutlivesTransfer",
    "LeaseUntilQuorumCheck",
    "OldRoundConfirms",
    "PromiseEndsWithTerm",
    "ReadIndexMixedUp",
    "ReadsAtAnyServer",
    "ReadsAtOnce",
    "ReadsBeforeOwnTerm",
]


class ReadsAtOnce(RaftServer):
    """The leader serves reads locally without confirming that it is still the leader (§8).

    A deposed leader returns stale data.
    """

    def answer_or_queue_read(self, ctx: Context, request: Request) -> None:
        self.answer_read(ctx, request)


class ReadsAtAnyServer(RaftServer):
    """Every server serves reads from its local state without a read index (dissertation §6.4).

    A lagging server returns stale data. PySyncObj's local reads are not linearizable for this
    reason; see also Xraft's key-value store (SandTable, Xraft-KV#1).
    """

    @on(Request)
    def receive_request(self, ctx: Context, src: NodeId, m: Request) -> None:
        if self.machine.read_only(m.command):
            self.answer_read(ctx, m)
        else:
            super().receive_request(ctx, src, m)


class ReadsBeforeOwnTerm(RaftServer):
    """A new leader reads before it has committed an entry of its term (dissertation §6.4, step 1).

    It may not know yet that entries of its predecessor are committed.
    """

    @property
    def has_committed_in_own_term(self) -> bool:
        return True


class ReadIndexMixedUp(RaftServer):
    """A follower reuses one id for all its ReadIndex requests (dissertation §6.4).

    A delayed response releases a newer read at a stale index. etcd prevents this with unique ids.
    """

    def request_read_index(self, ctx: Context, request: Request) -> None:
        self.attempts = 0
        super().request_read_index(ctx, request)


class OldRoundConfirms(RaftServer):
    """Echoes the heartbeat round when rejecting a message from a stale term (figure 2, step 1).

    A re-elected leader takes the old round as acknowledging a current one, and serves unconfirmed
    reads. Fuzzing passed 647 seeds before it exposed this bug.
    """

    def reject_stale_term(
        self, ctx: Context, src: NodeId, m: AppendEntries | InstallSnapshot
    ) -> None:
        ctx.send(src, AppendReply(self.current_term, False, 0, m.round))


class LeaseFromReply(RaftServer):
    """Starts the lease when heartbeat replies arrive, not when they were requested (§6.4.1).

    Delayed replies extend the lease beyond the time for which followers withhold their votes.
    """

    def record_heartbeat_ack(self, ctx: Context, peer: NodeId, number: int) -> None:
        before = self.confirmed_heartbeat_round()
        super().record_heartbeat_ack(ctx, peer, number)
        if self.confirmed_heartbeat_round() > before:
            self.lease_from_us = ctx.now()

    @on_timer(LeaseDue)
    def on_lease_timeout(self, ctx: Context, t: LeaseDue) -> None:
        """Ignore the lease timer that was set when the heartbeats were sent.

        This is part of the seeded bug, which measures the lease from the arrival of the replies.
        """


class LeaseByClockAlone(RaftServer):
    """Measures leases by the wall clock instead of elapsed time (dissertation §6.4.1).

    A follower whose clock jumps ahead votes too early, and a leader whose clock jumps back serves
    reads for too long.
    """

    def promise_not_to_vote(self, ctx: Context) -> None:
        self.heard_us = ctx.now()

    @on_timer(LeaseDue)
    def on_lease_timeout(self, ctx: Context, t: LeaseDue) -> None:
        """Ignore the lease timer, so that only the wall clock ends a lease (the seeded bug)."""


class LeaseOutlivesTransfer(RaftServer):
    """Uses its lease again after a leadership transfer has timed out (dissertation §3.10, §6.4.1).

    TimeoutNow may still be in flight, and the election that it starts ignores the lease.
    """

    @on_timer(TransferDue)
    def on_transfer_timeout(self, ctx: Context, t: TransferDue) -> None:
        super().on_transfer_timeout(ctx, t)
        self.handed_over = False


class PromiseEndsWithTerm(RaftServer):
    """Votes during the leader's lease if it already knows the candidate's term (§6.4.1).

    Leader stickiness is checked only for requests with a higher term, but the server may have
    learned that term from a rejected vote.
    """

    @on(RequestVote)
    def receive_request_vote(self, ctx: Context, src: NodeId, m: RequestVote) -> None:
        if m.term == self.current_term:
            self.promised, self.heard_us = False, None
        super().receive_request_vote(ctx, src, m)


class LeaseUntilQuorumCheck(RaftServer):
    """Treats the lease as valid until CheckQuorum fails (§6.4.1).

    By then the quorum may have been lost for two election timeouts (compare etcd's lease-based
    reads).
    """

    def has_valid_lease(self, ctx: Context) -> bool:
        return self.has_committed_in_own_term
