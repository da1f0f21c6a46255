"""Correct the shape of a scenario's ``checks``, as in ``[{type: progress, within: 2s}]``."""

from __future__ import annotations

from collections.abc import Mapping

from splitbrain.scenarios.checks.registry import CHECKS
from splitbrain.scenarios.reading.corrections.draft import Draft, accepts
from splitbrain.sim.units import parse_duration
from splitbrain.sim.validation import FieldError, format_flow

_NAME_KEYS = ("type", "name", "check", "kind")
_BOUND_KEYS = ("bound", "within", "timeout", "deadline")


def correct_checks(draft: Draft) -> None:
    """Write a draft's checks as a list of names, each with a mapping of its parameters."""
    written = draft.data.get("checks")
    path = draft.origin_of(("checks",))
    if isinstance(written, Mapping) and written and written.keys().isdisjoint(_NAME_KEYS):
        entries = [_respell({name: value}) for name, value in written.items()]
        for index, name in enumerate(written):
            draft.note_origin(("checks", index), (*path, name))
    elif isinstance(written, list):
        entries = [_respell(entry) for entry in written]
    else:
        return
    if entries != written:
        draft.data["checks"] = entries
        allowed = "a list such as [linearizable, {progress: {bound: 2s}}]"
        hint = f"write `checks: {format_flow(entries)}`"
        draft.add(FieldError(written, allowed, path=path, hint=hint), ("checks",))


def _respell(entry: object) -> object:
    if not isinstance(entry, Mapping):
        return entry
    name_key = next((key for key in _NAME_KEYS if isinstance(entry.get(key), str)), None)
    given: object
    if name_key is not None and name_key not in CHECKS.names:
        name = entry[name_key]
        given = {key: value for key, value in entry.items() if key != name_key} or True
    elif len(entry) == 1:
        ((name, given),) = entry.items()
    else:
        return entry
    if given is True:
        return name
    parameters = CHECKS[name].parameters if name in CHECKS else {}
    if "bound_us" in parameters and isinstance(given, str) and accepts(parse_duration, given):
        given = {"bound": given}
    if "bound_us" in parameters and isinstance(given, Mapping):
        limits = [key for key in given if key in _BOUND_KEYS]
        if len(limits) == 1:
            given = {"bound" if key in limits else key: value for key, value in given.items()}
    return {name: given}
