"""CheckQuorum: a leader that cannot reach a majority steps down (dissertation §6.2).

Such a leader commits nothing, so it is no threat to safety. But it keeps its clients waiting, and
if only its incoming links are cut, its heartbeats also prevent the election of a successor.
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, Map, in_order, on_timer
from splitbrain.protocols.consensus.raft import quorum
from splitbrain.protocols.consensus.raft.replication import Replication
from splitbrain.protocols.consensus.raft.state import QuorumDue


class CheckQuorum(Replication):
    """Checks once per election timeout that the ``active`` followers form a majority."""

    def send_initial_append(self, ctx: Context) -> None:
        """Start the first period, in which the followers must reply."""
        self.reset_quorum_timer(ctx)
        super().send_initial_append(ctx)

    def reset_quorum_timer(self, ctx: Context) -> None:
        """Restart the CheckQuorum timer, if that option is enabled."""
        if self.options.check_quorum:
            ctx.set_timer(QuorumDue(), after=self.options.election_timeout_us[0])

    @on_timer(QuorumDue)
    def check_quorum(self, ctx: Context, t: QuorumDue) -> None:
        """Step down unless a majority has replied since the last check."""
        replied = Map(dict.fromkeys((self.me, *in_order(self.active)), True))
        self.active = frozenset()
        if quorum.vote_result(self.configuration, replied) is quorum.VoteResult.WON:
            self.reset_quorum_timer(ctx)
        else:
            self.become_follower(ctx, self.current_term, None)

    def step_down(self, ctx: Context) -> None:
        """Stop checking."""
        super().step_down(ctx)
        ctx.cancel_timer(QuorumDue())
        self.active = frozenset()
