"""Reads an argument's annotation: its type without aliases, and the limits in `Annotated`.

Limits are read by the attributes that the package annotated-types documents, as in ``Ge(1).ge``.
So ``Interval`` and ``Len`` need no unpacking, and ``msgspec.Meta`` works too.
"""

from __future__ import annotations

import operator
from collections import abc
from collections.abc import Callable
from contextlib import suppress
from functools import reduce
from types import GenericAlias, UnionType
from typing import Annotated, Any, Literal, TypeVar, Union, get_args, get_origin

from splitbrain.protocols.canonical import is_value_class
from splitbrain.protocols.hints import allowed_types, expanded, substitute, type_arguments
from splitbrain.protocols.values import KEY, MAPS, PAYLOAD, FrozenDict, Map, Sentinel
from splitbrain.scenarios.traffic.node_annotations import Node, hints_with_nodes

UNIONS = (Union, UnionType)
_MAX_NESTING = 12  # a generic record may contain ever larger types
_SEQUENCES = (list, abc.Sequence, abc.Collection, abc.Iterable)
_TESTS: dict[str, Callable[[Any, Any], object]] = {
    "gt": operator.gt,
    "ge": operator.ge,
    "lt": operator.lt,
    "le": operator.le,
    "multiple_of": lambda value, step: value % step == 0,
    "min_length": lambda value, length: len(value) >= length,
    "max_length": lambda value, length: len(value) <= length,
    "func": lambda value, predicate: predicate(value),
}


def resolve(annotation: Any) -> tuple[Any, tuple[object, ...]]:
    """Return the type behind any aliases, and the metadata of each `Annotated` on the way.

    A collection gets its immutable type, and the types of its items.
    """
    origin, items = get_origin(annotation) or annotation, get_args(annotation)
    if origin is Annotated:
        form, metadata = resolve(items[0])
        return form, (*metadata, *items[1:])
    if (meant := expanded(annotation)) is not None:
        return resolve(meant)
    if type(annotation) is Sentinel:
        return Literal[annotation], ()
    if isinstance(annotation, TypeVar):
        return resolve(reduce(operator.or_, allowed_types(annotation)))
    if annotation in (object, abc.Hashable):
        return Any, ()
    if origin in _SEQUENCES or (origin is tuple and not items):
        return GenericAlias(tuple, (items[0] if items else Any, ...)), ()
    if origin in (set, frozenset, abc.Set):
        return GenericAlias(frozenset, items or (Any,)), ()
    if origin in (dict, Map, abc.Mapping):
        return GenericAlias(Map, items or (Any, Any)), ()
    if origin is FrozenDict:
        return GenericAlias(FrozenDict, items or (Any, Any)), ()
    return annotation, ()


def record_class(form: Any) -> type | None:
    """Return the frozen dataclass that a type names, such as ``Box`` for ``Box[int]``."""
    cls = get_origin(form) or form
    return cls if isinstance(cls, type) and is_value_class(cls) else None


def field_types(form: Any) -> dict[str, Any]:
    """Return the annotation of each field of a record, with its type arguments filled in."""
    cls = get_origin(form) or form
    hints = hints_with_nodes(cls)
    for base in cls.__mro__[::-1]:  # as in `class Count(Box[int])`
        for parent in filter(record_class, vars(base).get("__orig_bases__", ())):
            inherited = hints_with_nodes(get_origin(parent) or parent)
            hints = hints | {
                name: substitute(hints[name], type_arguments(parent)) for name in inherited
            }
    arguments = type_arguments(form)
    return {name: substitute(hint, arguments) for name, hint in hints.items()}


def limits_in(metadata: tuple[object, ...]) -> list[tuple[str, Any]]:
    """Return each limit with its attribute's name, as in ``("ge", 1)``."""
    found = ((name, getattr(one, name, None)) for one in metadata for name in _TESTS)
    return [(name, limit) for name, limit in found if limit is not None]


def is_within(metadata: tuple[object, ...], value: object) -> bool:
    """Return whether a value keeps the limits in the metadata of an `Annotated`."""
    for name, limit in limits_in(metadata):
        with suppress(TypeError):  # the limit is about another member of a union
            if not _TESTS[name](value, limit):
                return False
    return True


def is_legal(annotation: Any, value: Any) -> bool:
    """Return whether a value has the annotated type, and keeps its limits."""
    form, metadata = resolve(annotation)
    origin, items = get_origin(form), get_args(form)
    if not is_within(metadata, value):
        return False
    if origin in UNIONS:
        return any(is_legal(member, value) for member in items)
    if origin is Literal:
        return any(type(value) is type(one) and value == one for one in items)
    if type(value) is not (origin or (str if form is Node else form)):
        return form is Any
    if origin is tuple and items[-1] is not ...:
        return len(value) == len(items) and all(map(is_legal, items, value, strict=False))
    if origin in (tuple, frozenset):
        return all(is_legal(items[0], item) for item in value)
    if isinstance(value, MAPS):
        return all(is_legal(GenericAlias(tuple, items), pair) for pair in value.items())
    return True


def is_open(annotation: Any) -> bool:
    """Return whether a type has endless values, unlike a node, a boolean, an enum or a literal."""
    form = resolve(annotation)[0]
    if get_origin(form) in UNIONS:
        return any(map(is_open, get_args(form)))
    if get_origin(form) in (tuple, frozenset):
        return any(resolve(item)[0] is not Node for item in get_args(form) if item is not ...)
    is_scalar = form in (str, bytes, int, float, Any)
    return is_scalar or get_origin(form) in MAPS or bool(record_class(form))


def is_declared(annotation: Any) -> bool:
    """Return whether an annotation says if calls may share a value."""
    return KEY in resolve(annotation)[1] or has_payload(annotation)


def has_payload(annotation: Any, outer: tuple[Any, ...] = ()) -> bool:
    """Return whether a type is declared a payload, or any part of it is, such as a record's id."""
    form, metadata = resolve(annotation)
    if PAYLOAD in metadata:
        return True
    if form in outer or get_origin(form) is Literal or len(outer) > _MAX_NESTING:
        return False
    parts = field_types(form).values() if record_class(form) else get_args(form)
    return any(has_payload(part, (*outer, form)) for part in parts)


def spell(annotation: Any) -> str:
    """Write a type as in source code, without modules and metadata. An alias keeps its name."""
    origin, items = get_origin(annotation), get_args(annotation)
    if origin is Annotated:
        return spell(items[0])
    if origin in UNIONS:
        return " | ".join(map(spell, items))
    if origin is not None:
        inside = map(repr if origin is Literal else spell, items)
        return f"{spell(origin)}[{', '.join(inside)}]"
    special = {Node: "sb.NodeId", Map: "sb.Map", type(None): "None", ...: "..."}
    return special.get(annotation) or getattr(annotation, "__name__", None) or str(annotation)
