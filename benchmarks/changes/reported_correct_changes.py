"""Correct changes from public trackers, rebuilt as changes to the core protocols.

Each docstring says what the class changes, why the change is correct, and where it was proposed.
``reported_cases.yaml`` has the address of each source, and a scenario that exercises the change.

Section numbers are those of Ongaro's dissertation (2014).
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, process, volatile
from splitbrain.protocols.commit.coordinator import Pending
from splitbrain.protocols.commit.messages import AcksDue, Vote
from splitbrain.protocols.commit.transactions import Tx
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.consensus.raft.configuration import Configuration
from splitbrain.protocols.consensus.raft.messages import ReadIndexReply, TimeoutNow
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.consensus.raft.state import FOLLOWER, LEADER
from splitbrain.protocols.detectors.heartbeat import BeatDue, PushHeartbeat
from splitbrain.protocols.dissemination.rumor import Exchange, Pull, Push, RumorMongering

_COMMIT_RESENDS_PER_INTERVAL = 4
_STALL_INTERVALS = 2

# -- Raft ------------------------------------------------------------------------------------------


class CampaignsAtStart(RaftServer):
    """Starts a pre-vote when it boots, to save an election timeout if there is no leader.

    Correct: a pre-vote changes no term, and servers that hear from a leader refuse it (§9.6). A
    server that may have backed a lease waits as usual, because its own vote is promised (§6.4.1).

    Source: Restate pull request 2657.
    """

    def on_start(self, ctx: Context) -> None:
        """Start as a follower, and ask for pre-votes at once."""
        super().on_start(ctx)
        if self.options.pre_vote and self.promotable and not self.promised:
            self.campaign(ctx)


class HandsOverWhenRemoved(RaftServer):
    """Sends TimeoutNow to the most up-to-date voter when it steps down after its own removal.

    Correct: that voter must still win an ordinary election (§3.10), and the sender's lease ends
    with its leadership. If the message is lost, the voters time out as before.

    Source: Redpanda pull request 19966; also openraft pull request 1783.
    """

    def on_configuration_committed(
        self, ctx: Context, index: int, configuration: Configuration
    ) -> None:
        """Name a successor if the configuration makes this server step down."""
        was_leader, match_index = self.role is LEADER, self.match_index
        super().on_configuration_committed(ctx, index, configuration)
        if was_leader and self.role is not LEADER:
            successor = max(configuration.voters, key=lambda voter: match_index.get(voter, 0))
            ctx.send(successor, TimeoutNow(self.current_term))


class StepsDownWithTimeoutNow(RaftServer):
    """Steps down as soon as it has sent TimeoutNow, instead of waiting to be deposed.

    Correct: a leader may step down at any time. If the transfer fails, it costs one election.

    Source: CockroachDB pull request 130123.
    """

    def send_timeout_now_if_caught_up(self, ctx: Context, peer: NodeId, index: int) -> None:
        """Give up the leadership together with the permission to take it."""
        super().send_timeout_now_if_caught_up(ctx, peer, index)
        if self.role is LEADER and self.handed_over:
            self.become_follower(ctx, self.current_term, None)


class CommitsByReadIndex(RaftServer):
    """Commits up to a read index, so that a follower's read need not wait for a heartbeat.

    Correct: a read index is committed (§6.4). If the follower's entry at that index is of the
    leader's term, their logs are identical up to it (Log Matching).

    Source: raft-rs issue 343; also etcd pull request 11712.
    """

    def receive_read_index_reply(self, ctx: Context, src: NodeId, m: ReadIndexReply) -> None:
        """Advance the commit index if the log is known to match, then serve the read."""
        is_from_own_leader = self.role is FOLLOWER and m.term == self.current_term
        if is_from_own_leader and m.index > self.commit_index and self.term_at(m.index) == m.term:
            self.commit_to(ctx, m.index)
        super().receive_read_index_reply(ctx, src, m)


class CompactsOneSnapshotLate(RaftServer):
    """Keeps the entries since the previous snapshot, so that a slow follower needs no snapshot.

    Correct: the additional entries are committed and agree with the snapshot, like those that the
    ``trailing`` option keeps.

    Source: braft issue 528, which describes this part of braft's design.
    """

    def take_snapshot(self, ctx: Context) -> None:
        """Take the snapshot, and discard only what the previous one covered."""
        log, previous = self.log, self.snapshot_index
        super().take_snapshot(ctx)
        if self.snapshot_index > previous:
            self.log = log.discard(min(previous, self.log.first - 1))


# -- two-phase commit ------------------------------------------------------------------------------


class ResendsCommitsSooner(TwoPhaseCommit):
    """Resends an unacknowledged commit four times as often, so that its writes are visible sooner.

    Correct: a participant applies a decision once, and only acknowledges its duplicates.

    Source: Citus issue 3780, the first of its two proposals.
    """

    def await_acks(self, ctx: Context, tx: Tx, pending: Pending) -> None:
        """Schedule the first retransmission."""
        super().await_acks(ctx, tx, pending)
        self.shorten_resend_timer(ctx, tx)

    def resend_decision(self, ctx: Context, t: AcksDue) -> None:
        """Resend the decision, and schedule the next retransmission."""
        super().resend_decision(ctx, t)
        self.shorten_resend_timer(ctx, t.tx)

    def shorten_resend_timer(self, ctx: Context, tx: Tx) -> None:
        """Bring the next retransmission forward if ``tx`` is an unacknowledged commit."""
        pending = self.table.get(tx)
        if pending is not None and pending.commit:
            ctx.set_timer(AcksDue(tx), after=max(1, self.resend_us // _COMMIT_RESENDS_PER_INTERVAL))


class ReportsUnilateralAbort(TwoPhaseCommit):
    """Tells the coordinator when it aborts before voting, which need not wait for its timeout.

    Correct: the abort is on disk, so this is the vote that the Prepare would get in any case.

    Source: Seata pull request 7997, in which a branch that fails to prepare reports that at once.
    """

    def abort_unilaterally(self, ctx: Context, tx: Tx) -> None:
        """Abort, and vote no without having been asked."""
        super().abort_unilaterally(ctx, tx)
        coordinator = tx[0]
        self.send_or_handle_locally(ctx, coordinator, Vote(tx, False))


# -- failure detectors -----------------------------------------------------------------------------


class BeatsAtStart(PushHeartbeat):
    """Sends its first heartbeat when it boots, so that it is trusted again sooner after a restart.

    Correct: the bundled class draws that delay from a range that includes 0.

    Source: Wikimedia service-runner pull request 112.
    """

    def on_start(self, ctx: Context) -> None:
        """Start as usual, but without a delay unless ``first_beat_us`` asks for one."""
        super().on_start(ctx)
        if self.first_beat_us is None:
            self.beat_due_us = ctx.now()
            ctx.set_timer(BeatDue(), after=0)


class WaitsAfterOwnStall(PushHeartbeat):
    """Holds new suspicions back for one interval after it has itself missed more than two.

    Correct: the silence may be this node's own. A suspicion is only postponed, to one interval
    after the stall. If ``max_local_pause_us`` is set, the bundled guard applies instead.

    Source: Restate pull request 5155.
    """

    def detect_local_pause(self, now: int, due: int) -> None:
        """Begin the grace period if a timer is several intervals late."""
        if self.max_local_pause_us is not None:
            super().detect_local_pause(now, due)
        elif now - due > _STALL_INTERVALS * self.interval_us:
            self.lenient_until_us = now + self.interval_us

    def pause_guard_remaining_us(self, now: int) -> int:
        """Return the rest of the grace period, or 0 if the clock has jumped back."""
        if self.max_local_pause_us is not None or self.lenient_until_us is None:
            return super().pause_guard_remaining_us(now)
        left_us = self.lenient_until_us - now
        return left_us if 0 < left_us <= self.interval_us else 0


# -- gossip ----------------------------------------------------------------------------------------


@process(clock=True)
class VisitsPartnersInTurn(RumorMongering):
    """Contacts all its partners in a random order before it contacts any of them again.

    Correct: each choice is still uniform, and every partner is now reached within two passes.

    Source: swift-distributed-actors issue 631; also ScaleCube pull request 127.
    """

    visited: frozenset[NodeId] = volatile(frozenset())

    def contact_partners(self, ctx: Context, count: int) -> None:
        """Start a gossip exchange with the next ``count`` partners."""
        rumors = self.rumors_to_spread()
        if self.mode == "push" and not rumors:
            return
        for partner in self.take_next_partners(ctx, count):
            if self.mode == "pull":
                ctx.send(partner, Pull(self.cycle))
            else:
                message = Push if self.mode == "push" else Exchange
                ctx.send(partner, message(rumors, self.cycle))
                self.on_rumors_sent(rumors)

    def take_next_partners(self, ctx: Context, count: int) -> list[NodeId]:
        """Return up to ``count`` distinct partners, and begin a new pass when one is complete."""
        candidates = [node for node in self.neighbours or self.members if node != self.me]
        chosen: list[NodeId] = []
        while candidates and len(chosen) < count:
            if self.visited.issuperset(candidates):
                self.visited = frozenset()
            partner = ctx.choose([node for node in candidates if node not in self.visited])
            self.visited = self.visited | {partner}
            candidates.remove(partner)
            chosen.append(partner)
        return chosen
