"""Structural diffs between values, stored as the ``delta`` of a trace event.

A delta holds the changed keys of a mapping, the new entries of a Log or the changed fields of a
value class; any other value is stored in full. The cost is roughly proportional to the size of
the change. Invariant: ``apply_delta(plain(old), delta(old, new)) == plain(new)``.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from msgspec import UNSET

from splitbrain.protocols.canonical import (
    PerType,
    is_value_class,
    to_json_data,
    to_json_key,
    to_json_list,
)
from splitbrain.protocols.values import FrozenDict, Log, Map, in_order
from splitbrain.sim.trace.replay import apply_delta_in_place, copy_value, sort_patched_maps


def has_changed(old: object, new: object) -> bool:
    """Return whether two values are unequal or have different types."""
    return old is not new and (type(old) is not type(new) or old != new)


def compute_delta(old: object, new: object) -> Any:
    """Return a JSON-compatible patch that turns ``old`` into ``new``."""
    change = delta_if_changed(old, new)
    return to_json_data(new) if change is UNSET else change


def delta_if_changed(old: object, new: object) -> Any:
    """Compute the delta from ``old`` to ``new`` in one pass, or UNSET if they are equal."""
    if old is new:
        return UNSET
    cls = type(new)
    return DIFFERS[cls](old, new) if cls is type(old) else to_json_data(new)


def _diff_as_whole_value(old: object, new: object) -> Any:
    return to_json_data(new) if old != new else UNSET


def _diff_maps(old: Map[Any, Any], new: Map[Any, Any]) -> Any:
    keys = new.changed_since(old)
    if keys is None:  # not versions of one map: any key can differ
        keys = (*(k for k, _ in old.raw_items()), *(k for k, _ in new.raw_items()))
    # This runs for each map that a recorded step changes, so the common cases (one key, integer
    # values) are handled inline.
    # In the result, "~set" maps a key to {"=": its value} if the key is new, and otherwise to
    # {"~": the delta of its value}. "~del" lists the keys that were removed.
    get_old, get_new = old._map.get, new._map.get
    if len(keys) == 1 and type(now := get_new(keys[0])) is int is type(was := get_old(keys[0])):
        return UNSET if now == was else {"~set": {to_json_key(keys[0]): {"~": now}}}  # a counter
    altered = {}
    gone = []
    equal = True
    distinct_keys = keys if len(keys) == 1 else dict.fromkeys(keys)
    for key in distinct_keys:
        was = get_old(key, _NOTHING)
        now = get_new(key, _NOTHING)
        if was is now:
            continue
        if now is _NOTHING:
            gone.append(key)
        elif was is _NOTHING:
            altered[key] = {"=": to_json_data(now)}
        elif type(now) is int is type(was) and now != was:
            altered[key] = {"~": now}
        elif (change := delta_if_changed(was, now)) is not UNSET:
            altered[key] = {"~": change}
            # Maps are equal if their values are, and 1 == True: that alone is no change.
            equal = equal and type(was) is not type(now) and was == now
            continue
        else:
            continue
        equal = False
    if equal:
        return UNSET
    if len(keys) == 1 and altered:  # the usual case, with nothing to sort
        return {"~set": {to_json_key(key): altered[key]}}
    parts: dict[str, Any] = {
        "~set": {to_json_key(key): altered[key] for key in _sorted_keys(altered)}
    }
    if gone:
        parts["~del"] = [to_json_key(key) for key in _sorted_keys(gone)]
    return parts


def _sorted_keys(keys: Iterable[Any]) -> Iterable[Any]:
    try:
        return sorted(keys)  # `in_order` would change the digests of traces with sets as keys
    except TypeError:
        return in_order(keys)


def _diff_frozendicts(old: Mapping[Any, Any], new: Mapping[Any, Any]) -> Any:
    return _diff_maps(Map(old), Map(new))


def _diff_logs(old: Log[Any], new: Log[Any]) -> Any:
    fresh = new.added_since(old)
    if fresh is not None:
        start = old.last_index + 1
        if not fresh:
            return UNSET
    elif new.first < old.first:  # entries that were discarded are back: nothing to build on
        start = new.first
        fresh = tuple(new)
    else:
        start = new.shared_prefix(old) + 1
        fresh = new[start:]
    return {"~first": new.first, "~from": start, "~entries": to_json_list(fresh)}


# The source of a value class's diff function, with one `_DIFF_FIELD` for each of its fields.
_DIFF_FIELDS = """
def compare(old, new):
    if old == new: return UNSET
    out = {{}}
    {fields}
    return {{"~fields": out}}
"""
_DIFF_FIELD = """
    was, now = old.{0}, new.{0}
    if was is not now:
        if type(now) is int is type(was):
            if now != was: out[{0!r}] = now
        elif (change := difference(was, now)) is not UNSET: out[{0!r}] = change
"""


def _diff_function_for(cls: Any) -> Callable[[Any, Any], Any]:
    """Build the diff function of a type. For speed, it is compiled for a value class."""
    if not is_value_class(cls):
        return _diff_as_whole_value
    fields = "".join(_DIFF_FIELD.format(field.name) for field in dataclasses.fields(cls))
    scope: dict[str, Any] = {"UNSET": UNSET, "difference": delta_if_changed}
    exec(_DIFF_FIELDS.format(fields=fields), scope)
    compare: Callable[[Any, Any], Any] = scope["compare"]
    return compare


_NOTHING = object()  # the value of a key that a map lacks
DIFFERS = PerType(
    _diff_function_for, {Map: _diff_maps, FrozenDict: _diff_frozendicts, Log: _diff_logs}
)
"""`delta_if_changed` for two distinct objects of the same type, by type."""


def apply_delta(old: Any, change: Any) -> Any:
    """Apply a delta to a copy of a JSON-compatible value and return the result."""
    new = apply_delta_in_place(copy_value(old), change)
    sort_patched_maps(new, change)
    return new
