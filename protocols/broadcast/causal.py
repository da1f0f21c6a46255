"""Causal broadcast: no message is delivered before the messages that it depends on.

Claim
  As :mod:`splitbrain.protocols.broadcast.fifo`. And if a node had delivered a message, or sent it,
  before it sent another one, then every node delivers the two in that order.
Paper
  Birman, Schiper, Stephenson, "Lightweight Causal and Atomic Group Multicast", ACM TOCS 9(3), 1991,
  section 5: CBCAST for one group. Numbers in comments are the steps of its protocol.
Assumptions
  Those of FIFO broadcast.
Left out
  Membership changes, overlapping groups, vector timestamp compression.
Invariants
  Every causal predecessor of a delivered message has been delivered.
How to run it
  ``CausalBroadcast(me="n1", peers=("n2", "n3"))`` on three nodes, and ``Broadcast("hello")``.
"""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import Context, Map, NodeId, durable, message, process
from splitbrain.protocols.broadcast.fifo import FifoBroadcast


@message
class Stamped:
    """A payload with its vector timestamp VT(m): the sender's delivery count for each node.

    The sender's own entry is the message's sequence number minus one.
    """

    after: Map[NodeId, int]
    content: Any


@process
class CausalBroadcast(FifoBroadcast):
    """A broadcast node that delays each message until its causal predecessors are delivered."""

    delivered: Map[NodeId, int] = durable(Map())  # VT(p)

    def send_and_accept_locally(self, ctx: Context, content: Any) -> None:
        """Broadcast a message with this node's vector timestamp attached (CBCAST step 1)."""
        super().send_and_accept_locally(ctx, Stamped(self.delivered, content))

    def on_fifo_delivery(self, ctx: Context, sender: NodeId, content: Any) -> None:
        """Deliver every buffered message whose causal predecessors have been delivered.

        Each delivery may unblock further messages (CBCAST step 2).
        """
        while (ready := self.next_deliverable_sender()) is not None:
            number = self.delivered.get(ready, 0) + 1
            self.delivered = self.delivered.set(ready, number)  # 3.
            self.deliver(ctx, ready, number, self.messages[ready][number].content)

    def next_deliverable_sender(self) -> NodeId | None:
        """Return a sender whose next message is deliverable, or None."""
        for sender, log in self.messages.items():
            number = self.delivered.get(sender, 0) + 1
            if number <= log.last_index and self.are_dependencies_delivered(log[number]):
                return sender
        return None

    def are_dependencies_delivered(self, m: Stamped) -> bool:
        """Return whether this node has delivered every causal predecessor of the message.

        In CBCAST's notation, VT(m)[k] ≤ VT(p)[k] for message m, this node p and every node k.
        """
        return all(count <= self.delivered.get(node, 0) for node, count in m.after.raw_items())
