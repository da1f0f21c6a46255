"""Parse a scenario's ``assumptions``, which override those that its protocols declare."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any

from splitbrain.protocols.assumptions import CRASH_MODELS, NAMES
from splitbrain.sim.units import parse_duration
from splitbrain.sim.validation import (
    FieldError,
    Fields,
    parse_flag,
    parse_integer,
    unknown_name_error,
)

_EXAMPLE = "a mapping such as {crashes: stop, fifo: true, max_failures: 1}"


def parse_assumptions(value: object, kinds: Sequence[str]) -> dict[str, Any]:
    """Return the given fields of `Assumptions`; ``crashes`` may map node kinds to crash models."""
    if not isinstance(value, Mapping):
        raise FieldError(value, _EXAMPLE, hint=f"the keys are {', '.join(NAMES)}")
    parsers: dict[str, Callable[[object], Any]] = {
        "crashes": partial(_parse_crashes, kinds=kinds),
        **dict.fromkeys(("fifo", "duplicates", "loss", "clock_steps", "resets"), parse_flag),
        "early_timers": parse_flag,
        **dict.fromkeys(("max_clock_skew", "max_fsync"), parse_duration),
        "max_drift": parse_integer,
        "max_delay": _or_unbounded(parse_duration),
        "max_failures": _or_unbounded(parse_integer),
    }
    fields = Fields(value, NAMES, "assumptions")
    given = {key: fields.read_or_record_error(key, parsers[key]) for key in NAMES if key in value}
    fields.raise_errors()
    return given


def _or_unbounded(parse: Callable[[object], int]) -> Callable[[object], int | None]:
    return lambda value: None if value is None else parse(value)


def _parse_crashes(value: object, kinds: Sequence[str]) -> object:
    if isinstance(value, Mapping) and kinds:
        fields = Fields(value, kinds, "the node kinds")
        models = {k: fields.read_or_record_error(k, _parse_model) for k in kinds if k in value}
        fields.raise_errors()
        return models
    return _parse_model(value)


def _parse_model(value: object) -> object:
    if value not in CRASH_MODELS:
        raise unknown_name_error(value, CRASH_MODELS, "a crash model")
    return value
