"""Booleans that, as in a database and unlike in Python, do not equal 1 and 0."""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.values import FrozenDict, Map
from splitbrain.sim.check.linearizable.persistent_collections import Items, Table, Text
from splitbrain.sim.history.operations import MixedKeyMap


class StrictBool:
    """A boolean singleton that equals only itself, not 1 or 0."""

    __slots__ = ("value",)

    def __init__(self, value: bool) -> None:
        self.value = value

    def __bool__(self) -> bool:
        return self.value

    def __repr__(self) -> str:
        return repr(self.value)


_TRUE, _FALSE = StrictBool(True), StrictBool(False)


def to_strict_booleans(value: Any) -> Any:
    """Recursively replace True and False in a value with :class:`StrictBool` singletons."""
    kind = type(value)
    if kind is int or kind is str:
        return value
    if kind is bool:
        return _TRUE if value else _FALSE
    return _transform_elements(value, to_strict_booleans)


def to_plain_value(value: Any) -> Any:
    """Convert a value or a built-in model's state back to ordinary Python values for display."""
    if type(value) is StrictBool:
        return value.value
    if type(value) is Text:
        return str(value)
    if type(value) is Items:
        value = tuple(value)
    elif type(value) is Table:
        entries = dict(value.items())
        is_set = set(entries.values()) <= {None}  # a set is a table whose values are all None
        value = frozenset(entries) if is_set else MixedKeyMap(entries)
    return _transform_elements(value, to_plain_value)


def _transform_elements(value: Any, change: Any) -> Any:
    kind = type(value)
    if kind is tuple or kind is frozenset:
        return kind(map(change, value))
    if kind is Map or kind is MixedKeyMap:
        return MixedKeyMap({change(key): change(item) for key, item in value.raw_items()})
    if kind is FrozenDict:
        return kind({change(key): change(item) for key, item in value.items()})
    return value
