"""View changes: replacing a primary that makes no progress (§4.4 and §4.5.2).

The new primary proposes again what a quorum reports as prepared. That includes every committed
request after the stable checkpoint, because the quorum that prepared it shares a correct replica
with the quorum that reports.
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, Map, NodeId, Signed, on, on_timer
from splitbrain.protocols.consensus.pbft.certificates import (
    Votes,
    is_valid_new_view,
    is_valid_view_change,
    latest_checkpoint_proof,
    new_view_proposals,
    stable_sequence_number,
)
from splitbrain.protocols.consensus.pbft.checkpoints import Checkpoints
from splitbrain.protocols.consensus.pbft.messages import (
    NewView,
    Opening,
    Phase,
    Report,
    ViewChange,
    Vote,
)
from splitbrain.protocols.consensus.pbft.state import PrimaryLate
from splitbrain.protocols.election.leading import Role
from splitbrain.protocols.election.observations import BecameLeader, SteppedDown


class ViewChanges(Checkpoints):
    """Leaves a view with VIEW-CHANGE, and enters the next with NEW-VIEW."""

    @on_timer(PrimaryLate)
    def suspect_primary(self, ctx: Context, t: PrimaryLate) -> None:
        """Start a view change when the view-change timer expires."""
        self.idle_views += 1
        self.start_view_change(ctx, self.view + 1)

    def start_view_change(self, ctx: Context, view: int) -> None:
        """Stop participating in older views and multicast a VIEW-CHANGE for ``view``."""
        self.step_down(ctx)
        self.view, self.role, self.orders = view, Role.CANDIDATE, Map()
        ctx.cancel_timer(PrimaryLate())
        report = ctx.sign(Report(view, self.stable, self.prepared_certificates()))
        self.reports = self.reports.set(self.me, report)
        self.multicast(ctx, ViewChange(report))
        self.join_or_advance_view_change(ctx)

    def prepared_certificates(self) -> tuple[Votes, ...]:
        """Return P, the certificates of all requests prepared since the stable checkpoint."""
        return tuple(self.prepared.values())

    @on(ViewChange)
    def receive_view_change(self, ctx: Context, src: NodeId, m: ViewChange) -> None:
        """Record a valid VIEW-CHANGE that is newer than its signer's previous one."""
        by, report = m.signed.by, m.signed.value
        before = self.reports.get(by)
        newer = before is None or before.value.view < report.view
        if (
            newer
            and by in self.members
            and is_valid_view_change(report, self.members, self.quorum_size)
        ):
            self.reports = self.reports.set(by, m.signed)
            self.join_or_advance_view_change(ctx)

    def join_or_advance_view_change(self, ctx: Context) -> None:
        """Count the VIEW-CHANGE messages received so far, and act on them (PBFT paper, §4.5.2).

        If f + 1 replicas have moved to later views, join their view change. Once 2f + 1 replicas
        support the pending view, start the view-change timer; the new primary also sends NEW-VIEW.
        """
        views = [report.value.view for report in self.reports.values()]
        ahead = sorted(view for view in views if view > self.view)
        if len(ahead) > len(self.members) - self.quorum_size:
            self.start_view_change(ctx, ahead[0])
        elif not self.is_in_normal_operation:
            # Start the timer once, or a Byzantine replica could postpone it with every report.
            if self.timed_view < self.view and self.has_view_change_quorum(views):
                self.timed_view = self.view
                self.start_view_change_timer(ctx)
            if self.primary == self.me and views.count(self.view) >= self.quorum_size:
                self.send_new_view(ctx)

    def has_view_change_quorum(self, views: list[int]) -> bool:
        """Return whether 2f + 1 replicas have asked to move to this replica's view or beyond.

        Later views count because a replica retransmits only its latest VIEW-CHANGE, so its message
        for this view may never arrive.
        """
        return sum(view >= self.view for view in views) >= self.quorum_size

    def send_new_view(self, ctx: Context) -> None:
        """As the new primary, multicast NEW-VIEW and enter the view."""
        reports = tuple(one for one in self.reports.values() if one.value.view == self.view)
        orders = tuple(
            ctx.sign(Vote(Phase.PRE_PREPARE, self.view, sequence, proposal))
            for sequence, proposal in new_view_proposals(reports)
        )
        opening = ctx.sign(Opening(self.view, reports, orders))
        self.multicast(ctx, NewView(opening))
        self.enter_view(ctx, opening)

    @on(NewView)
    def receive_new_view(self, ctx: Context, src: NodeId, m: NewView) -> None:
        """Enter a newer view if its NEW-VIEW message is valid."""
        new = m.signed.value.view > self.view or (
            m.signed.value.view == self.view and not self.is_in_normal_operation
        )
        if new and is_valid_new_view(m.signed, self.members, self.quorum_size):
            self.enter_view(ctx, m.signed)

    def enter_view(self, ctx: Context, opening: Signed[Opening]) -> None:
        """Enter the view and process the pre-prepares of its NEW-VIEW message."""
        self.step_down(ctx)
        self.view, self.opening = opening.value.view, opening
        self.become_primary_or_backup(ctx)
        stable = latest_checkpoint_proof(opening.value.reports)
        self.orders = Map((order.value.sequence, order) for order in opening.value.orders)
        self.numbered = max(self.orders, default=stable_sequence_number(stable))
        self.adopt_stable_checkpoint(ctx, stable)
        if self.waiting:
            self.start_view_change_timer(ctx)
        else:
            ctx.cancel_timer(PrimaryLate())
        for order in self.orders.values():
            self.accept_pre_prepare(ctx, order)
        self.send_pre_prepares(ctx)

    def step_down(self, ctx: Context) -> None:
        """Emit SteppedDown if this replica is the primary."""
        if self.role is Role.LEADER:
            ctx.observe(SteppedDown(self.view))

    def become_primary_or_backup(self, ctx: Context) -> None:
        """Become the primary or a backup, as the current view dictates."""
        self.role = Role.LEADER if self.primary == self.me else Role.FOLLOWER
        if self.role is Role.LEADER:
            ctx.observe(BecameLeader(self.view))
