"""Chandy-Lamport snapshots: recording a consistent global state of a running system.

The example system is a bank. Money is either at a node or in flight, and a snapshot must account
for all of it.

Claim
  The recorded state is one that the system could have passed through between the start and the end
  of the snapshot. The system never pauses. The cost is one marker per channel, n(n - 1) in a
  complete graph.
Paper
  Chandy, Lamport, "Distributed Snapshots: Determining Global States of Distributed Systems", ACM
  Transactions on Computer Systems 3(1), 1985: the marker-sending and marker-receiving rules.
Assumptions
  No crashes, and FIFO channels (``link: {fifo: true}``) that deliver each message exactly once.
Left out
  The paper's dissemination of recorded states. Each node sends its own directly to the initiator,
  so the network must be fully connected.
Invariants
  A node sends nothing else between recording its balance and sending its markers.
On real processes
  With ``--on grpc``, links are FIFO only if their latency is constant: ``--set link.latency=20ms``.
How to run it
  ``Bank(me="n1", peers=("n2", "n3"))`` on three nodes, and the operation ``Snapshot``. Or run
  ``splitbrain explore chandy-lamport --nodes 3 --calls 2 --set parameters.pay=null --network
  fifo``.
"""

from __future__ import annotations

from typing import Any, ClassVar, NamedTuple

from splitbrain.protocols.api import (
    MS,
    Context,
    Delay,
    Map,
    NodeId,
    durable,
    message,
    observation,
    on,
    on_operation,
    on_timer,
    operation,
    process,
    timer,
    volatile,
)
from splitbrain.protocols.assumptions import assumes
from splitbrain.protocols.client import fail, ok
from splitbrain.protocols.value_class import value_class

__all__ = ["Balance", "Bank", "Marker", "Pay", "PayDue", "Payment", "Recorded", "Snapshot"]


SnapshotId = tuple[NodeId, int]
"""A snapshot id: (initiator, initiator's sequence number)."""


@value_class
class Recording:
    """A node's snapshot in progress.

    ``arrived`` is the in-flight money recorded on all incoming channels, and ``open`` holds the
    peers whose marker has not yet arrived.
    """

    balance: int
    arrived: int
    open: frozenset[NodeId]


@message
class Payment:
    """A transfer of ``amount`` to the receiver."""

    amount: int


@message
class Marker:
    """The marker that separates pre-snapshot from post-snapshot messages on a channel."""

    snapshot: SnapshotId


@message
class Part:
    """A node's recorded balance plus channel state, reported to the snapshot's initiator."""

    snapshot: SnapshotId
    money: int


@timer
class PayDue:
    """Timer for the next random payment."""


@operation
class Balance:
    """Read this node's balance."""


@operation
class Pay:
    """Send money to the node ``to``."""

    to: NodeId
    amount: int


@operation
class Snapshot:
    """Take a global snapshot. Returns the total money in all nodes and channels."""


@observation
class Recorded:
    """The node completed its local snapshot: its balance and the money in flight to it."""

    snapshot: SnapshotId
    balance: int
    arrived: int


@assumes(crashes="none", fifo=True, duplicates=False, loss=False)
@process
class Bank:
    """A bank node with an initial balance of 100.

    Every ``pay_us`` (None: never) it pays a random peer a random amount of up to ``max_amount``.
    """

    me: NodeId
    peers: tuple[NodeId, ...]
    pay_us: Delay | None = (10 * MS, 100 * MS)
    most: int = 20
    __aliases__: ClassVar = {"max_amount": "most"}

    balance: int = durable(100)
    snapshots: int = durable(0)
    """The number of snapshots that this node has initiated."""
    recordings: Map[SnapshotId, Recording] = volatile(Map())
    """The local recordings in progress, by snapshot id."""
    parts: Map[SnapshotId, tuple[int, ...]] = volatile(Map())
    """The amounts reported so far for each snapshot that this node initiated."""
    calls: Map[SnapshotId, int] = volatile(Map())
    """The id of the client operation that is waiting for each snapshot."""

    # -- the bank ---------------------------------------------------------------------------

    def on_start(self, ctx: Context) -> None:
        """Schedule the next random payment."""
        if self.pay_us is not None and self.peers:
            ctx.set_timer(PayDue(), after=self.pay_us)

    @on_timer(PayDue)
    def pay_random_peer(self, ctx: Context, t: PayDue) -> None:
        """Pay a random peer and schedule the next payment."""
        if limit := min(self.most, self.balance):
            self.send_payment(ctx, ctx.choose(self.peers), ctx.choose(range(1, limit + 1)))
        self.on_start(ctx)

    @on_operation(Balance)
    def handle_balance_query(self, ctx: Context, id: int, op: Balance) -> None:
        """Return the local balance, which excludes money in flight."""
        ctx.reply(id, ok(self.balance))

    @on_operation(Pay)
    def handle_pay_request(self, ctx: Context, id: int, op: Pay) -> None:
        """Make the requested payment if the balance covers it."""
        if op.to not in self.peers:  # a snapshot records only the channels between peers
            return ctx.reply(id, fail(f"{op.to} is not a peer of {self.me}"))
        if not 0 < op.amount <= self.balance:
            return ctx.reply(id, fail(f"{self.me} has {self.balance}"))
        self.send_payment(ctx, op.to, op.amount)
        ctx.reply(id, ok(self.balance))

    def send_payment(self, ctx: Context, to: NodeId, amount: int) -> None:
        """Debit ``amount`` and send it to the node ``to``."""
        self.balance -= amount
        ctx.send(to, Payment(amount))

    @on(Payment)
    def receive_payment(self, ctx: Context, src: NodeId, m: Payment) -> None:
        """Credit a payment, and add it to every snapshot that is still recording its channel."""
        self.balance += m.amount
        for snapshot, current in self.recordings.items():
            if src in current.open:
                late = Recording(current.balance, current.arrived + m.amount, current.open)
                self.recordings = self.recordings.set(snapshot, late)

    # -- the snapshot -----------------------------------------------------------------------

    @on_operation(Snapshot)
    def begin_snapshot(self, ctx: Context, id: int, op: Snapshot) -> None:
        """Initiate a snapshot. Snapshots may overlap."""
        self.snapshots += 1
        snapshot = (self.me, self.snapshots)
        self.calls = self.calls.set(snapshot, id)
        self.record_local_state(ctx, snapshot)
        self.report_snapshot_if_complete(ctx, snapshot)

    def record_local_state(self, ctx: Context, snapshot: SnapshotId) -> None:
        """Record the local state and send a marker on every channel (the marker-sending rule)."""
        recording = Recording(self.balance, 0, frozenset(self.peers))
        self.recordings = self.recordings.set(snapshot, recording)
        for peer in self.peers:
            ctx.send(peer, Marker(snapshot))

    @on(Marker)
    def receive_marker(self, ctx: Context, src: NodeId, m: Marker) -> None:
        """Record the local state on the first marker, and stop recording the marker's channel."""
        if m.snapshot not in self.recordings:
            self.record_local_state(ctx, m.snapshot)
        current = self.recordings[m.snapshot]
        closed = Recording(current.balance, current.arrived, current.open - {src})
        self.recordings = self.recordings.set(m.snapshot, closed)
        self.report_snapshot_if_complete(ctx, m.snapshot)

    def report_snapshot_if_complete(self, ctx: Context, snapshot: SnapshotId) -> None:
        """Send this node's recorded state to the snapshot's initiator once it is complete.

        The state is complete when a marker has arrived on every incoming channel.
        """
        current = self.recordings[snapshot]
        if not current.open:
            self.recordings = self.recordings.delete(snapshot)
            ctx.observe(Recorded(snapshot, current.balance, current.arrived))
            part = Part(snapshot, current.balance + current.arrived)
            if snapshot[0] == self.me:
                self.receive_snapshot_report(ctx, self.me, part)
            else:
                ctx.send(snapshot[0], part)

    @on(Part)
    def receive_snapshot_report(self, ctx: Context, src: NodeId, m: Part) -> None:
        """Collect a node's report, and return the total once all nodes have reported."""
        parts = (*self.parts.get(m.snapshot, ()), m.money)
        self.parts = self.parts.set(m.snapshot, parts)
        if len(parts) > len(self.peers) and m.snapshot in self.calls:
            ctx.reply(self.calls[m.snapshot], ok(sum(parts)))
            self.parts, self.calls = self.parts.delete(m.snapshot), self.calls.delete(m.snapshot)


def check_parameters(process: Bank) -> None:
    """Raise ValueError if the payment interval is zero or the maximum payment is negative."""
    if process.pay_us in (0, (0, 0)):
        raise ValueError(
            "pay_us 0 is invalid, expected: above 0, or null for no random payments; this "
            "parameter is the interval between a node's payments"
        )
    if process.pay_us is not None and process.most < 0:
        raise ValueError(
            f"max_amount {process.most} is invalid, expected: at least 0; this parameter is the "
            "largest amount of a random payment"
        )


class _BalanceChange(NamedTuple):
    before: int
    after: int


def answers_match_balances(state: Any) -> str | None:
    """Each successful operation returns what the balances show.

    `Snapshot` returns the money that the nodes started with. `Balance` returns a balance that its
    node had during the call, and `Pay` what remained when the node debited the amount. Use this
    predicate with the `always` check.
    """
    memory = state.memory
    balances = {node: bank.balance for node, bank in state.items()}
    total = memory.setdefault("total", sum(balances.values()))
    previous = memory.get("balances", balances)
    memory["balances"] = {**previous, **balances}

    # The changes of its node's balance during each open call, by the call's index in the history.
    open_calls: dict[int, list[_BalanceChange]] = memory.setdefault("open_calls", {})
    operations = state.operations
    for index in range(memory.get("calls_seen", 0), len(operations)):
        open_calls[index] = []
    memory["calls_seen"] = len(operations)

    for index, changes in list(open_calls.items()):
        record = operations[index]
        if record.node in balances:
            after = balances[record.node]
            changes.append(_BalanceChange(previous.get(record.node, after), after))
        if record.outcome is None:
            continue
        del open_calls[index]
        if record.outcome.kind != "ok":
            continue
        answer = record.outcome.value
        if problem := _describe_wrong_answer(record.call, answer, changes, total):
            return f"{record.node} answered {record.call} with {answer!r}, but {problem}"
    return None


def _describe_wrong_answer(
    call: object, answer: object, changes: list[_BalanceChange], total: int
) -> str | None:
    if isinstance(call, Snapshot) and answer != total:
        return f"the bank has {total}"
    if isinstance(call, Balance) and changes and all(answer not in one for one in changes):
        return f"its balance is {changes[-1].after}"
    if isinstance(call, Pay) and changes:
        remainders = [one.after for one in changes if one.before - one.after == call.amount]
        if not remainders:
            return f"it has not debited {call.amount}"
        if answer not in remainders:
            return f"{remainders[-1]} remained"
    return None
