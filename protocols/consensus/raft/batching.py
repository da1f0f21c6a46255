"""Batching: the leader gathers commands for ``batch_us`` before it sends them (dissertation §10.2).

To a follower this looks like network delay, which Raft tolerates anyway.
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, on_timer
from splitbrain.protocols.consensus.raft.replication import Replication
from splitbrain.protocols.consensus.raft.state import BatchDue


class Batching(Replication):
    """Trades latency for fewer AppendEntries messages."""

    def propose(self, ctx: Context, command: object) -> None:
        """Append the command now, and replicate it when the current batch ends."""
        if not self.options.batch_us:
            super().propose(ctx, command)
            return
        self.append_entry(ctx, command)
        if not self.batching:
            self.batching = True
            ctx.set_timer(BatchDue(), after=self.options.batch_us)
        self.advance_commit_index(ctx)

    @on_timer(BatchDue)
    def on_batch_timeout(self, ctx: Context, t: BatchDue) -> None:
        """Replicate the batched entries."""
        self.batching = False
        self.broadcast_append(ctx)

    def step_down(self, ctx: Context) -> None:
        """Abandon the current batch."""
        super().step_down(ctx)
        ctx.cancel_timer(BatchDue())
        self.batching = False
