"""Advice on what a core protocol's scenario lacks, for a run that could check nothing."""

from __future__ import annotations

from splitbrain.scenarios.checks.parse import parse_checks
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.core_protocols import core_protocol
from splitbrain.scenarios.reading.yaml import read_yaml


def missing_sections(scenario: Scenario) -> list[str]:
    """Return the lines of YAML that would give the scenario some activity and suitable checks."""
    core = core_protocol(scenario.protocol)
    if core is None:
        return []
    is_idle = not (scenario.workload or scenario.traffic or scenario.simpy)
    suitable = [check.id for check in parse_checks(read_yaml(core.checks.encode()).value)]
    lines = [core.activity_for(scenario.duration_us)] if is_idle and core.activity else []
    if core.parameters and not scenario.parameters:
        lines.append(f"parameters: {core.parameters}")
    if not any(check.id in suitable for check in scenario.checks):
        lines.append(f"checks: {core.checks}")
    return lines
