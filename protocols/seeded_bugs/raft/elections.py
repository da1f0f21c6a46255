"""Seeded bugs in Raft's leader election."""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, on, volatile
from splitbrain.protocols.consensus.raft.messages import (
    PreVoteReply,
    RequestPreVote,
    RequestVote,
    VoteReply,
)
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.consensus.raft.state import ElectionTimeout, Role

__all__ = [
    "DuplicateGrantCounted",
    "KeepsLeadingInNewTerm",
    "LongerLogWins",
    "NotSticky",
    "PreVoteCounted",
    "StaleGrantCounted",
    "TermNotDurable",
    "VoteErasedOnStepDown",
    "VoteNotDurable",
    "VotesForAnyLog",
    "VotesForOthersToo",
    "VotesTwice",
    "WinsByHalf",
]


class VoteNotDurable(RaftServer):
    """Does not persist votedFor, so it can vote twice in a term after a crash (figure 2).

    PySyncObj up to 0.3.14 persists neither vote nor term (pull request 202).
    """

    voted_for: NodeId | None = volatile(None)


class TermNotDurable(RaftServer):
    """Does not persist currentTerm, so its term goes backwards after a crash (figure 2).

    WRaft's term could decrease (SandTable, WRaft#4); see also PySyncObj pull request 202.
    """

    current_term: int = volatile(0)


class VoteErasedOnStepDown(RaftServer):
    """Clears votedFor whenever it becomes a follower, even within the same term (§5.2).

    It can then vote a second time in that term.
    """

    def become_follower(self, ctx: Context, term: int, leader: NodeId | None) -> None:
        super().become_follower(ctx, term, leader)
        self.voted_for = None


class StaleGrantCounted(RaftServer):
    """Counts votes from earlier terms in the current election (§5.2).

    In Xraft this elected two leaders in one term (issue 33; SandTable, Xraft#1).
    """

    @on(VoteReply)
    def receive_vote_reply(self, ctx: Context, src: NodeId, m: VoteReply) -> None:
        self.adopt_higher_term(ctx, m.term)
        if self.role is Role.CANDIDATE:
            self.count_vote(ctx, src, granted=m.granted)


class DuplicateGrantCounted(RaftServer):
    """Counts a duplicated vote response as two votes (§5.2).

    This is the effect of keeping a vote counter instead of a set of voters.
    """

    def count_vote(self, ctx: Context, voter: NodeId, *, granted: bool) -> None:
        if voter in self.votes:
            voter = next((v for v in self.other_voters() if v not in self.votes), voter)
        super().count_vote(ctx, voter, granted=granted)


class PreVoteCounted(RaftServer):
    """Counts a late PreVote response as a real vote (dissertation §9.6).

    A pre-vote is not binding, so its sender may vote for another candidate in that term.
    """

    @on(PreVoteReply)
    def receive_pre_vote_reply(self, ctx: Context, src: NodeId, m: PreVoteReply) -> None:
        super().receive_pre_vote_reply(ctx, src, m)
        if self.role is Role.CANDIDATE and m.granted and m.term == self.current_term:
            self.count_vote(ctx, src, granted=True)


class VotesForAnyLog(RaftServer):
    """Grants votes without checking that the candidate's log is up-to-date (§5.4.1).

    A server that lacks committed entries can be elected and overwrite them.
    """

    def is_up_to_date(self, m: RequestVote | RequestPreVote) -> bool:
        return True


class LongerLogWins(RaftServer):
    """Compares logs by length alone when voting, ignoring the last term (§5.4.1).

    A server with a long but outdated log can win and overwrite committed entries. ZooKeeper also
    had a bug in comparing votes (SandTable, ZooKeeper#1).
    """

    def is_up_to_date(self, m: RequestVote | RequestPreVote) -> bool:
        return m.last_log_index >= self.last_index


class VotesTwice(RaftServer):
    """Votes for several candidates in the same term (§5.2).

    It checks the request's term but not votedFor, so two leaders can be elected.
    """

    def can_vote_for(self, term: int, candidate: NodeId) -> bool:
        return term == self.current_term


class VotesForOthersToo(RaftServer):
    """A candidate or leader that has voted for itself grants another's request (§5.2).

    In DAOS's Raft, a leader voted for other servers (SandTable, DaosRaft#1).
    """

    def can_vote_for(self, term: int, candidate: NodeId) -> bool:
        return term == self.current_term and self.voted_for in (None, candidate, self.me)

    def has_live_leader(self, ctx: Context) -> bool:
        return self.role is not Role.LEADER and super().has_live_leader(ctx)


class KeepsLeadingInNewTerm(RaftServer):
    """A leader adopts a higher term without stepping down (figure 2).

    It then leads a term in which it was not elected.
    """

    def adopt_higher_term(self, ctx: Context, term: int) -> None:
        if self.role is Role.LEADER and term > self.current_term:
            self.current_term, self.voted_for = term, None
        super().adopt_higher_term(ctx, term)


class NotSticky(RaftServer):
    """Handles vote requests even while it hears from a leader (§6; dissertation §4.2.3).

    A server that was removed, or that cannot receive messages, deposes one leader after another.
    """

    def has_live_leader(self, ctx: Context) -> bool:
        return False


class WinsByHalf(RaftServer):
    """Wins an election with exactly half of the votes instead of a majority (§5.2).

    Both halves of an evenly partitioned cluster elect a leader. Half would suffice for commitment,
    since it intersects every election majority (Howard et al., OPODIS 2016).
    """

    def count_vote(self, ctx: Context, voter: NodeId, *, granted: bool) -> None:
        super().count_vote(ctx, voter, granted=granted)
        half = 2 * sum(self.votes.values()) >= len(self.configuration.voters)
        if half and self.role is Role.PRE_CANDIDATE:
            self.start_election(ctx)
        elif half and self.role is Role.CANDIDATE:
            ctx.cancel_timer(ElectionTimeout())
            self.become_leader(ctx)
