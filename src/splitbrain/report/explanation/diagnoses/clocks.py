"""Describes the clock errors that a scenario sets from the start.

A wrong clock changes what a node reads, and no event shows that, so the steps seldom lead to it.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from splitbrain._runtime.text import join_nodes
from splitbrain.sim.faults.describe import format_drift
from splitbrain.sim.units import format_seconds

if TYPE_CHECKING:
    from splitbrain.scenarios.model import Scenario


def describe_clocks(scenario: Scenario) -> Iterator[str]:
    """Describe the errors in a scenario's section ``clocks``."""
    nodes: dict[tuple[int, int], list[str]] = {}
    for node, error in scenario.clocks.items():
        nodes.setdefault(error, []).append(node)
    for (offset_us, ppm), some in nodes.items():
        clock = f"the clock of {join_nodes(some)}"
        if offset_us:
            offset = format_seconds(abs(offset_us))
            yield f"{clock} is {offset} {'ahead' if offset_us > 0 else 'behind'}"
        if ppm:
            yield f"{clock} runs {format_drift(ppm)}"
