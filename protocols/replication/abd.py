"""ABD: a linearizable register on top of messages, without consensus, while a majority is up.

Claim
  Reads and writes are linearizable. An operation completes if its server can reach a majority. It
  takes two round trips and 4(n-1) messages.
Paper
  Attiya, Bar-Noy, Dolev, "Sharing Memory Robustly in Message-Passing Systems", JACM 42(1), 1995
  (one writer); Lynch, Shvartsman, "Robust Emulation of Shared Memory Using Dynamic
  Quorum-Acknowledged Broadcasts", FTCS 1997 (many writers: a write first asks for the latest tag).
  Messages named as in Stateright's example ``linearizable-register``.
Assumptions
  Crash-recovery with stable storage; messages may be lost, delayed, duplicated and reordered.
Left out
  Retransmission: an operation whose messages are lost blocks its server's queue until it is
  abandoned, with unknown effect, after ``request_timeout_us``. Also one-round reads and
  reconfiguration.
Invariants
  The tag of a register never decreases. No two writes have the same tag: one server runs its
  operations one by one, and its own copy is part of each of its majorities.
How to run it
  ``AbdServer(me="n1", peers=("n2", "n3"))`` on three nodes, and a ``RegisterClient`` or traffic of
  gets and puts with ``attempts: 1``.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import Any, ClassVar

from splitbrain.protocols.api import (
    SECOND,
    Context,
    Map,
    NodeId,
    durable,
    message,
    on,
    on_timer,
    process,
    timer,
    volatile,
)
from splitbrain.protocols.replication.register import Asker, RegisterServer, reply_to_client
from splitbrain.protocols.round_trips import RoundTrips

__all__ = [
    "AbdServer",
    "AckQuery",
    "AckRecord",
    "Copy",
    "GiveUp",
    "OneAtATime",
    "Operation",
    "Query",
    "Record",
    "Tag",
]

Tag = tuple[int, NodeId]
"""A write's timestamp: (sequence number, writer)."""
Copy = tuple[Tag, Any]
"""A tag and the value that it belongs to."""
UNWRITTEN: Copy = ((0, ""), None)


@message
class Query:
    """Phase 1 request for a server's tag and value of ``key``."""

    operation: Asker
    key: str


@message
class AckQuery:
    """Phase 1 response with the server's tag and value."""

    operation: Asker
    copy: Copy


@message
class Record:
    """Phase 2 request to store a tagged value, unless the server has a higher tag."""

    operation: Asker
    key: str
    copy: Copy


@message
class AckRecord:
    """Phase 2 response: the server now stores the requested version or a newer version."""

    operation: Asker


@timer
class GiveUp:
    """The timeout after which the server abandons an operation."""

    operation: Asker


@dataclass(frozen=True, slots=True)
class Operation:
    """A read or write that this server is coordinating.

    It holds the responses to the query phase (phase 1) and the acknowledgements of the store phase
    (phase 2). The acknowledgements are None until phase 2 begins.
    """

    asker: Asker
    key: str
    is_read: bool
    value: Any = None
    copies: Map[NodeId, Copy] = field(default_factory=Map)
    acks: frozenset[NodeId] | None = None


@process
class AbdServer(RegisterServer):
    """An ABD server, which replicates every register and coordinates its clients' operations."""

    peers: tuple[NodeId, ...]
    give_up_us: int | None = 1 * SECOND
    __aliases__: ClassVar = {"request_timeout_us": "give_up_us"}
    __round_trips__: ClassVar = {"give_up_us": RoundTrips(2, "majority")}

    copies: Map[str, Copy] = durable(Map())
    boots: int = durable(0)
    reads: Map[NodeId, tuple[int, int]] = volatile(Map())  # the last one of each client
    repeated: int = volatile(0)
    current: Operation | None = volatile(None)
    called: Asker | None = volatile(None)  # the current operation's id in messages
    queue: tuple[Operation, ...] = volatile(())

    @property
    def majority_size(self) -> int:
        """The number of servers in a majority."""
        return (len(self.peers) + 1) // 2 + 1

    def on_start(self, ctx: Context) -> None:
        """Increment the incarnation number."""
        self.boots += 1

    # -- an operation, at the server that was asked -----------------------------------------

    def write(self, ctx: Context, asker: Asker, key: str, value: Any) -> None:
        """Start a write, which queries a majority for their version tags and uses a higher tag."""
        self.start_or_queue_operation(ctx, Operation(asker, key, False, value))

    def read(self, ctx: Context, asker: Asker, key: str) -> None:
        """Start a read, which queries a majority and writes the latest value back."""
        self.start_or_queue_operation(ctx, Operation(asker, key, True))

    def handle_duplicate_write(self, ctx: Context, asker: Asker) -> None:
        """Acknowledge a retried write if this is the only server.

        With more servers, the original write may not have reached a majority yet.
        """
        if self.majority_size == 1:
            reply_to_client(ctx, asker, read=False)

    def start_or_queue_operation(self, ctx: Context, operation: Operation) -> None:
        """Start an operation, or queue it behind the current one."""
        if self.current is None:
            self.start_query_phase(ctx, operation)
        else:
            self.queue = (*self.queue, operation)

    def start_query_phase(self, ctx: Context, operation: Operation) -> None:
        """Phase 1: query all servers for their tag and value."""
        own = self.copies.get(operation.key, UNWRITTEN)
        self.current = replace(operation, copies=Map({self.me: own}))
        self.called = name = self.operation_id(operation)
        if self.give_up_us is not None:
            ctx.set_timer(GiveUp(name), after=self.give_up_us)
        for peer in self.peers:
            ctx.send(peer, Query(name, operation.key))
        self.try_start_store_phase(ctx)

    def operation_id(self, operation: Operation) -> Asker:
        """Return a unique id for an operation, normally the client's request id.

        A read that may have been attempted before gets a newly generated id, so that responses to
        the earlier attempt do not count for the new attempt.
        """
        asker, last = operation.asker, self.reads.get(operation.asker.node)
        if not operation.is_read:
            return asker
        if self.boots < 2 and (last is None or asker.request_order_key > last):
            self.reads = self.reads.set(asker.node, asker.request_order_key)
            return asker
        self.repeated += 1
        return Asker(self.me, self.repeated, self.boots)

    @on(AckQuery)
    def receive_query_reply(self, ctx: Context, src: NodeId, m: AckQuery) -> None:
        """Record a phase 1 response for the current operation."""
        current = self.current
        if current is None or self.called != m.operation or current.acks is not None:
            return
        self.current = replace(current, copies=current.copies.set(src, m.copy))
        self.try_start_store_phase(ctx)

    def try_start_store_phase(self, ctx: Context) -> None:
        """Start phase 2 once a majority has responded to phase 1.

        A read writes back the latest value found; a write stores its new value.
        """
        current, name = self.current, self.called
        if current is None or name is None or len(current.copies) < self.majority_size:
            return
        tag, value = self.highest_tagged_copy(current)
        if not current.is_read:
            tag, value = (tag[0] + 1, self.me), current.value
        self.store_if_newer(current.key, (tag, value))
        self.current = replace(current, value=value, copies=Map(), acks=frozenset((self.me,)))
        for peer in self.peers:
            ctx.send(peer, Record(name, current.key, (tag, value)))
        self.reply_if_majority_stored(ctx)

    def highest_tagged_copy(self, operation: Operation) -> Copy:
        """Return the phase 1 response with the highest tag."""
        return max(operation.copies.values(), key=lambda copy: copy[0])

    @on(AckRecord)
    def receive_store_ack(self, ctx: Context, src: NodeId, m: AckRecord) -> None:
        """Record a phase 2 acknowledgement for the current operation."""
        current = self.current
        if current is None or self.called != m.operation or current.acks is None:
            return
        self.current = replace(current, acks=current.acks | {src})
        self.reply_if_majority_stored(ctx)

    def reply_if_majority_stored(self, ctx: Context) -> None:
        """Reply to the client once a majority has acknowledged phase 2."""
        current, name = self.current, self.called
        if current is None or name is None or len(current.acks or ()) < self.majority_size:
            return
        if self.give_up_us is not None:
            ctx.cancel_timer(GiveUp(name))
        value = current.value if current.is_read else None
        reply_to_client(ctx, current.asker, read=current.is_read, value=value)
        self.begin_next_operation(ctx)

    @on_timer(GiveUp)
    def abandon_operation(self, ctx: Context, t: GiveUp) -> None:
        """Abandon a timed-out operation, leaving its outcome indeterminate."""
        if self.called == t.operation:
            self.begin_next_operation(ctx)

    def begin_next_operation(self, ctx: Context) -> None:
        """End the current operation and start the oldest queued one."""
        self.current = self.called = None
        if self.queue:
            first, *rest = self.queue
            self.queue = tuple(rest)
            self.start_query_phase(ctx, first)

    # -- the replica ------------------------------------------------------------------------

    def store_if_newer(self, key: str, copy: Copy) -> None:
        """Store ``copy`` if its tag is higher than the stored one."""
        if copy[0] > self.copies.get(key, UNWRITTEN)[0]:
            self.copies = self.copies.set(key, copy)

    @on(Query)
    def receive_query(self, ctx: Context, src: NodeId, m: Query) -> None:
        """Respond with the stored tag and value."""
        ctx.send(src, AckQuery(m.operation, self.copies.get(m.key, UNWRITTEN)))

    @on(Record)
    def receive_store_request(self, ctx: Context, src: NodeId, m: Record) -> None:
        """Store the value if it is newer, and acknowledge in either case."""
        self.store_if_newer(m.key, m.copy)
        ctx.send(src, AckRecord(m.operation))


@process
class OneAtATime(AbdServer):
    """An ABD server that drops requests while it is busy, as Stateright's example does."""

    def write_unless_duplicate(self, ctx: Context, asker: Asker, key: str, value: Any) -> None:
        if self.current is None:  # else the request has not been taken, and may come again
            super().write_unless_duplicate(ctx, asker, key, value)

    def start_or_queue_operation(self, ctx: Context, operation: Operation) -> None:
        if self.current is None:
            self.start_query_phase(ctx, operation)
