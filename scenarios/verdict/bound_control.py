"""Makes sure that a time bound of ``fuzz-*`` convicts no subclass for its parameters alone.

Suppose that a subclass of Raft collects entries for a whole second before it sends them. It is
correct, but it misses the bound of ``progress``, which was written for other parameters. The
bundled class misses it too, if it gets the same parameters and faults. So such a violation is
checked against that *control*, and becomes inconclusive if the control fails the same check.

A broken safety property needs no control: it convicts even if the parameters are to blame.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Self

from splitbrain.scenarios.checks import recovers, tolerance
from splitbrain.scenarios.checks.check_names import CheckName
from splitbrain.scenarios.process.class_under_test import under_test
from splitbrain.scenarios.runs.fitting_record import FAIR_BOUND, fitting_of
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.verdict.bundled_control import as_bundled, run_controls
from splitbrain.scenarios.verdict.experiment import Experiment, Outcome
from splitbrain.scenarios.verdict.simulator import Simulator
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Result, Violated
from splitbrain.sim.units import format_duration

# The predicates of these checks must be true by a deadline, which for `finally` is the run's end.
_PREDICATES_WITH_DEADLINE = ("finally", "eventually-always")


@dataclass
class BoundControl(Experiment):
    """Makes each check that is ``in_doubt`` inconclusive, if the bundled class misses it too."""

    name = "bound-control"
    in_doubt: list[str]

    @classmethod
    def owed_by(cls, run: RunResult) -> Self | None:
        """Return the control if a subclass has missed a bound that we have set."""
        fitting = fitting_of(run.scenario)
        has_control = any(under_test(cls).is_changed for cls in run.scenario.kinds.classes)
        if fitting is None or run.error is not None or not has_control:
            return None
        has_own_control = (recovers.NAME,) if tolerance.has_control(run.scenario) else ()
        exempt = (*fitting.own_checks, *has_own_control)
        in_doubt = [name for name in _missed_bounds(run) if CheckName.parse(name).id not in exempt]
        return cls(in_doubt) if in_doubt else None

    def perform(self, run: RunResult, simulator: Simulator) -> Outcome:
        """Run the bundled class under the same faults, and change the checks of ``run``."""
        control = replace(as_bundled(run.scenario), faults=run.initial_plan, nemesis=None)
        unfair: set[str] = set()
        for again in run_controls(control, run.seed, simulator):
            unfair.update(name for name in _missed_bounds(again) if name in self.in_doubt)
            if unfair.issuperset(self.in_doubt):
                break
        if not unfair:
            return Outcome("no run of the bundled class misses the same bounds")
        run.checks = [
            (name, _withdrawn(run, name) if name in unfair and _is_late(name, result) else result)
            for name, result in run.checks
        ]
        return Outcome(f"the bundled class too misses {', '.join(sorted(unfair))}")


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
