"""Total order broadcast by a sequencer: all nodes deliver all messages in one order.

Claim
  As :mod:`splitbrain.protocols.broadcast.fifo`. And any two nodes deliver any two messages in the
  same order, which is a causal one as well.
Paper
  Kaashoek, Tanenbaum, Flynn Hummel, Bal, "An Efficient Reliable Broadcast Protocol", ACM SIGOPS
  Operating Systems Review 23(4), 1989: the method in which the sender broadcasts the message (BB),
  and the sequencer broadcasts its position in the total order.
Assumptions
  Those of FIFO broadcast. Delivery stops while the sequencer is down and catches up when it
  recovers.
Left out
  Sequencer failover, which requires consensus: see
  :mod:`splitbrain.protocols.consensus.raft.server`.
Invariants
  The ``order`` of each node is a prefix of the sequencer's.
How to run it
  ``SequencedBroadcast(me="n1", peers=("n2", "n3"), members=("n1", "n2", "n3"))`` on three nodes,
  and ``Broadcast("hello")``.
"""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import Context, Log, NodeId, durable, message, process
from splitbrain.protocols.broadcast.fifo import FifoBroadcast


@message
class Next:
    """The sequencer's announcement that message ``number`` of ``sender`` is next in the order."""

    sender: NodeId
    number: int


@process
class SequencedBroadcast(FifoBroadcast):
    """A total order broadcast node. The first of ``members`` is the sequencer."""

    members: tuple[NodeId, ...]

    order: Log[Next] = durable(Log())
    delivered: int = durable(0)  # length of the delivered prefix of ``order``

    def on_fifo_delivery(self, ctx: Context, sender: NodeId, content: Any) -> None:
        """Handle an incoming broadcast, then deliver the messages that are next in total order.

        An announcement from the sequencer extends the total order. For an application message, the
        sequencer broadcasts such an announcement.
        """
        if isinstance(content, Next):
            self.order = self.order.append(content)
        elif self.me == self.members[0]:
            self.send_and_accept_locally(ctx, Next(sender, self.received_count(sender)))
        self.deliver_in_order(ctx)

    def deliver_in_order(self, ctx: Context) -> None:
        """Deliver messages in the sequencer's order, up to the first that has not arrived."""
        while self.delivered < self.order.last_index:
            entry = self.order[self.delivered + 1]
            if entry.number > self.received_count(entry.sender):
                return
            self.delivered += 1
            content = self.messages[entry.sender][entry.number]
            self.deliver(ctx, entry.sender, entry.number, content)
