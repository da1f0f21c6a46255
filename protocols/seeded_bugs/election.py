"""Seeded bugs for the protocols in :mod:`splitbrain.protocols.election`.

Sections refer to Garcia-Molina 1982 (bully), Chang and Roberts 1979 (ring), and Chandra, Hadzilacos
and Toueg 1996 (Ω).
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, on, process
from splitbrain.protocols.election.bully import Answer, AnswersDue, Bully, Coordinator
from splitbrain.protocols.election.leading import Role
from splitbrain.protocols.election.omega import Omega
from splitbrain.protocols.election.ring import ChangRoberts, Number

__all__ = [
    "BelievesAnswers",
    "FollowsLastHeard",
    "LeadsOn",
    "SleepersStopNumbers",
    "StaysWithItsChoice",
    "StopsNothing",
]


@process
class LeadsOn(Bully):
    """A leader does not step down when a higher-priority node wins an election (section IV).

    When the higher-priority node recovers, there are two leaders.
    """

    @on(Coordinator)
    def receive_coordinator(self, ctx: Context, src: NodeId, m: Coordinator) -> None:
        if self.role is not Role.LEADER:
            super().receive_coordinator(ctx, src, m)


@process
class BelievesAnswers(Bully):
    """Waits for the Coordinator message without a timeout (section IV).

    If the node that answered crashes before winning, no leader is elected.
    """

    @on(Answer)
    def receive_answer(self, ctx: Context, src: NodeId, m: Answer) -> None:
        ctx.cancel_timer(AnswersDue())


@process
class StopsNothing(ChangRoberts):
    """Forwards every id around the ring instead of only higher ones (step 2).

    Every id returns to its owner, so every candidate considers itself elected.
    """

    @on(Number)
    def receive_candidate_id(self, ctx: Context, src: NodeId, m: Number) -> None:
        if m.number < self.own_id:
            ctx.send(self.successor, m)
        super().receive_candidate_id(ctx, src, m)


@process
class SleepersStopNumbers(ChangRoberts):
    """A non-initiator drops a lower id without sending its own.

    If the node with the highest id is not an initiator, no leader is elected.
    """

    @on(Number)
    def receive_candidate_id(self, ctx: Context, src: NodeId, m: Number) -> None:
        if m.number >= self.own_id or self.role is Role.CANDIDATE:
            super().receive_candidate_id(ctx, src, m)


@process(clock=True)
class StaysWithItsChoice(Omega):
    """Changes leader only on suspicion, never returning to the first trusted member.

    Nodes that chose at different times can follow different leaders forever, which violates Ω
    (section 3).
    """

    def elect_leader(self, ctx: Context) -> None:
        if self.leader is None or (self.detectors[0][0], self.leader) in self.suspected:
            super().elect_leader(ctx)


@process(clock=True)
class FollowsLastHeard(Omega):
    """Follows whichever node sent the most recent heartbeat.

    The leader changes with every heartbeat and never stabilizes.
    """

    def first_trusted_member(self) -> NodeId:
        heard = {
            peer: watch.estimators[self.detectors[0][0]].last_us
            for peer, watch in self.watched.items()
        }
        return max(heard, key=lambda peer: heard[peer] or 0, default=self.me)
