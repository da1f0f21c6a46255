"""Plausible changes to the core protocols that keep safety but break liveness.

Each docstring says what the class changes, and why the change is broken. ``liveness_cases.yaml``
has a scenario for each class.

Section numbers are those of Ongaro's dissertation (2014). "BHG" is Bernstein, Hadzilacos and
Goodman, "Concurrency Control and Recovery in Database Systems" (1987).
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, Map, NodeId, process, volatile
from splitbrain.protocols.client import fail
from splitbrain.protocols.clients.messages import OVERLOADED, Request
from splitbrain.protocols.commit.messages import Prepare, StillInDoubt, VotesDue
from splitbrain.protocols.commit.transactions import Transact, Tx, split_by_shard
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.consensus.raft import quorum
from splitbrain.protocols.consensus.raft.admin import Asker
from splitbrain.protocols.consensus.raft.entries import Entry
from splitbrain.protocols.consensus.raft.messages import (
    AppendEntries,
    AppendReply,
    InstallSnapshot,
    SnapshotReply,
)
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.consensus.raft.state import (
    LEADER,
    ElectionTimeout,
    HeartbeatDue,
    QuorumDue,
    TransferDue,
)
from splitbrain.protocols.detectors.estimator import Estimator
from splitbrain.protocols.detectors.heartbeat import Heartbeat, PushHeartbeat

_MAX_INQUIRIES = 3

# -- Raft ------------------------------------------------------------------------------------------


class CommitsOnAllReplicas(RaftServer):
    """Commits an entry only once every server stores it, so that any one disk is a full backup.

    Broken: Raft must serve while a majority is up (§2.1), but now one crash stops all writes.
    """

    def advance_commit_index(self, ctx: Context) -> None:
        """Commit the highest entry that all servers store."""
        index = min(self.match_index.values(), default=0)
        if index > self.commit_index and self.may_commit(index):
            self.commit_to(ctx, index)


class WaitsForPreVoteResult(RaftServer):
    """Stops the election timer during a pre-vote, so that slow replies are not wasted.

    Broken: only that timer repeats a round whose messages were lost (§3.4). If all servers
    campaign during a partition, none campaigns again after it heals.
    """

    def start_pre_vote(self, ctx: Context) -> None:
        """Ask for pre-votes, and wait for them without a timeout."""
        super().start_pre_vote(ctx)
        if not self.has_live_leader(ctx):  # the only voter of a cluster has won already
            ctx.cancel_timer(ElectionTimeout())


class RejoinsPassively(RaftServer):
    """Starts no election timer after a restart, so that a returning server disrupts no leader.

    Broken: the timer now starts only with a message from a leader or a candidate. After all
    servers have restarted, there is neither.
    """

    def on_start(self, ctx: Context) -> None:
        """Wait for the leader, unless this is the first boot."""
        super().on_start(ctx)
        if self.current_term > 0:
            ctx.cancel_timer(ElectionTimeout())


@process(clock=True)
class AdmitsOneWritePerClient(RaftServer):
    """Refuses a client's write while its previous one is uncommitted, to keep retries off the log.

    Broken: only a leader frees a client's slot, and only for an entry of its current term. A
    leader that steps down with writes pending, and is elected again, refuses those clients' writes
    for as long as it leads.
    """

    busy_clients: frozenset[NodeId] = volatile(frozenset())

    def propose_request(self, ctx: Context, request: Request) -> None:
        """Propose the request if its client's slot is free."""
        if request.client in self.busy_clients:
            self.respond(ctx, request, fail(OVERLOADED))
            return
        self.busy_clients = self.busy_clients | {request.client}
        super().propose_request(ctx, request)

    def apply_request(self, ctx: Context, entry: Entry, request: Request) -> None:
        """Free the slot when the response is sent."""
        super().apply_request(ctx, entry, request)
        if self.role is LEADER and entry.term == self.current_term:
            self.busy_clients = self.busy_clients - {request.client}


class ConfirmsReadsByRepliesOnly(RaftServer):
    """Confirms a ReadIndex round from the table of replies, without copying it to add the leader.

    Broken: the leader is part of the majority (§6.4). Without it, reads need one follower more
    than writes do, and hang when only a bare majority is up.
    """

    def confirmed_heartbeat_round(self) -> int:
        """Return the latest round to which a majority has replied."""
        return quorum.committed_index(self.configuration, self.acked)


class RemembersActiveFollowers(RaftServer):
    """Keeps the set of active followers across quorum checks, to ride out a short silence.

    Broken: nothing removes a follower from the set, so CheckQuorum (§6.2) never fails. A leader
    that can send but not receive commits nothing, and its heartbeats prevent an election among the
    others, although they are a connected majority.
    """

    def check_quorum(self, ctx: Context, t: QuorumDue) -> None:
        """Step down unless a majority has replied in this term."""
        active = self.active
        super().check_quorum(ctx, t)
        if self.role is LEADER:
            self.active = active


class NeverRewindsSnapshot(RaftServer):
    """Ignores a reply that reports fewer snapshot chunks than before, taking it for a late one.

    Broken: a follower that restarts during the transfer has lost its chunks (§5.1), and needs the
    first one again. The leader keeps sending a later one, so the follower never catches up.
    """

    def receive_snapshot_reply(self, ctx: Context, src: NodeId, m: SnapshotReply) -> None:
        """Count a reply that would rewind the transfer only as a sign of life."""
        sending = self.sending.get(src)
        rewinds = sending is not None and not m.done and m.received < sending.next
        if rewinds and m.term == self.current_term:
            self.on_follower_reply(ctx, src, m.round)
        else:
            super().receive_snapshot_reply(ctx, src, m)


class DropsStaleAppends(RaftServer):
    """Drops messages from a leader of an earlier term, to save the rejection.

    Broken: without PreVote, an isolated server returns with a higher term. The others disregard
    its vote requests while their leader is alive (§4.2.3), so only that rejection would tell the
    leader of the new term. The server never rejoins.
    """

    def reject_stale_term(
        self, ctx: Context, src: NodeId, m: AppendEntries | InstallSnapshot
    ) -> None:
        """Send no reply."""


class IgnoresHintsBelowCommitIndex(RaftServer):
    """Takes a rejection for a late one if it asks for entries that are already committed.

    Broken: a committed entry is on a majority, not on every follower (§3.5). A follower that missed
    one is never repaired, and commits stop as soon as the majority needs that follower.
    """

    def decrement_next_index(self, ctx: Context, peer: NodeId, m: AppendReply) -> None:
        """Back up only within the uncommitted part of the log."""
        if m.hint_index >= self.commit_index:
            super().decrement_next_index(ctx, peer, m)


class InsistsOnPreferredLeader(RaftServer):
    """Transfers leadership to the first member, such as the one nearest to the clients.

    Broken: a transfer that times out is retried at once, whereas §3.10 requires the leader to
    resume service. A leader refuses requests during a transfer, so nothing is served while the
    preferred server is down.
    """

    def on_heartbeat_timeout(self, ctx: Context, t: HeartbeatDue) -> None:
        """Send the heartbeats, then hand over if another server is preferred."""
        super().on_heartbeat_timeout(ctx, t)
        self.transfer_to_preferred_leader(ctx)

    def on_transfer_timeout(self, ctx: Context, t: TransferDue) -> None:
        """Retry the transfer."""
        super().on_transfer_timeout(ctx, t)
        self.transfer_to_preferred_leader(ctx)

    def transfer_to_preferred_leader(self, ctx: Context) -> None:
        """Start a transfer to the first member, unless it leads or a transfer is under way."""
        preferred = self.members[0]
        if self.role is LEADER and self.transfer is None and preferred in self.other_voters():
            self.transfer_leadership(ctx, Asker(0, self.me), preferred)

    def end_transfer(self, ctx: Context, *, done: bool, why: str) -> None:
        """End the transfer, and report its outcome only if an administrator asked for it."""
        if self.transfer is not None and self.transfer.asker == Asker(0, self.me):
            self.transfer = None
            ctx.cancel_timer(TransferDue())
        else:
            super().end_transfer(ctx, done=done, why=why)


# -- two-phase commit ------------------------------------------------------------------------------


class UnlocksOnlyOnCommit(TwoPhaseCommit):
    """Releases a transaction's locks together with installing its writes.

    Broken: an abort installs nothing, and so leaks the locks. Every transaction still terminates,
    but each later one that needs those keys aborts, even if nothing fails any more.
    """

    def apply_outcome(self, tx: Tx, commit: bool) -> None:
        """Install the writes and unlock them, or else discard the prepare record."""
        record = self.prepared.get(tx)
        if record is not None:
            self.prepared = self.prepared.delete(tx)
            if commit:
                self.data = self.data.update(record.writes)
                self.locks = self.locks.release(tx)
        self.outcomes = self.outcomes.set(tx, commit)


@process
class LimitsInquiries(TwoPhaseCommit):
    """Stops inquiring after three attempts, and relies on the coordinator to resend its decision.

    Broken: a coordinator that crashed before deciding has no record under presumed abort, and
    resends nothing. Its participants stay in doubt after it recovers, against AC5 (BHG §7.3).
    """

    inquiries: Map[Tx, int] = volatile(Map())

    def on_decision_timeout(self, ctx: Context, t: StillInDoubt) -> None:
        """Inquire, unless the attempts are used up."""
        attempts = self.inquiries.get(t.tx, 0)
        if attempts < _MAX_INQUIRIES:
            self.inquiries = self.inquiries.set(t.tx, attempts + 1)
            super().on_decision_timeout(ctx, t)


@process
class RetriesPrepareForever(TwoPhaseCommit):
    """Resends Prepare at the vote timeout instead of aborting, so that a lost message costs less.

    Broken: the coordinator's timeout action must be to abort (BHG §7.4). While one participant is
    down, the others now stay in doubt and hold their locks, although the coordinator is up.
    """

    operations: Map[Tx, Transact] = volatile(Map())

    def begin_transaction(self, ctx: Context, id: int, op: Transact) -> None:
        """Keep the operation for retransmission."""
        super().begin_transaction(ctx, id, op)
        tx = (self.me, self.boots, self.begun)
        if self.is_undecided_as_coordinator(tx) and self.table[tx].operation == id:
            self.operations = self.operations.set(tx, op)

    def on_vote_timeout(self, ctx: Context, t: VotesDue) -> None:
        """Ask again for the missing votes."""
        if not self.is_undecided_as_coordinator(t.tx):
            return
        pending = self.table[t.tx]
        ctx.set_timer(t, after=self.vote_timeout_us)
        for node, work in split_by_shard(self.operations[t.tx], self.shards or self.members):
            if node in pending.waiting:
                self.send_or_handle_locally(ctx, node, Prepare(t.tx, pending.participants, work))


# -- failure detectors -----------------------------------------------------------------------------


class SkipsSuspectedPeers(PushHeartbeat):
    """Sends no heartbeats to suspected peers, to save traffic to dead nodes.

    Broken: two nodes that suspect each other during a partition both fall silent, and never trust
    each other again. That violates eventual strong accuracy (Chandra and Toueg, 1996).
    """

    def disseminate_heartbeat(self, ctx: Context) -> None:
        """Send the heartbeat to the peers that no detector suspects."""
        suspects = {peer for _, peer in self.suspected}
        for peer in self.peers:
            if peer not in suspects:
                ctx.send(peer, Heartbeat(self.generation, self.sequence))


class MonitorsFromFirstHeartbeat(PushHeartbeat):
    """Sets no deadline for a peer until it is heard from, so that slow starters are not suspected.

    Broken: a monitor that restarts has heard from nobody, and never suspects a peer that crashed
    earlier. That violates strong completeness (Chandra and Toueg, 1996).
    """

    def update_suspicion(self, ctx: Context, name: str, peer: NodeId, estimator: Estimator) -> None:
        """Update the suspicion only of a peer that has sent a heartbeat."""
        if estimator.last_us is not None:
            super().update_suspicion(ctx, name, peer, estimator)
