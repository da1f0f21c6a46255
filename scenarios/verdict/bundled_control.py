"""Makes sure that a changed Raft is not blamed for what the bundled one cannot do either.

Suppose that a subclass stalls after a crash, on links that take 120 ms. That may be its own bug, or
the election timeout may be too short for any Raft. A rule of thumb would have to excuse both. So we
run the bundled class in the same scenario, as a *control*, and the violation stands only if that
serves.

The control takes several seeds, because one more random draw in the subclass elects another leader,
which the same faults may hit harder.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Self

from splitbrain.scenarios.checks import recovers, tolerance
from splitbrain.scenarios.checks.rerun_scope import scope_of
from splitbrain.scenarios.checks.service_limits import final_voter_sets, unusual_settings
from splitbrain.scenarios.model import CheckSpec, ControlFinding, Scenario
from splitbrain.scenarios.process.class_under_test import bundled_counterpart
from splitbrain.scenarios.process.node_kinds import Kind, Kinds
from splitbrain.scenarios.process.parameters import accepted_keys
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.traffic.workload import operations_of
from splitbrain.scenarios.verdict.conclusion import check_with
from splitbrain.scenarios.verdict.experiment import Experiment, Outcome
from splitbrain.scenarios.verdict.recovery_probe import RecoveryProbe, RelapseProbe
from splitbrain.scenarios.verdict.simulator import Simulator
from splitbrain.sim.validation import FieldError

CONTROL_SEEDS = 5
# Beyond the limits, or with unusual settings, serving within the bound can be a matter of luck. A
# control that needs only a quarter of it in every seed makes it unlikely that a correct subclass
# needs all of it.
_MARGIN = 4
_FEW_ATTEMPTS = 3
_check_recovery = partial(check_with, (RecoveryProbe, RelapseProbe))


@dataclass
class BundledControl(Experiment):
    """Checks a run again if the bundled class does not confirm its violation of ``recovers``."""

    name = "bundled-control"
    bound_us: int

    @classmethod
    def owed_by(cls, run: RunResult) -> Self | None:
        """Return the control if a changed Raft has stalled although it had a core."""
        if dict(run.checks).get(recovers.NAME) != "violated" or scope_of(run.cluster).is_controlled:
            return None
        recovery = recovers.recovery_of(run) if tolerance.has_control(run.scenario) else None
        return None if recovery is None or recovery.core is None else cls(recovery.bound_us)

    def perform(self, run: RunResult, simulator: Simulator) -> Outcome:
        """Let the violation stand, or replace the run by one of which less is demanded."""
        finding = self._find_doubt(run, simulator)
        if finding is None:
            return Outcome("the bundled Raft serves in this scenario")
        excused = replace(run.scenario, control=finding)
        result = simulator.run_variant(excused, run.seed, check=_check_recovery, is_shown=True)
        return Outcome(finding.why, replacement=result)

    def _find_doubt(self, run: RunResult, simulator: Simulator) -> ControlFinding | None:
        has_served = False
        is_beyond_limits = bool(tolerance.exceeded_limit(run))
        if is_beyond_limits and _may_fail_by_chance(run):
            return ControlFinding("impossible", "the clients give up too soon for this network")
        for again in run_controls(_control_scenario(run, self.bound_us), run.seed, simulator):
            if again.error is not None:
                break
            if isinstance(tolerance.final_core(again), tolerance.Exemption):
                continue  # other nodes were selected by a role or became voters, which left no core
            if dict(again.checks).get(recovers.NAME) != "ok":
                why = "the bundled Raft does not serve reliably in this scenario either"
                return ControlFinding("failed", f"{why} (seed {again.seed})")
            # A change of the voters may take effect in one seed and fail in another. On a bad
            # network, that some voters can serve does not show that others can.
            if not is_beyond_limits or final_voter_sets(again) == final_voter_sets(run):
                has_served = True
        if has_served:
            return None
        return ControlFinding("impossible", "the bundled Raft cannot run this scenario")


def _may_fail_by_chance(run: RunResult) -> bool:
    """Return whether some calls do succeed, and the clients give up after a few attempts.

    On a bad network, most such calls fail in a correct cluster too. So all of a rare type may.
    """
    recovery = recovers.recovery_of(run)
    traffic = run.scenario.traffic
    assert recovery is not None and traffic is not None
    client = traffic.options
    limits = (client.deadline_us, (client.attempts_max or 0) * client.timeout_us)
    is_impatient = any(limit and limit <= _FEW_ATTEMPTS * client.timeout_us for limit in limits)
    return is_impatient and any(map(recovery.is_shown_by, run.history))


def run_controls(control: Scenario, first_seed: int, simulator: Simulator) -> Iterator[RunResult]:
    """Lazily run a scenario of the bundled class with several seeds."""
    for seed in range(first_seed, first_seed + CONTROL_SEEDS):
        try:
            again = simulator.run_variant(control, seed, check=_check_recovery)
        except FieldError:  # the scenario needs something that only the subclass has
            return
        yield again


def _control_scenario(run: RunResult, bound_us: int) -> Scenario:
    """Return the scenario in which the bundled class must serve under a run's faults."""
    if tolerance.exceeded_limit(run) or any(unusual_settings(run)):
        bound_us //= _MARGIN
    demand = {"bound_us": bound_us, "tolerates": tolerance.tolerance_of(run)}
    return replace(
        as_bundled(run.scenario),
        faults=run.initial_plan,
        nemesis=None,
        checks=(CheckSpec(recovers.NAME, demand),),
        control=ControlFinding("is-control"),
    )


def as_bundled(scenario: Scenario) -> Scenario:
    """Return a seed's scenario with the bundled class in place of a subclass or a seeded bug.

    The parameters and the workload stay, including the subclass's defaults, unless only the
    subclass has them. Nothing is measured.
    """
    bundled = (replace(one, protocol=bundled_counterpart(one.protocol)) for one in scenario.right)
    kinds = Kinds(tuple(bundled))
    operations = {name for cls in kinds.classes for name in operations_of(cls)}

    def without_own(parameters: Mapping[str, Any], of: Iterable[Kind]) -> dict[str, Any]:
        known = {key for kind in of for key in accepted_keys(kind.protocol)}
        return {key: value for key, value in parameters.items() if key in known}

    parameters = without_own(scenario.parameters, kinds)
    for kind in kinds:
        if section := scenario.parameters.get(kind.name):
            parameters[kind.name] = without_own(section, [kind])
    return replace(
        scenario,
        right=kinds,
        mistake=None,
        parameters=parameters,
        workload=tuple(item for item in scenario.workload if item.invoke in operations),
        node_parameters={
            node: without_own(own, kinds.at(node)) for node, own in scenario.node_parameters.items()
        },
        metrics=(),
        sometimes={},
        takes_measures=False,
    )
