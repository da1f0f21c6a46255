"""Selects messages and timers by class and by fields, and says what there was to select."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from splitbrain._runtime.text import join_first, truncate
from splitbrain.protocols.canonical import to_json_data
from splitbrain.sim.faults.faults import Fire, OneMessage
from splitbrain.sim.validation import format_flow

_MAX_LISTED = 6
_MAX_WIDTH = 100


def selects(fault: OneMessage | Fire, value: object) -> bool:
    """Return whether a message or a timer has the class and the fields that a fault asks for."""
    if fault.type not in ("", type(value).__name__):
        return False
    return not fault.fields or _includes(to_json_data(value), fault.fields)


def _includes(actual: object, wanted: object) -> bool:
    """Compare a value as the trace has it. A mapping need not list all of its fields."""
    if isinstance(wanted, Mapping):
        return isinstance(actual, Mapping) and all(
            name in actual and _includes(actual[name], part) for name, part in wanted.items()
        )
    if isinstance(wanted, list | tuple):
        if not isinstance(actual, list | tuple) or len(actual) != len(wanted):
            return False
        return all(map(_includes, actual, wanted, strict=True))
    return actual == wanted


def describe_value(value: object) -> str:
    """Name a message or a timer with its fields, as a fault's ``with`` would select it."""
    fields = _without_class_names(to_json_data(value))
    name = type(value).__name__
    return f"{name} {truncate(format_flow(fields), _MAX_WIDTH)}" if fields else name


def _without_class_names(data: object) -> object:
    if isinstance(data, Mapping):
        return {key: _without_class_names(one) for key, one in data.items() if key != "$"}
    return [*map(_without_class_names, data)] if isinstance(data, list) else data


def describe_choices(choices: Iterable[str]) -> str:
    """Join the descriptions of what a fault could have selected."""
    return join_first([*choices], _MAX_LISTED, "; ") or "none"
