"""Seeded bugs for :class:`~splitbrain.protocols.consensus.paxos.PaxosServer` (Lamport 2001)."""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, on, process, volatile
from splitbrain.protocols.consensus.paxos import (
    NO_BALLOT,
    Accept,
    Accepted,
    Ballot,
    PaxosServer,
    Proposal,
    Vote,
)

__all__ = [
    "AcceptedNotDurable",
    "AcceptsAnyBallot",
    "PrefersItsOwn",
    "TakesFirstVote",
    "WaitsForOthers",
]


@process
class PrefersItsOwn(PaxosServer):
    """Proposes its own value even if the promises report an accepted one (§2.2, P2c).

    A value that was already chosen can be overwritten. P2c is the rule in "Paxos Made Simple" that
    a proposer adopts the highest-ballot value reported to it.
    """

    def choose_proposal(self, own: Proposal) -> Proposal:
        return own


@process
class TakesFirstVote(PaxosServer):
    """Adopts the reported proposal with the lowest ballot instead of the highest (§2.2, P2c).

    An old proposal that was never chosen wins over a newer one that was. P2c is the rule in "Paxos
    Made Simple" that a proposer adopts the highest-ballot value reported to it.
    """

    def choose_proposal(self, own: Proposal) -> Proposal:
        votes = [vote for vote in self.prepares.values() if vote is not None]
        return min(votes, key=lambda vote: vote[0])[1] if votes else own


@process
class AcceptsAnyBallot(PaxosServer):
    """Accepts proposals of ballots below the one that it promised (§2.2, P1a).

    Two ballots with different values may both reach a majority. P1a is the rule in "Paxos Made
    Simple" that an acceptor keeps its promises.
    """

    @on(Accept)
    def receive_accept(self, ctx: Context, src: NodeId, m: Accept) -> None:
        if not self.is_decided:
            self.ballot = max(self.ballot, m.ballot)
            self.accepted = (m.ballot, m.proposal)
            ctx.send(src, Accepted(m.ballot))


@process
class WaitsForOthers(PaxosServer):
    """Counts promises only when one arrives, so that a single server never decides (§2.2).

    A lone server's own promise is already a majority, but no response arrives to trigger the count.
    """

    def send_accept_if_quorum(self, ctx: Context) -> None:
        if self.peers:
            super().send_accept_if_quorum(ctx)


@process
class AcceptedNotDurable(PaxosServer):
    """Does not persist its promises and accepted proposals (§2.3).

    After a crash it responds as if it had never accepted anything.
    """

    ballot: Ballot = volatile(NO_BALLOT)
    accepted: Vote | None = volatile(None)
    is_decided: bool = volatile(False)
