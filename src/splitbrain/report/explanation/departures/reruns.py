"""Repeats a failed run with a takeover, to find out whether that prevents the failure."""

from __future__ import annotations

import sys
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, Any

from splitbrain.report.explanation.departures.overrides import (
    Subclass,
)
from splitbrain.report.explanation.departures.shadow import (
    Position,
    Stopped,
    Takeover,
    TakingOver,
)
from splitbrain.report.explanation.same_failure import Failure
from splitbrain.scenarios.checks import recovers
from splitbrain.scenarios.checks.check_names import CheckName
from splitbrain.scenarios.checks.evaluation import evaluate_checks, with_checks
from splitbrain.scenarios.checks.registry import with_deferral
from splitbrain.scenarios.checks.search_budget import Deferral, has_unfinished_search
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.scenarios.process.user_methods import method_labels, methods_called
from splitbrain.scenarios.runner import ScenarioSimulator
from splitbrain.scenarios.verdict.conclusion import check_with
from splitbrain.scenarios.verdict.recovery_probe import RecoveryProbe
from splitbrain.scenarios.verdict.table import EXPERIMENTS

if TYPE_CHECKING:
    from splitbrain.report.explanation.witness import Witness
    from splitbrain.scenarios.model import Scenario
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.scenarios.verdict.experiment import Experiment
    from splitbrain.scenarios.verdict.simulator import Simulation
    from splitbrain.sim.cluster import Cluster

MAX_RERUN_STEPS = 50_000  # of all takeovers together
_MAX_RERUNS = 16
# The bundled class serves again well within this part of the time that a deadline allows.
PATIENCE = 8
# A takeover may delay a violation. A short rerun waits this part of the run's duration for it.
_GRACE = 20
_FROM_START = Takeover(Position(-1, 0))
_NEVER = Takeover(Position(sys.maxsize, 0))
_MAX_STEPS_OF_OTHER_SEEDS = 150_000
_MAX_COST_AFTER_ERROR = 100  # in multiples of the failed run


@dataclass(kw_only=True)
class _Simulator(ScenarioSimulator):
    """Applies ``prepare`` to the further runs of experiments too, since it changes the events.

    Attributes:
        examine: Called once with the run so far, soon after the time ``examine_us``.
    """

    examine: Callable[[RunResult], None] | None = None
    examine_us: int = 0

    def simulate(self, simulation: Simulation) -> RunResult:
        def between_slices(done_us: int, work_us: int) -> None:
            is_due = self.examine_us < simulation.cluster.now and done_us < work_us
            if self.examine is not None and is_due:
                examine = self.examine
                self.examine = None
                examine(simulation.result())

        if self.examine is not None:
            self.progress = between_slices
        return super().simulate(simulation)

    def run_variant(self, scenario: Scenario, seed: int, **options: Any) -> RunResult:
        self.close()
        is_shown = options.pop("is_shown", False)
        simulator = self if is_shown else replace(self, plan=options.pop("plan", None))
        return ScenarioSimulator.run_variant(simulator, scenario, seed, is_shown=True, **options)


class _NotRepeated(Exception):
    """Ends a short rerun that has got past the time of the violation without it."""


class Reruns:
    """Repeats a failed run with takeovers, until the budget is spent."""

    def __init__(
        self, run: RunResult, witness: Witness, subclasses: dict[type, Subclass], calm_us: int
    ) -> None:
        self._run = run
        bare = replace(run.scenario, metrics=(), takes_measures=False)
        self._scenario = with_deferral(bare, Deferral(is_rerun=True))
        self._subclasses = subclasses
        self._failure = Failure(run, witness.kind)
        self._end_us = run.startup_us + run.scenario.duration_us
        self._witness = witness
        self._check_id = CheckName.parse(witness.check).id
        self._extensions = _extensions_behind(run, witness)
        self._patience_us = max((witness.time_us - calm_us) // PATIENCE, run.scenario.duration_us)
        self._is_of_safety = not (witness.liveness or self._extensions)
        self._examine_us = witness.time_us + run.scenario.duration_us // _GRACE
        self._steps_left = MAX_RERUN_STEPS
        self._steps_left_for_seeds = _MAX_STEPS_OF_OTHER_SEEDS
        if run.error is not None:  # a base that does not raise may go on for far longer
            affordable = _MAX_COST_AFTER_ERROR * run.cluster.engine.events_processed
            self._steps_left_for_seeds = min(self._steps_left_for_seeds, affordable)
        self._called_by_bases: set[str] = set()
        self._outcomes: dict[Takeover, bool | None] = {}

    def is_in_time(self, takeover: Takeover) -> bool | None:
        """Return whether a takeover prevents the failure, or None if the budget is spent."""
        if takeover not in self._outcomes:
            if len(self._outcomes) >= _MAX_RERUNS or self._steps_left <= 0:
                return None
            self._outcomes[takeover] = self._simulate(takeover)
        return self._outcomes[takeover]

    def seems_in_time(self, takeover: Takeover) -> bool | None:
        """Answer as `is_in_time` does, but by a short rerun if the violation came early.

        An answer of False is certain. One of True is not, since the failure may only come later.
        """
        is_early = self._is_of_safety and self._examine_us < self._end_us // 2
        if not is_early or takeover in self._outcomes or self._steps_left <= 0:
            return self.is_in_time(takeover)
        try:
            return self._simulate(takeover, is_short=True)
        except _NotRepeated:
            return True

    def base_passes(self, seed: int) -> bool:
        """Return whether the base classes pass a seed, with the subclasses' parameters."""
        again = self._run_seed(seed, _FROM_START)
        if again is None or failures(again):
            return False
        self._called_by_bases |= methods_called(again.cluster)
        # A base that does nothing violates nothing, so it must at least have held in this seed.
        return seed != self._run.seed or self._was_checked_in(again)

    def has_tested(self, base: type) -> bool:
        """Return whether `base_passes` has called each method of a base that the failure did."""
        return methods_called(self._run.cluster) & method_labels(base) <= self._called_by_bases

    def subclass_fails(self, seed: int) -> bool:
        """Return whether another seed with the same faults fails too."""
        again = self._run_seed(seed, _NEVER)
        return again is not None and bool(failures(again))

    def _was_checked_in(self, again: RunResult) -> bool:
        of_check = (one for name, one in again.checks if CheckName.parse(name).id == self._check_id)
        return all(result.verdict == "ok" for result in of_check)

    def _run_seed(self, seed: int, takeover: Takeover) -> RunResult | None:
        """Run the same faults with any seed. Return None if the budget is spent."""

        def may_go_on(_: int) -> bool:
            self._steps_left_for_seeds -= 1
            return self._steps_left_for_seeds > 0

        def prepare(cluster: Cluster) -> None:
            TakingOver(self._subclasses, cluster, takeover, may_go_on)

        check = partial(check_with, self._extensions)
        try:
            simulator = self._simulator(prepare)
            return simulator.run_variant(self._scenario, seed, check=check, is_shown=True)
        except Stopped:
            return None

    def _simulator(self, prepare: Callable[[Cluster], None]) -> _Simulator:
        plan = self._run.initial_plan
        return _Simulator(trace=False, plan=plan, prepare=prepare, probing="in-place")

    def _simulate(self, takeover: Takeover, *, is_short: bool = False) -> bool | None:
        run = self._run
        # A stall would be simulated until its deadline, which is many times as long as the run.
        give_up_us = max(takeover.start.time_us, self._end_us) + self._patience_us

        def may_go_on(now_us: int) -> bool:
            self._steps_left -= 1
            return self._steps_left > 0 and now_us <= give_up_us

        def prepare(cluster: Cluster) -> None:
            self._failure.limit_checks(cluster)
            TakingOver(self._subclasses, cluster, takeover, may_go_on)

        simulator, scenario = self._simulator(prepare), self._scenario
        if self._is_of_safety:
            simulator.examine = partial(self._examine, is_short=is_short)
            simulator.examine_us = self._examine_us
            # An early end comes after the planned faults, so it cannot precede this violation.
            if self._witness.time_us <= run.initial_plan.last_end_us():
                scenario = replace(scenario, ends_early=True)
        try:
            again = simulator.run_variant(
                scenario, run.seed, check=partial(check_with, self._extensions), is_shown=True
            )
        except Stopped:
            return False if self._steps_left > 0 else None
        if has_unfinished_search(again) and not self._failure.is_in(again):
            return None
        # Damage that is already done may surface as the violation of another rule.
        has_new_failure = not _rules_violated(again) <= _rules_violated(run)
        return self._failure.is_in(again) is False and not has_new_failure

    def _examine(self, so_far: RunResult, *, is_short: bool) -> None:
        """End a rerun that is short, or whose check has failed again: no later step undoes that."""
        so_far = with_checks(so_far, [self._check_id])
        with so_far.standing_still():
            so_far.checks = evaluate_checks(so_far)
        # What a check says about the final state does not count, as this state is not final.
        is_past = all(one.counterexample.time_us < so_far.end_us for _, one in failures(so_far))
        if is_past and self._failure.is_in(so_far):
            raise Stopped
        if is_short:
            raise _NotRepeated


def _extensions_behind(run: RunResult, witness: Witness) -> list[type[Experiment]]:
    """Return the experiments that a rerun needs in order to show the failure of ``run``."""
    if isinstance(run.probe, RecoveryProbe) and run.probe.has_found_violation:
        return [one for one in EXPERIMENTS if issubclass(one, RecoveryProbe)]
    if run.probe is not None or witness.check == recovers.NAME:
        return [one for one in EXPERIMENTS if one.is_extension]
    return []


def _rules_violated(run: RunResult) -> set[tuple[str, str]]:
    return {(kind, violation.rule) for kind, violation in failures(run)}
