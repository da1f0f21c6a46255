"""Reliable FIFO broadcast: all nodes deliver the same messages, in per-sender order.

Claim
  If a correct node sends or delivers a message, all correct nodes deliver it exactly once. Each
  sender's messages are delivered in the order in which they were sent.
Paper
  Hadzilacos, Toueg, "A Modular Approach to Fault-Tolerant Broadcasts and Related Problems", Cornell
  TR 94-1425, 1994, section 3. Sequence numbers: Cachin, Guerraoui, Rodrigues, "Introduction to
  Reliable and Secure Distributed Programming", 2011, algorithm 3.12.
Assumptions
  Crash-recovery with stable storage. Messages may be lost, delayed, duplicated and reordered. A
  message that no other node has received is lost if its sender crashes permanently.
Left out
  Garbage collection of stable messages; membership changes.
Invariants
  ``messages`` holds a gap-free prefix of each sender's messages, and only grows.
How to run it
  ``FifoBroadcast(me="n1", peers=("n2", "n3"))`` on three nodes, and ``Broadcast("hello")``.
"""

from __future__ import annotations

from typing import Any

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
    process,
    timer,
    volatile,
)
from splitbrain.protocols.broadcast.observations import Broadcast, Delivered, Sent
from splitbrain.protocols.client import ok
from splitbrain.protocols.contract import contract

MAX_RETRANSMISSIONS = 100
"""Maximum number of messages per sender to retransmit in response to one request."""


@message
class Data:
    """A broadcast message, identified by its original sender and sequence number."""

    sender: NodeId
    number: int
    content: Any


@message
class Have:
    """A retransmission request that lists how many messages the node has from each sender."""

    counts: Map[NodeId, int]


@timer
class AskDue:
    """Timer for the next retransmission request."""


@contract(emits=("Sent", "Delivered"))
@process
class FifoBroadcast:
    """A FIFO broadcast node. Every ``ask_every_us`` it asks a random peer for missing messages."""

    me: NodeId
    peers: tuple[NodeId, ...]
    ask_every_us: int = 200 * MS

    messages: Map[NodeId, Log[Any]] = durable(Map())
    early: Map[tuple[NodeId, int], Any] = volatile(Map())  # out-of-order buffer

    def on_start(self, ctx: Context) -> None:
        """Schedule the first retransmission request."""
        ctx.set_timer(AskDue(), after=(0, self.ask_every_us))

    @on_operation(Broadcast)
    def broadcast(self, ctx: Context, id: int, op: Broadcast) -> None:
        """Broadcast the text and reply with its sequence number, without waiting for delivery."""
        ctx.reply(id, ok(self.send_to_all(ctx, op.text)))

    def send_to_all(self, ctx: Context, content: Any) -> int:
        """Broadcast ``content`` and return its sequence number."""
        number = self.received_count(self.me) + 1
        ctx.observe(Sent(number, content))
        self.send_and_accept_locally(ctx, content)
        return number

    def send_and_accept_locally(self, ctx: Context, content: Any) -> None:
        """Send ``content`` to all peers and accept it locally."""
        for peer in self.peers:
            ctx.send(peer, Data(self.me, self.received_count(self.me) + 1, content))
        self.accept_next_message(ctx, self.me, content)

    @on(Data)
    def receive_data(self, ctx: Context, src: NodeId, m: Data) -> None:
        """Accept messages in sequence order, ignoring duplicates and buffering early arrivals."""
        if m.number <= self.received_count(m.sender):
            return
        self.early = self.early.set((m.sender, m.number), m.content)
        while (following := (m.sender, self.received_count(m.sender) + 1)) in self.early:
            content = self.early[following]
            self.early = self.early.delete(following)
            self.accept_next_message(ctx, m.sender, content)

    def accept_next_message(self, ctx: Context, sender: NodeId, content: Any) -> None:
        """Store the next in-order message from ``sender`` and pass it to `on_fifo_delivery`.

        The stored copy is used to answer retransmission requests.
        """
        self.messages = self.messages.set(
            sender, self.messages.get(sender, Log[Any]()).append(content)
        )
        self.on_fifo_delivery(ctx, sender, content)

    def on_fifo_delivery(self, ctx: Context, sender: NodeId, content: Any) -> None:
        """Deliver the next in-order message. Subclasses override this for stronger orderings."""
        self.deliver(ctx, sender, self.received_count(sender), content)

    def deliver(self, ctx: Context, sender: NodeId, number: int, content: Any) -> None:
        """Deliver a message to the application by emitting `Delivered`."""
        ctx.observe(Delivered(sender, number, content))

    def received_count(self, sender: NodeId) -> int:
        """Return the number of messages received in order from ``sender``."""
        log = self.messages.get(sender)
        return 0 if log is None else log.last_index

    # -- retransmission ---------------------------------------------------------------------------

    @on_timer(AskDue)
    def poll_peer_for_missing_messages(self, ctx: Context, t: AskDue) -> None:
        """Request missing messages from a random peer, since their sender may have crashed."""
        if self.peers:
            counts = Map((sender, log.last_index) for sender, log in self.messages.items())
            ctx.send(ctx.choose(self.peers), Have(counts))
        ctx.set_timer(t, after=self.ask_every_us)

    @on(Have)
    def retransmit_missing(self, ctx: Context, src: NodeId, m: Have) -> None:
        """Retransmit the messages that the requester lacks."""
        for sender, log in self.messages.items():
            first = m.counts.get(sender, 0) + 1
            for number, content in enumerate(log[first : first + MAX_RETRANSMISSIONS], first):
                ctx.send(src, Data(sender, number, content))


def check_parameters(process: FifoBroadcast) -> None:
    """Raise ValueError unless the retransmission period is positive."""
    if process.ask_every_us < 1:
        raise ValueError(
            f"ask_every_us {process.ask_every_us} is invalid, expected: above 0, such as 200ms; it "
            "is the interval between retransmission requests"
        )
