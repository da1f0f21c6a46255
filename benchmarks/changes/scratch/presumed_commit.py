"""Two-phase commit with presumed commit, over a sharded store with no-wait locks.

Mohan, Lindsay and Obermarck, "Transaction Management in the R* Distributed Database Management
System", ACM TODS 11(4), 1986.

A coordinator forgets a transaction as soon as it commits, and answers "commit" about any that it
does not know. It must therefore record a transaction before it asks for votes, and remember an
abort until all participants have acknowledged it. There is no read-only optimization. The seeded
bugs at the end are model-labelled.
"""

from typing import Any
from zlib import crc32

import splitbrain as sb
from splitbrain.protocols.commit.transactions import Transact

Tx = tuple[sb.NodeId, int]  # the coordinator, and its count of transactions
Items = tuple[tuple[str, Any], ...]


@sb.message
class Prepare:
    """Asks for a vote on the receiver's part of `operation`."""

    tx: Tx
    operation: Transact


@sb.message
class Vote:
    """A participant's vote, with the values that it has read."""

    tx: Tx
    yes: bool
    reads: Items = ()


@sb.message
class Commit:
    """Announces a commit. It is not acknowledged."""

    tx: Tx


@sb.message
class Abort:
    """Announces an abort. It is repeated until it is acknowledged."""

    tx: Tx


@sb.message
class AbortAck:
    """The sender will never be in doubt about `tx` again."""

    tx: Tx


@sb.message
class Inquire:
    """Asks the coordinator for its decision."""

    tx: Tx


@sb.message
class Prepared:
    """A participant's prepare record."""

    locks: frozenset[str]
    writes: Items


@sb.timer
class AbortDue:
    """The coordinator should abort `tx`, or announce its abort again."""

    tx: Tx


@sb.timer
class InquiryDue:
    """A participant has waited too long for the decision."""

    tx: Tx


@sb.observation
class Began:
    """The coordinator asks for votes."""

    tx: Tx
    participants: frozenset[sb.NodeId]


@sb.observation
class Voted:
    """A participant votes."""

    tx: Tx
    yes: bool


@sb.observation
class Counted:
    """The coordinator receives a vote."""

    tx: Tx
    participant: sb.NodeId


@sb.observation
class Decided:
    """A node makes or learns the decision."""

    tx: Tx
    commit: bool


@sb.contract(emits=("Began", "Voted", "Counted", "Decided"), may_block="coordinator-down")
@sb.process
class PresumedCommit:
    """A shard, and the coordinator of the transactions that are invoked at it."""

    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    vote_timeout_us: int = 500 * sb.MS
    retry_us: int = 250 * sb.MS

    count: int = sb.durable(0)
    # For each transaction that has not committed, the participants that may be in doubt.
    collecting: sb.Map[Tx, frozenset[sb.NodeId]] = sb.durable(sb.Map())
    # For each undecided transaction, the id of its operation and the yes votes so far.
    undecided: sb.Map[Tx, tuple[int, sb.Map[sb.NodeId, Items]]] = sb.volatile(sb.Map())

    store: sb.Map[str, Any] = sb.durable(sb.Map())
    prepared: sb.Map[Tx, Prepared] = sb.durable(sb.Map())
    outcomes: sb.Map[Tx, bool] = sb.durable(sb.Map())

    def on_start(self, ctx: sb.Context) -> None:
        for tx in self.collecting:
            ctx.observe(Decided(tx, commit=False))
            self.abort(ctx, AbortDue(tx))
        self.resume_inquiries(ctx)

    def shard(self, key: str) -> sb.NodeId:
        """Return the node that a key such as ``n2/x`` names, or else one chosen by its hash."""
        prefix = key.partition("/")[0]
        if prefix in self.members:
            return prefix
        return self.members[crc32(key.encode()) % len(self.members)]

    # Coordinator

    @sb.on_operation(Transact)
    def begin(self, ctx: sb.Context, id: int, op: Transact) -> None:
        participants = frozenset(self.shard(key) for key in (*op.read, *op.write, *op.add))
        if not participants:
            ctx.reply(id, sb.ok(()))
            return
        self.count += 1
        tx = (self.me, self.count)
        self.collecting = self.collecting.set(tx, participants)
        self.undecided = self.undecided.set(tx, (id, sb.Map()))
        ctx.observe(Began(tx, participants))
        for node in sb.in_order(participants):
            ctx.send(node, Prepare(tx, op))
        ctx.set_timer(AbortDue(tx), after=self.vote_timeout_us)

    @sb.on(Vote)
    def receive_vote(self, ctx: sb.Context, src: sb.NodeId, m: Vote) -> None:
        if m.tx not in self.undecided:
            return
        ctx.observe(Counted(m.tx, src))
        if not m.yes:
            self.abort(ctx, AbortDue(m.tx))
            return
        id, votes = self.undecided[m.tx]
        votes = votes.set(src, m.reads)
        if len(votes) < len(self.collecting[m.tx]):
            self.undecided = self.undecided.set(m.tx, (id, votes))
            return
        # Deleting the collecting record is the forced write that commits.
        self.collecting, self.undecided = self.collecting.delete(m.tx), self.undecided.delete(m.tx)
        ctx.cancel_timer(AbortDue(m.tx))
        ctx.observe(Decided(m.tx, commit=True))
        for node in votes:
            ctx.send(node, Commit(m.tx))
        ctx.reply(id, sb.ok(tuple(sorted(item for reads in votes.values() for item in reads))))

    @sb.on_timer(AbortDue)
    def abort(self, ctx: sb.Context, timer: AbortDue) -> None:
        tx = timer.tx
        if tx in self.undecided:
            id, _ = self.undecided[tx]
            self.undecided = self.undecided.delete(tx)
            ctx.observe(Decided(tx, commit=False))
            ctx.reply(id, sb.fail("aborted"))
        for node in sb.in_order(self.collecting[tx]):
            ctx.send(node, Abort(tx))
        ctx.set_timer(timer, after=self.retry_us)

    @sb.on(AbortAck)
    def receive_ack(self, ctx: sb.Context, src: sb.NodeId, m: AbortAck) -> None:
        if m.tx not in self.collecting:
            return
        if remaining := self.collecting[m.tx] - {src}:
            self.collecting = self.collecting.set(m.tx, remaining)
        else:
            self.collecting = self.collecting.delete(m.tx)
            ctx.cancel_timer(AbortDue(m.tx))

    @sb.on(Inquire)
    def receive_inquiry(self, ctx: sb.Context, src: sb.NodeId, m: Inquire) -> None:
        if m.tx not in self.undecided:
            ctx.send(src, Abort(m.tx) if m.tx in self.collecting else Commit(m.tx))

    # Participant

    @sb.on(Prepare)
    def receive_prepare(self, ctx: sb.Context, src: sb.NodeId, m: Prepare) -> None:
        if m.tx in self.prepared or m.tx in self.outcomes:
            return
        record = self.plan(m.operation)
        ctx.observe(Voted(m.tx, yes=record is not None))
        if record is None:
            self.finish(ctx, m.tx, commit=False)
            ctx.send(src, Vote(m.tx, yes=False))
            return
        self.prepared = self.prepared.set(m.tx, record)
        reads = tuple((k, self.store.get(k)) for k in sorted(record.locks) if k in m.operation.read)
        ctx.send(src, Vote(m.tx, yes=True, reads=reads))
        ctx.set_timer(InquiryDue(m.tx), after=self.retry_us)

    def plan(self, op: Transact) -> Prepared | None:
        """Compute this shard's part, or None if a key is locked or a sum would be negative."""
        keys = frozenset(k for k in (*op.read, *op.write, *op.add) if self.shard(k) == self.me)
        if any(keys & other.locks for other in self.prepared.values()):
            return None
        writes = {key: value for key, value in op.write.items() if key in keys}
        for key in sorted(keys.intersection(op.add)):
            value = writes.get(key, self.store.get(key, 0))
            if not isinstance(value, int | float) or value + op.add[key] < 0:
                return None
            writes[key] = value + op.add[key]
        return Prepared(keys, tuple(writes.items()))

    def resume_inquiries(self, ctx: sb.Context) -> None:
        for tx in self.prepared:
            self.inquire(ctx, InquiryDue(tx))

    @sb.on_timer(InquiryDue)
    def inquire(self, ctx: sb.Context, timer: InquiryDue) -> None:
        coordinator, _ = timer.tx
        ctx.send(coordinator, Inquire(timer.tx))
        ctx.set_timer(timer, after=self.retry_us)

    @sb.on(Commit)
    def receive_commit(self, ctx: sb.Context, src: sb.NodeId, m: Commit) -> None:
        # A late inquiry about a forgotten abort is answered with Commit too, but by then we have
        # acknowledged the abort, and are no longer prepared.
        if m.tx in self.prepared:
            self.store = self.store.update(self.prepared[m.tx].writes)
            self.finish(ctx, m.tx, commit=True)

    @sb.on(Abort)
    def receive_abort(self, ctx: sb.Context, src: sb.NodeId, m: Abort) -> None:
        if m.tx in self.prepared:
            self.finish(ctx, m.tx, commit=False)
        elif m.tx not in self.outcomes:
            self.abort_unprepared(ctx, m.tx)
        ctx.send(src, AbortAck(m.tx))

    def abort_unprepared(self, ctx: sb.Context, tx: Tx) -> None:
        # The Prepare may still arrive, when the coordinator has already forgotten the abort.
        self.finish(ctx, tx, commit=False)

    def finish(self, ctx: sb.Context, tx: Tx, commit: bool) -> None:
        if tx in self.prepared:
            self.prepared = self.prepared.delete(tx)
            ctx.cancel_timer(InquiryDue(tx))
        self.outcomes = self.outcomes.set(tx, commit)
        ctx.observe(Decided(tx, commit))


@sb.process
class UnforcedCollecting(PresumedCommit):
    """Bug: the coordinator does not force its collecting record, as under presumed abort."""

    collecting: sb.Map[Tx, frozenset[sb.NodeId]] = sb.volatile(sb.Map())


class ForgetsEarlyAbort(PresumedCommit):
    """Bug: acknowledges the abort of an unknown transaction without recording it."""

    def abort_unprepared(self, ctx: sb.Context, tx: Tx) -> None:
        pass


class NoInquiryAfterRestart(PresumedCommit):
    """Bug: a participant that restarts in doubt waits for the coordinator to call."""

    def resume_inquiries(self, ctx: sb.Context) -> None:
        pass
