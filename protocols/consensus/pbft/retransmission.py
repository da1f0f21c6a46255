"""Retransmission: a stalled replica reports its status, and the others resend (thesis, §5.2)."""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, on, on_timer
from splitbrain.protocols.consensus.pbft.messages import (
    Checkpoint,
    Commit,
    NewView,
    Prepare,
    PrePrepare,
    Status,
    Transfer,
    ViewChange,
)
from splitbrain.protocols.consensus.pbft.state import PbftState, StatusDue, entries_after
from splitbrain.protocols.election.leading import Role


class Retransmission(PbftState):
    """Recovers from lost messages."""

    @on_timer(StatusDue)
    def send_status_if_idle(self, ctx: Context, t: StatusDue) -> None:
        """Multicast a status message if nothing was executed during the last interval."""
        ctx.set_timer(t, after=self.status_us)
        if self.last_applied == self.told:
            status = Status(
                self.view, self.is_in_normal_operation, self.last_applied, self.low_watermark
            )
            self.multicast(ctx, status)
        self.told = self.last_applied

    @on(Status)
    def receive_status(self, ctx: Context, src: NodeId, m: Status) -> None:
        """Resend the messages and certificates that the sender of a status message lacks."""
        if m.stable < self.low_watermark:
            ctx.send(src, Transfer(self.stable, self.states[self.low_watermark]))
        if self.me in self.marks and self.marks[self.me].value.sequence > m.stable:
            ctx.send(src, Checkpoint(self.marks[self.me]))
        if not self.is_in_normal_operation and m.view <= self.view:
            ctx.send(src, ViewChange(self.reports[self.me]))
        elif self.opening is not None and (m.view, m.active) < (
            self.view,
            self.is_in_normal_operation,
        ):
            ctx.send(src, NewView(self.opening))
        if self.role is Role.LEADER:
            for order in entries_after(self.orders, m.executed).values():
                ctx.send(src, PrePrepare(order))
        for kind, ballots in ((Prepare, self.prepares), (Commit, self.commits)):
            for votes in entries_after(ballots, m.executed).values():
                if self.me in votes:
                    ctx.send(src, kind(votes[self.me]))
