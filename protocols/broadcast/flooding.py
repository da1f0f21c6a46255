"""Flooding: each node forwards every new message to all neighbours except its source.

Claim
  If links are reliable and the network stays connected, all live nodes deliver each message
  exactly once, with the latency of the fastest path.
Paper
  Hadzilacos, Toueg, "A Modular Approach to Fault-Tolerant Broadcasts and Related Problems", Cornell
  TR 94-1425, 1994: reliable broadcast by message diffusion.
Assumptions
  Crash-stop, and no message loss; messages may be delayed, duplicated and reordered. A node that
  restarts never gets what it missed. Fewer nodes crash than any node has neighbours, which keeps a
  ring, grid, tree or full mesh connected. For retransmission see
  :mod:`splitbrain.protocols.broadcast.fifo`.
Left out
  Ordering guarantees.
Invariants
  Each node forwards a message once.
How to run it
  ``Flooding(me="n1", peers=("n2", "n5"))`` on each node with its neighbours, and
  ``Broadcast("hello")``.
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, Map, NodeId, durable, on, on_operation, process
from splitbrain.protocols.assumptions import assumes
from splitbrain.protocols.broadcast.fifo import Data
from splitbrain.protocols.broadcast.observations import Broadcast, Delivered, Sent
from splitbrain.protocols.client import ok
from splitbrain.protocols.contract import contract


@assumes(crashes="stop", loss=False, max_failures=lambda self: max(len(self.peers) - 1, 0))
@contract(emits=("Sent", "Delivered"))
@process
class Flooding:
    """A node that floods messages to its neighbours, ``peers``."""

    me: NodeId
    peers: tuple[NodeId, ...]

    sent: int = durable(0)
    delivered: Map[tuple[NodeId, int], str] = durable(Map())

    @on_operation(Broadcast)
    def broadcast(self, ctx: Context, id: int, op: Broadcast) -> None:
        """Flood the text and reply with its sequence number."""
        self.sent += 1
        ctx.observe(Sent(self.sent, op.text))
        self.receive_data(ctx, self.me, Data(self.me, self.sent, op.text))
        ctx.reply(id, ok(self.sent))

    @on(Data)
    def receive_data(self, ctx: Context, src: NodeId, m: Data) -> None:
        """Deliver and forward a message unless it is a duplicate."""
        if (m.sender, m.number) in self.delivered:
            return
        self.delivered = self.delivered.set((m.sender, m.number), m.content)
        ctx.observe(Delivered(m.sender, m.number, m.content))
        for peer in self.peers:
            if peer != src:
                ctx.send(peer, m)
