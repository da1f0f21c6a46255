"""Makes sure that a time bound of ``fuzz-*`` convicts no subclass for its parameters alone.

Suppose that a subclass of Raft collects entries for a whole second before it sends them. It is
correct, but it misses the bound of ``progress``, which was written for other parameters. The
bundled class misses it too, if it gets the same parameters and faults. So such a violation is
checked against that *control*, and becomes inconclusive if the control fails the same check.

A broken safety property needs no control: it convicts even if the parameters are to blame.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from splitbrain.scenarios.bundled_control import CONTROL_SEEDS, as_bundled
from splitbrain.scenarios.checks import recovers, tolerance
from splitbrain.scenarios.checks.check_names import CheckName
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.class_defaults import bundled_base
from splitbrain.scenarios.runs.fitting_record import FAIR_BOUND, fitting_of
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Result, Violated
from splitbrain.sim.units import format_duration
from splitbrain.sim.validation import FieldError

# The predicates of these checks must be true by a deadline, which for `finally` is the run's end.
_PREDICATES_WITH_DEADLINE = ("finally", "eventually-always")


def withdraw_unfair_bounds(run: RunResult, simulate: Callable[[Scenario, int], RunResult]) -> None:
    """Make each missed bound of ours inconclusive, if the bundled class misses it too.

    Args:
        run: The finished run, whose ``checks`` are changed.
        simulate: Runs a scenario with a seed, only for its verdict.
    """
    fitting = fitting_of(run.scenario)
    if fitting is None or run.error is not None or not _is_subclass(run.scenario):
        return
    has_own_control = (recovers.NAME,) if tolerance.has_control(run.scenario) else ()
    exempt = (*fitting.own_checks, *has_own_control)
    in_doubt = [name for name in _missed_bounds(run) if CheckName.parse(name).id not in exempt]
    if not in_doubt:
        return

    control = replace(as_bundled(run.scenario), faults=run.initial_plan, nemesis=None)
    unfair: set[str] = set()
    for seed in range(run.seed, run.seed + CONTROL_SEEDS):
        try:
            again = simulate(control, seed)
        except FieldError:  # the scenario needs something that only the subclass has
            break
        unfair.update(name for name in _missed_bounds(again) if name in in_doubt)
        if unfair.issuperset(in_doubt):
            break
    run.checks = [
        (name, _withdrawn(run, name) if name in unfair and _is_late(name, result) else result)
        for name, result in run.checks
    ]


def _is_subclass(scenario: Scenario) -> bool:
    """Return whether there is a bundled class to compare with; the user may have changed it."""
    cls = scenario.kinds.classes[0]
    return not scenario.kinds.named and bundled_base(cls) not in (None, cls)


def _missed_bounds(run: RunResult) -> list[str]:
    return [name for name, result in run.checks if _is_late(name, result)]


def _is_late(name: str, result: Result) -> bool:
    """Return whether a result is a violation for which more time might have been enough."""
    if not isinstance(result, Violated):
        return False
    is_liveness = result.obligation is not None and result.obligation.liveness
    return is_liveness or CheckName.parse(name).id in _PREDICATES_WITH_DEADLINE


def _withdrawn(run: RunResult, name: str) -> Result:
    check, subject = CheckName.parse(name)
    specs = [spec for spec in run.scenario.checks if spec.id == check]
    about_subject = [spec for spec in specs if subject in spec.parameters.values()]
    bounds_us = [spec.parameters.get("bound_us") for spec in about_subject or specs]
    bound_us = next(iter(bounds_us), None)
    bound = f"the bound of {format_duration(bound_us)}" if bound_us else "the deadline"
    why = f"with these parameters, the bundled class too misses {bound} for {name}"
    return Evidence().lacks(FAIR_BOUND, why)
