"""Advice on what a core protocol's scenario lacks, for a run that could check nothing."""

from __future__ import annotations

from splitbrain.protocols.api import SECOND
from splitbrain.scenarios.checks.checker_inputs import only_spreads_data, stable_from
from splitbrain.scenarios.checks.deadline_advice import settings_to_reach
from splitbrain.scenarios.checks.parse import parse_checks
from splitbrain.scenarios.checks.registry import CHECKS
from splitbrain.scenarios.model import CheckSpec, Scenario
from splitbrain.scenarios.process.core_protocols import (
    GOSSIP_HEARTBEAT,
    CoreProtocol,
    core_protocol,
)
from splitbrain.scenarios.reading.yaml import read_yaml
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.check.result import Unknown


def missing_sections(scenario: Scenario, *, keep_checks: bool = False) -> list[str]:
    """Return the lines of YAML that would give the scenario some activity and suitable checks."""
    core = core_protocol(scenario.protocol)
    if core is None:
        return []
    lines = [core.activity_for(scenario.duration_us)] if _lacks_activity(scenario, core) else []
    if core.parameters and not scenario.parameters:
        lines.append(f"parameters: {core.parameters}")
    if not keep_checks and _lacks_checks(scenario, core):
        lines.append(f"checks: {core.checks}")
    return lines


def advice_for(run: RunResult) -> list[str]:
    """Return the `missing_sections` if they are why a run is inconclusive, and the time they need.

    A check that is waiting for a deadline has advice of its own, which keeps the user's checks.
    """
    scenario = run.scenario
    core = core_protocol(scenario.protocol)
    unknown = [result for _, result in run.checks if isinstance(result, Unknown)]
    if core is None or run.verdict.verdict != "unknown" or (scenario.checks and not unknown):
        return []
    is_waiting = bool(unknown) and all(result.due_us for result in unknown)
    keep_checks = is_waiting or not _lacks_checks(scenario, core)
    if _wants_gossip_detector(scenario, core):
        core, keep_checks = GOSSIP_HEARTBEAT, False
        lines = [f"protocol: {core.name}", f"checks: {core.checks}"]
    elif keep_checks and not _lacks_activity(scenario, core):
        return []
    else:
        lines = missing_sections(scenario, keep_checks=keep_checks)
    checks = scenario.checks if keep_checks else _suitable_checks(core)
    if bound_us := max(check.parameters.get("bound_us", 0) for check in checks):
        start_us = SECOND if core.activity else 0  # the suggested operations have begun by then
        due_us = start_us + bound_us if stable_from(run) < start_us else 0
        for path, value in settings_to_reach(run, due_us, bound_us).items():
            # A dotted path cannot be pasted as a line of YAML, so it becomes a comment.
            lines.append(f"# also set `{path}: {value}`" if "." in path else f"{path}: {value}")
    return lines


def _wants_gossip_detector(scenario: Scenario, core: CoreProtocol) -> bool:
    """Return whether a scenario of ``gossip`` has a detector's checks, and nothing about rumors."""
    is_bare = not scenario.parameters and _lacks_activity(scenario, core)
    return is_bare and only_spreads_data(scenario) and not _lacks_checks(scenario, GOSSIP_HEARTBEAT)


def _lacks_activity(scenario: Scenario, core: CoreProtocol) -> bool:
    return bool(core.activity) and not (scenario.workload or scenario.traffic or scenario.simpy)


def _lacks_checks(scenario: Scenario, core: CoreProtocol) -> bool:
    """Return whether no check is a suitable one, or reads the same observations as one."""
    suitable = [CHECKS[check.id] for check in _suitable_checks(core)]
    return not any(
        check is wanted or (wanted.contract is not None and check.contract is wanted.contract)
        for check in (CHECKS[spec.id] for spec in scenario.checks)
        for wanted in suitable
    )


def _suitable_checks(core: CoreProtocol) -> tuple[CheckSpec, ...]:
    return parse_checks(read_yaml(core.checks.encode()).value)
