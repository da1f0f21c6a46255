"""Raft with retransmission of RequestVote."""

import splitbrain as sb
from splitbrain.protocols.consensus.raft.messages import RequestVote
from splitbrain.protocols.consensus.raft.server import RaftServer, Role


@sb.timer
class VoteRetryDue:
    """Time to ask the silent voters again."""


@sb.process(clock=True)
class VoteRetries(RaftServer):
    """Repeats unanswered requests for votes, so that one lost message does not cost a term."""

    vote_retry_us: int = 30 * sb.MS
    max_vote_retries: int = 3
    retries_left: int = sb.volatile(0)

    def start_election(self, ctx, *, transfer=False):
        self.retries_left = self.max_vote_retries
        ctx.set_timer(VoteRetryDue(), after=self.vote_retry_us)
        super().start_election(ctx, transfer=transfer)

    def silent_voters(self):
        return [voter for voter in self.other_voters() if voter not in self.votes]

    @sb.on_timer(VoteRetryDue)
    def retry_votes(self, ctx, t):
        if self.role is not Role.CANDIDATE:
            return
        request = RequestVote(self.current_term, self.last_term, self.last_index)
        for voter in self.silent_voters():
            ctx.send(voter, request)
        self.retries_left -= 1
        if self.retries_left > 0:
            ctx.set_timer(t, after=self.vote_retry_us)

    def become_leader(self, ctx):
        ctx.cancel_timer(VoteRetryDue())
        self.retries_left = 0
        super().become_leader(ctx)
