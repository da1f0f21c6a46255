"""Bugs from public trackers, rebuilt as changes to two-phase commit, heartbeats and gossip.

Each docstring says what the class changes, why the change is broken, and where it was reported.
``reported_cases.yaml`` has the address of each report, and a scenario that shows the harm.

AC1 and AC2 are from Bernstein, Hadzilacos and Goodman, "Concurrency Control and Recovery in
Database Systems" (1987), §7.3: all decisions agree, and none is reversed.
"""

from __future__ import annotations

from splitbrain.protocols.api import MS, Context, NodeId, on_timer, process, timer, volatile
from splitbrain.protocols.commit.messages import Decide, VotesDue
from splitbrain.protocols.commit.transactions import Tx
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.detectors.estimator import Estimator
from splitbrain.protocols.detectors.heartbeat import Expire, Heartbeat, PushHeartbeat
from splitbrain.protocols.dissemination.partners import choose_partners
from splitbrain.protocols.dissemination.rumor import Exchange, Push, RumorMongering

_STATUS_WRITE_US = (1 * MS, 10 * MS)
"""The time between reading a transaction's status from a database and overwriting it."""

# -- two-phase commit ------------------------------------------------------------------------------


class TakesUndecidedForAborted(TwoPhaseCommit):
    """Tells a participant in doubt to abort whenever the transaction has no commit record.

    Broken: a transaction whose votes are still being collected has no record either. The missing
    votes may yet arrive, and the others then commit, against AC1.

    Source: Citus issue 1030.
    """

    def answer_inquiry_as_coordinator(self, ctx: Context, src: NodeId, tx: Tx) -> None:
        """Answer with abort, instead of staying silent, if there is no decision yet."""
        if self.is_undecided_as_coordinator(tx):
            self.send_or_handle_locally(ctx, src, Decide(tx, False))
        else:
            super().answer_inquiry_as_coordinator(ctx, src, tx)


@timer
class RollbackDue:
    """Time to abort a transaction that the vote timeout found undecided."""

    tx: Tx


@process
class TimeoutRacesWithCommit(TwoPhaseCommit):
    """Checks at the vote timeout that a transaction is undecided, and aborts it in a later step.

    Broken: the last vote may arrive between the two steps. The abort then overwrites a commit that
    has been announced, against AC2.

    Source: Seata issue 5404.
    """

    def on_vote_timeout(self, ctx: Context, t: VotesDue) -> None:
        """Start the rollback of an undecided transaction."""
        if self.is_undecided_as_coordinator(t.tx):
            ctx.set_timer(RollbackDue(t.tx), after=_STATUS_WRITE_US)

    @on_timer(RollbackDue)
    def roll_back(self, ctx: Context, t: RollbackDue) -> None:
        """Abort the transaction, unless it has been aborted or forgotten meanwhile."""
        pending = self.table.get(t.tx)
        if pending is not None and pending.commit is not False:
            self.decide(ctx, t.tx, False, "votes are missing")


class ReportsAbortWithoutRecord(TwoPhaseCommit):
    """Tells another participant that an unknown transaction has aborted, and records nothing.

    Broken: its Prepare may still be on the way, and now gets a yes. The coordinator commits what
    the inquirer has aborted, against AC1. Unlike `ForgetsWhatItTold`, this needs no crash.

    Source: TiKV pull request 5673.
    """

    def answer_inquiry_as_participant(self, ctx: Context, src: NodeId, tx: Tx) -> None:
        """Answer with abort if there is no trace of the transaction."""
        if tx in self.outcomes or tx in self.prepared:
            super().answer_inquiry_as_participant(ctx, src, tx)
        else:
            self.send_or_handle_locally(ctx, src, Decide(tx, False))


@process
class CollapsesAbortRecords(TwoPhaseCommit):
    """Keeps only the last of several aborts in a row, to save space.

    Broken: the record of an abort is what refuses a late Prepare. Without it, the participant votes
    yes on a transaction that another node has aborted on its word, against AC1.

    Source: TiKV issue 7364. TiKV collapses the records of a key, and this class those of a shard.
    """

    last_abort: Tx | None = volatile(None)

    def apply_outcome(self, tx: Tx, commit: bool) -> None:
        """Apply the outcome, and let an abort replace the abort directly before it."""
        if not commit and self.last_abort is not None:
            self.outcomes = self.outcomes.delete(self.last_abort)
        super().apply_outcome(tx, commit)
        self.last_abort = None if commit else tx


# -- failure detectors -----------------------------------------------------------------------------


@timer
class LiveSetChanged:
    """Time to start monitoring afresh, after the deadlines of this instant have been handled."""


@process(clock=True)
class RestartsTimeoutsOnChange(PushHeartbeat):
    """Starts the timeouts of all trusted peers afresh whenever the set of trusted peers changes.

    Broken: each change forgives the silence so far. A peer that keeps failing and returning hides
    the crash of another one for as long as it does so.

    Source: ScyllaDB issue 19171.
    """

    def update_suspicion(self, ctx: Context, name: str, peer: NodeId, estimator: Estimator) -> None:
        """Note the change if the peer is trusted again."""
        before = self.suspected
        super().update_suspicion(ctx, name, peer, estimator)
        if self.suspected != before:
            ctx.set_timer(LiveSetChanged(), after=0)

    def suspect_peer_or_postpone(self, ctx: Context, name: str, peer: NodeId) -> None:
        """Note the change if the peer becomes suspected."""
        before = self.suspected
        super().suspect_peer_or_postpone(ctx, name, peer)
        if self.suspected != before:
            ctx.set_timer(LiveSetChanged(), after=0)

    @on_timer(LiveSetChanged)
    def restart_timeouts(self, ctx: Context, t: LiveSetChanged) -> None:
        """Give every trusted peer a whole timeout from now."""
        for name, _ in self.detectors:
            for peer in self.monitored_peers:
                if (name, peer) not in self.suspected:
                    ctx.set_timer(Expire(name, peer), after=self.first_heartbeat_timeout_us(name))


class ComparesSequenceOnly(PushHeartbeat):
    """Takes a heartbeat for a replay unless its sequence number is the highest from that peer.

    Broken: a restarted peer counts from 1 again. It stays suspected until it has been up for as
    long as it was before the crash.

    Source: InterCooperative Network (icn) issue 2510.
    """

    def receive_heartbeat(self, ctx: Context, src: NodeId, m: Heartbeat) -> None:
        """Drop a heartbeat whose sequence number has been seen, in whichever incarnation."""
        watch = self.watched.get(src)
        if watch is not None and m.sequence > watch.heard[1]:
            super().receive_heartbeat(ctx, src, m)


@process(clock=True)
class OrdersHeartbeatsByClock(PushHeartbeat):
    """Numbers its heartbeats by the wall clock, so that it needs no incarnation number.

    Broken: the numbers are kept rising only within one incarnation. A node that restarts after its
    clock was set back is ignored until the clock has caught up.

    Source: CockroachDB issue 30031.
    """

    timestamp: int | None = volatile(None)  # of the last heartbeat, in intervals

    def disseminate_heartbeat(self, ctx: Context) -> None:
        """Send the clock's reading, or the next higher number if the clock has not advanced."""
        reading = ctx.now() // self.interval_us + 1
        self.timestamp = reading if self.timestamp is None else max(reading, self.timestamp + 1)
        for peer in self.peers:
            ctx.send(peer, Heartbeat(1, self.timestamp))


# -- gossip ----------------------------------------------------------------------------------------


@process(clock=True)
class TellsEachPartnerOnce(RumorMongering):
    """Counts a partner as infected once it has been sent a rumor, and never sends it that again.

    Broken: the message may have been lost. A site that was unreachable while each of the others
    tried it never learns the rumor, although they all keep gossiping.

    Source: ScaleCube pull request 127.
    """

    infected: frozenset[tuple[NodeId, str]] = volatile(frozenset())

    def contact_partners(self, ctx: Context, count: int) -> None:
        """Send random partners the rumors that they have not been sent yet."""
        if self.mode == "pull":
            super().contact_partners(ctx, count)
            return
        for partner in choose_partners(ctx, self.me, self.neighbours or self.members, count):
            rumors = self.mark_infected(partner)
            if self.mode == "push-pull":
                ctx.send(partner, Exchange(rumors, self.cycle))
            elif rumors:
                ctx.send(partner, Push(rumors, self.cycle))
            self.on_rumors_sent(rumors)

    def answer_pull(self, ctx: Context, src: NodeId, heard: tuple[str, ...]) -> None:
        """Leave out the rumors that the requester has been sent before."""
        unsent = self.mark_infected(src)
        sent = tuple(rumor for rumor in self.hot if rumor not in unsent)
        super().answer_pull(ctx, src, (*heard, *sent))

    def mark_infected(self, partner: NodeId) -> tuple[str, ...]:
        """Mark ``partner`` as infected with the rumors to spread, and return the newly marked."""
        rumors = tuple(r for r in self.rumors_to_spread() if (partner, r) not in self.infected)
        self.infected = self.infected | {(partner, rumor) for rumor in rumors}
        return rumors
