"""Users' values, so that they read alike whether they are objects in memory or JSON in a trace."""

from __future__ import annotations

import json
import textwrap
from collections.abc import Iterable, Mapping
from functools import lru_cache
from itertools import islice
from operator import attrgetter
from typing import Any

from splitbrain.protocols.canonical import to_json_data
from splitbrain.protocols.contract import Declaration

_MAX_VALUE_WIDTH = 60


class _Revived:
    """Stands in for an instance of a class that a trace names, without importing the class."""

    def __init__(self, data: dict[str, Any]) -> None:
        self._data = data

    def __getattr__(self, name: str) -> Any:
        if name not in self._data:
            raise AttributeError(name)
        value = revive(self._data[name])
        vars(self)[name] = value  # later reads find it without calling this method
        return value

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _Revived) and self._data == other._data

    def __repr__(self) -> str:
        return repr(self._data)

    def __hash__(self) -> int:
        return hash(repr(self._data))


class _RevivedMap(dict[str, Any]):
    """Stands in for a `Map` or a `Log`, which are hashable and so may be part of an id."""

    def __hash__(self) -> int:  # type: ignore[override]
        return hash(frozenset((key, revive(value)) for key, value in self.items()))


@lru_cache(maxsize=1024)
def _stand_in(name: str, kind: str, roles: tuple[tuple[str, str | None], ...]) -> type[_Revived]:
    """Create the class for a traced type. ``roles`` pairs a contract's fields with the type's."""
    aliases = {
        role: property(attrgetter(field)) for role, field in roles if field and field != role
    }
    return type(
        name, (_Revived,), {**aliases, "__contract__": Declaration(kind, None, dict(roles))}
    )


def revive(data: Any, contracts: Mapping[str, Any] | None = None) -> Any:
    """Turn a trace's JSON into objects that checks can read, given a result's ``contracts``."""
    if isinstance(data, list):
        return tuple(map(revive, data))
    if not isinstance(data, dict):
        return data
    if not isinstance(data.get("$"), str):  # a trace has an object's class name under this key
        return _RevivedMap(data)
    declared = (contracts or {}).get(data["$"])
    kind = declared["kind"] if declared else ""
    roles = tuple(declared["fields"].items()) if declared else ()
    return _stand_in(data["$"], kind, roles)(data)


def as_data(value: object) -> Any:
    """Return a value as a trace has it, or an empty mapping if no trace could hold it."""
    if isinstance(value, _Revived):
        return value._data
    if isinstance(value, _RevivedMap):
        return dict(value)
    if isinstance(value, tuple):
        return [*map(as_data, value)]
    try:
        return to_json_data(value)
    except TypeError:
        return {}


def format_value(value: object) -> str:
    """Format a value briefly: without field names, and without unset fields at the end."""
    return format_data(as_data(value))


def format_traced_call(call: dict[str, Any]) -> str:
    """Format a call from a trace's JSON, with positional arguments where they are readable.

    An empty collection before a given argument would print as ``Transact(, …, …)``. Such a call
    gets keyword arguments instead: ``Transact(add={k: 1})``.
    """
    fields = {name: value for name, value in call.items() if name != "$"}
    given = {name: value for name, value in fields.items() if value not in (None, [], {})}
    names = list(fields)
    up_to_last = names[: max(map(names.index, given), default=0)]
    if not any(fields[name] in ([], {}) for name in up_to_last):
        return format_data(call)
    arguments = ", ".join(f"{name}={_format_in_full(value, 2)}" for name, value in given.items())
    return f"{call['$']}({shorten(arguments)})"


def format_result(value: object) -> str:
    """Format an operation's result of any type, shortened if need be; "" for None."""
    data = as_data(value)
    if data is None or (data == {} and not isinstance(value, Mapping)):
        return ""
    if isinstance(data, list) and data:
        return shorten(_format_items(data, depth=3))
    return shorten(data if isinstance(data, str) and data.strip() else _format_in_full(data, 3))


def shorten(text: str) -> str:
    """Drop the last words of a long value. A word is cut only if it is too long by itself."""
    if len(text) <= _MAX_VALUE_WIDTH:
        return text
    lines = textwrap.wrap(text[: 2 * _MAX_VALUE_WIDTH], _MAX_VALUE_WIDTH, break_on_hyphens=False)
    return " ".join([*lines[:1], "…"])


def _format_items(items: Iterable[Any], depth: int) -> str:
    return ", ".join(_format_in_full(item, depth) for item in islice(items, _MAX_VALUE_WIDTH))


def _format_in_full(data: Any, depth: int) -> str:
    """Format a trace's JSON with its brackets and its keys, unlike `format_data`."""
    if isinstance(data, str):
        return data if data.strip() and "," not in data else f"“{data}”"
    if not isinstance(data, list | dict):
        return str(data)
    if not depth:
        return "…"
    if isinstance(data, list):
        return f"[{_format_items(data, depth - 1)}]"
    if "$" in data:
        name, *given = data.values()
        return f"{name}({_format_items(given, depth - 1)})" if given else str(name)
    pairs = islice(data.items(), _MAX_VALUE_WIDTH)
    return "{" + ", ".join(f"{k}: {_format_in_full(v, depth - 1)}" for k, v in pairs) + "}"


def format_name(value: object) -> str:
    """Format a value that identifies something. Unlike `format_value`, spell a `Map` out."""
    data = as_data(value)
    is_map = isinstance(data, dict) and "$" not in data
    return json.dumps(data, ensure_ascii=False) if is_map else format_data(data)


def distinct_names(values: Iterable[object]) -> list[str]:
    """Name some values, so that no two share a name and a later value changes no earlier name."""
    names: dict[str, None] = {}
    last_numbers: dict[str, int] = {}
    for brief in map(format_name, values):
        name = brief
        while name in names:
            last_numbers[brief] = last_numbers.get(brief, 1) + 1
            name = f"{brief} ({last_numbers[brief]})"
        names[name] = None
    return list(names)


def format_data(data: Any, depth: int = 3) -> str:
    """Format a trace's JSON as `format_value` does."""
    if not isinstance(data, list | tuple | dict):
        is_nested = depth < 3  # `depth` counts down from its default
        is_ambiguous = is_nested and isinstance(data, str) and "," in data
        return f"“{data}”" if is_ambiguous else str(data)
    if not depth or (isinstance(data, dict) and "$" not in data):
        return "…"
    if not isinstance(data, dict):
        return ", ".join(format_data(item, depth - 1) for item in data)
    name, *given = data.values()
    while given and given[-1] in (None, [], {}):
        given.pop()
    return f"{name}({format_data(given, depth)})" if given else str(name)
