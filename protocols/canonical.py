"""Canonical forms of values: bytes for digests, plain data for traces, and the immutability check.

``encode`` is injective over the values that fields and messages may hold: two values have the
same bytes exactly if they are equal and of the same types. It depends on no hash order. Two
frozendicts must also have the same order, because a handler can tell them apart by iterating.
"""

from __future__ import annotations

import dataclasses
import hashlib
from collections.abc import Callable, Mapping, Sequence
from enum import Enum
from functools import partial
from gc import get_referents
from itertools import chain
from math import isfinite
from typing import Any

from splitbrain.protocols.values import FrozenDict, Log, Map, Sentinel, in_order

LEAVES: frozenset[type] = frozenset({int, str, bool, type(None), float, bytes})
JSON_SCALARS = LEAVES - {float, bytes}
"""Types that JSON represents unchanged. Floats are excluded because JSON lacks inf and nan."""
_BUILT_IN = LEAVES | {tuple, frozenset, range, FrozenDict, Sentinel, Log, Map}
_LEAVES_AND_TUPLES = LEAVES | {tuple}
_SHORT = 8
_IMMUTABLE_ALTERNATIVES: dict[type, str] = {
    list: "a tuple or a Log",
    dict: "a Map",
    set: "a frozenset",
    bytearray: "bytes",
}


class PerType(dict[type, Callable[..., Any]]):
    """A dispatch table that builds the function for a type when that type is first looked up."""

    __slots__ = ("_build",)

    def __init__(
        self,
        build: Callable[[type], Callable[..., Any]],
        known: Mapping[type, Callable[..., Any]] | None = None,
    ) -> None:
        super().__init__(known or {})
        self._build = build

    def __missing__(self, cls: type) -> Callable[..., Any]:
        function = self[cls] = self._build(cls)
        return function


def is_value_class(cls: type) -> bool:
    """Return whether ``cls`` is a frozen dataclass."""
    params = getattr(cls, "__dataclass_params__", None)
    return params is not None and bool(params.frozen)


def enum_name(member: Enum) -> str:
    """Return a member's name. A flag without one, such as the empty flag, has its number."""
    return member.name or str(member.value)


def describe_mutability(value: object) -> str | None:
    """Return the reason why ``value`` is not allowed in a field, or None if it is.

    Allowed: None, bool, int, float, str, bytes, Enum, sentinel, and tuples, frozensets,
    frozendicts, frozen dataclasses, :class:`Log` and :class:`Map` of such values. The last two are
    not searched, so that a step costs no more than it changes; `DEEP_CHECKS` search them.
    """
    cls = type(value)
    return None if cls in LEAVES else MUTABILITY_CHECKS[cls](value)


def _build_mutability_check(cls: type, *, is_deep: bool) -> Callable[[Any], str | None]:
    """Build the function that checks whether instances of a class are immutable."""
    checks = DEEP_CHECKS if is_deep else MUTABILITY_CHECKS

    def check_items(values: Any) -> str | None:
        for value in values:
            if type(value) not in LEAVES:
                problem: str | None = checks[type(value)](value)
                if problem:
                    return problem
        return None

    def check_tuple(values: tuple[Any, ...]) -> str | None:
        # Gossip sends long tables of nested tuples. Check those a level at a time, in C.
        if len(values) > _SHORT:
            level: Sequence[object] = values
            while level and _LEAVES_AND_TUPLES.issuperset(map(type, level)):
                level = get_referents(*level)  # the items of the tuples
            if not level:
                return None
        return check_items(values)

    if not is_shallowly_immutable(cls):
        problem = _describe_refused_class(cls)
        return lambda value: problem
    if cls is tuple:
        return check_tuple
    if cls is frozenset or (cls is Log and is_deep):
        return check_items
    if cls is FrozenDict:
        return lambda value: check_items(value) or check_items(value.values())
    if cls is Map and is_deep:  # a trace holds any key, as text
        return lambda value: check_items(item for _, item in value.raw_items())
    if cls is Log:  # older entries were checked when they were appended
        return lambda log: (
            describe_mutability(log[log.last_index]) if log.last_index >= log.first else None
        )
    if is_value_class(cls) and not issubclass(cls, Enum):
        names = tuple(field.name for field in dataclasses.fields(cls))  # type: ignore[arg-type]
        tests = [f"(type(x := v.{n}) not in leaves and checks[type(x)](x))" for n in names]
        scope = {"leaves": LEAVES, "checks": checks}
        check: Callable[[Any], Any] = eval(f"lambda v: {' or '.join([*tests, 'None'])}", scope)
        return check
    return lambda value: None


def _describe_refused_class(cls: type) -> str:
    if issubclass(cls, type):
        return "a class is no value; use an instance of it"
    if cls.__hash__ in (None, object.__hash__):
        alternative = _IMMUTABLE_ALTERNATIVES.get(cls, "a frozen dataclass")
        return f"a {cls.__name__} is mutable; use {alternative}"
    return (
        f"a {cls.__name__} cannot be written to a trace; use a frozen dataclass, or a plain "
        "number, string or tuple"
    )


MUTABILITY_CHECKS: PerType = PerType(partial(_build_mutability_check, is_deep=False))
"""`describe_mutability` by type, for hot paths."""
DEEP_CHECKS: PerType = PerType(partial(_build_mutability_check, is_deep=True))
"""Like `MUTABILITY_CHECKS`, but of the whole value. A trace can hold whatever they accept."""


def is_shallowly_immutable(cls: type) -> bool:
    """Return whether ``cls`` is an immutable type, without checking the values it contains.

    A subclass of a built-in type, such as a named tuple, is none: no codec could restore it.
    """
    return cls in _BUILT_IN or issubclass(cls, Enum) or is_value_class(cls)


def encode(value: object) -> bytes:
    """Return the canonical encoding of ``value``. Raise TypeError for an unsupported type."""
    out: list[bytes] = []
    _write_encoding(value, out.append)
    return b"".join(out)


def encoded_size(value: object) -> int:
    """Return ``len(encode(value))``, without building the encoding of a message's tables."""
    cls = type(value)
    if issubclass(cls, Enum) or not is_value_class(cls):
        return _total_encoded_size((value,))
    head = _encode_length_prefixed(b"c", cls.__qualname__.encode())
    fields = [getattr(value, one.name) for one in dataclasses.fields(cls)]  # type: ignore[arg-type]
    return len(head) + len(b"()") + _total_encoded_size(fields)


def _total_encoded_size(values: Any) -> int:
    size = 0
    for value in values:
        cls = type(value)
        if cls is int:
            size += len(str(value)) + 2  # i…;
        elif cls is tuple:
            size += _total_encoded_size(value) + 3  # T(…)
        elif cls is str and len(value) < 10 and value.isascii():
            size += len(value) + 3  # s, one digit and a colon
        else:
            size += len(encode(value))
    return size


def digest(value: object) -> str:
    """Return the 128-bit BLAKE2b hash of the value's canonical encoding, in hex."""
    return hashlib.blake2b(encode(value), digest_size=16).hexdigest()


def _write_encoding(value: object, put: Callable[[bytes], object]) -> None:
    encoder = _ENCODERS.get(type(value))
    if encoder is None:
        encoder = _ENCODERS[type(value)] = _build_encoder(value)
    encoder(value, put)


def _encode_length_prefixed(tag: bytes, data: bytes) -> bytes:
    return b"%b%d:%b" % (tag, len(data), data)


def _write_sequence_encoding(tag: bytes, values: Any, put: Callable[[bytes], object]) -> None:
    put(tag)
    for value in values:
        _write_encoding(value, put)
    put(b")")


def _write_set_encoding(value: Any, put: Callable[[bytes], object]) -> None:
    put(b"S(")
    for part in sorted(encode(member) for member in value):
        put(part)
    put(b")")


def _write_map_encoding(value: Any, put: Callable[[bytes], object]) -> None:
    put(b"M(")
    for key, item in sorted((encode(k), encode(v)) for k, v in value._map.items()):
        put(key)
        put(item)
    put(b")")


_ENCODERS: dict[type, Callable[[Any, Callable[[bytes], object]], object]] = {
    type(None): lambda v, put: put(b"n"),
    bool: lambda v, put: put(b"t" if v else b"f"),
    int: lambda v, put: put(b"i%d;" % v),
    float: lambda v, put: put(b"d%b;" % v.hex().encode()),
    str: lambda v, put: put(_encode_length_prefixed(b"s", v.encode("utf-8", "surrogatepass"))),
    bytes: lambda v, put: put(_encode_length_prefixed(b"b", v)),
    tuple: lambda v, put: _write_sequence_encoding(b"T(", v, put),
    range: lambda v, put: _write_sequence_encoding(b"R(", (v.start, v.stop, v.step), put),
    frozenset: _write_set_encoding,
    Map: _write_map_encoding,
    FrozenDict: lambda v, put: _write_sequence_encoding(b"D(", chain(*v.items()), put),
    Sentinel: lambda v, put: put(_encode_length_prefixed(b"u", v.__name__.encode())),
    Log: lambda v, put: _write_sequence_encoding(b"L%d(" % v.first, v, put),
}


def _build_encoder(value: object) -> Callable[[Any, Callable[[bytes], object]], object]:
    cls = type(value)
    if isinstance(value, Enum):
        name = cls.__qualname__
        return lambda v, put: put(_encode_length_prefixed(b"e", f"{name}.{enum_name(v)}".encode()))
    if is_value_class(cls):
        head = _encode_length_prefixed(b"c", cls.__qualname__.encode()) + b"("
        names = [f.name for f in dataclasses.fields(cls)]  # type: ignore[arg-type]
        return lambda v, put: _write_sequence_encoding(head, [getattr(v, n) for n in names], put)
    raise TypeError(
        f"cannot encode {value!r}: {describe_mutability(value) or 'unknown kind of value'}"
    )


def to_json_data(value: object) -> Any:
    """Convert a value to JSON data for traces. A dataclass becomes ``{"$": name, …}``."""
    cls = type(value)
    return value if cls in JSON_SCALARS else _PLAIN[cls](value)


_DELTA_MARKERS = frozenset({"~set", "~fields", "~from", "~entries"})


def to_json_key(key: object) -> str:
    """Convert a Map key to text, quoting one that readers would take for a state delta's marker."""
    text = str(key)
    return repr(text) if text in _DELTA_MARKERS else text


def to_json_list(values: Any) -> list[Any]:
    """Apply `to_json_data` to each element of a sequence."""
    return [x if type(x) in JSON_SCALARS else _PLAIN[type(x)](x) for x in values] if values else []


def _raise_class_not_instance(value: Any) -> Any:
    name = value.__name__
    raise TypeError(f"expected an instance, but {name} is a class: write {name}(…)")


def _build_json_converter(cls: type) -> Callable[[Any], Any]:
    if issubclass(cls, Enum):
        return lambda v: enum_name(v).lower()
    if issubclass(cls, type):
        return _raise_class_not_instance
    if not is_value_class(cls):
        raise TypeError(
            f"{cls.__name__} cannot be shown in a trace: it is not a value class (frozen dataclass)"
        )
    names = [f.name for f in dataclasses.fields(cls)]  # type: ignore[arg-type]
    parts = ", ".join(
        f"{n!r}: x if type(x := v.{n}) in leaves else plain[type(x)](x)" for n in names
    )
    scope: dict[str, Any] = {"leaves": JSON_SCALARS, "plain": _PLAIN}
    # Generate one expression per class, to avoid reflection for every trace line.
    body = f"lambda v: {{'$': {cls.__name__!r}{', ' + parts if parts else ''}}}"
    convert: Callable[[Any], Any] = eval(body, scope)
    return convert


_PLAIN = PerType(
    _build_json_converter,
    {
        float: lambda v: v if isfinite(v) else str(v),
        bytes: bytes.hex,
        tuple: to_json_list,
        Log: lambda v: {"first": v.first, "entries": to_json_list(v)},
        Map: lambda v: {to_json_key(k): to_json_data(x) for k, x in v.items()},
        FrozenDict: lambda v: {to_json_key(k): to_json_data(v[k]) for k in in_order(v)},
        Sentinel: lambda v: {"$": v.__name__},
        frozenset: lambda v: to_json_list(sorted(v, key=encode)),
        range: lambda v: [v.start, v.stop, v.step],
    },
)
