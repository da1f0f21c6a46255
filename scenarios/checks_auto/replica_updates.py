"""Generates the default workload of anti-entropy.

Replicas that nobody writes are equal from the start, and those with a single writer never have a
conflict to resolve. So in each round, the first and the last node write the same key at once. The
first node also writes another key, and deletes it in the next round, when it may have spread.
"""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.values import MS
from splitbrain.scenarios.checks_auto.conditions import Conditions, planned_end_us
from splitbrain.scenarios.model import Scenario
from splitbrain.sim.units import format_duration

Raw = dict[str, Any]

_MAX_ROUNDS = 8


def update_workload(scenario: Scenario, conditions: Conditions) -> list[Raw]:
    """Return the section ``workload`` for anti-entropy."""
    lasting = [node for node in scenario.nodes if node not in conditions.down] or scenario.nodes
    writers = list(dict.fromkeys((lasting[0], lasting[-1])))
    workload = []
    for number, at_us in enumerate(_round_times_us(scenario, conditions), start=1):
        for node in writers:
            workload.append(_call(at_us, node, "Put", key=f"x{number}", value=f"from {node}"))
        if number % 2:
            workload.append(
                _call(at_us, writers[0], "Put", key=f"y{number}", value="deleted later")
            )
        else:
            workload.append(_call(at_us, writers[0], "Delete", key=f"y{number - 1}"))
    return workload


def _round_times_us(scenario: Scenario, conditions: Conditions) -> list[int]:
    """Return the start, a time at which that round may have spread, and one in each fault."""
    period_us: int = scenario.maker()(scenario.nodes[0]).period_us
    times_us = {0, min(2 * period_us, scenario.duration_us // 4)}
    if conditions.nemesis_us:  # its faults come at any time, and the last half is left to converge
        step_us = conditions.nemesis_us // (2 * _MAX_ROUNDS)
        times_us.update(number * step_us for number in range(_MAX_ROUNDS))
    for fault in scenario.faults:
        end_us = planned_end_us(fault, scenario)
        times_us.add(fault.at_us if end_us is None else (fault.at_us + end_us) // 2)
    in_run = sorted({at_us // MS * MS for at_us in times_us if at_us < scenario.duration_us})
    step = -(-len(in_run) // _MAX_ROUNDS)
    return in_run[::step]


def _call(at_us: int, node: str, operation: str, **arguments: str) -> Raw:
    return {"at": format_duration(at_us), "node": node, "invoke": operation, "with": arguments}
