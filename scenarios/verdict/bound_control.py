"""The experiments for every guarantee whose deadline the user has not written.

A run may have missed a deadline that we chose for other settings, or it may not have been seen to
meet a guarantee for which we know no deadline at all. Both are settled by a longer bound and by
the bundled class.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Self

from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.verdict import missed_deadlines, rumor_reach, unmet_guarantees
from splitbrain.scenarios.verdict.experiment import NEVER_EXTENDED, Experiment, Outcome, is_violated
from splitbrain.scenarios.verdict.missed_deadlines import Deadline
from splitbrain.scenarios.verdict.simulator import Simulator


@dataclass
class DeadlineControl(Experiment):
    """Withdraws each ``missed`` deadline that is unfair."""

    name = "deadline-control"
    missed: list[Deadline]

    @classmethod
    def owed_by(cls, run: RunResult) -> Self | None:
        """Return the experiment if a deadline of ours was missed."""
        missed = missed_deadlines.in_doubt(run)
        return cls(missed) if missed else None

    def perform(self, run: RunResult, simulator: Simulator) -> Outcome:
        """Change the checks of ``run``."""
        return missed_deadlines.examine(run, self.missed, simulator)


@dataclass
class BoundControl(Experiment):
    """Examines the guarantees that have no known bound, and were not seen to be met."""

    name = "bound-control"
    left_out: Outcome

    @classmethod
    def owed_by(cls, run: RunResult) -> Self | None:
        """Return the experiment if a guarantee is unmet, and nothing is violated."""
        if is_violated(run) or not (run.unmet or rumor_reach.is_short(run)):
            return None
        return cls(unmet_guarantees.left_out(run.unmet))

    def perform(self, run: RunResult, simulator: Simulator) -> Outcome:
        """Change the checks of ``run``, or replace it by a longer one that is violated."""
        if simulator.probing == "never":
            return self.skip(NEVER_EXTENDED)
        if run.unmet:
            return unmet_guarantees.examine(run, simulator)
        return rumor_reach.examine(run, simulator)

    def skip(self, why: str) -> Outcome:
        """Report the unmet guarantees as not checked."""
        return Outcome(why, "skipped", self.left_out.caveat)
