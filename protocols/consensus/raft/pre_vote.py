"""PreVote: a trial election that changes no term (dissertation §9.6).

Without it, an isolated server increments its term at every timeout, and deposes a healthy leader
when it returns. PreVote cannot affect safety: a pre-vote binds no one, and winning only allows a
server to start the election that figure 2 lets it start at any time.
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, Map, NodeId, on
from splitbrain.protocols.consensus.raft.messages import PreVoteReply, RequestPreVote
from splitbrain.protocols.consensus.raft.state import PRE_CANDIDATE
from splitbrain.protocols.consensus.raft.stickiness import LeaderStickiness


class PreVote(LeaderStickiness):
    """Starts an election only after a majority has said that it would grant its vote."""

    def campaign(self, ctx: Context) -> None:
        """Begin with a pre-vote, if that option is enabled."""
        if self.options.pre_vote:
            self.start_pre_vote(ctx)
        else:
            super().campaign(ctx)

    def start_pre_vote(self, ctx: Context) -> None:
        """Ask the voters whether they would elect this server in the next term."""
        self.role = PRE_CANDIDATE
        self.votes = Map()
        self.reset_election_timer(ctx)
        priority = self.priority if self.options.priorities else 0
        request = RequestPreVote(self.current_term + 1, self.last_index, self.last_term, priority)
        for voter in self.other_voters():
            ctx.send(voter, request)
        self.count_vote(ctx, self.me, granted=True)

    @on(RequestPreVote)
    def receive_request_pre_vote(self, ctx: Context, src: NodeId, m: RequestPreVote) -> None:
        """Reply whether this server would grant its vote, without changing any state."""
        granted = (
            (m.term > self.current_term or self.can_vote_for(m.term, src))
            and not self.has_live_leader(ctx)
            and self.is_up_to_date(m)
        )
        ctx.send(src, PreVoteReply(m.term if granted else self.current_term, granted))

    @on(PreVoteReply)
    def receive_pre_vote_reply(self, ctx: Context, src: NodeId, m: PreVoteReply) -> None:
        """Count a pre-vote."""
        # A grant carries the proposed term, which has not begun and must not be adopted.
        if not m.granted:
            self.adopt_higher_term(ctx, m.term)
        stale = m.granted and m.term != self.current_term + 1
        if self.role is PRE_CANDIDATE and not stale:
            self.count_vote(ctx, src, granted=m.granted)

    def on_majority_of_votes(self, ctx: Context) -> None:
        """Start the real election after winning a pre-vote."""
        if self.role is PRE_CANDIDATE:
            self.start_election(ctx)
        else:
            super().on_majority_of_votes(ctx)
