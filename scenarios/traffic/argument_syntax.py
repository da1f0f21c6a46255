"""Parses the arguments of an operation, which may have more types than a parameter.

Suppose that ``Draw`` takes ``shape: Point | Circle`` and ``label: bytes``. A workload writes::

    with: {shape: {$: Point, x: 1, y: 2}, label: origin}

A message is a mapping of its fields, and ``$`` may name its class, as it does in a trace. Bytes are
a string, which is encoded as UTF-8, a list of numbers, or ``{$: bytes, hex: "00ff"}``, which needs
no annotation. A process may hold only immutable values, so a ``list``, ``set`` or ``dict`` becomes
a tuple, a frozenset or a `Map`. A `Map` may also be a list of pairs, since not every key is a text.

A value belongs to the first member of a union that it fits. ``{$: Colour, $value: red}`` names the
member, here so that ``str | Colour`` does not read a string.
"""

from __future__ import annotations

from collections import abc
from contextlib import suppress
from dataclasses import MISSING, fields
from enum import Enum
from functools import partial
from typing import Any, Literal, get_args, get_origin

from splitbrain._runtime.parameters import ValueSyntax
from splitbrain.protocols.canonical import is_value_class
from splitbrain.protocols.values import MAPS, Map, Sentinel
from splitbrain.scenarios.process.parameter_types import ScenarioParser, read_named
from splitbrain.scenarios.traffic.argument_types import (
    UNIONS,
    field_types,
    record_class,
    resolve,
    spell,
)
from splitbrain.scenarios.traffic.node_annotations import Node
from splitbrain.sim.validation import FieldError

CLASS_KEY = "$"
VALUE_KEY = "$value"


def parse_argument(name: str, annotation: Any, value: object) -> Any:
    """Convert the value of the field ``name`` to its annotated type, or raise FieldError."""
    return _PARSER.syntax(annotation, name.endswith("_us")).read(value)


def is_record(annotation: object) -> bool:
    """Return whether an annotation is a frozen dataclass, such as a message.

    A named tuple is none, because neither a message nor a field can hold one.
    """
    return isinstance(annotation, type) and is_value_class(annotation)


def record_fields(cls: Any) -> dict[str, Any]:
    """Return the default of each argument of a record's constructor, which may be `MISSING`."""
    return {
        one.name: one.default if one.default_factory is MISSING else one.default_factory()
        for one in fields(cls)
        if one.init
    }


def parse_fields(form: Any, given: abc.Mapping[Any, object], noun: str) -> dict[str, Any]:
    """Parse the arguments of a record's constructor. Errors call each of them a ``noun``."""
    cls = get_origin(form) or form
    defaults, hints = record_fields(cls), field_types(form)
    article = "an" if noun == "argument" else "a"
    return read_named(
        given,
        defaults,
        lambda name, item: parse_argument(name, hints.get(name, Any), item),
        what=f"the {noun}s of {cls.__name__}",
        needed=[name for name, default in defaults.items() if default is MISSING],
        missing=f"{article} {noun} of {cls.__name__}",
        kind="key",
    )


def has_text_keys(key_type: Any) -> bool:
    """Return whether a `Map` with such keys takes those of a mapping as they are written."""
    return resolve(key_type)[0] in (str, Node, Any)


def _rank_in_union(member: Any) -> int:
    """Put last the types that also fit others' values: any key is a string, and a string bytes."""
    form = resolve(member)[0]
    if get_origin(form) in MAPS:
        return 2 if has_text_keys(get_args(form)[0]) else 1
    return {Any: 3, bytes: 4}.get(form, 0)


class _ArgumentParser(ScenarioParser):
    def syntax(self, annotation: Any, duration: bool = False) -> ValueSyntax:
        """Return the parser for an annotation. No schema describes an operation's arguments."""
        # The annotation is resolved only once there is a value, because an alias may be recursive.
        return ValueSyntax(partial(self._read, annotation, duration), {})

    def _read(self, annotation: Any, duration: bool, value: object) -> Any:
        form = resolve(annotation)[0]
        origin, items = get_origin(form), get_args(form)
        if origin in UNIONS:
            return self._member(items, duration, value)
        if origin is Literal:
            return self._option(items, value)
        if origin in MAPS:
            return origin(self._keyed(items, duration, value))
        if form is bytes:
            return self._bytes(value)
        if cls := record_class(form):
            return self._record(form, cls, value)
        return super().syntax(str if form is Node else form, duration).read(value)

    def _member(self, members: tuple[Any, ...], duration: bool, value: object) -> Any:
        """Read a value as the member that it names, or else as the first one that it fits."""
        if isinstance(value, abc.Mapping) and (named := value.get(CLASS_KEY)):
            for member in members:
                form = resolve(member)[0]
                if VALUE_KEY in value:
                    if spell(member) == named:
                        return self._read(member, duration, value[VALUE_KEY])
                elif (record_class(form) or form is bytes) and form.__name__ == named:
                    return self._read(member, duration, value)
        ordered = sorted(members, key=_rank_in_union)
        return self._union({one: self.syntax(one, duration) for one in ordered}, value)

    def _option(self, options: tuple[Any, ...], value: object) -> Any:
        if value not in options:
            for option in options:
                if type(option) is Sentinel and value == option.__name__:
                    return option
            for option in (one for one in options if isinstance(one, Enum | bytes)):
                with suppress(FieldError):
                    if self._read(type(option), False, value) == option:
                        return option
        return self._literal(options, value)

    def _keyed(self, items: tuple[Any, ...], duration: bool, value: object) -> Any:
        key_type, read_item = items[0], partial(self._read, items[1], duration)
        if isinstance(value, list | tuple) and not has_text_keys(key_type):
            return Map(dict(self._each(value, partial(self._pair, key_type, read_item))))
        if isinstance(value, abc.Mapping):
            if value.get(CLASS_KEY, Map.__name__) != Map.__name__:
                raise FieldError(
                    value, f"a mapping without the key {CLASS_KEY}, which names a class"
                )
            value = {key: item for key, item in value.items() if key != CLASS_KEY}
        mapping = self._map(read_item, value)
        return Map({self._key(key_type, text): item for text, item in mapping.items()})

    def _pair(self, key_type: Any, read_item: abc.Callable[[object], Any], pair: object) -> Any:
        if not isinstance(pair, list | tuple) or len(pair) != 2:
            raise FieldError(pair, "a key and its value, as in [1, a]")
        return self._read(key_type, False, pair[0]), read_item(pair[1])

    def _key(self, key_type: Any, text: str) -> Any:
        """Read the key of a mapping, which a scenario holds as text even if it is a number."""
        try:
            return self._read(key_type, False, text)
        except FieldError:
            if not text.removeprefix("-").isdecimal():
                raise
            return self._read(key_type, False, int(text))

    def _bytes(self, value: object) -> bytes:
        with suppress(ValueError):
            if isinstance(value, str):
                return value.encode()
            if isinstance(value, list | tuple) and all(type(one) is int for one in value):
                return bytes(value)
            if isinstance(data := self._any(value), bytes):
                return data
        raise FieldError(value, "bytes: a string, or a list of numbers from 0 to 255")

    def _record(self, form: Any, cls: type, value: object) -> Any:
        name = cls.__name__
        if not isinstance(value, abc.Mapping) or value.get(CLASS_KEY, name) != name:
            raise FieldError(value, f"a mapping with the fields of {name}")
        given = {key: item for key, item in value.items() if key != CLASS_KEY}
        arguments = parse_fields(form, given, "field")
        try:
            return cls(**arguments)
        except Exception as error:  # a user's `__post_init__` may fail in any way
            hint = f"{type(error).__name__}: {error}"
            raise FieldError(value, f"values that {name} accepts", hint=hint) from None

    def _unsupported(self, annotation: Any, value: object) -> Any:
        name = getattr(annotation, "__name__", None) or str(annotation)
        hint = "give the argument a default and leave it out, or make its class an `@sb.message`"
        raise FieldError(value, f"a type that scenario files can express, not {name}", hint=hint)


_PARSER = _ArgumentParser()
