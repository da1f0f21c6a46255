"""Seeded bugs for :mod:`splitbrain.protocols.consensus.multi_paxos` (Lamport 2001)."""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, on, process
from splitbrain.protocols.consensus.multi_paxos import Accept, MultiPaxos, Promise, Vote
from splitbrain.protocols.consensus.paxos import Ballot
from splitbrain.protocols.election.leading import Role

__all__ = ["AcceptsWithoutPromising", "KeepsOnlyItsOwnVotes", "LearnsOldVotes", "MisplacesChosen"]


@process
class MisplacesChosen(MultiPaxos):
    """Appends the chosen values in a promise to its log, ignoring their slot numbers (§3).

    If the log has grown since the Prepare was sent, the values land in the wrong slots.
    """

    @on(Promise)
    def receive_promise(self, ctx: Context, src: NodeId, m: Promise) -> None:
        first = self.chosen.last_index + 1
        super().receive_promise(ctx, src, Promise(m.ballot, m.accepted, first, m.chosen))


@process
class LearnsOldVotes(MultiPaxos):
    """When a slot is chosen, learns the value that it accepted there in any ballot (§2.3).

    A different value may have been chosen in a later ballot that this server missed.
    """

    def was_accepted_in_ballot(self, vote: Vote | None, ballot: Ballot) -> bool:
        return vote is not None


@process
class KeepsOnlyItsOwnVotes(MultiPaxos):
    """A new leader re-proposes only its own accepted values, ignoring the promises (P2c).

    It can overwrite a value that the other acceptors have already chosen. P2c is the rule in "Paxos
    Made Simple" that a proposer adopts the highest-ballot value reported to it.
    """

    def highest_ballot_votes(self) -> dict[int, Vote]:
        return dict(self.accepted.items())


@process
class AcceptsWithoutPromising(MultiPaxos):
    """A follower accepts a ballot above its promise without raising the promise (§2.2).

    The paper's text allows this reading. A delayed Accept of an older ballot then replaces the
    vote, and a later leader can miss a chosen value.
    """

    @on(Accept)
    def receive_accept(self, ctx: Context, src: NodeId, m: Accept) -> None:
        promised, was_follower = self.ballot, self.role is Role.FOLLOWER
        super().receive_accept(ctx, src, m)
        if was_follower:
            self.ballot = promised
