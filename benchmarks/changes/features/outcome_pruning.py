"""Two-phase commit whose participants prune the outcomes of finished transactions.

A standard participant remembers every outcome, so that it never votes on a late duplicate of a
Prepare. Here a coordinator announces a watermark, below which it has finished all its transactions.
The watermark replaces those outcomes. It is volatile, because recovery restores them from the log.

Cooperative termination needs the participants' outcomes, so with that option nothing is pruned.

Source: the fence log of Seata's TCC mode and its cleanup (Seata #3545 and #4180).
"""

from __future__ import annotations

from splitbrain.protocols.api import (
    Context,
    Map,
    NodeId,
    in_order,
    message,
    on,
    on_timer,
    process,
    timer,
    volatile,
)
from splitbrain.protocols.commit.coordinator import Pending
from splitbrain.protocols.commit.messages import Ack, Decide, Prepare
from splitbrain.protocols.commit.transactions import Tx
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit


@message
class FinishedBelow:
    """A watermark: its sender awaits no vote or acknowledgement for any id below ``tx``."""

    tx: Tx


@timer
class WatermarkDue:
    """Time to announce the watermark."""


@process
class OutcomePruningCommit(TwoPhaseCommit):
    """A two-phase commit node that keeps one watermark per coordinator instead of old outcomes."""

    watermarks: Map[NodeId, Tx] = volatile(Map())  # by coordinator
    watermark_recipients: frozenset[NodeId] = volatile(frozenset())

    def await_acks(self, ctx: Context, tx: Tx, pending: Pending) -> None:
        """Schedule a watermark for the participants of a decided transaction."""
        super().await_acks(ctx, tx, pending)
        if self.cooperative:
            return
        if not self.watermark_recipients:
            ctx.set_timer(WatermarkDue(), after=self.resend_us)
        self.watermark_recipients = self.watermark_recipients | frozenset(pending.participants)

    @on_timer(WatermarkDue)
    def announce_watermark(self, ctx: Context, t: WatermarkDue) -> None:
        """Announce the oldest unfinished id. The next watermark makes up for a lost one."""
        oldest = min(self.table, default=(self.me, self.boots, self.begun + 1))
        recipients, self.watermark_recipients = self.watermark_recipients, frozenset()
        for node in in_order(recipients):
            self.send_or_handle_locally(ctx, node, FinishedBelow(oldest))

    @on(FinishedBelow)
    def receive_watermark(self, ctx: Context, src: NodeId, m: FinishedBelow) -> None:
        """Raise the coordinator's watermark, and prune the outcomes below it."""
        self.watermarks = self.watermarks.set(src, max(m.tx, self.watermarks.get(src, m.tx)))
        kept = {tx: commit for tx, commit in self.outcomes.items() if not self.is_pruned(tx)}
        self.outcomes = Map(kept)

    def is_below_watermark(self, tx: Tx) -> bool:
        """Return whether the transaction's coordinator has reported it as finished."""
        return tx < self.watermarks.get(tx[0], tx)

    def is_pruned(self, tx: Tx) -> bool:
        """Return whether this participant has nothing left to do for the transaction."""
        # The presumed outcome needs no acknowledgement, so a coordinator may have finished a
        # transaction about which this participant is still in doubt.
        return self.is_below_watermark(tx) and tx not in self.prepared

    def receive_prepare(self, ctx: Context, src: NodeId, m: Prepare) -> None:
        """Ignore a late Prepare of a finished transaction."""
        if not self.is_pruned(m.tx):
            super().receive_prepare(ctx, src, m)

    def receive_decide(self, ctx: Context, src: NodeId, m: Decide) -> None:
        """Only acknowledge a pruned transaction's decision, which recovery may have resent."""
        if not self.is_pruned(m.tx):
            super().receive_decide(ctx, src, m)
        elif self.decision_needs_ack(m.commit):
            self.send_or_handle_locally(ctx, m.tx[0], Ack(m.tx))


class VotesAgainAfterPruning(OutcomePruningCommit):
    """Assumes that no Prepare arrives after its transaction has finished."""

    def receive_prepare(self, ctx: Context, src: NodeId, m: Prepare) -> None:
        """Vote without consulting the watermark."""
        TwoPhaseCommit.receive_prepare(self, ctx, src, m)


class TakesInDoubtForPruned(OutcomePruningCommit):
    """Assumes that all participants know the outcome of a transaction that has finished."""

    def is_pruned(self, tx: Tx) -> bool:
        """Return whether the transaction is below the watermark, even if it is in doubt."""
        return self.is_below_watermark(tx)
