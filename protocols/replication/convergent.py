"""State-based CRDTs (CvRDTs), replicated by gossiping full states or deltas.

Claim
  Updates apply locally at once, even during a partition. Once updates stop and replicas can
  communicate, they converge to a state that includes every update.
Paper
  Shapiro, Preguiça, Baquero, Zawirski, "Conflict-free Replicated Data Types", SSS 2011: state-based
  objects. The values: :mod:`splitbrain.protocols.replication.crdts`. With ``send="news"``: Almeida,
  Shoker, Baquero, "Delta state replicated data types", JPDC 111, 2018, algorithm 2.
Assumptions
  Crash-recovery with stable storage. Messages may be lost, delayed, duplicated and reordered.
  With ``send="news"`` no replica forgets what it has acknowledged.
Left out
  Exchanging digests before sending state.
Invariants
  ``data`` only grows, in the order that its ``merge`` defines.
The cost of deltas
  One more item in a set of 1,000 takes 134 bytes with ``send="news"``, and 26,883 with
  ``send="all"``. The price is that peers do not send acknowledged updates again to a replica that
  has lost its disk. A crash loses the buffered deltas, and peers then get the full state.
How to run it
  ``Convergent(me="n1", peers=("n2", "n3"), kind="set")`` on three nodes, and ``Add("milk")``.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import reduce
from typing import Any, Literal

from splitbrain.protocols.api import (
    MS,
    Context,
    Log,
    Map,
    NodeId,
    durable,
    message,
    on,
    on_operation,
    on_timer,
    operation,
    process,
    timer,
    volatile,
)
from splitbrain.protocols.client import fail, ok
from splitbrain.protocols.replication.acknowledged import (
    describe_sum_mismatch,
    select_non_failed_calls,
)
from splitbrain.protocols.replication.crdts import AddWinsSet, Counter, LastWrite, Siblings
from splitbrain.protocols.spec import check_parameter_minimums

MAX_DELTAS = 1000
"""The number of deltas to retain. A peer that is further behind gets the full state."""
Kind = Literal["counter", "set", "last-write", "siblings"]
INITIAL_STATES: Mapping[str, Any] = {
    "counter": Counter(),
    "set": AddWinsSet(),
    "last-write": LastWrite(),
    "siblings": Siblings(),
}


@operation
class Add:
    """Add a string to the set, add an integer to the counter, or write to the register."""

    item: Any = 1


@operation
class Remove:
    """Remove ``item`` from the set."""

    item: Any


@operation
class Read:
    """Read the local replica's value."""


@message
class State:
    """The sender's full CRDT state."""

    data: Any


@message
class News:
    """The sender's merged deltas up to sequence number ``upto``, or its full state."""

    data: Any
    upto: int


@message
class Merged:
    """Acknowledgement of all deltas up to sequence number ``upto``."""

    upto: int


@timer
class SendDue:
    """Timer for the next gossip message."""


@process(clock=True)
class Convergent:
    """A replica of the state-based CRDT ``kind``, which gossips every ``period_us``.

    ``send="all"`` sends the full state. ``send="news"`` sends unacknowledged deltas, or the full
    state if those are no longer buffered.
    """

    me: NodeId
    peers: tuple[NodeId, ...]
    kind: Kind = "counter"
    period_us: int = 500 * MS
    send: Literal["all", "news"] = "all"

    data: Any = durable(None)
    added: int = durable(0)  # to the counter, by clients of this replica
    changes: int = durable(0)  # sequence number of the latest delta
    news: Log[Any] = volatile(Log())  # the delta buffer
    merged_by: Map[NodeId, int] = volatile(Map())  # the last delta that each peer acknowledged

    def on_start(self, ctx: Context) -> None:
        """Initialize the CRDT at first boot, and start gossiping."""
        if self.data is None:
            self.data = INITIAL_STATES[self.kind]
        elif not self.changes and self.data != INITIAL_STATES[self.kind]:
            self.changes = 1  # earlier releases counted changes only in delta mode
        self.news = Log(first=self.changes + 1)
        ctx.set_timer(SendDue(), after=(0, self.period_us))

    @on_operation(Add)
    def increment_or_add_item(self, ctx: Context, id: int, op: Add) -> None:
        """Apply an update locally, without coordination."""
        item: Any = op.item
        wanted: type = {"counter": int, "last-write": object}.get(self.kind, str)
        if not isinstance(op.item, wanted):
            what = "a whole number" if wanted is int else "a text"
            ctx.reply(id, fail(f"{op.item!r}: a {self.kind} takes {what}"))
            return
        if self.kind == "last-write":
            self.merge_into_local_state(self.data.write(self.me, item, ctx.now()))
        elif self.kind == "siblings":
            self.merge_into_local_state(self.data.write_delta(self.me, item))
        else:
            self.merge_into_local_state(self.data.added(self.me, item))
        if self.kind == "counter":
            self.added += item
        ctx.reply(id, ok())

    @on_operation(Remove)
    def remove_item(self, ctx: Context, id: int, op: Remove) -> None:
        """Remove an item from the set. Reply False if this CRDT is not a set."""
        if self.kind == "set":
            self.merge_into_local_state(self.data.removed(op.item))
        ctx.reply(id, ok(self.kind == "set"))

    @on_operation(Read)
    def read(self, ctx: Context, id: int, op: Read) -> None:
        """Return the local replica's value, which may be stale."""
        value = self.data.value
        ctx.reply(id, ok(tuple(sorted(value)) if isinstance(value, frozenset) else value))

    @on_timer(SendDue)
    def gossip_state_or_deltas(self, ctx: Context, t: SendDue) -> None:
        """Send the full state or the pending deltas to a random peer."""
        if self.peers:
            peer = ctx.choose(self.peers)
            if self.send == "all":
                ctx.send(peer, State(self.data))
            elif self.merged_by.get(peer, 0) < self.changes:
                ctx.send(peer, News(self.unacknowledged_deltas(peer), self.changes))
        ctx.set_timer(t, after=self.period_us)

    @on(State)
    def receive_state(self, ctx: Context, src: NodeId, m: State) -> None:
        """Merge a peer's full state."""
        self.merge_into_local_state(m.data)

    def merge_into_local_state(self, change: Any) -> None:
        """Merge a local or remote change into this replica's state.

        In delta mode, a change that adds information is also buffered for sending to peers.
        """
        before, self.data = self.data, self.local_state_merged_with(change)
        if self.data != before:
            self.changes += 1  # in either mode, since a restart may switch to deltas
            if self.send == "news":
                self.news = self.news.append(change)

    def local_state_merged_with(self, other: Any) -> Any:
        """Return the join of the local state and ``other``."""
        return self.data.merge(other)

    # -- delta replication ------------------------------------------------------------------------

    def unacknowledged_deltas(self, peer: NodeId) -> Any:
        """Return the merged deltas that ``peer`` has not acknowledged.

        If some of those deltas were already discarded, return the full state instead.
        """
        first = self.merged_by.get(peer, 0) + 1
        if first < self.news.first:
            return self.data
        return reduce(lambda one, other: one.merge(other), self.news[first:])

    @on(News)
    def receive_deltas(self, ctx: Context, src: NodeId, m: News) -> None:
        """Merge a peer's deltas and acknowledge them."""
        self.merge_into_local_state(m.data)
        ctx.send(src, Merged(m.upto))

    @on(Merged)
    def receive_delta_ack(self, ctx: Context, src: NodeId, m: Merged) -> None:
        """Record a peer's acknowledgement, and discard the deltas that all peers have acknowledged.

        At most the newest `MAX_DELTAS` deltas are kept, even if older deltas are unacknowledged.
        """
        if self.send == "all" or m.upto > self.changes:
            return  # acknowledges deltas that this replica has since lost
        self.merged_by = self.merged_by.set(src, max(m.upto, self.merged_by.get(src, 0)))
        by_all = min(self.merged_by.get(peer, 0) for peer in self.peers)
        self.news = self.news.discard(max(by_all, self.changes - MAX_DELTAS))


def check_parameters(process: Convergent) -> None:
    """Raise ValueError unless the gossip period is positive."""
    check_parameter_minimums(process, period_us=1)


def shared_parameters() -> tuple[str, ...]:
    """Return the parameters that must be equal on all nodes."""
    return ("kind",)


def all_is_counted(state: Any) -> str | None:
    """Every live replica has counted the increments that live replicas acknowledged.

    Use this predicate with the `finally` check. The model checker keeps no client history, so there
    the replicas' ``added`` fields give the expected total. Those fields are exact because the model
    checker injects no disk faults.
    """
    members = {node: one for node, one in state.items() if isinstance(one, Convergent)}
    for other, there in members.items():
        amounts = [(there.added, True)]
        if hasattr(state, "operations"):
            calls = select_non_failed_calls(state.operations, members, Add)
            amounts = [(call.operation.item, call.required) for call in calls if call.node == other]
        for node, one in members.items():
            counted = one.data.up.counts.get(other, 0) - one.data.down.counts.get(other, 0)
            if expected := describe_sum_mismatch(counted, amounts):
                return f"{node} counts {counted} for {other}, where {expected}"
    return None
