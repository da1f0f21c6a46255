"""Ricart-Agrawala mutual exclusion: a node enters once every other node has granted permission.

Claim
  At most one node is in its critical section. Every request is granted, in Lamport timestamp order.
  Each entry takes 2(n - 1) messages: a request and a reply for every other node.
Paper
  Ricart, Agrawala, "An Optimal Algorithm for Mutual Exclusion in Computer Networks", Communications
  of the ACM 24(1), 1981.
Assumptions
  Safety needs none. Liveness needs reliable delivery, in any order, and no crashes: one
  unresponsive node blocks all others.
Left out
  The paper's handling of joins, leaves and failures. Unlike in the paper, replies identify their
  request and the clock is durable, so that duplication or recovery cannot make a stale reply count.
Invariants
  Of two nodes that want to enter, only the one with the lower stamp has the other's reply.
How to run it
  ``RicartAgrawala(me="n1", peers=("n2", "n3"))`` on three nodes, and the operation ``Enter``. To
  model-check it: ``splitbrain explore ricart-agrawala --nodes 3 --calls 3 --timeouts 1``.
"""

from __future__ import annotations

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
from splitbrain.protocols.client import ok
from splitbrain.protocols.ordering.lamport_clock import LamportClock, Stamp

__all__ = ["Enter", "Entered", "Left", "Reply", "Request", "RicartAgrawala", "WorkDone"]


@message
class Request:
    """A request to enter the critical section, with its Lamport timestamp."""

    time: int


@message
class Reply:
    """Permission to enter the critical section, for the request with timestamp ``time``."""

    time: int


@operation
class Enter:
    """Run the critical section once. Completes when the node leaves it."""


@timer
class WorkDone:
    """The work in the critical section is done."""


@observation
class Entered:
    """The node entered its critical section."""


@observation
class Left:
    """The node has left its critical section."""


@assumes(crashes="none", loss=False)  # for liveness only
@process
class RicartAgrawala:
    """A Ricart-Agrawala node, which stays in its critical section for ``work_us``."""

    me: NodeId
    peers: tuple[NodeId, ...]
    work_us: Delay = (10 * MS, 50 * MS)

    clock: LamportClock = durable(LamportClock())
    asked: Stamp | None = volatile(None)
    """The timestamp of this node's current request, or None if neither waiting nor inside."""
    awaited: frozenset[NodeId] = volatile(frozenset())
    """The peers that have not yet replied to the current request."""
    deferred: Map[NodeId, int] = volatile(Map())
    """The timestamps of requests whose replies are deferred until this node leaves, by peer."""
    calls: tuple[int, ...] = volatile(())
    """The ids of pending Enter operations. The first is being served."""

    @property
    def inside(self) -> bool:
        """Whether this node is in its critical section: it has asked, and all have replied."""
        return self.asked is not None and not self.awaited

    @on_operation(Enter)
    def handle_enter_operation(self, ctx: Context, id: int, op: Enter) -> None:
        """Queue the operation, and request the critical section if idle."""
        self.calls = (*self.calls, id)
        if self.asked is None:
            self.request_critical_section(ctx)

    def request_critical_section(self, ctx: Context) -> None:
        """Send a request with a new Lamport timestamp to all peers."""
        self.clock = self.clock.tick()
        self.asked = self.clock.unique_timestamp(self.me)
        self.awaited = frozenset(self.peers)
        for peer in self.peers:
            ctx.send(peer, Request(self.clock.time))
        self.enter_if_all_replied(ctx)

    @on(Request)
    def receive_request(self, ctx: Context, src: NodeId, m: Request) -> None:
        """Reply immediately, or defer the reply if this node has an earlier request."""
        self.clock = self.clock.heard(m.time)
        if self.asked is not None and self.asked < (m.time, src):
            self.deferred = self.deferred.set(src, m.time)
        else:
            ctx.send(src, Reply(m.time))

    @on(Reply)
    def receive_reply(self, ctx: Context, src: NodeId, m: Reply) -> None:
        """Record a peer's permission for the current request."""
        if src in self.awaited and self.asked == (m.time, self.me):
            self.awaited -= {src}
            self.enter_if_all_replied(ctx)

    def enter_if_all_replied(self, ctx: Context) -> None:
        """Enter the critical section if every peer has replied."""
        if self.inside:
            ctx.observe(Entered())
            ctx.set_timer(WorkDone(), after=self.work_us)

    @on_timer(WorkDone)
    def leave_critical_section(self, ctx: Context, t: WorkDone) -> None:
        """Leave the critical section, send the deferred replies and start the next request."""
        ctx.observe(Left())
        ctx.reply(self.calls[0], ok())
        for peer, time in self.deferred.items():
            ctx.send(peer, Reply(time))
        self.asked, self.deferred, self.calls = None, Map(), self.calls[1:]
        if self.calls:
            self.request_critical_section(ctx)
