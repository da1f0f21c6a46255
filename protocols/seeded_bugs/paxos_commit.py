"""Seeded bugs for Paxos Commit. Sections refer to Gray and Lamport, ACM TODS 31(1), 2006."""

from __future__ import annotations

from splitbrain.protocols.api import Context, Delay, NodeId, on, process
from splitbrain.protocols.commit.log import Accepted
from splitbrain.protocols.commit.messages import Vote
from splitbrain.protocols.commit.paxos_commit import Leading, PaxosCommit, Phase2a
from splitbrain.protocols.commit.transactions import Tx

__all__ = [
    "AbortsAtTakeover",
    "AcceptsLateVotes",
    "BelievesOneAcceptor",
    "FixedBallotPeriods",
    "PromisesNotForced",
]


@process
class AbortsAtTakeover(PaxosCommit):
    """A new leader always proposes abort, ignoring the accepted votes (§4.1, phase 2a).

    The previous leader may have committed. Abort may be proposed only if no acceptor in the quorum
    has accepted a vote.
    """

    def choose_vote_to_propose(self, leading: Leading, tx: Tx, participant: NodeId) -> Vote:
        return Vote(tx, False)


@process
class BelievesOneAcceptor(PaxosCommit):
    """Decides after one acceptor's phase 2b message instead of F + 1 (§4.1).

    A later leader's quorum may not include that acceptor, and may decide differently.
    """

    def is_acceptor_majority(self, acceptors: int) -> bool:
        return True


@process
class AcceptsLateVotes(PaxosCommit):
    """An acceptor accepts a ballot 0 vote after promising a higher ballot (§4.1, phase 2b).

    It has already told the new leader that it accepted no such vote.
    """

    @on(Phase2a)
    def receive_2a(self, ctx: Context, src: NodeId, m: Phase2a) -> None:
        state = self.accepted.get(m.tx)
        if state is not None and m.ballot < state.ballot:
            self.accepted = self.accepted.set(m.tx, Accepted(m.tx, m.ballot, state.votes))
        super().receive_2a(ctx, src, m)


@process
class PromisesNotForced(PaxosCommit):
    """An acceptor responds before its state is on stable storage (§4.1).

    After a crash it forgets what it accepted, so two leaders can reach different decisions.
    """

    def force_acceptor_state(self, ctx: Context, state: Accepted) -> None:
        self.accepted = self.accepted.set(state.tx, state)
        self.buffer_record(ctx, state)


@process
class FixedBallotPeriods(PaxosCommit):
    """Starts a new ballot at a fixed period, without backoff (AC5).

    Two leaders can preempt each other forever, and on slow links a single leader abandons every
    ballot before it completes. Atomic commit property AC5 requires that all nodes eventually decide
    once failures are repaired.
    """

    def ballot_timeout_with_backoff(self, tx: Tx, timeout_us: int) -> Delay:
        return timeout_us
