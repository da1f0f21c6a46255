"""Seeded bugs for the protocols in :mod:`splitbrain.protocols.broadcast`.

Step numbers refer to Birman, Schiper, Stephenson 1991.
"""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import Context, Log, Map, NodeId, on, process, volatile
from splitbrain.protocols.broadcast.causal import CausalBroadcast, Stamped
from splitbrain.protocols.broadcast.fifo import Data, FifoBroadcast
from splitbrain.protocols.broadcast.flooding import Flooding
from splitbrain.protocols.broadcast.sequencer import Next, SequencedBroadcast

__all__ = [
    "DeliversItsOwnAtOnce",
    "DoesNotWait",
    "KnowsMessagesByText",
    "NumbersFromOne",
    "OrdersAgain",
    "RemembersTheLastNumber",
    "TakesWhatComes",
]


@process
class RemembersTheLastNumber(Flooding):
    """Deduplicates by each sender's highest sequence number instead of the set of numbers seen.

    A message that is overtaken by a later one is neither delivered nor forwarded.
    """

    @on(Data)
    def receive_data(self, ctx: Context, src: NodeId, m: Data) -> None:
        if all(m.number > number for sender, number in self.delivered if sender == m.sender):
            super().receive_data(ctx, src, m)


@process
class KnowsMessagesByText(Flooding):
    """Deduplicates by content, so a second message with the same text is dropped.

    The chat example of iroh-gossip, which identifies messages by content hash, lost repeated
    messages until it added a nonce.
    """

    @on(Data)
    def receive_data(self, ctx: Context, src: NodeId, m: Data) -> None:
        if m.content not in self.delivered.values():
            super().receive_data(ctx, src, m)


@process
class NumbersFromOne(FifoBroadcast):
    """Does not persist its messages, so sequence numbers restart at 1 after a crash.

    The other nodes discard its new messages as duplicates.
    """

    messages: Map[NodeId, Log[Any]] = volatile(Map())


@process
class TakesWhatComes(FifoBroadcast):
    """Delivers messages in arrival order, as if links were reliable and FIFO.

    Retransmitted or reordered messages are delivered out of order, and duplicates may be delivered
    twice.
    """

    @on(Data)
    def receive_data(self, ctx: Context, src: NodeId, m: Data) -> None:
        if m.number > self.received_count(m.sender):
            self.accept_next_message(ctx, m.sender, m.content)


@process
class DoesNotWait(CausalBroadcast):
    """Delivers in FIFO order without waiting for causal dependencies (step 2).

    A reply can be delivered before the message that it responds to.
    """

    def are_dependencies_delivered(self, m: Stamped) -> bool:
        return True


@process
class OrdersAgain(SequencedBroadcast):
    """Does not persist the total order across restarts.

    After a crash, the same positions are reused for different messages.
    """

    order: Log[Next] = volatile(Log())


@process
class DeliversItsOwnAtOnce(SequencedBroadcast):
    """Delivers its own messages immediately, without waiting for the sequencer.

    The sender sees a different order from the other nodes, like a chat client with local echo
    (Picto issue 24).
    """

    def on_fifo_delivery(self, ctx: Context, sender: NodeId, content: Any) -> None:
        if sender == self.me and not isinstance(content, Next):
            super().deliver(ctx, sender, self.received_count(sender), content)
        super().on_fifo_delivery(ctx, sender, content)

    def deliver(self, ctx: Context, sender: NodeId, number: int, content: Any) -> None:
        if sender != self.me:
            super().deliver(ctx, sender, number, content)
