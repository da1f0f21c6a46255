"""Makes sure that a changed Raft is not blamed for what the bundled one cannot do either.

Suppose that a subclass stalls after a crash, although a majority is connected. The violation stands
only if the bundled class serves in the same scenario. Otherwise no service is owed there.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial
from typing import Self

from splitbrain.scenarios.checks.inputs.rerun_scope import scope_of
from splitbrain.scenarios.checks.recovery import recovers, tolerance
from splitbrain.scenarios.checks.recovery.service_limits import final_voter_sets, unusual_settings
from splitbrain.scenarios.model import CheckSpec, ControlFinding, Scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.verdict.conclusion import check_with
from splitbrain.scenarios.verdict.control import (
    MARGIN,
    completed,
    run_control,
    seeds_from,
    without_control,
)
from splitbrain.scenarios.verdict.experiment import Experiment, Outcome, is_violated
from splitbrain.scenarios.verdict.recovery_probe import RecoveryProbe, RelapseProbe
from splitbrain.scenarios.verdict.simulator import Simulator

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
        is_beyond_limits = bool(tolerance.exceeded_limit(run))
        if is_beyond_limits and _may_fail_by_chance(run):
            finding = ControlFinding("impossible", "the clients give up too soon for this network")
            return _excused(run, finding, simulator)

        def serves(scenario: Scenario, seed: int) -> bool | None:
            again = completed(simulator.run_variant(scenario, seed, check=_check_recovery))
            if isinstance(tolerance.final_core(again), tolerance.Exemption):
                return None  # other nodes were selected by a role or became voters: no core is left
            if dict(again.checks).get(recovers.NAME) != "ok":
                return False
            # A change of the voters may take effect in one seed and fail in another. On a bad
            # network, that some voters can serve does not show that others can.
            if is_beyond_limits and final_voter_sets(again) != final_voter_sets(run):
                return None
            return True

        # Beyond the limits, or with unusual settings, serving in time can be a matter of luck.
        margin = MARGIN if is_beyond_limits or any(unusual_settings(run)) else 1
        scenario = _control_scenario(run, self.bound_us)
        answer, seed = run_control(scenario, serves, seeds_from(run.seed), margin=margin)
        if answer == "passes":
            return Outcome("the bundled Raft serves in this scenario")
        if seed is None:
            finding = ControlFinding("impossible", "the bundled Raft cannot run this scenario")
        else:
            why = f"the bundled Raft does not serve reliably in this scenario either (seed {seed})"
            finding = ControlFinding("failed", why)
        outcome = _excused(run, finding, simulator)
        assert outcome.replacement is not None
        # Within the limits, a violation needs no control. Beyond them, nothing can settle it.
        if answer == "cannot-run" and not is_violated(outcome.replacement):
            stall = "the servers stall although a majority is connected"
            recovers.set_result(outcome.replacement, without_control(stall))
        return outcome


def _excused(run: RunResult, finding: ControlFinding, simulator: Simulator) -> Outcome:
    excused = replace(run.scenario, control=finding)
    result = simulator.run_variant(excused, run.seed, check=_check_recovery, is_shown=True)
    return Outcome(finding.why, replacement=result)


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


def _control_scenario(run: RunResult, bound_us: int) -> Scenario:
    """Return the scenario in which the bundled class must serve under a run's faults."""
    demand = {"bound_us": bound_us, "tolerates": tolerance.tolerance_of(run)}
    return replace(
        run.scenario,
        faults=run.initial_plan,
        nemesis=None,
        checks=(CheckSpec(recovers.NAME, demand),),
        control=ControlFinding("is-control"),
    )
