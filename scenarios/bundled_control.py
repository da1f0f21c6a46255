"""Makes sure that a changed Raft is not blamed for what the bundled one cannot do either.

Suppose that a subclass stalls after a crash, on links that take 120 ms. That may be its own bug, or
the election timeout may be too short for any Raft. A rule of thumb would have to excuse both. So we
run the bundled class in the same scenario, as a *control*, and the violation stands only if that
serves.

The control takes several seeds, because one more random draw in the subclass elects another leader,
which the same faults may hit harder.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

from splitbrain.scenarios.checks import recovers, tolerance
from splitbrain.scenarios.model import CheckSpec, Scenario
from splitbrain.scenarios.process.class_defaults import bundled_counterpart
from splitbrain.scenarios.process.node_kinds import Kind, Kinds
from splitbrain.scenarios.process.parameters import accepted_keys
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.validation import FieldError

CONTROL_SEEDS = 5
# Beyond the limits, serving within the bound can be a matter of luck. A control that needs only a
# quarter of it in every seed makes it unlikely that a correct subclass needs all of it.
_MARGIN = 4


def with_control(
    run: RunResult,
    rerun: Callable[[Scenario], RunResult],
    simulate: Callable[[Scenario, int], RunResult],
) -> RunResult:
    """Check a run again if the bundled class does not confirm its violation of ``recovers``.

    Args:
        run: The finished run.
        rerun: Runs a scenario with the same seed and options as ``run``.
        simulate: Runs a scenario with a seed, only for its verdict.
    """
    excused = _excused_scenario(run, simulate)
    return run if excused is None else rerun(excused)


def _excused_scenario(
    run: RunResult, simulate: Callable[[Scenario, int], RunResult]
) -> Scenario | None:
    """Return the scenario by which to check a run again; None unless its violation is in doubt."""
    scenario = run.scenario
    if not tolerance.has_control(scenario):
        return None
    result = dict(run.checks).get(recovers.NAME)
    recovery = recovers.recovery_of(run) if result == "violated" else None
    if recovery is None or recovery.core is None:
        return None

    control = _control_scenario(run, recovery.bound_us)
    has_served = False
    for seed in range(run.seed, run.seed + CONTROL_SEEDS):
        try:
            again = simulate(control, seed)
        except FieldError:  # the scenario needs something that only the subclass has
            break
        if again.error is not None:
            break
        if isinstance(tolerance.final_core(again), tolerance.Exemption):
            continue  # a role selected other nodes, which left no core
        if dict(again.checks).get(recovers.NAME) != "ok":
            why = f"the bundled Raft does not serve reliably in this scenario either (seed {seed})"
            return tolerance.with_parameters(scenario, {tolerance.EXCUSE: why})
        has_served = True
    if has_served:
        return None
    return tolerance.with_parameters(scenario, {tolerance.LACKS_CONTROL: True})


def _control_scenario(run: RunResult, bound_us: int) -> Scenario:
    """Return the scenario in which the bundled class must serve under a run's faults."""
    if tolerance.exceeded_limit(run):
        bound_us //= _MARGIN
    demand = {
        "bound_us": bound_us,
        "tolerates": tolerance.tolerance_of(run),
        tolerance.IS_CONTROL: True,
    }
    return replace(
        as_bundled(run.scenario),
        faults=run.initial_plan,
        nemesis=None,
        checks=(CheckSpec(recovers.NAME, demand),),
    )


def as_bundled(scenario: Scenario) -> Scenario:
    """Return a seed's scenario with the bundled class in place of a subclass or a seeded bug.

    The parameters stay, including the subclass's defaults, unless only the subclass has them.
    Nothing is measured.
    """
    (kind,) = scenario.right
    bundled = bundled_counterpart(kind.protocol)
    known = accepted_keys(bundled)

    def without_own(parameters: Mapping[str, Any]) -> dict[str, Any]:
        return {key: value for key, value in parameters.items() if key in known}

    return replace(
        scenario,
        right=Kinds((Kind("", bundled, scenario.nodes),)),
        mistake=None,
        parameters=without_own(scenario.parameters),
        node_parameters={node: without_own(own) for node, own in scenario.node_parameters.items()},
        metrics=(),
        sometimes={},
        takes_measures=False,
    )
