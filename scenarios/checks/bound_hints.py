"""Recognize a guessed time bound of a check, and say from when that bound counts."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress

from splitbrain.sim.units import parse_duration
from splitbrain.sim.validation import FieldError

_BOUND_KEYS = ("bound", "within", "timeout", "deadline", "max")
_LAST_FAULT = "the end of the last fault, such as a recovery or a heal"
_LAST_ADVANCE = "a follower's last advance or the end of the last fault, whichever is later"
_ORIGINS = {
    "eventual-leader": _LAST_FAULT,
    "eventual-strong-accuracy": _LAST_FAULT,
    "eventually-perfect": _LAST_FAULT,
    "eventually-always": _LAST_FAULT,
    "recovers": _LAST_FAULT,
    "strong-completeness": "each crash of a node that stays down",
    "timely-detection": "each crash, or the end of a fault that disturbs its detection",
    "strong-accuracy": "a node's boot or recovery, after which a suspicion may linger",
    "progress": "the start of each operation after the last fault",
    "delivered-to-all": "the rumor's start or the end of the last fault, whichever is later",
    "reliable-broadcast": "the broadcast or the end of the last fault, whichever is later",
    "all-reduce": "a rank's entry into each collective",
    "raft-logs": _LAST_ADVANCE,
    "replicated-log": _LAST_ADVANCE,
    "atomic-commit": "the transaction's start or the end of the last fault, whichever is later",
}


def bound_origin(check: str) -> str:
    """Return the event from which a bundled check's bound counts, or "" for another check."""
    return _ORIGINS.get(check, "")


def with_bound_key(given: object) -> object:
    """Respell the parameters ``2s`` or ``{within: 2s}`` as ``{bound: 2s}``."""
    if isinstance(given, str):
        with suppress(FieldError):
            parse_duration(given)
            return {"bound": given}
    if isinstance(given, Mapping) and len(given.keys() & _BOUND_KEYS) == 1:
        return {"bound" if key in _BOUND_KEYS else key: value for key, value in given.items()}
    return given
