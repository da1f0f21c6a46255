"""Dynamo: a leaderless replicated key-value store that can stay available in a partition.

Claim
  Each key has N replicas; a get waits for R and a put for W. With strict quorums and R + W > N,
  each key is a linearizable register, and requests without a quorum are rejected. With sloppy
  quorums, fallback nodes replace unresponsive replicas: both sides of a partition stay available,
  reads may be stale, and concurrent puts are kept as siblings. Replicas eventually converge.
Paper
  DeCandia, Hastorun, Jampani et al., "Dynamo: Amazon's Highly Available Key-value Store", SOSP
  2007, section 4. Strict reads write back, and puts read the latest version first, as in
  :mod:`splitbrain.protocols.replication.abd`.
Assumptions
  Crash-recovery with stable storage; messages may be lost, delayed, duplicated and reordered.
  Outages and clock skew are shorter than the tombstone retention time.
Differences
  Any node can coordinate. Clients send no context: a put supersedes the versions that its
  coordinator reads from R nodes. A get returns the latest sibling, and the coordinator emits
  :class:`SiblingsRead`.
Left out
  Membership changes, a failure detector (timeouts are per operation), retransmission.
Invariants
  A node's versions of a key only advance, until a tombstone is collected. Version ids are unique.
How to run it
  ``splitbrain run cap-partition``, also with ``--set parameters.quorum=sloppy``.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import Any, ClassVar, Literal

from splitbrain.protocols.api import (
    MS,
    Context,
    Map,
    NodeId,
    durable,
    on,
    on_timer,
    process,
    volatile,
)
from splitbrain.protocols.client import fail, info
from splitbrain.protocols.clients.messages import NO_QUORUM, Request, Response
from splitbrain.protocols.differences import describe_difference
from splitbrain.protocols.machines import kv
from splitbrain.protocols.replication.dynamo_copies import (
    NO_VERSIONS,
    DynamoCopies,
    preference_list,
)
from splitbrain.protocols.replication.dynamo_messages import (
    Found,
    GetVersions,
    GiveUp,
    OperationId,
    PutVersions,
    SiblingsRead,
    SilenceDue,
    Stored,
)
from splitbrain.protocols.replication.register import Asker, RegisterServer, reply_to_client
from splitbrain.protocols.replication.versions import Versions
from splitbrain.protocols.round_trips import RoundTrips
from splitbrain.protocols.spec import check_parameter_minimums

__all__ = ["Dynamo", "Operation"]

MAX_DEPTH = 24
"""The maximum depth of a Merkle tree, all of whose 2^depth leaves are held in memory."""


@dataclass(frozen=True, slots=True)
class Operation:
    """The coordinator's state for a get or put in progress.

    Attributes:
        places: Maps each of the N replicas to the node now acting for it, itself or a fallback.
        asked: Maps every node contacted so far to the replica that it acts for.
        chosen: The versions to write or write back, set once R nodes have responded.
        stored: The nodes known to store ``chosen``.
    """

    asker: Asker
    key: str
    is_read: bool
    value: Any
    places: Map[NodeId, NodeId]
    asked: Map[NodeId, NodeId]
    found: Map[NodeId, Versions] = field(default_factory=Map)
    chosen: Versions | None = None
    stored: frozenset[NodeId] = frozenset()
    answered: bool = False

    def unresponsive_replicas(self) -> list[NodeId]:
        """Return the replicas for which neither the replica nor its fallback has responded."""
        heard = self.stored if self.chosen is not None else self.found
        return [owner for owner, node in self.places.items() if not {owner, node} & {*heard}]


@process(clock=True)
class Dynamo(RegisterServer, DynamoCopies):
    """A Dynamo node, which stores replicas and coordinates its clients' requests.

    ``r`` and ``w`` are the read and write quorum sizes. With sloppy quorums, fallback nodes are
    contacted after ``fallback_timeout_us`` without a response. The coordinator gives up on a
    request after ``request_timeout_us``. With ``read_repair``, a read updates the stale replicas
    that it finds; with strict quorums, it does so before it responds.
    """

    r: int = 2
    w: int = 2
    quorum: Literal["strict", "sloppy"] = "strict"
    read_repair: bool = True
    silence_us: int = 50 * MS
    give_up_us: int = 250 * MS
    __aliases__: ClassVar = {
        "fallback_timeout_us": "silence_us",
        "request_timeout_us": "give_up_us",
    }
    __round_trips__: ClassVar = {
        "give_up_us": RoundTrips(1, "majority"),
        "silence_us": RoundTrips(
            1, "majority", lambda self: self.silence_us if self.quorum == "sloppy" else None
        ),
    }

    boots: int = durable(0)
    latest_us: int = durable(0)
    """The timestamp of the latest version that this node created."""
    operations: Map[OperationId, Operation] = volatile(Map())
    begun: int = volatile(0)

    def on_start(self, ctx: Context) -> None:
        """Validate the parameters, start a new incarnation and schedule background repair."""
        check_parameters(self)
        self.boots += 1
        self.start_background_timers(ctx)

    # -- get() and put(), §4.5 ------------------------------------------------------------

    def receive_request(self, ctx: Context, src: NodeId, m: Request) -> None:
        """Handle a client request, treating a delete as a put of a tombstone."""
        if isinstance(m.command, kv.Delete):
            self.write_unless_duplicate(ctx, Asker(src, m.sequence, m.session), m.command.key, None)
        else:
            super().receive_request(ctx, src, m)

    def read(self, ctx: Context, asker: Asker, key: str) -> None:
        """Start coordinating a get."""
        self.start_version_query(ctx, asker, key, is_read=True)

    def write(self, ctx: Context, asker: Asker, key: str, value: Any) -> None:
        """Start coordinating a put."""
        self.start_version_query(ctx, asker, key, is_read=False, value=value)

    def start_version_query(
        self, ctx: Context, asker: Asker, key: str, *, is_read: bool, value: Any = None
    ) -> None:
        """Ask the first N nodes of the preference list for all versions that they have."""
        owners = self.replicas_of_key(key)
        self.begun += 1
        name = (self.boots, self.begun)
        places = Map((node, node) for node in owners)
        operation = Operation(asker, key, is_read, value, places, asked=places)
        self.operations = self.operations.set(name, operation)
        ctx.set_timer(GiveUp(name), after=self.give_up_us)
        if self.quorum == "sloppy":
            ctx.set_timer(SilenceDue(name), after=self.silence_us)
        for node in owners:
            ctx.send(node, GetVersions(name, key))

    @on(Found)
    def receive_versions_reply(self, ctx: Context, src: NodeId, m: Found) -> None:
        """Record the versions of a key that a node returned, and proceed once R nodes have replied.

        Nodes that reply after the read quorum is reached get read repair if they are stale.
        """
        operation = self.operations.get(m.operation)
        if operation is None:
            return
        if operation.chosen is None:
            operation = replace(operation, found=operation.found.set(src, m.versions))
            if len(operation.found) >= self.r:
                operation = self.reconcile_versions(ctx, m.operation, operation)
        elif operation.is_read:
            operation = self.send_read_repair(ctx, m.operation, operation, src, m.versions)
        self.reply_if_quorum(ctx, m.operation, operation)

    def reconcile_versions(
        self, ctx: Context, name: OperationId, operation: Operation
    ) -> Operation:
        """Merge the versions that the read quorum returned.

        A get then repairs stale replicas; a put writes a new version that supersedes the merged
        versions.
        """
        versions = NO_VERSIONS
        for found in operation.found.values():
            versions = versions.merge(found)
        if operation.is_read:
            if len(versions.siblings) > 1:
                ctx.observe(SiblingsRead(operation.key, len(versions.siblings)))
            operation = replace(operation, chosen=versions)
            for node, found in operation.found.items():
                operation = self.send_read_repair(ctx, name, operation, node, found)
            return operation
        chosen = versions.write(self.me, self.next_timestamp(ctx, versions), operation.value)
        for node, owner in operation.asked.items():  # a replaced node may only have been slow
            self.send_versions(ctx, name, operation.key, chosen, owner, node)
        return replace(operation, chosen=chosen)

    def next_timestamp(self, ctx: Context, known: Versions) -> int:
        """Return a new version's timestamp: the local time, raised above all known timestamps."""
        known_us = max(known.merged_version_vector.values(), default=0)
        self.latest_us = max(ctx.now(), known_us + 1, self.latest_us + 1)
        return self.latest_us

    def send_versions(
        self,
        ctx: Context,
        name: OperationId,
        key: str,
        versions: Versions,
        owner: NodeId,
        node: NodeId,
    ) -> None:
        """Write the versions to a replica, or to a fallback node (hinted handoff)."""
        hint = None if node == owner else owner
        ctx.send(node, PutVersions(name, key, versions, hint))

    def send_read_repair(
        self,
        ctx: Context,
        name: OperationId,
        operation: Operation,
        node: NodeId,
        found: Versions,
    ) -> Operation:
        """Send the merged versions to a node whose response differed (read repair, §5)."""
        if found == operation.chosen:
            return replace(operation, stored=operation.stored | {node})
        if self.read_repair and operation.chosen is not None:
            owner = operation.asked[node]
            self.send_versions(ctx, name, operation.key, operation.chosen, owner, node)
        return operation

    @on(Stored)
    def receive_write_ack(self, ctx: Context, src: NodeId, m: Stored) -> None:
        """Record a node's acknowledgement of a write."""
        operation = self.operations.get(m.operation)
        if operation is not None:
            stored = operation.stored | {src}
            self.reply_if_quorum(ctx, m.operation, replace(operation, stored=stored))

    def reply_if_quorum(self, ctx: Context, name: OperationId, operation: Operation) -> None:
        """Reply to the client once the operation has its quorum.

        Discard the operation's state once all N replicas have acknowledged it.
        """
        if not operation.answered and self.has_quorum(operation):
            value = operation.chosen.value if operation.chosen and operation.is_read else None
            reply_to_client(ctx, operation.asker, read=operation.is_read, value=value)
            operation = replace(operation, answered=True)
        if operation.answered and not operation.unresponsive_replicas():
            self.end_operation(ctx, name)
        else:
            self.operations = self.operations.set(name, operation)

    def has_quorum(self, operation: Operation) -> bool:
        """Return whether the coordinator may reply to the client.

        Every operation needs its read quorum. A put also needs W write acknowledgements, as does a
        get with strict quorums and read repair.
        """
        if operation.chosen is None:
            return False
        at_once = operation.is_read and (self.quorum == "sloppy" or not self.read_repair)
        return at_once or len(operation.stored) >= self.w

    def end_operation(self, ctx: Context, name: OperationId) -> None:
        """Discard an operation's state and cancel its timers."""
        self.operations = self.operations.delete(name)
        ctx.cancel_timer(GiveUp(name))
        ctx.cancel_timer(SilenceDue(name))

    # -- sloppy quorums, §4.6 -------------------------------------------------------------

    @on_timer(SilenceDue)
    def retry_on_fallback_nodes(self, ctx: Context, t: SilenceDue) -> None:
        """Replace unresponsive replicas with the next nodes of the preference list."""
        operation = self.operations.get(t.operation)
        if operation is None or (operation.is_read and operation.answered):
            return
        order = preference_list(self.members, operation.key)
        spare = [node for node in order if node not in operation.asked]
        for owner, node in zip(operation.unresponsive_replicas(), spare, strict=False):
            asked, places = operation.asked.set(node, owner), operation.places.set(owner, node)
            operation = replace(operation, asked=asked, places=places)
            if operation.chosen is None:
                ctx.send(node, GetVersions(t.operation, operation.key))
            else:
                self.send_versions(ctx, t.operation, operation.key, operation.chosen, owner, node)
        self.operations = self.operations.set(t.operation, operation)
        ctx.set_timer(t, after=self.silence_us)

    @on_timer(GiveUp)
    def on_operation_timeout(self, ctx: Context, t: GiveUp) -> None:
        """End an operation that has timed out.

        The outcome is indeterminate for a put that a replica may have stored, and a failure
        otherwise.
        """
        operation = self.operations.get(t.operation)
        if operation is None:
            return
        if not operation.answered and operation.asker.session:
            unknown = not operation.is_read and operation.chosen is not None
            outcome = info(NO_QUORUM) if unknown else fail(NO_QUORUM)
            asker = operation.asker
            ctx.send(asker.node, Response(asker.session, asker.request, outcome))
        self.end_operation(ctx, t.operation)


def check_parameters(node: Dynamo) -> None:
    """Raise ValueError for quorum sizes, timer periods or a Merkle tree depth out of range."""
    check_parameter_minimums(node, hand_off_us=1, compare_us=1)
    if node.quorum == "sloppy":
        check_parameter_minimums(node, silence_us=1)
    if not 0 <= node.depth <= MAX_DEPTH:
        raise ValueError(
            f"depth={node.depth} is invalid, expected: from 0 to {MAX_DEPTH}; it is the depth of "
            "the Merkle trees that replicas compare"
        )
    if not 1 <= node.n <= len(node.members):
        raise ValueError(
            f"n={node.n} is invalid, expected: from 1 to {len(node.members)} nodes, because the "
            "replication factor n cannot exceed the cluster size"
        )
    for name, many in (("r", node.r), ("w", node.w)):
        if not 1 <= many <= node.n:
            raise ValueError(
                f"{name}={many} is invalid, expected: from 1 to n={node.n}, because a read or "
                "write quorum is a subset of a key's n replicas"
            )


def shared_parameters() -> tuple[str, ...]:
    """Return the parameters that must be equal on all nodes."""
    return ("n", "depth")


def reconfigurable_parameters() -> tuple[str, ...]:
    """Return the shared parameters that a restart may change: no stored format depends on them."""
    return ("n", "depth")


def replicas_agree(state: Any) -> str | None:
    """Each key is stored only on its replicas, and all live replicas of a key agree.

    Use this predicate with the `finally` check, which tests the last state of a run.
    """
    up = {node: one for node, one in state.items() if isinstance(one, Dynamo)}
    for node, one in up.items():
        for key, held in one.copies.items():
            if node not in one.replicas_of_key(key):
                return f"{node} holds {key} but is not one of its replicas"
            for other in one.replicas_of_key(key):
                there = up[other].copies.get(key, NO_VERSIONS) if other in up else held
                if there != held and not (held.death is not None and there == NO_VERSIONS):
                    path = f"copies[{key}]"
                    if held.value == there.value:  # only their versions differ
                        return describe_difference(path, node, held, other, there)
                    return describe_difference(
                        f"{path}.value", node, held.value, other, there.value
                    )
    return None
