"""Nodes that exchange messages and timestamp each event with three kinds of logical clock.

Claim
  Lamport timestamps increase along every causal chain. Vector clocks also identify concurrent
  events. Hybrid logical clocks order events as Lamport clocks do and stay close to physical time.
Paper
  Lamport 1978, Fidge 1988 and Mattern 1989, Kulkarni and others 2014: see the clocks themselves,
  in `lamport_clock`, `vector_clock` and `hybrid_clock`.
Assumptions
  None: messages may be lost or late, nodes may crash, and their physical clocks may be wrong.
Invariants
  Timestamps are consistent with happened-before, which the check ``clock-condition`` verifies.
How to run it
  ``Clocked(me="n1", peers=("n2", "n3"))`` on three nodes; or ``splitbrain run logical-clocks``.
"""

from __future__ import annotations

from typing import ClassVar

from splitbrain.protocols.api import (
    MS,
    SECOND,
    Context,
    Delay,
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
)
from splitbrain.protocols.client import ok
from splitbrain.protocols.ordering.hybrid_clock import HybridClock
from splitbrain.protocols.ordering.lamport_clock import LamportClock
from splitbrain.protocols.ordering.vector_clock import VectorClock

__all__ = ["Clocked", "News", "Stamped", "Tell", "TellDue"]


@message
class News:
    """A message that carries the number and the timestamps of its send event."""

    event: int
    lamport: int
    vector: VectorClock
    hybrid: HybridClock


@timer
class TellDue:
    """Timer for sending a message to a random peer."""


@operation
class Tell:
    """Send a message to the node ``to``. Returns its Lamport timestamp."""

    to: NodeId


@observation
class Stamped:
    """A send or receive event with its logical and physical timestamps.

    For a receive, ``heard`` identifies the matching send event as (node, event number).
    """

    event: int
    heard: tuple[NodeId, int] | None
    lamport: int
    vector: VectorClock
    hybrid: HybridClock
    physical_us: int


@process(clock=True)
class Clocked:
    """A node with three logical clocks. Every ``send_interval_us`` it messages a random peer."""

    me: NodeId
    peers: tuple[NodeId, ...]
    tell_us: Delay | None = (100 * MS, SECOND)
    __aliases__: ClassVar = {"send_interval_us": "tell_us"}

    events: int = durable(0)
    lamport: LamportClock = durable(LamportClock())
    vector: VectorClock = durable(VectorClock())
    hybrid: HybridClock = durable(HybridClock())

    def on_start(self, ctx: Context) -> None:
        """Schedule the next message to a random peer."""
        if self.tell_us is not None and self.peers:
            ctx.set_timer(TellDue(), after=self.tell_us)

    @on_timer(TellDue)
    def send_to_random_peer(self, ctx: Context, t: TellDue) -> None:
        """Send a message to a random peer and schedule the next."""
        self.send_timestamped(ctx, ctx.choose(self.peers))
        self.on_start(ctx)

    @on_operation(Tell)
    def handle_send_request(self, ctx: Context, id: int, op: Tell) -> None:
        """Handle a client's request to send a timestamped message to the node ``op.to``.

        The client receives the Lamport timestamp of the send event as its result.
        """
        self.send_timestamped(ctx, op.to)
        ctx.reply(id, ok(self.lamport.time))

    def send_timestamped(self, ctx: Context, to: NodeId) -> None:
        """Tick all clocks for a send event and send their timestamps to the node ``to``."""
        self.lamport = self.lamport.tick()
        self.vector = self.vector.tick(self.me)
        self.hybrid = self.hybrid.tick(ctx.now())
        self.emit_timestamps(ctx, None)
        ctx.send(to, News(self.events, self.lamport.time, self.vector, self.hybrid))

    @on(News)
    def receive_timestamped(self, ctx: Context, src: NodeId, m: News) -> None:
        """Advance all clocks past the timestamps of the received message."""
        self.lamport = self.lamport.heard(m.lamport)
        self.vector = self.vector.heard(m.vector, self.me)
        self.hybrid = self.hybrid.heard(m.hybrid, ctx.now())
        self.emit_timestamps(ctx, (src, m.event))

    def emit_timestamps(self, ctx: Context, heard: tuple[NodeId, int] | None) -> None:
        """Number the current event and emit its timestamps."""
        self.events += 1
        clocks = (self.lamport.time, self.vector, self.hybrid)
        ctx.observe(Stamped(self.events, heard, *clocks, ctx.now()))


def check_parameters(process: Clocked) -> None:
    """Raise ValueError if the interval between messages is always zero."""
    if process.tell_us in (0, (0, 0)):
        raise ValueError(
            "send_interval_us 0 is invalid, expected: above 0, or null to send nothing; this "
            "parameter is the interval between a node's messages"
        )
