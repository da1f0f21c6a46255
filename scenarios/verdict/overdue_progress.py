"""Extends a run for ``progress``, if a call has been pending suspiciously long at its end.

Suppose that a server hangs at 3 s, the bound is 3 s, and the run ends at 5 s. No call has missed
its deadline yet, and the earlier ones have succeeded, so the check would hold. We therefore go on
until the hanging calls have ended or their deadlines have passed. The longer run is shown only if
it violates the check.
"""

from __future__ import annotations

from typing import Self

from splitbrain.scenarios.checks.evaluation import evaluate_only
from splitbrain.scenarios.checks.inputs.failed_operations import has_succeeded
from splitbrain.scenarios.checks.stores.progress import NAME, suspicious_deadlines
from splitbrain.scenarios.checks.violation_kinds import error_as_violation
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.verdict.experiment import NEVER_EXTENDED, Experiment, Outcome, is_violated
from splitbrain.scenarios.verdict.simulator import Simulation, Simulator
from splitbrain.sim.cluster.node import RunError
from splitbrain.sim.programs.lifecycle import CannotRun

_STEPS = 32


class OverdueProgress(Experiment):
    """Waits for the pending calls of the run ``first``, which had ``delivered_count`` messages."""

    name = "overdue-progress"
    is_extension = True
    doubt = "a call had long been pending when the run ended, before its deadline of `progress`"

    def __init__(self, first: RunResult, deadlines_us: dict[int, int]) -> None:
        self.first = first
        self.delivered_count = first.cluster.delivered_count
        self.start_us = first.end_us
        self._deadlines_us = deadlines_us  # by the call's id
        self._has_failed = False
        self._error: RunError | None = None

    @classmethod
    def owed_by(cls, run: RunResult) -> Self | None:
        """Return the extension if the check holds although some calls are suspicious."""
        if is_violated(run) or dict(run.checks).get(NAME) != "ok":
            return None
        deadlines_us = suspicious_deadlines(run)
        return cls(run, deadlines_us) if deadlines_us else None

    def perform(self, run: RunResult, simulator: Simulator) -> Outcome:
        """Extend the run, and replace it by the longer one if that is violated."""
        if simulator.probing == "never":
            return self.skip(NEVER_EXTENDED)
        simulator.extend(self.first, self, "bare-copy")
        if isinstance(self._error, CannotRun):
            return self.skip("a longer run cannot be simulated")
        if self._has_failed or self._error is not None:
            longer = simulator.extend(self.first, self, "copy")
            self._check_again(longer)
            if is_violated(longer):
                longer.probe = self
                return Outcome("a longer run is violated", replacement=longer)
        return Outcome("in a longer run, the pending calls meet their deadlines")

    def continue_run(self, simulation: Simulation, result: RunResult) -> None:
        """Simulate on under the scenario's load, until the calls have ended or are late."""
        cluster = simulation.cluster
        simulation.stop_faults_and_invariants()
        calls = [call for call in cluster.history if call.id in self._deadlines_us]
        until_us = max(self._deadlines_us.values())
        step_us = 1 + (until_us - self.start_us) // _STEPS
        self._error = None
        try:
            while cluster.now < until_us and not all(call.outcome for call in calls):
                cluster.run_until(min(until_us, cluster.now + step_us))
        except RunError as error:
            self._error = error
        self._has_failed = not all(
            has_succeeded(call) and (call.completed_us or 0) <= self._deadlines_us[call.id]
            for call in calls
        )
        later = simulation.result()
        result.end_us = later.end_us
        result.unstored = later.unstored

    def _check_again(self, longer: RunResult) -> None:
        """Evaluate ``progress`` on the longer run. The other checks keep their results."""
        if self._error is not None:
            longer.error = self._error
            longer.checks = [error_as_violation(self._error, longer.end_us)]
            return
        results = evaluate_only(longer, [NAME])
        late = (result for name, result in results if name == NAME)
        longer.checks = [(name, next(late) if name == NAME else old) for name, old in longer.checks]
