"""The experiment for every guarantee whose deadline the user has not written.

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
class BoundControl(Experiment):
    """Withdraws each ``missed`` deadline that is unfair, and then examines the unmet guarantees."""

    name = "bound-control"
    missed: list[Deadline]
    left_out: Outcome

    @classmethod
    def owed_by(cls, run: RunResult) -> Self | None:
        """Return the experiment if a deadline of ours was missed, or a guarantee is unmet."""
        missed = missed_deadlines.in_doubt(run)
        is_open = not is_violated(run) and (bool(run.unmet) or rumor_reach.is_short(run))
        if not (missed or is_open):
            return None
        return cls(missed, unmet_guarantees.left_out(run.unmet if is_open else []))

    def perform(self, run: RunResult, simulator: Simulator) -> Outcome:
        """Change the checks of ``run``, or replace it by a longer one that is violated."""
        if self.missed:
            outcome = missed_deadlines.examine(run, self.missed, simulator)
            if is_violated(run) or not run.unmet:
                return outcome
        if simulator.probing == "never":
            return self.skip(NEVER_EXTENDED)
        if run.unmet:
            return unmet_guarantees.examine(run, simulator)
        return rumor_reach.examine(run, simulator)

    def skip(self, why: str) -> Outcome:
        """Keep each violation as it is, and report the unmet guarantees as not checked."""
        return Outcome(why, "skipped", self.left_out.caveat)
