"""Fully replicated memory with local reads: sequential, causal or PRAM consistency.

Claim
  ``order`` selects the order in which servers apply writes, and so the consistency model for
  clients that stay with one server:

  * total: one global order, set by the first server. Sequentially consistent: Attiya, Welch,
    "Sequential Consistency versus Linearizability", ACM TOCS 12(2), 1994, the algorithm whose reads
    are local. A write completes when its own server applies it.
  * causal: each write after its dependencies. Causal memory: Ahamad, Neiger, Burns, Kohli,
    Hutto, "Causal memory", Distributed Computing 9, 1995. No operation waits.
  * fifo: each server's writes in issue order. PRAM: Lipton, Sandberg, "PRAM: a scalable shared
    memory", Princeton CS-TR-180-88, 1988.
  * none: arrival order.
Paper
  Those above.
Assumptions
  No server crashes, and no message is lost or duplicated; they may be delayed and reordered.
Left out
  Atomic broadcast without a fixed sequencer.
Invariants
  Except with *none*, a server has applied exactly the first ``applied[sender]`` writes of a sender.
How to run it
  ``LocalReads(me="n1", peers=("n2", "n3"), order="causal")`` on three nodes. ``Get`` and ``Put``
  at a node, or traffic of gets and puts with ``attempts: 1``.
"""

from __future__ import annotations

from typing import Any, Literal

from splitbrain.protocols.api import (
    Context,
    Map,
    NodeId,
    message,
    on,
    on_operation,
    process,
    volatile,
)
from splitbrain.protocols.assumptions import assumes
from splitbrain.protocols.client import ok
from splitbrain.protocols.machines import kv
from splitbrain.protocols.replication.acknowledged import ClientCall, select_non_failed_calls
from splitbrain.protocols.replication.register import Asker, RegisterServer, reply_to_client

__all__ = ["LocalReads", "Ordered", "Update"]

Ordering = Literal["total", "causal", "fifo", "none"]


@message
class Ordered:
    """A request to the sequencer (the first server) to order and broadcast a write."""

    asker: Asker
    key: str
    value: Any


@message
class Update:
    """A write that is broadcast to all servers.

    Attributes:
        number: The write's sequence number at the sending server.
        after: The write's causal dependencies, as a count of writes per server.
        at: The server at which the client is waiting for the acknowledgement.
    """

    number: int
    after: Map[NodeId, int]
    at: NodeId
    asker: Asker
    key: str
    value: Any


@assumes(crashes="none", duplicates=False, loss=False)
@process
class LocalReads(RegisterServer):
    """A server that replicates all keys and serves reads locally."""

    peers: tuple[NodeId, ...]
    order: Ordering = "causal"

    values: Map[str, Any] = volatile(Map())
    applied: Map[NodeId, int] = volatile(Map())
    early: tuple[tuple[NodeId, Update], ...] = volatile(())  # updates not yet deliverable

    @on_operation(kv.Get)
    def handle_local_get(self, ctx: Context, id: int, op: kv.Get) -> None:
        """Serve a locally invoked read from this replica."""
        ctx.reply(id, ok(self.values.get(op.key)))

    @on_operation(kv.Put)
    def handle_local_put(self, ctx: Context, id: int, op: kv.Put) -> None:
        """Start a locally invoked write."""
        self.write(ctx, Asker(self.me, id), op.key, op.value)

    def read(self, ctx: Context, asker: Asker, key: str) -> None:
        """Answer a client's read from this replica."""
        reply_to_client(ctx, asker, read=True, value=self.values.get(key))

    def write(self, ctx: Context, asker: Asker, key: str, value: Any) -> None:
        """Broadcast a write, or send it to the sequencer if the order is total."""
        first = min((self.me, *self.peers))
        if self.order == "total" and self.me != first:
            ctx.send(first, Ordered(asker, key, value))
        else:
            self.broadcast_write(ctx, self.me, asker, key, value)

    @on(Ordered)
    def receive_write_as_sequencer(self, ctx: Context, src: NodeId, m: Ordered) -> None:
        """As the sequencer, broadcast a write as the next in the total order."""
        self.broadcast_write(ctx, src, m.asker, m.key, m.value)

    def broadcast_write(self, ctx: Context, at: NodeId, asker: Asker, key: str, value: Any) -> None:
        """Number a write, send it to all peers and apply it locally."""
        number = self.applied.get(self.me, 0) + 1
        update = Update(number, self.applied, at, asker, key, value)
        for peer in self.peers:
            ctx.send(peer, update)
        self.apply_update(ctx, self.me, update)

    @on(Update)
    def receive_update(self, ctx: Context, src: NodeId, m: Update) -> None:
        """Buffer an update, then apply all updates that have become deliverable."""
        self.early = (*self.early, (src, m))
        while ready := [one for one in self.early if self.is_deliverable(*one)]:
            self.early = tuple(one for one in self.early if one != ready[0])
            self.apply_update(ctx, *ready[0])

    def is_deliverable(self, sender: NodeId, m: Update) -> bool:
        """Return whether all updates that must precede ``m`` have been applied."""
        if self.order == "none":
            return True
        if self.order == "causal" and any(
            count > self.applied.get(node, 0) for node, count in m.after.items()
        ):
            return False
        return m.number == self.applied.get(sender, 0) + 1

    def apply_update(self, ctx: Context, sender: NodeId, m: Update) -> None:
        """Apply an update, and acknowledge it if its client is waiting at this server."""
        self.values = self.values.set(m.key, m.value)
        self.applied = self.applied.set(sender, self.applied.get(sender, 0) + 1)
        if m.asker.node == self.me:
            ctx.reply(m.asker.request, ok())
        elif m.at == self.me:
            reply_to_client(ctx, m.asker, read=False)


def shared_parameters() -> tuple[str, ...]:
    """Return the parameters that must be equal on all nodes."""
    return ("order",)


def all_have_the_writes(state: Any) -> str | None:
    """For each key that was written, every replica holds the last write of one of its writers.

    Use this predicate with the `finally` check. The consistency models are safety properties, which
    a store meets even if it never replicates. Replicas may differ, because only the total order
    makes them apply concurrent writes alike.
    """
    writes_by_key: dict[str, list[ClientCall]] = {}
    for write in select_non_failed_calls(state.operations, (), kv.Put):
        writes_by_key.setdefault(write.operation.key, []).append(write)
    for key, writes in writes_by_key.items():
        acknowledged = [write for write in writes if write.acknowledged_us is not None]
        if not acknowledged:
            continue
        last_by_writer = {write.node: write for write in acknowledged}
        # A write without an answer may take effect at any time.
        last = [*last_by_writer.values(), *(one for one in writes if one.acknowledged_us is None)]
        for node, replica in state.items():
            possible = writes if replica.order == "none" else last
            value = replica.values.get(key)
            if all(write.operation.value != value for write in possible):
                missed = acknowledged[-1]
                return (
                    f"{node} ends with {key} = {value!r}, although {missed.node} "
                    f"has written {missed.operation.value!r}"
                )
    return None
