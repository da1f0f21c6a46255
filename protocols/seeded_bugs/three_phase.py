"""Seeded bugs for :class:`~splitbrain.protocols.commit.three_phase.ThreePhaseCommit`.

TR1 to TR4 are the termination rules in Bernstein, Hadzilacos, Goodman, "Concurrency Control and
Recovery in Database Systems", 1987, §7.5.
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, on, on_timer, process
from splitbrain.protocols.commit.three_phase import PreCommit, State, StatesDue, ThreePhaseCommit
from splitbrain.protocols.commit.transactions import Tx

__all__ = ["AbortsCommittable", "HidesItsDecision", "SkipsPreCommit", "TerminatesOnStaleStates"]


@process
class SkipsPreCommit(ThreePhaseCommit):
    """Commits as soon as all participants vote yes, skipping the pre-commit phase.

    If the coordinator and every participant that received the commit crash, the rest are all
    uncertain and abort (TR3). TR3 is a termination rule of three-phase commit (Bernstein et al.
    1987, §7.5).
    """

    def on_all_voted_yes(self, ctx: Context, tx: Tx) -> None:
        self.decide(ctx, tx, True)


@process
class AbortsCommittable(ThreePhaseCommit):
    """The termination protocol aborts even if a node is committable (omits TR4).

    The old coordinator may have committed and crashed before announcing it. TR4 is a termination
    rule of three-phase commit (Bernstein et al. 1987, §7.5).
    """

    @on_timer(StatesDue)
    def apply_termination_rules(self, ctx: Context, t: StatesDue) -> None:
        reports = self.states[t.tx]
        if State.COMMITTED not in reports.values():
            doubt = {
                node: State.UNCERTAIN for node in reports if reports[node] is State.COMMITTABLE
            }
            self.states = self.states.set(t.tx, reports.update(doubt))
        super().apply_termination_rules(ctx, t)


@process
class TerminatesOnStaleStates(ThreePhaseCommit):
    """A recovered node starts the termination protocol beside a live coordinator (AC1).

    That coordinator's PreCommits invalidate the collected states, so one node can abort (TR3) while
    another commits. Atomic commit property AC1 requires that all nodes reach the same decision. TR3
    is a termination rule of three-phase commit (Bernstein et al. 1987, §7.5).
    """

    def is_in_doubt_after_recovery(self, tx: Tx) -> bool:
        return False

    @on(PreCommit)
    def receive_pre_commit(self, ctx: Context, src: NodeId, m: PreCommit) -> None:
        self.back = self.back - {m.tx}
        super().receive_pre_commit(ctx, src, m)


@process
class HidesItsDecision(ThreePhaseCommit):
    """A recovered node keeps reporting that it is undecided after it has learned the outcome (AC5).

    If the other nodes that know the outcome stay down, an in-doubt node waits forever. Atomic
    commit property AC5 requires that all nodes eventually decide once failures are repaired.
    """

    def transaction_state(self, ctx: Context, tx: Tx) -> State:
        return State.BACK if tx in self.back else super().transaction_state(ctx, tx)
