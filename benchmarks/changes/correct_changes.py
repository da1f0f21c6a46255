"""Plausible changes to the core protocols that keep safety, liveness and roughly their timing.

Each docstring says what the class changes, and why the change is correct. ``liveness_cases.yaml``
has the scenario that is most likely to trouble each class.

Section numbers are those of Ongaro's dissertation (2014). "BHG" is Bernstein, Hadzilacos and
Goodman, "Concurrency Control and Recovery in Database Systems" (1987).
"""

from __future__ import annotations

from splitbrain.protocols.api import MS, Context, Map, NodeId, on_timer, process, timer, volatile
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.commit.messages import Prepare, StillInDoubt
from splitbrain.protocols.commit.transactions import Transact, Tx, split_by_shard
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.consensus.raft.messages import RequestPreVote, RequestVote
from splitbrain.protocols.consensus.raft.progress import REPLICATE
from splitbrain.protocols.consensus.raft.read_queue import WaitingRead
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.consensus.raft.state import (
    CANDIDATE,
    LEADER,
    PRE_CANDIDATE,
    BatchDue,
    ElectionTimeout,
    HeartbeatDue,
    QuorumDue,
)
from splitbrain.protocols.detectors.estimator import Estimator
from splitbrain.protocols.detectors.heartbeat import Expire, Heartbeat, PushHeartbeat

_GROUP_SIZE = 4
_GROUP_DELAY_US = 10 * MS

# -- Raft ------------------------------------------------------------------------------------------


@process(clock=True)
class BacksOffElections(RaftServer):
    """Widens the range of election timeouts after each failed campaign, up to twice its maximum.

    Correct: safety does not depend on timeouts, and a wider range makes split votes rarer (§9.2).
    The back-off is capped, and ends as soon as there is a leader.
    """

    campaigns: int = volatile(0)

    def campaign(self, ctx: Context) -> None:
        """Count the campaign."""
        self.campaigns += 1
        super().campaign(ctx)

    def reset_election_timer(self, ctx: Context) -> None:
        """Raise the longest timeout by a quarter for each campaign that has failed."""
        low, high = self.options.election_timeout_us
        failures = max(0, self.campaigns - 1)
        longest = min(high + failures * high // 4, 2 * high)
        ctx.set_timer(ElectionTimeout(), after=(low, longest))

    def postpone_election(self, ctx: Context) -> None:
        """End the back-off, because another server leads."""
        self.campaigns = 0
        super().postpone_election(ctx)

    def become_leader(self, ctx: Context) -> None:
        """End the back-off, because this server leads."""
        self.campaigns = 0
        super().become_leader(ctx)


class StaggersElectionTimeouts(RaftServer):
    """Gives earlier members shorter election timeouts, so that one of them usually leads.

    Correct: every timeout is still random and within the configured range, and any server still
    campaigns if those before it are down or cannot win.
    """

    def reset_election_timer(self, ctx: Context) -> None:
        """Draw the timeout from half of the range, shifted by this server's rank."""
        low, high = self.options.election_timeout_us
        width = (high - low) // 2
        rank = self.members.index(self.me) if self.me in self.members else len(self.members)
        shortest = low + width * rank // max(1, len(self.members))
        ctx.set_timer(ElectionTimeout(), after=(shortest, shortest + width))


class WaitsLongerAfterRestart(RaftServer):
    """Doubles the first election timeout after a restart, to give a leader time to reconnect.

    Correct: the timer still runs, so a cluster that restarts as a whole elects a leader about one
    election timeout later than before.
    """

    def on_start(self, ctx: Context) -> None:
        """Lengthen the first timeout, unless this is the first boot."""
        super().on_start(ctx)
        if self.current_term > 0:
            low, high = self.options.election_timeout_us
            ctx.set_timer(ElectionTimeout(), after=(2 * low, 2 * high))


@timer
class VoteRequestsDue:
    """Time to repeat the vote requests that have no reply."""


class ResendsVoteRequests(RaftServer):
    """Repeats unanswered vote and pre-vote requests at the heartbeat interval.

    Correct: servers retry RPCs that get no response (§3.3). A voter grants one vote per term, a
    candidate counts each voter once, and the election timer still ends a round that fails.
    """

    def campaign(self, ctx: Context) -> None:
        """Campaign, and schedule the first retransmission."""
        super().campaign(ctx)
        ctx.set_timer(VoteRequestsDue(), after=self.options.heartbeat_us)

    @on_timer(VoteRequestsDue)
    def resend_vote_requests(self, ctx: Context, t: VoteRequestsDue) -> None:
        """Ask the silent voters again, for as long as the campaign lasts."""
        priority = self.priority if self.options.priorities else 0
        term, last_index, last_term = self.current_term, self.last_index, self.last_term
        request: RequestPreVote | RequestVote
        if self.role is PRE_CANDIDATE:
            request = RequestPreVote(term + 1, last_index, last_term, priority)
        elif self.role is CANDIDATE:
            request = RequestVote(term, last_index, last_term, False, priority)
        else:
            return
        for voter in self.other_voters():
            if voter not in self.votes:
                ctx.send(voter, request)
        ctx.set_timer(t, after=self.options.heartbeat_us)


class ChecksQuorumLessOften(RaftServer):
    """Checks for a quorum once per longest election timeout, instead of once per shortest.

    Correct: CheckQuorum (§6.2) plays no part in safety, and a leader that hears from no majority
    still steps down within two such periods.
    """

    def reset_quorum_timer(self, ctx: Context) -> None:
        """Restart the CheckQuorum timer with the longer period."""
        if self.options.check_quorum:
            ctx.set_timer(QuorumDue(), after=self.options.election_timeout_us[1])


class ReplicatesToQuorumFirst(RaftServer):
    """Sends new entries at once only to the followers that a majority needs, to save messages.

    Correct: the others get them with the next heartbeat. If a chosen follower fails, a commit
    waits for that heartbeat, and the followers that acknowledge it are chosen from then on.
    """

    def broadcast_append(self, ctx: Context) -> None:
        """Send the new entries to the most up-to-date half of the other voters."""
        voters = self.other_voters()
        ready = [peer for peer in voters if self.progress[peer] is REPLICATE]
        ready.sort(key=lambda peer: self.match_index[peer], reverse=True)
        for peer in ready[: (len(voters) + 1) // 2]:
            self.send_append(ctx, peer, {})

    def on_heartbeat_timeout(self, ctx: Context, t: HeartbeatDue) -> None:
        """Send every follower the entries that were held back."""
        super().on_heartbeat_timeout(ctx, t)
        super().broadcast_append(ctx)


@process(clock=True)
class CommitsInGroups(RaftServer):
    """Replicates commands once four have gathered, or 10 ms after the first of them.

    Correct: to a follower, batching (§10.2.2) looks like network delay. The timer flushes a group
    that does not fill, and a leader that steps down abandons its group.
    """

    gathered: int = volatile(0)

    def propose(self, ctx: Context, command: object) -> None:
        """Append the command, and replicate the group if it is full."""
        self.append_entry(ctx, command)
        self.gathered += 1
        if self.gathered == 1:
            ctx.set_timer(BatchDue(), after=_GROUP_DELAY_US)
        elif self.gathered == _GROUP_SIZE:
            ctx.cancel_timer(BatchDue())
            self.on_batch_timeout(ctx, BatchDue())
        self.advance_commit_index(ctx)

    def on_batch_timeout(self, ctx: Context, t: BatchDue) -> None:
        """Replicate the group, and begin a new one."""
        self.gathered = 0
        super().on_batch_timeout(ctx, t)

    def step_down(self, ctx: Context) -> None:
        """Abandon the group."""
        super().step_down(ctx)
        self.gathered = 0


class ConfirmsReadsOnSchedule(RaftServer):
    """Lets a read wait for the next periodic heartbeat, instead of starting a round for it.

    Correct: that round still begins after the read arrived, as §6.4 requires. A read takes at most
    one heartbeat interval longer.
    """

    def queue_read(self, ctx: Context, read: WaitingRead) -> None:
        """Queue the read without sending anything."""
        self.reads = self.reads.append(read)


class CoalescesRetries(RaftServer):
    """Does not append a retry of a request that is still uncommitted from the leader's own term.

    Correct: the leader responds when the first copy commits, or when it steps down. A copy from an
    earlier term gets no such response, so a retry of that one is appended as before.
    """

    def propose_request(self, ctx: Context, request: Request) -> None:
        """Propose the request, unless a response to it is already due."""
        uncommitted = self.log[self.commit_index + 1 : self.last_index + 1]
        is_pending = any(
            entry.term == self.current_term and entry.command == request for entry in uncommitted
        )
        if not is_pending:
            super().propose_request(ctx, request)


@timer
class ApplyDue:
    """Time for a follower to apply the entries that it knows to be committed."""


@process(clock=True)
class AppliesLazilyAsFollower(RaftServer):
    """Lets a follower commit and apply entries in batches, two heartbeat intervals late at most.

    Correct: a follower may learn the commit index arbitrarily late, and committed entries stay in
    its log. It still stores and acknowledges entries at once, so the leader is not delayed.
    """

    deferred_index: int = volatile(0)

    def commit_to(self, ctx: Context, index: int) -> None:
        """Commit at once as the leader, and otherwise with the next batch."""
        if self.role is LEADER:
            super().commit_to(ctx, index)
        elif index > max(self.commit_index, self.deferred_index):
            if not self.deferred_index:
                ctx.set_timer(ApplyDue(), after=2 * self.options.heartbeat_us)
            self.deferred_index = index

    @on_timer(ApplyDue)
    def apply_deferred_entries(self, ctx: Context, t: ApplyDue) -> None:
        """Commit the batch. A server that has become leader commits it with its own first entry."""
        index, self.deferred_index = self.deferred_index, 0
        if self.role is not LEADER:
            super().commit_to(ctx, index)


# -- two-phase commit ------------------------------------------------------------------------------


@timer
class PrepareDue:
    """Time to repeat ``prepare`` if the vote of ``participant`` is still missing."""

    participant: NodeId
    prepare: Prepare


class ResendsPrepareOnce(TwoPhaseCommit):
    """Repeats an unanswered Prepare halfway to the vote timeout, so that fewer losses abort.

    Correct: a participant answers a duplicate with the same vote, and the coordinator still aborts
    at the timeout (BHG §7.4).
    """

    def begin_transaction(self, ctx: Context, id: int, op: Transact) -> None:
        """Begin the transaction, and schedule the retransmissions."""
        super().begin_transaction(ctx, id, op)
        tx = (self.me, self.boots, self.begun)
        parts = split_by_shard(op, self.shards or self.members)
        participants = tuple(node for node, _ in parts)
        for node, work in parts:
            due = PrepareDue(node, Prepare(tx, participants, work))
            ctx.set_timer(due, after=self.vote_timeout_us // 2)

    @on_timer(PrepareDue)
    def resend_prepare(self, ctx: Context, t: PrepareDue) -> None:
        """Ask again for a vote that is still needed."""
        tx = t.prepare.tx
        if self.is_undecided_as_coordinator(tx) and t.participant in self.table[tx].waiting:
            self.send_or_handle_locally(ctx, t.participant, t.prepare)


@process
class BacksOffInquiries(TwoPhaseCommit):
    """Lengthens the pause after each unanswered inquiry, up to twice the usual interval.

    Correct: a participant in doubt never stops asking, so it learns the outcome at most two
    intervals after the coordinator is reachable again (AC5, BHG §7.3).
    """

    inquiry_pauses_us: Map[Tx, int] = volatile(Map())

    def on_decision_timeout(self, ctx: Context, t: StillInDoubt) -> None:
        """Inquire, and wait half as long again before the next inquiry."""
        super().on_decision_timeout(ctx, t)
        if t.tx in self.prepared:
            previous_us = self.inquiry_pauses_us.get(t.tx, self.inquire_us)
            pause_us = min(previous_us * 3 // 2, 2 * self.inquire_us)
            self.inquiry_pauses_us = self.inquiry_pauses_us.set(t.tx, pause_us)
            ctx.set_timer(t, after=pause_us)

    def apply_outcome(self, tx: Tx, commit: bool) -> None:
        """Apply the outcome, and forget the back-off."""
        super().apply_outcome(tx, commit)
        if tx in self.inquiry_pauses_us:
            self.inquiry_pauses_us = self.inquiry_pauses_us.delete(tx)


@timer
class LockWaitOver:
    """Time to vote on a Prepare that found its keys locked."""

    coordinator: NodeId
    prepare: Prepare


class WaitsBrieflyForLocks(TwoPhaseCommit):
    """Postpones the vote by half the vote timeout if a key is locked, instead of voting no at once.

    Correct: the participant promises nothing while it waits, and then votes by the usual rules.
    The wait is bounded, so it cannot deadlock. An abort that arrives meanwhile is recorded as ever.
    """

    def receive_prepare(self, ctx: Context, src: NodeId, m: Prepare) -> None:
        """Vote now, unless another transaction holds a lock that this one needs."""
        is_new = m.tx not in self.prepared and m.tx not in self.outcomes
        written = [key for key, _ in (*m.work.write, *m.work.add)]
        if is_new and not self.locks.can_acquire(m.tx, m.work.read, written):
            ctx.set_timer(LockWaitOver(src, m), after=self.vote_timeout_us // 2)
        else:
            super().receive_prepare(ctx, src, m)

    @on_timer(LockWaitOver)
    def vote_after_lock_wait(self, ctx: Context, t: LockWaitOver) -> None:
        """Vote, whether or not the locks are free by now."""
        super().receive_prepare(ctx, t.coordinator, t.prepare)


# -- failure detectors -----------------------------------------------------------------------------


class HalvesRateToSuspects(PushHeartbeat):
    """Sends only every second heartbeat to a suspected peer, to save traffic to dead nodes.

    Correct: a live peer still hears from this node within two intervals after a partition heals.
    It then trusts this node and sends at the full rate, which restores trust in both directions.
    """

    def disseminate_heartbeat(self, ctx: Context) -> None:
        """Send the heartbeat to the trusted peers, and to all if its number is even."""
        suspects = {peer for _, peer in self.suspected}
        for peer in self.peers:
            if peer not in suspects or self.sequence % 2 == 0:
                ctx.send(peer, Heartbeat(self.generation, self.sequence))


@process(clock=True)
class ConfirmsSuspicions(PushHeartbeat):
    """Waits another half interval after a deadline before it suspects the peer.

    Correct: each silence gets one extension only, so a crashed peer is suspected half an interval
    later than before. A live peer is suspected less often, and is trusted again just as soon.
    """

    overdue: frozenset[Expire] = volatile(frozenset())

    def on_suspicion_deadline(self, ctx: Context, t: Expire) -> None:
        """Extend the deadline the first time, and suspect the peer the second time."""
        if t in self.overdue:
            super().on_suspicion_deadline(ctx, t)
        else:
            self.overdue = self.overdue | {t}
            ctx.set_timer(t, after=self.interval_us // 2)

    def update_suspicion(self, ctx: Context, name: str, peer: NodeId, estimator: Estimator) -> None:
        """Allow a new extension, because the peer's silence has ended."""
        self.overdue = self.overdue - {Expire(name, peer)}
        super().update_suspicion(ctx, name, peer, estimator)
