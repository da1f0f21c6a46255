"""Delta encoding of durable fields for the write-ahead log.

A Log is stored as its new entries, a Map as its changed keys, and any other value in full. Each
change is a tuple ``(field, kind, …)`` that the codec can encode.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from splitbrain.protocols.values import Log, Map

Change = tuple[Any, ...]
_WHOLE, _LOG, _MAP = "whole", "log", "map"


def is_changed(previous: Any, value: Any) -> bool:
    """Return whether a durable field's new value has to be written."""
    return value is not previous and (type(value) is not type(previous) or value != previous)


def changes_between(old: Mapping[str, Any], new: Mapping[str, Any]) -> tuple[Change, ...]:
    """Compare two versions of a node's durable state, and return one delta per changed field."""
    changes = []
    for name, value in new.items():
        previous = old.get(name)
        if is_changed(previous, value):
            changes.append(_change(name, previous, value))
    return tuple(changes)


def _change(name: str, previous: Any, value: Any) -> Change:
    if type(previous) is Log and type(value) is Log and value.first >= previous.first:
        shared = value.shared_prefix(previous)
        if shared >= value.first - 1 and previous.first - 1 <= shared <= previous.last_index:
            return (name, _LOG, value.first, shared, value[shared + 1 :])
    if type(previous) is Map and type(value) is Map and len(previous) > 8:
        return _map_change(name, previous, value)
    return (name, _WHOLE, value)


def _map_change(name: str, previous: Map[Any, Any], value: Map[Any, Any]) -> Change:
    missing = object()
    put = Map((k, v) for k, v in value.raw_items() if previous.get(k, missing) is not v)
    removed = frozenset(k for k, _ in previous.raw_items() if k not in value)
    if len(put) + len(removed) >= len(value):
        return (name, _WHOLE, value)
    return (name, _MAP, put, removed)


def apply_changes(state: Mapping[str, Any], changes: tuple[Change, ...]) -> dict[str, Any]:
    """Return ``state`` with the deltas applied; raise ValueError if one does not apply."""
    now = dict(state)
    for change in changes:
        try:
            name, kind, *rest = change
            now[name] = _apply_change(now.get(name), kind, rest)
        except (TypeError, ValueError, KeyError, IndexError, AttributeError) as error:
            raise ValueError(
                f"cannot apply change {change!r:.120} from the write-ahead log: {error}"
            ) from error
    return now


def _apply_change(previous: Any, kind: str, rest: list[Any]) -> Any:
    if kind == _WHOLE:
        (value,) = rest
        return value
    if kind == _LOG:
        first, shared, entries = rest
        if not previous.first - 1 <= shared <= previous.last_index:
            raise ValueError(
                f"cannot append after index {shared} to a log ending at {previous.last_index}: "
                "the entries in between are missing"
            )
        kept = previous.truncate(shared + 1).extend(entries)
        return kept.discard(first - 1) if first > kept.first else kept
    if kind == _MAP:
        put, removed = rest
        for key in removed:
            previous = previous.delete(key)
        return previous.update(put)
    raise ValueError(f"unknown change kind {kind!r} in a write-ahead log record")
