"""Compares a scenario with the bundled one that it came from.

A bundled scenario's title and description tell what happens with its own settings. After
``--set parameters.quorum=strict`` they may be false, so a report has to mention the change. Only
the scenario's plain data is compared, which a stored trace has too.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from splitbrain._runtime.text import join_first
from splitbrain.scenarios.checks_auto.lossy_examples import checks_under_loss
from splitbrain.scenarios.loader import bundled_original as bundled_original
from splitbrain.scenarios.model import Scenario, listed_checks
from splitbrain.scenarios.reading.differences import differences_from
from splitbrain.scenarios.reading.overrides import format_assignment

_MAX_LISTED = 3
_MAX_ASSIGNMENT_WIDTH = 60


def changed_settings(raw: Mapping[str, Any]) -> dict[str, Any]:
    """Return the values by path that differ from the bundled original's; None for a removed one.

    The result is empty if there is no original. It leaves out what the seed has drawn.
    """
    original = bundled_original(raw)
    if original is None:
        return {}
    listed = listed_checks(original.written)
    if raw.get("checks") in (listed, checks_under_loss(listed)):  # the loader chooses between these
        raw = {**raw, "checks": original.raw.get("checks")}
    return differences_from(original, raw)


def describe_changed_settings(raw: Mapping[str, Any]) -> str:
    """List the `changed_settings` briefly, as in ``nodes=7, other faults``; "" if there is none."""
    parts = []
    for path, value in changed_settings(raw).items():
        assignment = format_assignment(path, value)
        parts.append(assignment if len(assignment) <= _MAX_ASSIGNMENT_WIDTH else f"other {path}")
    return join_first(parts, _MAX_LISTED) if parts else ""


def own_description(scenario: Scenario, seed: int) -> str:
    """Return a bundled scenario's description, unless its seed, settings or seeded bug differ."""
    original = bundled_original(scenario.raw)
    if original is None or seed != original.seeds[0] or scenario.mistake != original.mistake:
        return ""
    # These need no mention in a heading, but may change the events or what the report shows.
    raw = scenario.raw
    has_other_draws = not {*(raw.get("drawn") or ())} <= {*(original.raw.get("draw") or ())}
    if has_other_draws or raw.get("metrics") != original.raw.get("metrics"):
        return ""
    return "" if changed_settings(raw) else original.text
