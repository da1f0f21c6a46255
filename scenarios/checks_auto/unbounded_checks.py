"""Recognizes a short scenario, and edits the entries of ``checks`` that lack their time bound.

Every scenario that is loaded is tested with `is_short`, so this module imports no protocol.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from splitbrain.scenarios.checks.bundled import BUNDLED_CHECKS
from splitbrain.scenarios.checks.definition import requires_bound
from splitbrain.scenarios.model import Scenario, has_auto, split_entry
from splitbrain.sim.units import format_duration


def is_short(raw: Mapping[str, Any]) -> bool:
    """Return whether a scenario's data leaves out something that must be derived or refused."""
    checks = raw.get("checks")
    if has_auto(checks) or raw.get("nodes") is None or raw.get("duration") is None:
        return True
    return isinstance(checks, list) and any(map(lacks_bound, checks))


def lacks_bound(entry: object) -> bool:
    """Return whether an entry's check requires a ``bound``, and the entry has none."""
    name, options = split_entry(entry)
    check = BUNDLED_CHECKS.get(name)
    is_required = check is not None and requires_bound(check)
    return is_required and isinstance(options, Mapping) and "bound" not in options


def with_bound(entry: object, bound_us: int) -> dict[str, Any]:
    """Return an entry with this bound."""
    name, options = split_entry(entry)
    return {name: {**options, "bound": format_duration(bound_us)}}


def checks_with_bounds(scenario: Scenario) -> list[Any]:
    """Return a scenario's ``checks`` with every bound written, so that no edit can change one."""
    entries = scenario.raw.get("checks", [])
    if has_auto(entries) and scenario.completion is not None:
        entries = scenario.completion.assumed["checks"]
    if not any(map(lacks_bound, entries)):
        return list(entries)
    return [
        with_bound(entry, spec.parameters["bound_us"]) if lacks_bound(entry) else entry
        for entry, spec in zip(entries, scenario.checks, strict=True)
    ]
