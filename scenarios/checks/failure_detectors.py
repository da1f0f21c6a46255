"""Checkers for the failure detectors of a run."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from splitbrain.scenarios.checks.checker_inputs import (
    describe_stray_output,
    disturbances,
    pair_records,
    pause_times,
)
from splitbrain.scenarios.checks.definition import Checker, Parameters
from splitbrain.sim.check import detector_timing
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation, Result
from splitbrain.sim.check.suspicion_timeline import PairRecord

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult


def per_detector(
    rule: Obligation,
    check_records: Callable[[Sequence[PairRecord], RunResult, Parameters], Result],
) -> Checker:
    """Return a checker that applies ``check_records`` to each detector, or to the selected one."""

    def checker(run: RunResult, parameters: Parameters) -> Result | dict[str, Result]:
        records, wanted = pair_records(run), parameters["detector"]
        results = {
            name: check_records(found, run, parameters)
            for name, found in records.items()
            if wanted in ("", name)
        }
        if not results:
            why = f"no detector {wanted!r} in this run; available: {', '.join(records)}"
            return Evidence().undecided(rule, why)
        for name, found in results.items():
            if found.verdict == "ok" and (why := describe_stray_output(run, name, results)):
                results[name] = Evidence().undecided(rule, why)
        return results if len(records) > 1 else results.popitem()[1]

    return checker


def check_timing(records: Sequence[PairRecord], run: RunResult, p: Parameters) -> Result:
    """Check the ``timely-detection`` bounds of one detector."""
    bounds = detector_timing.TimingBounds(
        detection_us=p["bound_us"],
        trust_us=p["trust_us"] or p["bound_us"],
        memory_us=p["memory_us"],
        max_mistake_us=p["max_mistake_us"],
        pause_guard_us=p["pause_guard_us"],
    )
    return detector_timing.check_timely_detection(
        records, bounds, disturbances(run), pause_times(run)
    )
