"""Looks up who wrote a check. For data that an earlier release stored, that is inferred."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from splitbrain.scenarios.check_origins import (
    DERIVED,
    SEARCH,
    Origins,
    listed_checks,
    recorded_origins,
)
from splitbrain.scenarios.checks.check_names import CheckName
from splitbrain.scenarios.model import AUTO, CheckSpec, Scenario, split_entry
from splitbrain.scenarios.runs.fitting_record import fitting_of


def origins_of(scenario: Scenario) -> Origins:
    """Return the entries of ``checks`` that are ours, by origin."""
    return recorded_origins(scenario.raw) or _inferred(scenario)


def origin_of(scenario: Scenario, spec: CheckSpec | None) -> str | None:
    """Return the origin of a check, or None if the user wrote it.

    Without a ``spec`` the check is implicit, and belongs to the search or example, if there is one.
    """
    origins = origins_of(scenario)
    ranked = sorted(origins, key=lambda origin: origin != SEARCH)  # its file may be an example
    if spec is None:
        return next((origin for origin in ranked if origin not in (AUTO, DERIVED)), None)
    pairs = zip(scenario.checks, _completed_entries(scenario), strict=False)
    entry = next((entry for one, entry in pairs if one == spec), None)
    return next((origin for origin in ranked if entry in origins[origin]), None)


def _completed_entries(scenario: Scenario) -> list[Any]:
    """Return the entries of ``checks`` with the derived bounds, which ``raw`` may leave out."""
    listed, completion = listed_checks(scenario.raw), scenario.completion
    if completion is None or completion.completed.get("checks") != scenario.raw.get("checks"):
        return listed  # a seed may have drawn other checks
    return listed_checks(completion.assumed) or listed


def _inferred(scenario: Scenario) -> Origins:
    """Infer the origins from what releases up to 1.2 stored: ``fitted``, a name and a title."""
    fitting, original = fitting_of(scenario), scenario.original
    users = set() if fitting is None else set(fitting.own_checks)
    entries = [one for one in listed_checks(scenario.raw) if users.isdisjoint(_names_of(one))]
    if original is not None and not (fitting and fitting.defaults):
        ours = listed_checks(original.scenario.raw)
        return {original.scenario.name: [one for one in entries if one in ours]}
    return {SEARCH: entries} if fitting is not None and fitting.has_other_settings else {}


def _names_of(entry: object) -> tuple[str, str]:
    check, options = split_entry(entry)
    detector = options.get("detector") if isinstance(options, Mapping) else None
    return check, str(CheckName(check, detector or None))
