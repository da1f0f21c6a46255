"""Seeded bugs for state-based CRDTs, :mod:`splitbrain.protocols.replication.convergent`.

Numbered specifications refer to the CRDT survey by Shapiro et al. (2011). "Algorithm 2" is the
delta-state anti-entropy algorithm of Almeida et al. (2018).
"""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import Context, NodeId, on_operation, process, volatile
from splitbrain.protocols.client import ok
from splitbrain.protocols.replication.convergent import Add, Convergent

__all__ = ["CountsTogether", "RestartsItsCount", "TrustsTheLinks"]


@process
class CountsTogether(Convergent):
    """All replicas increment one shared counter entry, merged by maximum (specification 6).

    Concurrent increments at different replicas are lost. Specification 6 is the grow-only counter
    of Shapiro et al. 2011.
    """

    @on_operation(Add)
    def increment_or_add_item(self, ctx: Context, id: int, op: Add) -> None:
        self.data = self.data.add(NodeId("all"), op.item)
        self.added += op.item
        ctx.reply(id, ok())


@process
class RestartsItsCount(Convergent):
    """Loses its state in a crash but keeps counting under the same replica id (specification 6).

    Its count restarts at 0, so merging with the old count discards the new increments.
    Specification 6 is the grow-only counter of Shapiro et al. 2011.
    """

    data: Any = volatile(None)


@process
class TrustsTheLinks(Convergent):
    """Treats a delta as acknowledged as soon as it is sent.

    One lost message can make replicas diverge permanently. A correct replica retransmits each delta
    until it is acknowledged (Almeida et al. 2018, algorithm 2).
    """

    def unacknowledged_deltas(self, peer: NodeId) -> Any:
        news = super().unacknowledged_deltas(peer)
        self.merged_by = self.merged_by.set(peer, self.changes)
        return news
