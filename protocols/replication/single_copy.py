"""An unreplicated register: each server has its own independent copy.

Claim
  With one server it is linearizable: an operation takes effect when its message is handled.
  With several servers it is not: a read at one server misses the writes made at another.
Paper
  Herlihy and Wing, "Linearizability", ACM TOPLAS 12(3), 1990, define the property.
  It is the example ``single-copy-register`` of Stateright, and the baseline for
  :mod:`splitbrain.protocols.replication.abd`.
Assumptions
  Crash-recovery with stable storage: the value is durable before the answer leaves.
Left out
  Replication.
How to run it
  ``SingleCopy(me="n1")``, and ``RegisterClient(me="c1", number=1, servers=("n1",), value="A")``.
"""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import Context, Map, durable, process
from splitbrain.protocols.replication.register import Asker, RegisterServer, reply_to_client

__all__ = ["SingleCopy"]


@process
class SingleCopy(RegisterServer):
    """A server with the only copy of its registers."""

    values: Map[str, Any] = durable(Map())

    def write(self, ctx: Context, asker: Asker, key: str, value: Any) -> None:
        """Store the value and acknowledge the write."""
        self.values = self.values.set(key, value)
        reply_to_client(ctx, asker, read=False)

    def handle_duplicate_write(self, ctx: Context, asker: Asker) -> None:
        """Acknowledge a retried write, which was stored on its first arrival."""
        reply_to_client(ctx, asker, read=False)

    def read(self, ctx: Context, asker: Asker, key: str) -> None:
        """Reply with the stored value."""
        reply_to_client(ctx, asker, read=True, value=self.values.get(key))
