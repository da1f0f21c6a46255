"""The participant of two-phase commit: it votes, and after a yes waits for the decision.

The two phases come first, then the termination protocol and recovery. Cooperative termination, in
which participants also answer each other, is optional and comes last.
"""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import Context, Map, NodeId, on, on_timer, process, volatile
from splitbrain.protocols.commit.locks import Locks
from splitbrain.protocols.commit.log import Outcome, Prepared
from splitbrain.protocols.commit.messages import (
    Ack,
    Decide,
    Decided,
    InDoubt,
    Inquire,
    Prepare,
    StillInDoubt,
    Vote,
    Voted,
)
from splitbrain.protocols.commit.rules import CommitNode
from splitbrain.protocols.commit.transactions import Pairs, Tx


@process
class Participant(CommitNode):
    """The participant role. Its state is rebuilt from the log on recovery.

    ``prepared`` holds the in-doubt transactions. ``outcomes`` is never pruned, so that a late
    duplicate of a Prepare is not voted on again.
    """

    data: Map[str, Any] = volatile(Map())
    prepared: Map[Tx, Prepared] = volatile(Map())
    outcomes: Map[Tx, bool] = volatile(Map())
    locks: Locks = volatile(Locks())

    # -- phase 1: vote ---------------------------------------------------------------------

    @on(Prepare)
    def receive_prepare(self, ctx: Context, src: NodeId, m: Prepare) -> None:
        """Vote yes if the writes are valid and the locks are free, and no otherwise."""
        # A duplicate Prepare must not change the vote: the coordinator may have counted it.
        if m.tx in self.prepared:
            self.send_vote(
                ctx, src, m.participants, Vote(m.tx, True, m.work.read_set_values(self.data))
            )
            return
        if m.tx in self.outcomes:
            if not self.outcomes[m.tx]:
                self.send_vote(ctx, src, m.participants, Vote(m.tx, False))
            return
        writes = m.work.values_to_write(self.data)
        if writes is None or not self.locks.can_acquire(m.tx, m.work.read, dict(writes)):
            self.vote_no(ctx, src, m)
        else:
            record = Prepared(m.tx, src, m.participants, m.work.read, writes)
            self.vote_yes(ctx, record, m.work.read_set_values(self.data))

    def vote_yes(self, ctx: Context, record: Prepared, found: Pairs) -> None:
        """Prepare and vote yes. From now on the participant cannot decide unilaterally."""
        self.prepared = self.prepared.set(record.tx, record)
        self.acquire_locks(record)
        # A yes promises that this node can commit whatever happens next. The locks keep other
        # transactions from invalidating the writes, and the forced record outlives a crash.
        self.force_prepare_record(ctx, record)
        ctx.observe(Voted(record.tx, True))
        ctx.set_timer(StillInDoubt(record.tx), after=self.inquire_us)
        self.send_vote(ctx, record.coordinator, record.participants, Vote(record.tx, True, found))

    def vote_no(self, ctx: Context, coordinator: NodeId, m: Prepare) -> None:
        """Vote no and abort the transaction without waiting for the coordinator.

        Under presumed abort, the abort record is only buffered (R* §3.1). If a crash erases the
        record, this node may vote yes on a duplicate Prepare. That is safe, because a coordinator
        that received the no vote has already aborted. `force_abort_record` forces the record to
        disk before another node relies on the abort.
        """
        ctx.observe(Voted(m.tx, False))
        if self.must_force_decision_record(False):
            self.log_and_apply_outcome(ctx, m.tx, False)
        else:
            self.apply_outcome(m.tx, False)
            self.buffer_record(ctx, Outcome(m.tx, False))
        self.send_vote(ctx, coordinator, m.participants, Vote(m.tx, False))

    def acquire_locks(self, record: Prepared) -> None:
        """Acquire the transaction's locks, which are held until it commits or aborts."""
        self.locks = self.locks.acquire(record.tx, record.read, dict(record.writes))

    def force_prepare_record(self, ctx: Context, record: Prepared) -> None:
        """Force the prepare record to disk before the yes vote is sent."""
        self.force_record(ctx, record)

    def send_vote(
        self, ctx: Context, coordinator: NodeId, participants: tuple[NodeId, ...], vote: Vote
    ) -> None:
        """Send the vote to the coordinator."""
        self.send_or_handle_locally(ctx, coordinator, vote)

    # -- phase 2: commit or abort ----------------------------------------------------------

    @on(Decide)
    def receive_decide(self, ctx: Context, src: NodeId, m: Decide) -> None:
        """Apply the coordinator's decision, and acknowledge it if the protocol variant requires."""
        if m.tx not in self.outcomes:
            self.log_and_apply_outcome(ctx, m.tx, m.commit)
        if self.decision_needs_ack(m.commit):
            coordinator = m.tx[0]  # not `src`, which may be another participant
            self.send_or_handle_locally(ctx, coordinator, Ack(m.tx))

    def log_and_apply_outcome(self, ctx: Context, tx: Tx, commit: bool) -> None:
        """Commit or abort locally, and log the outcome."""
        if tx in self.prepared:
            ctx.cancel_timer(StillInDoubt(tx))
        self.apply_outcome(tx, commit)
        # Once acknowledged, the decision may be forgotten by the coordinator, so it must be on disk
        # here. The presumed outcome can stay in the buffer: after a crash, an inquiry restores it.
        log = self.force_record if self.must_force_decision_record(commit) else self.buffer_record
        log(ctx, Outcome(tx, commit))
        ctx.observe(Decided(tx, commit))

    def apply_outcome(self, tx: Tx, commit: bool) -> None:
        """Apply or discard the prepared writes, and release the locks."""
        record = self.prepared.get(tx)
        if record is not None:
            self.prepared = self.prepared.delete(tx)
            if commit:
                self.data = self.data.update(record.writes)
        self.locks = self.locks.release(tx)
        self.outcomes = self.outcomes.set(tx, commit)

    # -- termination and recovery ----------------------------------------------------------

    @on_timer(StillInDoubt)
    def on_decision_timeout(self, ctx: Context, t: StillInDoubt) -> None:
        """Ask the coordinator for the outcome of an in-doubt transaction.

        If cooperative termination is enabled, also ask the other participants.
        """
        record = self.prepared.get(t.tx)
        # Asking is all that this node can do. From here, a coordinator that committed and crashed
        # looks the same as one that aborted and crashed, so either guess could violate AC1.
        if record is not None:
            others = [node for node in record.participants if node != self.me]
            for node in dict.fromkeys((record.coordinator, *(others if self.cooperative else ()))):
                self.send_or_handle_locally(ctx, node, Inquire(t.tx))
            if t.tx in self.prepared:  # a node that asks itself has its answer by now
                ctx.set_timer(t, after=self.inquire_us)

    def replay_log_record(self, record: object) -> None:
        """Replay one log record into the participant's state."""
        if isinstance(record, Prepared):
            self.prepared = self.prepared.set(record.tx, record)
        elif isinstance(record, Outcome):
            self.apply_outcome(record.tx, record.commit)

    def resume_in_doubt_transactions(self, ctx: Context) -> None:
        """Reacquire the locks of in-doubt transactions and inquire about their outcomes."""
        # This runs before any new Prepare is handled. A transaction that got these keys first
        # would be overwritten if the in-doubt one turned out to have committed.
        for tx, record in self.prepared.items():
            self.acquire_locks(record)
            ctx.observe(InDoubt(tx))
            ctx.set_timer(StillInDoubt(tx), after=0)

    # -- cooperative termination (Bernstein, Hadzilacos, Goodman 1987, §7.4) ---------------

    def answer_inquiry_as_participant(self, ctx: Context, src: NodeId, tx: Tx) -> None:
        """Send the outcome to an inquiring participant, unless this node is in doubt too.

        If this node has not voted yet, it first aborts the transaction.
        """
        # The coordinator cannot commit without this node's yes. By ruling that vote out, this node
        # makes abort the only possible outcome, and the inquirer may act on it.
        if tx not in self.outcomes and tx not in self.prepared:
            self.abort_unilaterally(ctx, tx)
        if tx in self.outcomes:
            self.force_abort_record(ctx, tx)
            self.send_or_handle_locally(ctx, src, Decide(tx, self.outcomes[tx]))

    def abort_unilaterally(self, ctx: Context, tx: Tx) -> None:
        """Abort a transaction on which this node has not voted yet.

        The abort record is forced to disk, so that the node cannot vote yes after a crash.
        """
        self.apply_outcome(tx, False)
        self.force_record(ctx, Outcome(tx, False))
        ctx.observe(Decided(tx, False))

    def force_abort_record(self, ctx: Context, tx: Tx) -> None:
        """Force the transaction's abort record to disk if the record is still buffered.

        The inquirer aborts on this node's word. If a crash then erased the record, this node could
        vote yes on a duplicate Prepare, and the coordinator could commit.
        """
        no = Outcome(tx, False)
        if no in self.buffered:
            self.force_record(ctx, no)
            ctx.observe(Decided(tx, False))
