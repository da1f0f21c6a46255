"""The bully algorithm: of the nodes that are up, the one with the highest priority leads.

Claim
  Once nodes no longer crash or recover, all that are up follow the highest of them. Somebody leads
  again within a few timeouts after a leader has crashed.
Paper
  Garcia-Molina, "Elections in a Distributed Computing System", IEEE Transactions on Computers
  C-31(1), 1982, section IV, in the form in which textbooks have it: messages Election, Answer
  ("OK") and Coordinator (Coulouris et al., "Distributed Systems", 5th edition, §15.3).
Assumptions
  Crash-recovery in a synchronous system with reliable links, so that a timeout implies a crash: a
  round trip takes less than ``answer_timeout_us``, and less than the amount by which
  ``coordinator_timeout_us`` exceeds it. In a partition each side elects its own leader, and a slow
  node is considered dead.
Left out
  The two phases in which the paper's new coordinator first halts the others and then gives them
  their task. The old and the new leader may therefore overlap for one message delay.
Invariants
  A candidate always has an AnswersDue or a VictorDue timer pending.
Cost
  An election takes between n - 1 and about n² messages.
How to run it
  ``Bully(me="n1", members=("n1", "n2", "n3"))`` on three nodes: n3 leads.
"""

from __future__ import annotations

import warnings
from typing import ClassVar

from splitbrain.protocols.api import (
    MS,
    SECOND,
    Context,
    NodeId,
    message,
    on,
    on_timer,
    process,
    timer,
)
from splitbrain.protocols.assumptions import assumes
from splitbrain.protocols.election.leading import Electing, Role
from splitbrain.protocols.round_trips import RoundTrips

__all__ = ["Answer", "AnswersDue", "AreYouThere", "Bully", "Coordinator", "Election", "IAmHere"]


@message
class Election:
    """Announces an election to the nodes with higher priority."""


@message
class Answer:
    """A higher-priority node's response to Election ("OK"): it takes over the election."""


@message
class Coordinator:
    """Announces that the sender has won the election and is the leader."""

    term: int


@message
class AreYouThere:
    """A follower's liveness probe to its leader."""


@message
class IAmHere:
    """The leader's response to a liveness probe."""


@timer
class AnswersDue:
    """The timeout for answers from higher-priority nodes."""


@timer
class VictorDue:
    """The timeout for the Coordinator message, after a higher-priority node has answered."""


@timer
class CheckDue:
    """Timer for the next liveness probe to the leader."""


@timer
class LeaderDue:
    """The timeout for the leader's response to a liveness probe."""


def _max_delay(process: Bully) -> int:
    """Return the longest message delay for which neither timeout expires too early."""
    answer_us = process.answer_timeout_us
    round_trip_us = min(answer_us, process.victor_timeout_us - answer_us) - 1
    return max(round_trip_us // 2, 0)


@assumes(max_delay=_max_delay)
@process
class Bully(Electing):
    """A node of the bully algorithm.

    Attributes:
        answer_timeout_us: The response timeout, which must exceed the round-trip time.
        coordinator_timeout_us: How long to wait for Coordinator after an Answer. It must exceed
            ``answer_timeout_us`` plus two message delays.
        check_us: The interval between liveness probes to the leader; None disables them.
    """

    answer_timeout_us: int = 200 * MS
    victor_timeout_us: int = SECOND
    check_us: int | None = 500 * MS
    __aliases__: ClassVar = {"coordinator_timeout_us": "victor_timeout_us"}
    __round_trips__: ClassVar = {
        "answer_timeout_us": RoundTrips(),
        "victor_timeout_us": RoundTrips(),
    }

    def on_start(self, ctx: Context) -> None:
        """Start an election at boot and on recovery, since this node may rank highest."""
        self.hold_election(ctx)

    @property
    def higher_priority_members(self) -> tuple[NodeId, ...]:
        """The members with a higher priority than this node."""
        return self.members[self.members.index(self.me) + 1 :]

    # -- the election -----------------------------------------------------------------------

    def hold_election(self, ctx: Context) -> None:
        """Send Election to all higher-priority nodes, or win immediately if there are none."""
        self.become_candidate(ctx)
        for due in (CheckDue(), LeaderDue(), VictorDue()):
            ctx.cancel_timer(due)
        for peer in self.higher_priority_members:
            ctx.send(peer, Election())
        ctx.set_timer(
            AnswersDue(), after=self.answer_timeout_us if self.higher_priority_members else 0
        )

    @on(Election)
    def receive_election(self, ctx: Context, src: NodeId, m: Election) -> None:
        """Answer a lower-priority node's Election message.

        Also start an election, unless this node is already a candidate or the leader.
        """
        if self.role is Role.LEADER:
            ctx.send(src, Coordinator(self.term))
            return
        ctx.send(src, Answer())
        if self.role is not Role.CANDIDATE:
            self.hold_election(ctx)

    @on(Answer)
    def receive_answer(self, ctx: Context, src: NodeId, m: Answer) -> None:
        """Wait for a Coordinator message, now that a higher-priority node has answered."""
        if self.role is Role.CANDIDATE:
            ctx.cancel_timer(AnswersDue())
            ctx.set_timer(VictorDue(), after=self.victor_timeout_us)

    @on_timer(AnswersDue)
    def win_election(self, ctx: Context, t: AnswersDue) -> None:
        """Become leader when no higher-priority node has answered, and notify the lower ones."""
        self.accept_leader(ctx, self.me, self.term + 1)
        for peer in self.members[: self.members.index(self.me)]:
            ctx.send(peer, Coordinator(self.term))

    @on(Coordinator)
    def receive_coordinator(self, ctx: Context, src: NodeId, m: Coordinator) -> None:
        """Follow the election winner and start probing it."""
        for due in (AnswersDue(), VictorDue(), LeaderDue()):
            ctx.cancel_timer(due)
        self.accept_leader(ctx, src, m.term)
        if self.check_us is not None:
            ctx.set_timer(CheckDue(), after=self.check_us)

    @on_timer(VictorDue)
    def on_coordinator_timeout(self, ctx: Context, t: VictorDue) -> None:
        """Restart the election when no Coordinator message arrives in time."""
        self.hold_election(ctx)

    # -- leader failure detection -----------------------------------------------------------

    @on_timer(CheckDue)
    def probe_leader(self, ctx: Context, t: CheckDue) -> None:
        """Probe the leader and schedule the next probe."""
        if self.leader is not None and self.check_us is not None:
            ctx.send(self.leader, AreYouThere())
            ctx.set_timer(LeaderDue(), after=self.answer_timeout_us)
            ctx.set_timer(t, after=max(self.check_us, self.answer_timeout_us + 1))

    @on(AreYouThere)
    def receive_probe(self, ctx: Context, src: NodeId, m: AreYouThere) -> None:
        """Respond to a liveness probe if this node is the leader."""
        if self.role is Role.LEADER:
            ctx.send(src, IAmHere())

    @on(IAmHere)
    def receive_probe_reply(self, ctx: Context, src: NodeId, m: IAmHere) -> None:
        """Cancel the probe timeout when the leader responds."""
        if src == self.leader:
            ctx.cancel_timer(LeaderDue())

    @on_timer(LeaderDue)
    def on_leader_timeout(self, ctx: Context, t: LeaderDue) -> None:
        """Start an election when the leader fails to respond."""
        self.hold_election(ctx)


def check_parameters(process: Bully) -> None:
    """Warn if the timeouts are too short for an election, however fast the network is."""
    if not 0 < process.answer_timeout_us < process.victor_timeout_us:
        warnings.warn(
            "elections time out before they can finish; "
            "choose 0 < answer_timeout < coordinator_timeout",
            stacklevel=2,
        )
