"""Converts Python values to the plain data that a scenario file can hold.

A scenario is converted before it runs, so the stored file describes exactly that run.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from datetime import timedelta
from enum import Enum
from math import isfinite
from typing import Any

from splitbrain.protocols.canonical import enum_name
from splitbrain.protocols.values import Sentinel
from splitbrain.sim.units import format_duration
from splitbrain.sim.validation import FieldError, Path

MAX_DEPTH = 40
MAX_DIGITS = 4000
"""Python refuses to convert an integer of more than 4,300 digits to or from text."""
_TOO_LARGE = 10**MAX_DIGITS
SURROGATE = re.compile("[\ud800-\udfff]")
"""A code point that is no character, and that no file in UTF-8 can hold."""


def plain_data(value: object, path: Path = ()) -> Any:
    """Deep-copy a value as plain data, or raise FieldError for one that no file can hold."""
    if len(path) > MAX_DEPTH:
        raise FieldError("deeply nested data", f"at most {MAX_DEPTH} levels of nesting")
    if isinstance(value, Mapping):
        return {_key(key, path): plain_data(item, (*path, key)) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [plain_data(item, (*path, index)) for index, item in enumerate(value)]
    if isinstance(value, set | frozenset):
        return sorted_items(plain_data(item, path) for item in value)
    match plain := plain_scalar(value):
        case str() if SURROGATE.search(plain):
            raise FieldError(plain, "valid Unicode characters", path=path)
        case int() if abs(plain) >= _TOO_LARGE:
            raise FieldError("a longer number", f"at most {MAX_DIGITS:,} digits", path=path)
        case float() if not isfinite(plain):
            raise FieldError(plain, "a finite number", path=path)
        case str() | int() | float() | dict() | None:
            return plain
    allowed = "plain data: mappings, lists, strings, numbers, true, false, null"
    raise FieldError(value, allowed, path=path)


def _key(key: object, path: Path) -> str:
    if not isinstance(key, str):
        raise FieldError(key, "string keys", path=path)
    text: str = plain_data(key, path)
    return text


def plain_scalar(value: object) -> Any:
    """Convert a value that is no collection. Return it unchanged if it has no plain form."""
    match value:
        case bool():
            return value
        # These drop a subclass, such as that of a StrEnum, which YAML could not write.
        case str():
            return str.__str__(value)
        case int():
            return int(value)
        case float():
            return float(value)
        case bytes():
            return {"$": "bytes", "hex": value.hex()}
        case timedelta():
            return format_duration(value // timedelta(microseconds=1))
        case Enum():
            names = type(value).__members__
            is_case_needed = len({name.lower() for name in names}) < len(names)
            return enum_name(value) if is_case_needed else enum_name(value).lower()
    return value.__name__ if isinstance(value, Sentinel) else value


def sorted_items(items: Iterable[Any]) -> list[Any]:
    """Sort the plain items of a set, whatever their types: numbers by value, others as text."""
    return sorted(items, key=lambda item: (0, item) if type(item) is int else (1, repr(item)))
