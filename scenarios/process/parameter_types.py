"""Parses scenario values by type annotation, reporting errors with field paths and hints.

The conversions are defined in :mod:`splitbrain._runtime.parameters`, which gRPC nodes also use.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import fields, is_dataclass
from functools import lru_cache
from typing import Any

from splitbrain._runtime.parameters import Schema, ValueParser, field_name, written_name
from splitbrain.protocols.hints import own_annotations
from splitbrain.protocols.values import NodeId
from splitbrain.sim.units import parse_duration
from splitbrain.sim.validation import (
    FieldError,
    FieldErrors,
    Path,
    parse_each_value,
    parse_flag,
    quoted_number_hint,
    require_list,
    unknown_name_error,
)

__all__ = [
    "ScenarioParser",
    "Schema",
    "check_nodes",
    "field_name",
    "given_twice",
    "parse_as",
    "read_named",
    "schema_as",
    "written_name",
]


def read_named(
    raw: Mapping[object, object],
    known: Mapping[str, Any],
    read: Callable[[str, object], Any],
    *,
    what: str,
    needed: Iterable[str] = (),
    missing: str = "",
    kind: str = "parameter",
    hint: Callable[[str], str] = lambda key: "",
    aliases: Mapping[str, str] | None = None,
) -> dict[str, Any]:
    """Parse a mapping of named values from a scenario, such as a protocol's parameters.

    Each value is converted by calling ``read(name, value)``. The result uses the Python field names
    in ``known``: for example, the scenario key ``timeout`` becomes ``timeout_us``. ``aliases``
    maps standard names to the names in ``known`` that they stand for.

    Raises:
        FieldErrors: If a key is unknown, a value is invalid, or a name in ``needed`` is absent.
            ``what`` and ``hint`` supply the error text for unknown keys, and ``missing`` supplies
            it for absent names.
    """
    values: dict[str, Any] = {}
    errors: list[FieldError] = []
    # A parameter has up to three spellings: its field's name, its standard name, and the key in
    # the scenario. `standard` maps the first to the second, and `accepted` maps both to the first.
    standard = {name: name for name in known}
    standard |= {name: standard_name for standard_name, name in (aliases or {}).items()}
    accepted = {spelling: name for name in known for spelling in (name, standard[name])}
    keys: dict[str, str] = {}  # the key under which each field was first given
    for key, value in raw.items():
        spelled = field_name(str(key), accepted)
        if spelled is None:
            names = map(written_name, standard.values())
            error = unknown_name_error(key, names, what, (str(key),), lists_all=True)
            as_time = f"write {written_name(str(key))}: with a duration" if key in accepted else ""
            why = as_time or hint(str(key)) or error.hint
            errors.append(FieldError(key, error.allowed, path=error.path, hint=why))
            continue
        name = accepted[spelled]
        if keys.setdefault(name, str(key)) != str(key):
            errors.append(given_twice(keys[name], str(key), (str(key),)))
            continue
        try:
            values[name] = read(name, value)
        except FieldError as error:
            errors.append(error.with_path_prefix(str(key)))
    errors += [
        FieldError(None, missing, path=(written_name(standard[name]),), hint=f"add this {kind}")
        for name in needed
        if name not in keys
    ]
    if errors:
        raise FieldErrors(errors)
    return values


def given_twice(first: str, second: str, path: Path) -> FieldError:
    """Return the error for a parameter that is given under both of its names."""
    hint = f"{first} and {second} are two names of one parameter"
    return FieldError(second, f"either {first} or {second}, not both", path=path, hint=hint)


def parse_as(annotation: Any, value: object, *, duration: bool = False) -> Any:
    """Convert a scenario value to the annotated type, or raise FieldError."""
    return _PARSER.syntax(annotation, duration).read(value)


def schema_as(annotation: Any, *, duration: bool = False) -> Schema:
    """Return the JSON Schema for a scenario value with the given Python type annotation.

    The schema may be more permissive than the parser, `parse_as`, but is never stricter.
    """
    return _PARSER.syntax(annotation, duration).schema


def check_nodes(cls: type, values: Mapping[str, Any], nodes: Iterable[NodeId]) -> None:
    """Raise FieldErrors if a NodeId field of ``cls`` names a node that is not in ``nodes``.

    ``values`` maps field names to values. Nested dataclasses are checked too.
    """
    known = dict.fromkeys(nodes)
    unknown = [(path, name) for path, name in _nodes_named(cls, values) if name not in known]
    if unknown:
        raise FieldErrors(
            [unknown_name_error(name, known, "the nodes", path) for path, name in unknown]
        )


_own_annotations = lru_cache(maxsize=1024)(own_annotations)


def _nodes_named(cls: type, values: Mapping[str, Any]) -> Iterator[tuple[Path, str]]:
    for base in cls.__mro__:
        for field, annotation in _own_annotations(base).items():
            if field not in values:
                continue
            value = values[field]
            key = written_name(field)
            candidates: list[tuple[Path, Any]] = [((key,), value)]
            if isinstance(value, tuple):
                candidates += [((key, index), item) for index, item in enumerate(value)]
            for path, item in candidates:
                if isinstance(item, str) and "NodeId" in str(annotation):
                    yield path, item
                elif is_dataclass(item) and not isinstance(item, type):
                    inside = {part.name: getattr(item, part.name) for part in fields(item)}
                    yield from ((path, name) for _, name in _nodes_named(type(item), inside))


class ScenarioParser(ValueParser):
    """A value parser that raises `FieldError` with paths and hints, and collects all errors."""

    def error(self, value: object, expected: str, hint: str = "") -> FieldError:
        return FieldError(value, expected, hint=hint)

    def choice_error(self, value: object, choices: Iterable[str], label: str) -> FieldError:
        return unknown_name_error(value, choices, label)

    def union_error(self, value: object, errors: Sequence[ValueError]) -> FieldError:
        allowed = (error.allowed for error in errors if isinstance(error, FieldError))
        return FieldError(value, " or ".join(dict.fromkeys(allowed)))

    def parse_items(
        self, items: Iterable[tuple[Any, Any]], parse: Callable[[Any], Any]
    ) -> dict[Any, Any]:
        return parse_each_value(items, parse)

    def sequence(self, value: object) -> Sequence[object]:
        return require_list(value)

    def boolean(self, value: object) -> bool:
        return parse_flag(value)

    def integer(self, value: object) -> int:
        try:
            return super().integer(value)
        except FieldError as error:
            hint = quoted_number_hint(value) or _duration_hint(value)
            raise FieldError(value, error.allowed, hint=hint) from None

    def duration(self, value: object) -> int:
        return parse_duration(value)


def _duration_hint(value: object) -> str:
    """Return a hint if a duration was given for a plain integer parameter, otherwise ""."""
    try:
        parse_duration(value)
    except FieldError:
        return ""
    return "a duration is for a parameter whose name ends in _us in the class"


_PARSER = ScenarioParser()
