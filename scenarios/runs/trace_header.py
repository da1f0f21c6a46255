"""The header of a run's trace, from which the run can be repeated."""

from __future__ import annotations

from typing import Any

from splitbrain._version import __version__
from splitbrain.scenarios.check_origins import CHECK_ORIGINS, recorded_origins
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.command_executables import describe_executables
from splitbrain.scenarios.runs.code_digest import code_digest, program_references
from splitbrain.scenarios.runs.extension_paths import extension_paths
from splitbrain.sim.faults.plan import Plan, serialize_plan


def _traced_data(scenario: Scenario) -> dict[str, Any]:
    """Return a scenario's data, without the origin of an example that runs as it is written.

    Its bounds convict just as those of a copy do, so the browser lab, which has only the file's
    text, gives the same digest as the example's name.
    """
    data, original = dict(scenario.raw), scenario.original
    if original is None or original.other_settings:
        return data
    if any(data.get(key) != original.scenario.raw.get(key) for key in ("protocol", "mistake")):
        return data
    origins = dict(recorded_origins(data))
    origins.pop(original.scenario.name, None)
    data.pop(CHECK_ORIGINS, None)
    return {**data, CHECK_ORIGINS: origins} if origins else data


def header(scenario: Scenario, seed: int, plan: Plan) -> dict[str, Any]:
    """Build the trace header, which records every input that determines the run."""
    programs = program_references(scenario.raw)
    return {
        "version": __version__,
        "name": scenario.name,
        "scenario": _traced_data(scenario),
        "seed": seed,
        "nodes": list(scenario.nodes),
        "parameters": dict(scenario.parameters),
        "plan": serialize_plan(plan),
        "code": code_digest(*scenario.kinds.protocols, *extension_paths(scenario.raw), *programs),
        **({"program": programs[0]} if programs else {}),
        **describe_executables(scenario.raw),
    }
