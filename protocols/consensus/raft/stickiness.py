"""Leader stickiness: no votes while the leader is known to be alive (§6; dissertation §4.2.3).

A removed server hears no heartbeats, and would otherwise depose one leader after another. Ignoring
its request is safe, because the network might have lost it anyway. Lease reads depend on this rule:
while a majority withholds its votes, no other leader can be elected.
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, on_timer
from splitbrain.protocols.consensus.raft.messages import RequestVote, VoteReply
from splitbrain.protocols.consensus.raft.replication import Replication
from splitbrain.protocols.consensus.raft.state import LEADER, PromiseDue


class LeaderStickiness(Replication):
    """Withholds votes for the minimum election timeout after each message from the leader."""

    def receive_request_vote(self, ctx: Context, src: NodeId, m: RequestVote) -> None:
        """Refuse a vote while the leader is alive, unless that leader asked for the election."""
        if m.transfer or not self.is_withholding_votes(ctx):
            super().receive_request_vote(ctx, src, m)
        elif m.term <= self.current_term:
            # A higher term is not even adopted. An equal one is refused too: this server may have
            # learned it from a rejection, while the previous leader's lease is still running.
            self.adopt_higher_term(ctx, m.term)  # an override sees every request that is answered
            ctx.send(src, VoteReply(self.current_term, False))

    def is_withholding_votes(self, ctx: Context) -> bool:
        """Return whether stickiness is enabled and the leader is presumed alive."""
        return self.options.sticky_leader and self.has_live_leader(ctx)

    def has_live_leader(self, ctx: Context) -> bool:
        """Return whether this server leads, or heard a leader within the minimum timeout."""
        if self.role is LEADER or self.promised:
            return True
        if self.heard_us is None:
            return False
        return 0 <= ctx.now() - self.heard_us < self.options.election_timeout_us[0]

    def postpone_election(self, ctx: Context) -> None:
        """Remember that the leader was alive just now."""
        super().postpone_election(ctx)
        if self.options.reads == "lease":
            self.promise_not_to_vote(ctx)
        elif self.options.sticky_leader or self.options.pre_vote:
            self.heard_us = ctx.now()

    def promise_not_to_vote(self, ctx: Context) -> None:
        """Withhold votes until the leader's lease must have expired (dissertation §6.4.1)."""
        # Safety now depends on the delay, so use a timer, which a clock jump cannot shorten.
        self.promised = True
        ctx.set_timer(PromiseDue(), after=self.options.election_timeout_us[0])

    @on_timer(PromiseDue)
    def on_no_vote_promise_expired(self, ctx: Context, t: PromiseDue) -> None:
        """Allow this server to vote again."""
        self.promised = False
