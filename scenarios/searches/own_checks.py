"""Records in ``fitted`` which checks a user's overrides have changed.

The verdict examines a missed deadline only if we chose it, and did so for other settings. It sees
only a scenario's data, in which an override looks like anything else.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from splitbrain.scenarios.checks.check_names import CheckName
from splitbrain.scenarios.model import split_entry
from splitbrain.scenarios.reading.overrides import overridden_checks, resolved_paths
from splitbrain.scenarios.reading.setting_paths import Raw, check_id
from splitbrain.scenarios.releases import release_in
from splitbrain.scenarios.runs.fitting_record import FITTED, Fitting, parse_fitting
from splitbrain.sim.validation import FieldError

# Overrides of these keys leave the settings for which the bounds of a search were written.
_NOT_SETTINGS = ("protocol", "mistake", "checks", "seeds", "release", "metrics", "name", "title")


def with_overrides_recorded(data: Raw, changes: Mapping[str, Any]) -> Raw:
    """Mark the data of a search, if its settings are no longer those of its bounds."""
    has_other_settings = any(path[0] not in _NOT_SETTINGS for path in resolved_paths(data, changes))
    if has_other_settings or _record_in(data).has_other_settings:
        return with_own_checks(data, overridden_checks(data, changes))
    return data


def with_own_checks(data: Raw, entries: Sequence[Any]) -> Raw:
    """Record that the bounds of these entries of ``checks`` are the user's."""
    if not release_in(data).controls_own_deadlines:
        return data
    record = _record_in(data)
    ids = {check_id(entry) for entry in entries}
    names = [*(one for one in record.own_checks if one not in ids), *map(_name_of, entries)]
    record = replace(record, has_other_settings=True, own_checks=tuple(dict.fromkeys(names)))
    return {**data, FITTED: record.to_value()}


def _record_in(data: Raw) -> Fitting:
    try:
        return parse_fitting(data.get(FITTED))
    except FieldError:  # there is none
        return Fitting()


def _name_of(entry: object) -> str:
    """Return the name of a check's result. Each detector has an entry and a bound of its own."""
    check, options = split_entry(entry)
    detector = options.get("detector") if isinstance(options, Mapping) else None
    return str(CheckName(check, detector)) if detector else check
