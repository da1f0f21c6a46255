"""Leader election: terms, roles and RequestVote (figure 2, §5.1, §5.2 and §5.4.1).

At most one server leads a term, because each server votes once per term and any two majorities
share a server. That leader holds every committed entry, because the majority that elected it shares
a server with the majority that stored the entry, and no server votes for a log behind its own.
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, Map, NodeId, on, on_timer
from splitbrain.protocols.consensus.raft import quorum
from splitbrain.protocols.consensus.raft.messages import RequestPreVote, RequestVote, VoteReply
from splitbrain.protocols.consensus.raft.observations import SteppedDown
from splitbrain.protocols.consensus.raft.state import (
    CANDIDATE,
    FOLLOWER,
    LEADER,
    ElectionTimeout,
    RaftState,
)

_ELECTION_TIMEOUT = ElectionTimeout()


class Election(RaftState):
    """The rules of figure 2 that elect a leader."""

    # -- RequestVote RPC ------------------------------------------------------------------

    @on(RequestVote)
    def receive_request_vote(self, ctx: Context, src: NodeId, m: RequestVote) -> None:
        """Grant at most one vote per term, to the first candidate whose log is up-to-date."""
        self.adopt_higher_term(ctx, m.term)
        # Step 1 refuses a stale term. Step 2 checks voted_for and the candidate's log.
        granted = self.can_vote_for(m.term, src) and self.is_up_to_date(m)
        if granted:
            # The vote is on disk before the reply leaves, so a restart cannot lead to a second one.
            self.voted_for = src
            # Only a granted vote resets the timer. Otherwise a candidate that cannot win could
            # keep the servers that can from ever timing out.
            self.reset_election_timer(ctx)
        ctx.send(src, VoteReply(self.current_term, granted))

    def can_vote_for(self, term: int, candidate: NodeId) -> bool:
        """Return whether ``term`` is current and this server has voted for no other candidate."""
        return term == self.current_term and self.voted_for in (None, candidate)

    def is_up_to_date(self, m: RequestVote | RequestPreVote) -> bool:
        """Return whether the candidate's log is at least as up-to-date as this one (§5.4.1)."""
        # The last term counts before the length: a deposed leader's log can be long, and still
        # lack the entries that its successors committed.
        own = (self.last_term, self.last_index)
        candidates = (m.last_log_term, m.last_log_index)
        if candidates == own and self.options.priorities:  # refusing a vote is always safe
            return m.priority >= self.priority
        return candidates >= own

    # -- rules for all servers ------------------------------------------------------------

    def adopt_higher_term(self, ctx: Context, term: int) -> None:
        """Become a follower in ``term`` if it is higher than the current term (§5.1)."""
        if term > self.current_term:
            self.become_follower(ctx, term, None)

    def become_follower(self, ctx: Context, term: int, leader: NodeId | None) -> None:
        """Become a follower in ``term``. ``leader`` is None if it is not yet known."""
        if self.role is LEADER:
            self.step_down(ctx)
            self.reset_election_timer(ctx)
        # Only a new term clears the vote. A candidate that gives way within its term has already
        # voted, for itself.
        if term > self.current_term:
            self.current_term, self.voted_for = term, None
        self.role, self.leader, self.votes = FOLLOWER, leader, Map()

    # -- rules for followers and candidates -----------------------------------------------

    def reset_election_timer(self, ctx: Context) -> None:
        """Restart the election timer with a random timeout, which makes split votes rare (§5.2)."""
        ctx.set_timer(_ELECTION_TIMEOUT, after=self.options.election_timeout_us)

    @on_timer(ElectionTimeout)
    def on_election_timeout(self, ctx: Context, t: ElectionTimeout) -> None:
        """Campaign, because the leader is silent or the last election had no winner (§5.2)."""
        self.leader = None
        if self.promotable:
            self.campaign(ctx)
        else:
            self.reset_election_timer(ctx)

    @property
    def promotable(self) -> bool:
        """Whether this server may become leader."""
        return self.configuration.is_voter(self.me)

    def campaign(self, ctx: Context) -> None:
        """Try to become leader."""
        self.start_election(ctx)

    def start_election(self, ctx: Context, *, transfer: bool = False) -> None:
        """Become a candidate: increment the term, vote for self and request votes (§5.2).

        ``transfer`` informs the voters that the current leader asked for this election.
        """
        self.role = CANDIDATE
        self.leader = None
        self.current_term += 1
        self.voted_for = self.me
        self.votes = Map()
        self.reset_election_timer(ctx)
        priority = self.priority if self.options.priorities else 0
        request = RequestVote(
            self.current_term, self.last_index, self.last_term, transfer, priority
        )
        for voter in self.other_voters():
            ctx.send(voter, request)
        self.count_vote(ctx, self.me, granted=True)

    def other_voters(self) -> tuple[NodeId, ...]:
        """Return all voters except this server."""
        return tuple(node for node in self.others if self.configuration.is_voter(node))

    @on(VoteReply)
    def receive_vote_reply(self, ctx: Context, src: NodeId, m: VoteReply) -> None:
        """Count a vote in the current election."""
        self.adopt_higher_term(ctx, m.term)
        # A vote from an earlier term says nothing about this one, in which the same server may
        # have voted for another candidate.
        if self.role is CANDIDATE and m.term == self.current_term:
            self.count_vote(ctx, src, granted=m.granted)

    def count_vote(self, ctx: Context, voter: NodeId, *, granted: bool) -> None:
        """Record a vote, and end the election once a majority has granted or refused theirs."""
        if voter in self.votes:  # the network may duplicate a reply
            return
        self.votes = self.votes.set(voter, granted)
        result = quorum.vote_result(self.configuration, self.votes)
        if result is quorum.VoteResult.WON:
            self.on_majority_of_votes(ctx)
        elif result is quorum.VoteResult.LOST:
            self.become_follower(ctx, self.current_term, None)

    def on_majority_of_votes(self, ctx: Context) -> None:
        """Stop the election timer and become leader."""
        ctx.cancel_timer(_ELECTION_TIMEOUT)
        self.become_leader(ctx)

    # -- the beginning and end of leadership; `Replication` adds the leader's work --------

    def become_leader(self, ctx: Context) -> None:
        """Become the leader of the current term."""
        self.role, self.leader, self.votes = LEADER, self.me, Map()

    def step_down(self, ctx: Context) -> None:
        """Stop leading, and discard the state that only a leader has."""
        ctx.observe(SteppedDown(self.current_term))
        self.role = FOLLOWER
