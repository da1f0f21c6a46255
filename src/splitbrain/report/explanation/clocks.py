"""Names the clock faults that a failure needs.

A wrong clock changes what a node reads, and no event shows that, so the steps seldom lead to it.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain._runtime.text import join_nodes
from splitbrain.sim.faults.describe import format_drift
from splitbrain.sim.faults.faults import CLOCK_FAULTS, ClockDrift, Fault
from splitbrain.sim.faults.plan import Plan
from splitbrain.sim.units import format_seconds

if TYPE_CHECKING:
    from splitbrain.scenarios.model import Scenario
    from splitbrain.scenarios.runs.result import RunResult


def with_exact_clocks(run: RunResult) -> tuple[Scenario, Plan] | None:
    """Return a run's scenario and faults without any clock error; None if it has none anyway."""
    plan = Plan(tuple(map(_without_clock_error, run.initial_plan)))
    if not run.scenario.clocks and plan.faults == run.initial_plan.faults:
        return None
    return replace(run.scenario, clocks={}), plan


def _without_clock_error(fault: Fault) -> Fault:
    # Removing the fault instead would change the targets that later faults draw.
    if not isinstance(fault, CLOCK_FAULTS):
        return fault
    return replace(fault, ppm=0) if isinstance(fault, ClockDrift) else replace(fault, by_us=0)


def describe_clocks(scenario: Scenario) -> Iterator[str]:
    """Describe the errors in a scenario's section ``clocks``."""
    nodes: dict[tuple[int, int], list[str]] = {}
    for node, error in scenario.clocks.items():
        nodes.setdefault(error, []).append(node)
    for (offset_us, ppm), some in nodes.items():
        clock = f"from the start the clock of {join_nodes(some)}"
        if offset_us:
            offset = format_seconds(abs(offset_us))
            yield f"{clock} is {offset} {'ahead' if offset_us > 0 else 'behind'}"
        if ppm:
            yield f"{clock} runs {format_drift(ppm)}"
