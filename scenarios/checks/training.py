"""The checks and metrics of all-reduce and training jobs."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from splitbrain.sim.check.all_reduce import check_all_reduce_results, mean_time_in_collectives
from splitbrain.sim.check.result import Ok, Result, Unknown, build_violation
from splitbrain.sim.check.training import training_time_breakdown

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult


def check_all_reduce(run: RunResult, p: Mapping[str, Any]) -> Result:
    """Check the result and duration of every collective."""
    return check_all_reduce_results(
        list(run.settled), run.cluster.lifecycle, p["bound_us"], run.end_us
    )


def check_training_goodput(run: RunResult, p: Mapping[str, Any]) -> Result:
    """Check a job's goodput against a goal, and name the largest loss if it falls short."""
    found, goal = training(run), p["at_least"]
    if not 0 < goal <= 1:
        return Unknown(f"expected at_least as a fraction above 0 and up to 1, got {goal}")
    if not found:
        return Unknown("goodput needs exactly one node that reports the job's phases")
    why = f"goodput is {found['goodput']:.1%}"
    if found["goodput"] >= goal:
        for op in run.history:
            if type(op.call).__name__ == "FailMachines" and op.outcome and op.outcome.kind != "ok":
                return Unknown(f"{why}, but FailMachines had no effect: {op.outcome.value}")
        return Ok(why)
    largest = max(found["lost"], key=found["lost"].get)
    return build_violation(
        f"{why}, below {goal:.1%}; the largest loss is {largest}", (), run.end_us, ()
    )


def collectives(run: RunResult) -> dict[str, Any]:
    """Measure how long each rank waits in an all-reduce (µs). A straggler waits least."""
    return mean_time_in_collectives(run.settled)


def training(run: RunResult) -> dict[str, Any]:
    """Measure a training job's goodput, its lost time by cause, and its mean time to failure."""
    return training_time_breakdown(list(run.settled), run.cluster.lifecycle, run.end_us)
