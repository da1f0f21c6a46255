"""Operation-based CRDTs (CmRDTs) over causal broadcast.

Claim
  Updates apply locally at once, even during a partition. Replicas that have delivered the same
  operations have the same value, whatever the order of concurrent operations.
Paper
  Shapiro, Preguiça, Baquero, Zawirski, "Conflict-free Replicated Data Types", SSS 2011: op-based
  objects. An operation is prepared where it is made, and takes effect everywhere.
Assumptions
  Exactly-once causal delivery, provided by the inner process ``causal``.
Left out
  Operations that require coordination.
Invariants
  ``data`` is the result of applying the delivered operations to the initial state.
How to run it
  ``Commutative(me="n1", peers=("n2", "n3"), kind="text")`` on three nodes, and ``Insert("hello")``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Literal

from splitbrain.protocols.api import (
    Context,
    NodeId,
    durable,
    inner,
    on_observation,
    on_operation,
    operation,
    process,
)
from splitbrain.protocols.broadcast.causal import CausalBroadcast
from splitbrain.protocols.broadcast.fifo import FifoBroadcast
from splitbrain.protocols.broadcast.observations import Delivered
from splitbrain.protocols.client import fail, ok
from splitbrain.protocols.replication.acknowledged import (
    describe_sum_mismatch,
    select_non_failed_calls,
)
from splitbrain.protocols.replication.convergent import Add, Read
from splitbrain.protocols.replication.text import Text
from splitbrain.protocols.step import inner_context
from splitbrain.protocols.values import Payload

Kind = Literal["counter", "text"]
INITIAL_STATES: Mapping[str, Any] = {"counter": 0, "text": Text()}


@operation
class Insert:
    """Insert ``text`` at index ``at``, or at the end if ``at`` is None or out of range."""

    text: Payload[str]
    at: int | None = None


@operation
class Erase:
    """Delete up to ``count`` characters starting at index ``at``."""

    at: int
    count: int = 1


@process
class Commutative:
    """A replica of an operation-based CRDT: a counter or a text, according to ``kind``."""

    me: NodeId
    peers: tuple[NodeId, ...]
    kind: Kind = "counter"

    data: Any = durable(None)
    added: int = durable(0)  # increments or characters added by this replica's clients
    causal: FifoBroadcast = inner(lambda own: CausalBroadcast(me=own.me, peers=own.peers))

    def on_start(self, ctx: Context) -> None:
        """Initialize the CRDT at first boot."""
        if self.data is None:
            self.data = INITIAL_STATES[self.kind]

    @on_operation(Add)
    def increment_counter(self, ctx: Context, id: int, op: Add) -> None:
        """Broadcast an increment of the counter."""
        if self.kind != "counter" or type(op.item) is not int:
            ctx.reply(id, fail(f"{op.item!r}: Add takes a whole number, for a counter"))
            return
        self.added += op.item
        self.broadcast(ctx, op.item)
        ctx.reply(id, ok())

    @on_operation(Insert, Erase)
    def edit_text(self, ctx: Context, id: int, op: Insert | Erase) -> None:
        """Translate an edit from text indexes to stable character ids, and broadcast it."""
        if self.kind != "text":
            ctx.reply(id, fail(f"a {self.kind} has no letters"))
            return
        if isinstance(op, Insert):
            self.added += len(op.text)
            at = len(self.data.letters) if op.at is None else max(op.at, 0)
            self.broadcast(ctx, self.data.prepare_insert(self.me, at, op.text))
        else:
            self.broadcast(ctx, self.data.prepare_delete(max(op.at, 0), max(op.count, 0)))
        ctx.reply(id, ok())

    @on_operation(Read)
    def read(self, ctx: Context, id: int, op: Read) -> None:
        """Return the local replica's value, which may be stale."""
        ctx.reply(id, ok(self.data.value if self.kind == "text" else self.data))

    def broadcast(self, ctx: Context, operation: Any) -> None:
        """Broadcast an operation. It is delivered locally at once."""
        self.causal.send_to_all(inner_context(self, "causal", ctx), operation)

    @on_observation(Delivered)
    def apply_delivered_operation(self, ctx: Context, delivered: Delivered) -> None:
        """Apply a delivered operation, local or remote, to this replica."""
        ctx.observe(delivered)
        self.data = (
            self.data.apply(delivered.content)
            if self.kind == "text"
            else self.data + delivered.content
        )


def shared_parameters() -> tuple[str, ...]:
    """Return the parameters that must be equal on all nodes."""
    return ("kind",)


def all_is_added(state: Any) -> str | None:
    """Every live replica has the acknowledged increments or characters, counting tombstones.

    Use this predicate with the `finally` check. Updates made at a replica that is down may be
    missing. The model checker keeps no client history, so there the replicas' ``added`` fields give
    the expected total, provided that all replicas are up.
    """
    members = {node: one for node, one in state.items() if isinstance(one, Commutative)}
    if hasattr(state, "operations"):
        calls = select_non_failed_calls(state.operations, members, Add, Insert)
        amounts = [(_amount_added(call.operation), call.required) for call in calls]
    elif all(len(members) == len(one.peers) + 1 for one in members.values()):
        amounts = [(one.added, True) for one in members.values()]
    else:
        return None
    for node, one in members.items():
        if one.data is None:
            return f"{node} has no data, although it has started"
        has = one.data if one.kind == "counter" else len(one.data.letters)
        if expected := describe_sum_mismatch(has, amounts):
            return f"{node} has {has}, where {expected}"
    return None


def _amount_added(op: Add | Insert) -> Any:
    return len(op.text) if isinstance(op, Insert) else op.item
