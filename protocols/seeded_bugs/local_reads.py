"""Seeded bugs for :class:`~splitbrain.protocols.replication.local_reads.LocalReads`.

"Attiya and Welch" is "Sequential Consistency versus Linearizability", ACM TOCS 12(2), 1994.
"""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import Context, NodeId, process
from splitbrain.protocols.replication.local_reads import LocalReads, Update
from splitbrain.protocols.replication.register import Asker, reply_to_client

__all__ = [
    "AnswersBeforeItApplies",
    "AppliesOnArrival",
    "AppliesTwice",
    "DoesNotAskForOrder",
    "KnowsItsOwnWritesOnly",
]


@process
class AnswersBeforeItApplies(LocalReads):
    """Acknowledges a write once it is sent to the sequencer, before applying it locally.

    A write must wait for its own broadcast (Attiya and Welch). In ChiselStore issue 32, a follower
    acknowledged writes that only the leader had applied.
    """

    def write(self, ctx: Context, asker: Asker, key: str, value: Any) -> None:
        super().write(ctx, asker, key, value)
        if asker.node != self.me:
            reply_to_client(ctx, asker, read=False)  # clients ignore the second one


@process
class AppliesTwice(LocalReads):
    """Applies a write optimistically, and again when the sequencer has ordered it.

    Readers can see the new value, then one that was ordered before it, then the new value again.
    """

    def write(self, ctx: Context, asker: Asker, key: str, value: Any) -> None:
        self.values = self.values.set(key, value)
        super().write(ctx, asker, key, value)


@process
class AppliesOnArrival(LocalReads):
    """Applies updates in arrival order, ignoring their sequence numbers.

    A delayed update overwrites a newer one, and the replicas diverge.
    """

    def is_deliverable(self, sender: NodeId, m: Update) -> bool:
        return True


@process
class DoesNotAskForOrder(LocalReads):
    """Bypasses the sequencer and applies writes in causal order only.

    Replicas apply concurrent writes in different orders, which gives causal instead of sequential
    consistency (Attiya and Welch).
    """

    def write(self, ctx: Context, asker: Asker, key: str, value: Any) -> None:
        self.broadcast_write(ctx, self.me, asker, key, value)

    def is_deliverable(self, sender: NodeId, m: Update) -> bool:
        causes = all(count <= self.applied.get(node, 0) for node, count in m.after.items())
        return causes and super().is_deliverable(sender, m)


@process
class KnowsItsOwnWritesOnly(LocalReads):
    """Applies updates in per-sender FIFO order, ignoring dependencies on other servers' writes.

    A write also depends on what its writer had read (Ahamad, Neiger, Burns, Kohli, Hutto, "Causal
    memory", Distributed Computing 9, 1995). Here an effect can be visible before its cause.
    """

    def is_deliverable(self, sender: NodeId, m: Update) -> bool:
        return m.number == self.applied.get(sender, 0) + 1
