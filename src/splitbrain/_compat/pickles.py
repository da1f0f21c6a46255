"""Completes the faults that earlier releases pickled, whose state has values but no names."""

from __future__ import annotations

from dataclasses import Field
from typing import Any

_SINCE_0_7 = ("enospc", "interleave", "torn", "power_loss")
_SINCE_0_8 = ("supposed", "repeating_entry")
_NEWEST_FIRST = (*_SINCE_0_8, *_SINCE_0_7, "threads", "timers_first", "optional")


def with_added_fields(fields: tuple[Field[Any], ...], state: list[Any]) -> list[Any]:
    """Insert the defaults of as many of the newest fields as ``state`` lacks."""
    names = [field.name for field in fields]
    missing = [name for name in _NEWEST_FIRST if name in names][: len(names) - len(state)]
    stored = dict(zip((name for name in names if name not in missing), state, strict=True))
    return [stored.get(field.name, field.default) for field in fields]
