"""Byzantine faults by twins: two copies of a process that share one node identity.

Source: Bano, Sonnino, Chursin, Perelman, Li, Ching, Malkhi, "Twins: BFT Systems Made Robust",
OPODIS 2021. Each copy follows the protocol, but the peers are divided between them. Together they
act as a Byzantine node: they equivocate, vote twice and forget their state.

The second copy of n1 is ``n1.twin`` in the trace and n1 to its peers. A message to n1 goes to
whichever copies its sender is assigned to.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from splitbrain.protocols.step import durable_state, recovered
from splitbrain.protocols.values import NodeId
from splitbrain.sim.cluster.clocks import NodeClock
from splitbrain.sim.cluster.context import DirectContext
from splitbrain.sim.cluster.disk import Disk
from splitbrain.sim.cluster.instrumented_step import InstrumentedContext
from splitbrain.sim.cluster.network_rules import Envelope, Rule
from splitbrain.sim.cluster.node import Node
from splitbrain.sim.cluster.state_diff import compute_delta, has_changed

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster

SUFFIX = ".twin"
"""Appended to a node id to name its twin."""
_Copy = tuple[NodeId, bool]
"""A node's id, and whether its twin is meant. A plain tuple, since each message builds some."""


@dataclass(eq=False)
class TwinRouting(Rule):
    """Specifies which peers talk to which of the two copies of the Byzantine ``node``.

    Peers in ``second`` reach the second copy, peers in ``both`` reach both copies, and all others
    reach the first copy.

    This object is installed as a network rule, but never drops or delays a message. ``touched``
    counts messages to and from the twin.
    """

    node: NodeId
    second: frozenset[NodeId]
    both: frozenset[NodeId]
    reason: str = "twin"


class Twins:
    """Manages a cluster's twins. ``copies`` maps a node id to that node's second copy."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.copies: dict[NodeId, Node] = {}
        self._sides: dict[NodeId, list[TwinRouting]] = {}  # the last one is in force

    def find_twin_by_id(self, name: NodeId) -> Node | None:
        """Look up a twin by its own name, such as ``n1.twin``."""
        return next((twin for twin in self.copies.values() if twin.id == name), None)

    def begin_twin_fault(self, sides: TwinRouting, cause: int = -1) -> None:
        """Start a twin fault: split a node's peers between its two copies as ``sides`` specifies.

        The second copy is started if it is not running yet.
        """
        name = sides.node
        self._sides.setdefault(name, []).append(sides)
        self.cluster.network.rules.append(sides)
        if name not in self.copies:
            twin = self.copies[name] = _create_twin(self.cluster.nodes[name])
            number = self.cluster.trace_event(
                twin.id, "join", cause, twin_of=name, **_initial_state_trace_fields(twin)
            )
            # If the cluster has yet to start, the twin boots together with the first copy.
            self.cluster.engine.call_later(0, twin.start, number if number >= 0 else cause)

    def end_twin_fault(self, sides: TwinRouting, cause: int = -1) -> None:
        """End a twin fault.

        If another twin fault on the node is still active, restore that fault's split of the peers.
        Otherwise remove the node's second copy.
        """
        in_force = self._sides[sides.node]
        in_force.remove(sides)
        self.cluster.network.rules.remove(sides)
        if not in_force:
            del self._sides[sides.node]
            twin = self.copies.pop(sides.node)
            twin.remove()
            self.cluster.trace_event(twin.id, "leave", cause)

    def deliver_to_copies(self, envelope: Envelope) -> None:
        """Deliver a message when a Byzantine node is running as two copies (twins).

        Each copy of the destination receives the message only if it is connected to the sender.
        """
        sender = (envelope.src, envelope.by_twin)
        dst = envelope.dst
        deliveries = 0
        for node, is_twin in ((self.cluster.nodes[dst], False), (self.copies.get(dst), True)):
            receiver = (dst, is_twin)
            if node is None or not self._can_communicate(receiver, sender):
                continue
            deliveries += 1
            if deliveries > 1:
                self.cluster.network.duplicated += 1
                self.cluster.trace_message("duplicate", envelope, why="both copies hear it")
            for name, is_second in (sender, receiver):
                if is_second and self._sides.get(name):
                    self._sides[name][-1].touched += 1
            node.receive_unless_down(replace(envelope, dst=node.id))
        if not deliveries:
            in_force = self._sides.get(dst) or self._sides[envelope.src]
            self.cluster.network.drop(envelope, in_force[-1].reason)

    def reaches_both_copies(self, peer: NodeId, name: NodeId) -> bool:
        """Return whether ``peer`` reaches both copies of ``name``, which must have a twin."""
        return peer in self._sides[name][-1].both

    def _can_communicate(self, copy: _Copy, peer_copy: _Copy) -> bool:
        name, second = copy
        peer, peer_second = peer_copy
        if name == peer:
            return second == peer_second
        # Both nodes may have twins, so the routing of each must allow the pair.
        if not self._is_peer_on_same_side(copy, peer_copy):
            return False
        return self._is_peer_on_same_side(peer_copy, copy)

    def _is_peer_on_same_side(self, copy: _Copy, peer_copy: _Copy) -> bool:
        name, second = copy
        peer, peer_second = peer_copy
        in_force = self._sides.get(name)
        if not in_force:
            return True
        sides = in_force[-1]
        if peer in sides.both:
            return True
        if peer in sides.second:
            return second
        # Second copies talk to each other, and so do first ones, unless the plan names them.
        return second == peer_second


def _initial_state_trace_fields(twin: Node) -> dict[str, object]:
    """Describe the initial durable state of a node's Byzantine twin, as trace event fields."""
    if twin.cluster.recorder is None:
        return {}
    before = durable_state(recovered(twin.process, {}))
    now = durable_state(twin.process)
    delta = {
        name: compute_delta(was, now[name])
        for name, was in before.items()
        if has_changed(was, now[name])
    }
    return {"delta": delta} if delta else {}


def _create_twin(first: Node) -> Node:
    """Create a second copy (twin) of a node, without starting it.

    The copy has the node's current durable state and none of its volatile state.
    """
    cluster = first.cluster
    if first.disk is not None:
        first.disk.record_read()
    stored = durable_state(first.process) if first.disk is None else dict(first.disk.stored)
    twin = Node(cluster, first.id + SUFFIX, recovered(first.process, stored), alias=first.id)
    twin.ctx = DirectContext(twin)
    twin.service = first.service
    if first.clock is not None:
        now = cluster.engine.now
        twin.clock = NodeClock(first.clock.to_local_time(now) - now)
        twin.clock.add_drift(now, first.clock.ppm)
    if first.stepping is not None:
        twin.stepping = InstrumentedContext(twin, cluster.recorder)
    if first.disk is not None:
        twin.disk = Disk(first.disk.sync_us, stored=stored)
    return twin
