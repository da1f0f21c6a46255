"""Leadership transfer (dissertation §3.10).

The leader stops accepting requests, brings the target's log up to date and sends it TimeoutNow. The
resulting election overrides leader stickiness (§4.2.3). If the transfer takes longer than an
election timeout, the leader resumes normal operation. The target must still win an ordinary
election, so the log stays safe. Lease reads would not, because that election can end a lease early:
a leader that has sent TimeoutNow uses no lease for the rest of its term.
"""

from __future__ import annotations

from dataclasses import replace

from splitbrain.protocols.api import Context, NodeId, on, on_timer
from splitbrain.protocols.client import fail, info, ok
from splitbrain.protocols.clients.messages import NOT_LEADER
from splitbrain.protocols.consensus.raft.admin import Asker, send_admin_outcome
from splitbrain.protocols.consensus.raft.messages import TimeoutNow
from splitbrain.protocols.consensus.raft.progress import Transfer
from splitbrain.protocols.consensus.raft.replication import Replication
from splitbrain.protocols.consensus.raft.state import CANDIDATE, LEADER, TransferDue


class Transferring(Replication):
    """Hands leadership to a chosen voter, without waiting for an election timeout."""

    def transfer_leadership(self, ctx: Context, asker: Asker, to: NodeId) -> None:
        """Start or reject a leadership transfer. The outcome is reported to ``asker``."""
        if self.role is not LEADER:
            send_admin_outcome(ctx, asker, fail(NOT_LEADER))
        elif self.transfer is not None:
            send_admin_outcome(
                ctx, asker, fail(f"leadership is being transferred to {self.transfer.to}")
            )
        elif to == self.me:
            send_admin_outcome(ctx, asker, ok())
        elif to not in self.others or not self.configuration.is_voter(to):
            send_admin_outcome(ctx, asker, fail(f"{to} is not a voter of this cluster"))
        else:
            self.transfer = Transfer(to, asker)
            ctx.set_timer(TransferDue(), after=self.options.election_timeout_us[1])
            self.send_timeout_now_if_caught_up(ctx, to, self.match_index[to])

    def send_timeout_now_if_caught_up(self, ctx: Context, peer: NodeId, index: int) -> None:
        """Send TimeoutNow once the transfer target's log is up to date."""
        transfer = self.transfer
        if transfer is None or transfer.told or peer != transfer.to or index < self.last_index:
            return
        self.transfer = replace(transfer, told=True)
        self.handed_over = True
        ctx.send(peer, TimeoutNow(self.current_term))

    @on(TimeoutNow)
    def receive_timeout_now(self, ctx: Context, src: NodeId, m: TimeoutNow) -> None:
        """Start an election immediately, skipping PreVote."""
        self.adopt_higher_term(ctx, m.term)
        follower = self.role not in (LEADER, CANDIDATE)
        if m.term == self.current_term and follower and self.configuration.is_voter(self.me):
            self.start_election(ctx, transfer=True)

    def become_follower(self, ctx: Context, term: int, leader: NodeId | None) -> None:
        """Resolve a pending transfer once the new leader is known."""
        super().become_follower(ctx, term, leader)
        if leader is not None:
            self.end_transfer_on_new_leader(ctx, leader)

    def become_leader(self, ctx: Context) -> None:
        """Fail a pending transfer, because this server was elected again."""
        self.end_transfer_on_new_leader(ctx, self.me)
        super().become_leader(ctx)

    def step_down(self, ctx: Context) -> None:
        """Allow leases again in later terms."""
        super().step_down(ctx)
        self.handed_over = False

    def end_transfer_on_new_leader(self, ctx: Context, leader: NodeId) -> None:
        """End a pending transfer, which succeeded if ``leader`` is its target."""
        if self.transfer is not None:
            to = self.transfer.to
            self.end_transfer(ctx, done=leader == to, why=f"{leader} leads instead of {to}")

    @on_timer(TransferDue)
    def on_transfer_timeout(self, ctx: Context, t: TransferDue) -> None:
        """Abort a leadership transfer that has timed out."""
        if self.transfer is not None:
            self.end_transfer(ctx, done=False, why=f"{self.transfer.to} took too long")

    def end_transfer(self, ctx: Context, *, done: bool, why: str) -> None:
        """End a leadership transfer and report its outcome to the requester."""
        assert self.transfer is not None
        transfer, self.transfer = self.transfer, None
        ctx.cancel_timer(TransferDue())
        # After TimeoutNow the outcome is indeterminate: the target may still win its election.
        failed = info(why) if transfer.told else fail(why)
        send_admin_outcome(ctx, transfer.asker, ok() if done else failed)
