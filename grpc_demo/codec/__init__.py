"""Serialization of protocol values for the network, the disk and recordings.

The encoding is one version byte followed by MessagePack. Numbers, strings, bytes, booleans and None
are encoded natively; every other value is an array that starts with a tag:

    0 tuple · 1 frozenset · 2 Map · 3 Log · 4 range · 5 integer beyond 64 bits, in hex
    6 frozendict · 7 sentinel, as its module and name
    ≥ 16    a class instance: the class number, then its fields (for an Enum, the member name)

A class number is a hash of the class name and field names, so programs with different definitions
of a class reject each other's values. The encoding is canonical: frozensets and Maps are sorted by
their encoded bytes. A frozendict keeps its order, which a handler can observe.

Decoding instantiates only registered classes and checks fields against their annotations
(:mod:`splitbrain.grpc_demo.codec.field_types`). Anything else raises :class:`CodecError`.
"""

from __future__ import annotations

import dataclasses
import hashlib
from collections.abc import Callable, Iterable, Iterator
from enum import Enum
from itertools import chain
from typing import Any

import msgspec

from splitbrain.grpc_demo.codec.class_discovery import (
    classes_in,
    former_layouts,
    full_name,
    known_classes,
    known_sentinels,
    signature,
    with_machine_classes,
)
from splitbrain.grpc_demo.codec.field_types import field_checks
from splitbrain.protocols.canonical import LEAVES, describe_mutability, is_value_class
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import FrozenDict, Log, Map, Sentinel, Signed, make_signed

__all__ = ["VERSION", "Codec", "CodecError"]

VERSION = 1
_HEAD = bytes([VERSION])
_TUPLE, _SET, _MAP, _LOG, _RANGE, _BIG, _FROZEN_DICT, _SENTINEL = range(8)
_FIRST_CLASS = 16
_pack = msgspec.msgpack.Encoder().encode
_unpack = msgspec.msgpack.Decoder().decode

Plain = Callable[[Any], Any]


class CodecError(ValueError):
    """Raised when a value cannot be encoded or bytes cannot be decoded."""


class Codec:
    """Encodes and decodes immutable values, including instances of the given ``classes``.

    Of all sentinels, it knows only the given ``sentinels``.

    Raises:
        CodecError: If two classes hash to the same number. Rename a field of either one.
    """

    def __init__(self, classes: Iterable[type], sentinels: Iterable[object] = ()) -> None:
        self._sentinels: dict[str, object] = {}
        for one in sentinels:
            self._sentinels.setdefault(_sentinel_name(one), one)
        self._plain: dict[type, Plain] = {
            tuple: lambda v: [_TUPLE, *map(self._to_plain, v)],
            frozenset: lambda v: [_SET, *sorted(map(self._to_plain, v), key=_packed)],
            Map: self._plain_map,
            Log: lambda v: [_LOG, v.first, *map(self._to_plain, v)],
            range: lambda v: [_RANGE, v.start, v.stop, v.step],
            FrozenDict: lambda v: [_FROZEN_DICT, *map(self._to_plain, chain(*v.items()))],
            Sentinel: self._plain_sentinel,
        }
        self._plain.update(dict.fromkeys(LEAVES, lambda v: v))
        self._build: dict[int, Plain] = {
            _TUPLE: lambda x: tuple(map(self._from_plain, x[1:])),
            _SET: lambda x: frozenset(map(self._from_plain, x[1:])),
            _MAP: lambda x: Map(self._build_items(x)),
            _FROZEN_DICT: lambda x: FrozenDict(self._build_items(x)),
            _SENTINEL: self._build_sentinel,
            _LOG: self._build_log,
            _RANGE: lambda x: range(*x[1:]),
            _BIG: lambda x: int(x[1], 16),
        }
        self.names: dict[int, str] = {}
        for cls in classes:
            self._add(cls)

    @classmethod
    def for_process(cls, process: type, *more: type) -> Codec:
        """Create a codec for the value classes that ``process`` uses, plus those in ``more``."""
        classes = dict.fromkeys((*known_classes(process), *with_machine_classes(more)))
        return cls(classes, known_sentinels([process], classes))

    @classmethod
    def of(cls, *processes: Any) -> Codec:
        """Create a codec for the value classes used by ``processes`` and their parameters."""
        found: list[type] = []
        for process in processes:
            values = tuple(getattr(process, name) for name in spec_of(type(process)).params)
            found += (*known_classes(type(process)), *with_machine_classes(classes_in(values)))
        return cls(dict.fromkeys(found), known_sentinels(map(type, processes), found))

    def _add(self, cls: type) -> None:
        number = self._number_of(signature(cls))
        if issubclass(cls, Enum):
            names_of_members = cls.__members__  # a combination of flags has none, but a number
            self._plain[cls] = lambda v: [number, v.name if v.name in names_of_members else v.value]
            self._build[number] = lambda x: cls[x[1]] if isinstance(x[1], str) else cls(x[1])
            return
        names = [f.name for f in dataclasses.fields(cls) if f.init]  # type: ignore[arg-type]
        self._plain[cls] = self._plain_instance(number, names)
        self._build[number] = self._build_instance(cls, names)
        for former in former_layouts(cls):
            number = self._number_of(f"{full_name(cls)}({','.join(former)})")
            self._build[number] = self._build_instance(cls, former)

    def _number_of(self, named: str) -> int:
        number = int.from_bytes(hashlib.blake2b(named.encode(), digest_size=4).digest(), "big")
        number |= _FIRST_CLASS
        if self.names.setdefault(number, named) != named:
            raise CodecError(
                f"{named} and {self.names[number]} hash to the same class number {number}; rename "
                "a field of either class to change its hash, because the number identifies the "
                "class in encoded data"
            )
        return number

    def _plain_instance(self, number: int, names: list[str]) -> Plain:
        # Generate one expression per class to avoid a loop over the fields of each message.
        parts = ", ".join(f"v.{n} if type(v.{n}) in leaves else plain(v.{n})" for n in names)
        scope: dict[str, Any] = {"leaves": LEAVES, "plain": self._to_plain}
        plain: Plain = eval(f"lambda v: [{number}, {parts}]", scope)
        return plain

    def _build_instance(self, cls: type, names: list[str]) -> Plain:
        """Return a decoder for ``cls``; its field type checks are built on first use."""
        checks: list[Callable[[Any], bool] | None] | None = None
        count, build = len(names) + 1, self._from_plain
        new = make_signed if cls is Signed else cls
        fields = [f for f in dataclasses.fields(cls) if f.init]
        by_position = names == [f.name for f in fields if not f.kw_only]

        def make(x: list[Any]) -> Any:
            nonlocal checks
            if checks is None:
                checks = field_checks(cls, names)
            if len(x) != count:
                raise CodecError(
                    f"the encoded {cls.__name__} has {len(x) - 1} fields, expected {count - 1}"
                )
            values = [v if type(v) in LEAVES else build(v) for v in x[1:]]
            for name, value, check in zip(names, values, checks):  # noqa: B905 (one per field)
                if check is not None and not check(value):
                    raise CodecError(
                        f"the decoded field {cls.__name__}.{name} = {value!r:.80} has the wrong "
                        "type"
                    )
            return new(*values) if by_position else new(**dict(zip(names, values, strict=True)))

        return make

    # -- encoding --------------------------------------------------------------------------

    def encode(self, value: object) -> bytes:
        """Encode ``value``; raise CodecError if it contains a mutable or unregistered type."""
        try:
            return _HEAD + _packed(self._to_plain(value))
        except (RecursionError, UnicodeError, TypeError, ValueError) as error:
            raise CodecError(f"cannot encode {value!r:.120}: {error}") from error

    def _to_plain(self, value: object) -> Any:
        convert = self._plain.get(type(value))
        if convert is None:
            raise CodecError(_unencodable_reason(value))
        return convert(value)

    def _plain_map(self, value: Map[Any, Any]) -> list[Any]:
        plain = self._to_plain
        pairs = sorted(
            ((plain(k), plain(v)) for k, v in value.raw_items()), key=lambda p: _packed(p[0])
        )
        return [_MAP, *(part for pair in pairs for part in pair)]

    def _plain_sentinel(self, value: object) -> list[Any]:
        name = _sentinel_name(value)
        if self._sentinels.get(name) is not value:
            raise CodecError(
                f"the sentinel {name} is not known to this process; make it a global of a module "
                "that the protocol imports, and give no other sentinel there the same name"
            )
        return [_SENTINEL, name]

    # -- decoding --------------------------------------------------------------------------

    def decode(self, data: bytes) -> Any:
        """Decode ``data``; raise CodecError if it is not a valid encoding."""
        if data[:1] != _HEAD:
            start = f"version {data[0]}" if data else "empty input"
            raise CodecError(
                f"expected codec version {VERSION}, got {start}; the data is damaged or was "
                "written by an incompatible codec"
            )
        try:
            return self._from_plain(_unpack(memoryview(data)[1:]))
        except CodecError:
            raise
        except Exception as error:  # a constructor may raise anything for invalid fields
            raise CodecError(f"malformed value: {type(error).__name__}: {error}") from error

    def _from_plain(self, x: Any) -> Any:
        if type(x) is not list:
            if type(x) in LEAVES:
                return x
            raise CodecError(
                "malformed value: expected a scalar or a tagged array, got a bare "
                f"{type(x).__name__}"
            )
        tag = x[0] if x else None
        build = self._build.get(tag) if type(tag) is int else None
        if build is None:
            raise CodecError(
                f"unknown class or tag {tag!r:.40}; the data may come from a different version of "
                "the protocol"
            )
        return build(x)

    def _build_items(self, x: list[Any]) -> Iterator[tuple[Any, Any]]:
        build = self._from_plain
        if len(x) % 2 == 0:
            raise CodecError("malformed value: an encoded Map has a key without a value")
        return ((build(x[i]), build(x[i + 1])) for i in range(1, len(x), 2))

    def _build_sentinel(self, x: list[Any]) -> object:
        _, name = x
        if name not in self._sentinels:
            raise CodecError(
                f"unknown sentinel {name!r:.80}; the data may come from a different version of the "
                "protocol"
            )
        return self._sentinels[name]

    def _build_log(self, x: list[Any]) -> Log[Any]:
        if type(x[1]) is not int or x[1] < 0:
            raise CodecError(f"malformed value: a Log with invalid first index {x[1]!r:.40}")
        return Log(map(self._from_plain, x[2:]), first=x[1])


def _sentinel_name(value: Any) -> str:
    return f"{value.__module__}.{value.__name__}"


def _packed(plain: Any) -> bytes:
    try:
        return _pack(plain)
    except OverflowError:
        return _pack(_with_big_integers(plain))


def _with_big_integers(plain: Any) -> Any:
    if type(plain) is list:
        return [_with_big_integers(part) for part in plain]
    if type(plain) is int and not -(1 << 63) <= plain < 1 << 64:
        return [_BIG, f"{plain:x}"]
    return plain


def _unencodable_reason(value: object) -> str:
    why = describe_mutability(value)
    if why:
        return f"{value!r:.80}: {why}"
    cls = type(value)
    if is_value_class(cls) or isinstance(value, Enum):
        return f"the class {full_name(cls)} is not known to this process"
    return f"{value!r:.80} cannot be encoded"
