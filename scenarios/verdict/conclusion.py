"""Takes a run through its checks and a list of experiments, and records how each ended."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property

from splitbrain._runtime.remarks import Remark
from splitbrain.scenarios.checks.consensus.dropped_logs import withdraw_if_log_was_dropped
from splitbrain.scenarios.checks.evaluation import evaluate_checks
from splitbrain.scenarios.checks.inputs.rerun_scope import scope_of
from splitbrain.scenarios.checks.recovery import recovers
from splitbrain.scenarios.checks.unknown_bounds import SLOW_RECOVERY_US
from splitbrain.scenarios.checks.violation_kinds import error_as_violation
from splitbrain.scenarios.runs.caveats import Caveat
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.verdict.calm import Calm
from splitbrain.scenarios.verdict.experiment import (
    NOT_OWED,
    Experiment,
    Name,
    Outcome,
    is_violated,
)
from splitbrain.scenarios.verdict.notes import Notes
from splitbrain.scenarios.verdict.simulator import Simulator
from splitbrain.sim.check.result import Ok, Result
from splitbrain.sim.cluster import Cluster


@dataclass(frozen=True)
class Conclusion:
    """The verdict on a run, and how it was reached. Reading it never simulates anything.

    Attributes:
        run: The run to show. It is the one that was examined, unless an experiment has replaced it.
        outcomes: What each experiment found, or why it was not performed.
    """

    run: RunResult
    outcomes: Mapping[Name, Outcome]

    @classmethod
    def of(cls, run: RunResult) -> Conclusion:
        """Return the conclusion that a run was given."""
        assert isinstance(run.conclusion, cls), "the run has not been concluded"
        return run.conclusion

    @property
    def verdict(self) -> Result:
        """The combined result of all checks."""
        return self.run.verdict

    @property
    def checks(self) -> list[tuple[str, Result]]:
        """A (name, result) pair for each check."""
        return self.run.checks

    def spare_controls(self, rerun: Cluster) -> None:
        """Let a rerun of a violated run rely on the controls that have confirmed the violation."""
        scope = scope_of(rerun)
        scope.is_controlled = bool(self.outcomes.get("control", NOT_OWED).details)
        scope.unserved_types = self.outcomes.get("silence", NOT_OWED).details

    @cached_property
    def caveats(self) -> tuple[Caveat, ...]:
        """The things that were not checked, each with its reason."""
        return Notes(self.run, self.outcomes).caveats()

    @cached_property
    def notes(self) -> tuple[str, ...]:
        """The sentences on what ``recovers`` found or left open. They include the caveats."""
        return Notes(self.run, self.outcomes).sentences()

    @cached_property
    def remarks(self) -> tuple[Remark, ...]:
        """The ``notes`` as records."""
        return tuple(Notes(self.run, self.outcomes).remarks())

    @property
    def on_early_timers(self) -> str:
        """The note that says that the violation needs an early timer, or ""."""
        return Notes(self.run, self.outcomes).on_early_timers

    @property
    def slowest_recovery(self) -> tuple[str, int] | None:
        """The check that took longest to be met and its time (µs), if that was unusually long."""
        times_us = [(recovers.NAME, outcome.slow_us) for outcome in self.outcomes.values()]
        for name, result in self.checks:
            took_us = result.facts().get(SLOW_RECOVERY_US) if isinstance(result, Ok) else None
            if isinstance(took_us, int):
                times_us.append((name, took_us))
        return max((one for one in times_us if one[1]), key=lambda one: one[1], default=None)

    @property
    def has_recovered(self) -> bool:
        """Whether ``recovers`` demanded service after a fault, and got all of it."""
        return Notes(self.run, self.outcomes).has_recovered()

    @property
    def is_recovery_untested(self) -> bool:
        """Whether the notes say only that recovery was not tested."""
        return bool(self.notes) and Notes(self.run, self.outcomes).is_recovery_untested()


def check_with(
    experiments: Sequence[type[Experiment]], run: RunResult, simulator: Simulator | None
) -> RunResult:
    """Check a finished run, and perform those of ``experiments`` that it owes, in their order.

    Return the run to show, with its ``conclusion``.
    """
    with run.standing_still():
        _evaluate(run)
    if simulator is not None:
        simulator.measure(run)

    # The calm is part of the run, so no list of experiments can leave it out.
    with run.standing_still():
        calm = Calm.owed_by(run)
    is_calm_later = calm is not None and calm.follows_probes
    earlier = [kind for kind in experiments if kind.needs_lasting_losses and is_calm_later]
    outcomes: dict[Name, Outcome] = {}
    run = _perform_each(earlier, run, simulator, outcomes)
    outcome = outcomes[Calm.name] = _perform(None if is_violated(run) else calm, run, simulator)
    if outcome.replacement is not None:
        run = outcome.replacement
    later = [kind for kind in experiments if kind not in earlier]
    run = _perform_each(later, run, simulator, outcomes)

    run.conclusion = Conclusion(run, outcomes)
    return run


def _perform_each(
    experiments: Sequence[type[Experiment]],
    run: RunResult,
    simulator: Simulator | None,
    outcomes: dict[Name, Outcome],
) -> RunResult:
    """Add to ``outcomes``, and return the run to show."""
    # One extension may change the run, so all are planned on the run as it has ended.
    with run.standing_still():
        extensions = {kind: kind.owed_by(run) for kind in experiments if kind.is_extension}
    for kind in experiments:
        if kind.is_extension:
            experiment = None if is_violated(run) else extensions[kind]
        else:
            if simulator is not None and not kind.precedes_extensions:
                simulator.close()  # closing a program may add to the result
            with run.standing_still():
                experiment = kind.owed_by(run)
        outcome = outcomes[kind.name] = _perform(experiment, run, simulator)
        if outcome.replacement is not None:
            run = outcome.replacement
            if run.conclusion is not None:  # a variant has had experiments of its own
                outcomes |= Conclusion.of(run).outcomes
    return run


def _evaluate(run: RunResult) -> None:
    if run.error is not None:
        run.checks = [error_as_violation(run.error, run.end_us)]
    elif run.early_end_us is None:  # a run that has ended early was checked in order to end
        run.checks = evaluate_checks(run)
    withdraw_if_log_was_dropped(run)


def _perform(experiment: Experiment | None, run: RunResult, simulator: Simulator | None) -> Outcome:
    if experiment is None:
        return NOT_OWED
    if simulator is not None:
        return experiment.perform(run, simulator)
    subject = "this run" if run.on == "simulator" else "a run of real processes"
    return experiment.skip(f"{subject} cannot be extended")
