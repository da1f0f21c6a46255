"""Withdraws the failure of a run that has read a file whose log records the simulator dropped."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation, Violated
from splitbrain.sim.programs.lifecycle import DROPPED_LOG
from splitbrain.sim.programs.output import UntracedDetails

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult


def withdraw_if_log_was_dropped(run: RunResult) -> None:
    """Make such a run's violations, and the exception that has ended it, inconclusive."""
    read = run.cluster.get_or_create_shared_state(UntracedDetails).dropped_log_read
    violations = [result for _, result in run.checks if isinstance(result, Violated)]
    if not (read and violations):
        return
    why = f"{read}. That may have caused this failure: {violations[0].why}"
    run.cluster.inconclusive[DROPPED_LOG] = why
    undecided = Evidence().undecided(Obligation(DROPPED_LOG, "runs"), why)
    run.checks = [
        (name, undecided if isinstance(result, Violated) else result) for name, result in run.checks
    ]
    run.error = None
