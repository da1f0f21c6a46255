"""Recognize a guessed time bound of a check, and say from when that bound counts."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress

from splitbrain.scenarios.checks.bundled import BUNDLED_CHECKS
from splitbrain.sim.units import parse_duration
from splitbrain.sim.validation import FieldError

_BOUND_KEYS = ("bound", "within", "timeout", "deadline", "max")


def bound_origin(check: str) -> str:
    """Return the event from which a bundled check's bound counts, or "" for another check."""
    return BUNDLED_CHECKS[check].bound_origin if check in BUNDLED_CHECKS else ""


def with_bound_key(given: object) -> object:
    """Respell the parameters ``2s`` or ``{within: 2s}`` as ``{bound: 2s}``."""
    if isinstance(given, str):
        with suppress(FieldError):
            parse_duration(given)
            return {"bound": given}
    if isinstance(given, Mapping) and len(given.keys() & _BOUND_KEYS) == 1:
        return {"bound" if key in _BOUND_KEYS else key: value for key, value in given.items()}
    return given
