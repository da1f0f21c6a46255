"""Advice on what a core protocol's scenario lacks, for a run that could check nothing."""

from __future__ import annotations

from contextlib import suppress

from splitbrain.scenarios.checks.checker_inputs import only_spreads_data
from splitbrain.scenarios.checks.contracts import DETECTOR
from splitbrain.scenarios.checks.registry import CHECKS
from splitbrain.scenarios.completion.activity import activity_for, lacks_activity, needed_parameters
from splitbrain.scenarios.completion.conditions import conditions_of
from splitbrain.scenarios.completion.guarantees import guarantees_of
from splitbrain.scenarios.completion.short_scenarios import read_short
from splitbrain.scenarios.model import AUTO, Scenario
from splitbrain.scenarios.process.core_protocols import GOSSIP_HEARTBEAT, CoreProtocol, core_of
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.validation import FieldError, format_flow


def advice_for(run: RunResult) -> list[str]:
    """Return the lines of YAML with which an inconclusive run would check something.

    A check that is waiting for a deadline has advice of its own, and a guarantee that
    ``checks: auto`` left out has its reason.
    """
    scenario = run.scenario
    core = None if scenario.kinds.named else core_of(scenario.right.classes[0])
    has_auto_checks = scenario.completion and scenario.completion.written.get("checks") == AUTO
    if core is None or has_auto_checks or run.verdict.verdict != "unknown":
        return []
    if not scenario.checks:
        return _auto_checks(scenario)
    if all(result.verdict != "unknown" for _, result in run.checks):
        return []
    is_idle = lacks_activity(scenario.raw, core)
    if is_idle and _wants_gossip_detector(scenario):
        return [f"protocol: {GOSSIP_HEARTBEAT.name}"]
    if not _has_suitable_check(scenario, core):
        return _auto_checks(scenario)
    if not is_idle:
        return []
    sections = activity_for(scenario, core, conditions_of(scenario))
    if needed := needed_parameters(scenario.raw, core):
        sections["parameters"] = {**scenario.parameters, **needed}
    return [f"{key}: {format_flow(value)}" for key, value in sections.items()]


def _auto_checks(scenario: Scenario) -> list[str]:
    """Return the line ``checks: auto``, and the reason if it would leave out every guarantee."""
    lines = [f"checks: {AUTO}"]
    with suppress(FieldError):  # a scenario that was changed in Python may not load again
        advised = read_short({**scenario.written, "checks": AUTO}, scenario.source)
        if advised.completion is not None and not advised.checks:
            lines.append(
                f"# That alone checks nothing, because {advised.completion.omitted[0].why}"
            )
    return lines


def _wants_gossip_detector(scenario: Scenario) -> bool:
    """Return whether a scenario of ``gossip`` has a detector's checks, and nothing about rumors."""
    has_detector_check = any(CHECKS[spec.id].contract is DETECTOR for spec in scenario.checks)
    return has_detector_check and only_spreads_data(scenario) and not scenario.parameters


def _has_suitable_check(scenario: Scenario, core: CoreProtocol) -> bool:
    """Return whether a check is one of the guarantees, or reads the same observations as one."""
    guarantees = guarantees_of(scenario, core, conditions_of(scenario))
    return any(
        check is wanted or (wanted.contract is not None and check.contract is wanted.contract)
        for check in (CHECKS[spec.id] for spec in scenario.checks)
        for wanted in (CHECKS[guarantee.check] for guarantee in guarantees)
    )
