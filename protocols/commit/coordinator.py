"""The coordinator of two-phase commit: it collects the votes, decides, and announces the decision.

The two phases come first, then inquiries and recovery. The last section has the rules that depend
on the presumption (see ``rules``).
"""

from __future__ import annotations

from dataclasses import replace

from splitbrain.protocols.api import (
    Context,
    Map,
    NodeId,
    durable,
    on,
    on_operation,
    on_timer,
    process,
    volatile,
)
from splitbrain.protocols.client import fail, ok
from splitbrain.protocols.commit.log import Collecting, Decision, End
from splitbrain.protocols.commit.messages import (
    Ack,
    AcksDue,
    Began,
    Counted,
    Decide,
    Decided,
    Prepare,
    Vote,
    VotesDue,
)
from splitbrain.protocols.commit.rules import CommitNode
from splitbrain.protocols.commit.transactions import Pairs, Transact, Tx, split_by_shard
from splitbrain.protocols.value_class import value_class


@value_class
class Pending:
    """The coordinator's record of an unfinished transaction.

    ``waiting`` holds the participants whose votes or, after the decision, acknowledgements are
    outstanding. ``operation`` is the client operation's id, or None if it was lost in a crash.
    """

    participants: tuple[NodeId, ...]
    waiting: frozenset[NodeId]
    operation: int | None = None
    found: Pairs = ()
    commit: bool | None = None

    def with_response(self, node: NodeId, found: Pairs = ()) -> Pending:
        """Return a copy that records the vote or acknowledgement of ``node``."""
        waiting, found = self.waiting - {node}, (*self.found, *found)
        return Pending(self.participants, waiting, self.operation, found, self.commit)


@process
class Coordinator(CommitNode):
    """The coordinator role, taken by the node at which a client starts a transaction.

    The incarnation number ``boots`` keeps transaction ids unique across crashes.
    """

    boots: int = durable(0)
    begun: int = volatile(0)
    table: Map[Tx, Pending] = volatile(Map())

    # -- phase 1: collect the votes --------------------------------------------------------

    @on_operation(Transact)
    def begin_transaction(self, ctx: Context, id: int, op: Transact) -> None:
        """Send Prepare to every shard that holds a key of the transaction."""
        parts = split_by_shard(op, self.shards or self.members)
        if not parts:
            ctx.reply(id, ok(()))
            return
        self.begun += 1
        tx, names = (self.me, self.boots, self.begun), tuple(node for node, _ in parts)
        self.table = self.table.set(tx, Pending(names, frozenset(names), id))
        ctx.observe(Began(tx, names))
        if self.must_log_participants():  # before any participant can be in doubt
            self.force_record(ctx, Collecting(tx, names))
        ctx.set_timer(VotesDue(tx), after=self.vote_timeout_us)
        for node, work in sorted(parts, key=lambda part: part[0] == self.me):
            # This node comes last: its Prepare is handled at once, and a no vote would send the
            # abort ahead of the other participants' Prepare.
            self.send_or_handle_locally(ctx, node, Prepare(tx, names, work))

    @on(Vote)
    def receive_vote(self, ctx: Context, src: NodeId, m: Vote) -> None:
        """Count a participant's vote. Abort on the first no, or commit once all have voted yes."""
        pending = self.table.get(m.tx)
        if pending is None or pending.commit is not None or src not in pending.waiting:
            return  # a duplicate, or too late: a decision is never reversed (AC2)
        if not m.yes:
            self.decide(ctx, m.tx, False, f"{src} votes no", knows=src)
            return
        ctx.observe(Counted(m.tx, src))
        pending = pending.with_response(src, m.found)
        self.table = self.table.set(m.tx, pending)
        if self.has_all_votes(pending):
            self.on_all_voted_yes(ctx, m.tx)

    def has_all_votes(self, pending: Pending) -> bool:
        """Return whether every participant has voted yes."""
        return not pending.waiting

    def on_all_voted_yes(self, ctx: Context, tx: Tx) -> None:
        """Commit the transaction after a unanimous yes vote."""
        self.decide(ctx, tx, True)

    @on_timer(VotesDue)
    def on_vote_timeout(self, ctx: Context, t: VotesDue) -> None:
        """Abort the transaction if votes are still missing at the timeout."""
        pending = self.table.get(t.tx)
        # Giving up is safe even if the missing votes are yes: no participant commits before the
        # coordinator does. Committing is not, because a silent participant may have aborted.
        if pending is not None and pending.commit is None:
            self.decide(ctx, t.tx, False, "votes are missing")

    # -- phase 2: decide, and announce the decision ----------------------------------------

    def decide(
        self, ctx: Context, tx: Tx, commit: bool, why: str = "", *, knows: NodeId | None = None
    ) -> None:
        """Log the commit or abort decision and send it to the participants.

        The participant ``knows`` is skipped, because it voted no and has already aborted.
        """
        pending = self.table[tx]
        ctx.cancel_timer(VotesDue(tx))
        recipients = tuple(node for node in pending.participants if node != knows)
        # The commit point. The record must be on disk before the client or a participant hears of
        # the commit, because a coordinator that recovers without it aborts the transaction.
        self.log_decision(ctx, Decision(tx, commit, recipients))
        ctx.observe(Decided(tx, commit))
        if pending.operation is not None:
            answer = ok(tuple(sorted(pending.found))) if commit else fail(f"aborted: {why}")
            ctx.reply(pending.operation, answer)
        self.await_acks(ctx, tx, replace(pending, waiting=frozenset(recipients), commit=commit))
        self.send_decision(ctx, Decide(tx, commit), recipients)

    def send_decision(self, ctx: Context, outcome: Decide, nodes: tuple[NodeId, ...]) -> None:
        """Send the decision to ``nodes``."""
        for node in nodes:
            self.send_or_handle_locally(ctx, node, outcome)

    def await_acks(self, ctx: Context, tx: Tx, pending: Pending) -> None:
        """Keep the decision until all participants have acknowledged it.

        If the decision needs no acknowledgements, forget the transaction immediately.
        """
        if pending.waiting and self.must_await_acks(pending):
            self.table = self.table.set(tx, replace(pending, operation=None, found=()))
            ctx.set_timer(AcksDue(tx), after=self.resend_us)
        else:
            self.table = self.table.delete(tx)

    @on_timer(AcksDue)
    def resend_decision(self, ctx: Context, t: AcksDue) -> None:
        """Resend the decision to participants that have not acknowledged it."""
        pending = self.table.get(t.tx)
        if pending is not None and pending.commit is not None:
            ctx.set_timer(t, after=self.resend_us)
            for node in pending.participants:
                if node in pending.waiting:
                    self.send_or_handle_locally(ctx, node, Decide(t.tx, pending.commit))

    @on(Ack)
    def receive_ack(self, ctx: Context, src: NodeId, m: Ack) -> None:
        """Record an ack of the decision, and forget the transaction after the last ack."""
        pending = self.table.get(m.tx)
        if pending is None or pending.commit is None:
            return
        pending = pending.with_response(src)
        if pending.waiting:
            self.table = self.table.set(m.tx, pending)
            return
        ctx.cancel_timer(AcksDue(m.tx))
        self.table = self.table.delete(m.tx)
        # Every participant has the outcome on disk and will not inquire again. The end record need
        # not be forced: if a crash loses it, recovery only sends the decision once more.
        self.buffer_record(ctx, End(m.tx))

    # -- inquiries and recovery ------------------------------------------------------------

    def answer_inquiry_as_coordinator(self, ctx: Context, src: NodeId, tx: Tx) -> None:
        """Answer a participant's inquiry with the transaction's decision.

        If the transaction has been forgotten, answer with the presumed outcome.
        """
        pending = self.table.get(tx)
        if pending is None:
            # The presumption is right for anyone still in doubt. The opposite decision stays in
            # the table until all have acknowledged it, and recovery puts it back there.
            self.send_or_handle_locally(ctx, src, Decide(tx, self.presumes_commit()))
        elif pending.commit is not None:
            self.send_or_handle_locally(ctx, src, Decide(tx, pending.commit))

    def replay_coordinator_record(self, record: object) -> None:
        """Replay one log record into the coordinator's transaction table."""
        if isinstance(record, Collecting):
            # Abort unless a decision record follows: without one, no commit was ever announced.
            waiting = frozenset(record.participants)
            self.table = self.table.set(
                record.tx, Pending(record.participants, waiting, commit=False)
            )
        elif isinstance(record, Decision):
            recipients = record.participants
            pending = Pending(recipients, frozenset(recipients), commit=record.commit)
            if pending.waiting and self.must_await_acks(pending):
                self.table = self.table.set(record.tx, pending)
            elif record.tx in self.table:
                self.table = self.table.delete(record.tx)
        elif isinstance(record, End) and record.tx in self.table:
            self.table = self.table.delete(record.tx)

    def resume_as_coordinator(self, ctx: Context) -> None:
        """Resume every unfinished transaction after recovery."""
        for tx, pending in self.table.items():
            self.resume_transaction(ctx, tx, pending)

    def resume_transaction(self, ctx: Context, tx: Tx, pending: Pending) -> None:
        """Schedule retransmission of a recovered transaction's decision."""
        ctx.observe(Decided(tx, bool(pending.commit)))
        ctx.set_timer(AcksDue(tx), after=0)

    # -- what each presumption logs and retains --------------------------------------------

    def must_log_participants(self) -> bool:
        """Return whether the participant list must be forced to the log before sending Prepare."""
        # Otherwise a crash during the vote would leave no trace of the transaction, and an inquiry
        # would be answered with commit although some participant may have voted no.
        return self.presume == "commit"

    def log_decision(self, ctx: Context, record: Decision) -> None:
        """Write the coordinator's commit or abort decision to its log.

        A commit record is always forced to disk before the decision is sent. An abort record is
        forced under presumed nothing and omitted under presumed abort. Under presumed commit it is
        only buffered, because recovery aborts any logged transaction that has no decision record.
        """
        if record.commit or self.presume == "nothing":
            self.force_record(ctx, record)
        elif self.presume == "commit":
            self.buffer_record(ctx, record)

    def must_await_acks(self, pending: Pending) -> bool:
        """Return whether the decision must be kept until the participants acknowledge it."""
        return self.decision_needs_ack(bool(pending.commit))
