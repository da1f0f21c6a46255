"""Gives a class's ``eventually`` the time that its scenario did not plan for.

Suppose that a subclass of Raft declares such a property, and that a file has ``checks: auto`` and
clients that are busy until the end. The property is due only some time after the last call, so it
would be inconclusive, although the user chose neither the load nor the bound. We therefore repeat
the run with the same faults, stop the clients where it ended, and go on until the deadline.
"""

from __future__ import annotations

from dataclasses import replace

from splitbrain.scenarios.checks.declared_checks import is_declared
from splitbrain.scenarios.checks.definition import display_name
from splitbrain.scenarios.checks.inputs.deadlines import endless_faults
from splitbrain.scenarios.checks.rounding import round_up
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.traffic.spec import Traffic
from splitbrain.scenarios.verdict.deadline_origins import origin_of
from splitbrain.scenarios.verdict.experiment import is_violated
from splitbrain.sim.check.result import Unknown
from splitbrain.sim.faults.nemesis_spec import NemesisSpec
from splitbrain.sim.units import format_duration


def lengthened_for_properties(run: RunResult) -> Scenario | None:
    """Return the run's scenario with time for its declared properties, or None if it has enough."""
    scenario = run.scenario
    late = {
        name for name, one in run.checks if isinstance(one, Unknown) and one.due_us > run.end_us
    }
    if not late or is_violated(run) or endless_faults(run):
        return None
    bounds_us = [
        spec.parameters.get("bound_us", 0)
        for spec in scenario.checks
        if display_name(spec.id, spec.parameters) in late
        and is_declared(spec, scenario.right)
        and origin_of(scenario, spec) is not None  # a bound that the user wrote is the user's task
    ]
    if not any(bounds_us):
        return None
    calls_end_us = max((item.last_us for item in scenario.workload), default=0)
    busy_us = max(scenario.duration_us, scenario.last_planned_end_us, calls_end_us)
    duration_us = round_up(busy_us + max(bounds_us) * 5 // 4, digits=2)
    raw = {**scenario.raw, "duration": format_duration(duration_us)}
    # Read again, a nemesis or a fault that repeats until the end would spread over the longer run.
    raw["faults"] = scenario.serialize_faults()
    if isinstance(scenario.nemesis, NemesisSpec):
        raw["nemesis"] = {**raw["nemesis"], "stop": format_duration(scenario.nemesis.stop_us)}
    traffic = scenario.traffic
    if type(traffic) is Traffic and traffic.until_us is None and not traffic.calls:
        traffic = replace(traffic, until_us=scenario.duration_us)
        raw["traffic"] = {**raw["traffic"], "until": format_duration(scenario.duration_us)}
    return replace(scenario, raw=raw, duration_us=duration_us, traffic=traffic)
