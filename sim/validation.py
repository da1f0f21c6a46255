"""Validation errors for user input, and parsers that collect every error before raising.

A parser raises a `FieldError` with the path to the value, what was given, what is allowed and a
hint; the scenario loader adds the file and line. `Fields` reads a mapping key by key and collects
the errors, so that the user can fix them all at once.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Container, Iterable, Mapping
from itertools import groupby
from typing import Any, TypeVar, cast

from splitbrain._runtime.manual import note_manual_paths
from splitbrain._runtime.text import truncate
from splitbrain.protocols.values import MAPS, Map

Path = tuple[str | int, ...]
D = TypeVar("D")
T = TypeVar("T")
E = TypeVar("E", bound="FieldError")
_MAX_VALUE_LENGTH = 100


class FieldError(ValueError):
    """An invalid input value: its `path`, what was `given`, what is `allowed`, and a `hint`.

    `path` holds the keys and indexes that lead from the input being parsed to the invalid value,
    such as ("normal", "mean") or ("edges", 3, 0).
    """

    def __init__(self, given: object, allowed: str, *, path: Path = (), hint: str = "") -> None:
        self.given, self.allowed, self.path, self.hint = given, allowed, path, hint
        super().__init__(self._format_message())
        note_manual_paths(self, f"{allowed} {hint}")

    @property
    def errors(self) -> tuple[FieldError, ...]:
        """The individual validation errors, which for a plain ``FieldError`` is just this error."""
        return (self,)

    def with_path_prefix(self: E, *prefix: str | int) -> E:
        """Return a copy of this error with `prefix` prepended to its path."""
        return type(self)(self.given, self.allowed, path=(*prefix, *self.path), hint=self.hint)

    def _format_message(self) -> str:
        where = f"{format_field_path(self.path)}: " if self.path else ""
        hint = f"; {self.hint}" if self.hint else ""
        return f"{where}given {format_value_for_error(self.given)}, allowed: {self.allowed}{hint}"

    def __reduce__(self) -> tuple[object, ...]:
        return _unpickle_error, (type(self), self.given, self.allowed, self.path, self.hint)


class FieldErrors(FieldError):
    """Several validation errors. `path`, `given` and `allowed` come from the first one."""

    def __init__(self, errors: Iterable[FieldError]) -> None:
        self._errors = tuple(single for error in errors for single in error.errors)
        first = self._errors[0]
        super().__init__(first.given, first.allowed, path=first.path, hint=first.hint)

    @property
    def errors(self) -> tuple[FieldError, ...]:
        """The individual errors, in the order they were found."""
        return self._errors

    def with_path_prefix(self, *prefix: str | int) -> FieldErrors:
        """Return a copy with `prefix` prepended to the path of every error."""
        return FieldErrors([error.with_path_prefix(*prefix) for error in self._errors])

    def _format_message(self) -> str:
        return "\n".join(map(str, self._errors))

    def __reduce__(self) -> tuple[object, ...]:
        return FieldErrors, (self._errors,)


def _unpickle_error(
    kind: type[FieldError], given: object, allowed: str, path: Path, hint: str
) -> object:
    return kind(given, allowed, path=path, hint=hint)


def format_field_path(path: Path) -> str:
    """Format a field path, for example as ``faults[2].until``."""
    steps = "".join(
        f"[{step}]" if isinstance(step, int) else f".{_format_key(step)}" for step in path
    )
    return steps.removeprefix(".")


def _format_key(step: str) -> str:
    return (
        step
        if step.isprintable() and len(step) <= _MAX_VALUE_LENGTH
        else format_value_for_error(step)
    )


def format_value_for_error(given: object) -> str:
    """Format a value for an error message, truncated to one short printable line."""
    text = "nothing" if given is None else repr(given)
    text = text.encode("utf-8", "backslashreplace").decode()
    return truncate(text, _MAX_VALUE_LENGTH, "...")


_SYNONYMS = {
    **dict.fromkeys(("time", "when"), ("at", "t")),
    "interval": ("period",),
    "period": ("interval",),
    "clock_skew": ("clock_offset",),
    **dict.fromkeys(("duration", "length", "lasts"), ("for", "duration")),
    **dict.fromkeys(("end", "stop", "to"), ("until",)),
    **dict.fromkeys(("delay", "rtt", "ping"), ("latency", "by", "think")),
    **dict.fromkeys(("latency", "lag"), ("delay", "by")),
    **dict.fromkeys(("drop", "drops", "lost"), ("does", "loss")),
    **dict.fromkeys(("gaussian", "gauss"), ("normal",)),
    **dict.fromkeys(("fixed", "const"), ("constant",)),
    **dict.fromkeys(("kind", "type", "class"), ("fault", "does", "use", "kinds")),
    **dict.fromkeys(("server", "servers", "size", "cluster"), ("nodes", "node")),
    **dict.fromkeys(("call", "operation", "op"), ("invoke",)),
    **dict.fromkeys(("args", "arguments", "parameters"), ("with",)),
    **dict.fromkeys(("count", "repeat"), ("times", "operations")),
    **dict.fromkeys(("within", "timeout", "limit"), ("bound",)),
    **dict.fromkeys(("write", "set"), ("put",)),
    **dict.fromkeys(("key-value", "keyvalue"), ("kv",)),
    "read": ("get",),
    **dict.fromkeys(("mesh", "complete", "clique"), ("full",)),
    "description": ("text",),
    "algorithm": ("protocol",),
}
"""Common synonyms of valid names, for suggestions that fuzzy matching would miss."""


def did_you_mean(name: object, known: Iterable[str]) -> str:
    """Return a hint that suggests the closest `known` name, or "" if none is close.

    Only the first 2,000 names are compared, to keep errors fast in very large clusters.
    """
    import difflib
    from itertools import islice

    given = str(name).lower()
    lowered = {word.lower(): word for word in islice(known, 2_000)}
    meant = [word for word in _SYNONYMS.get(given, ()) if word in lowered]
    # A slight likeness between words that begin differently, as "timeout" and "amount", is chance.
    close = meant or [
        word
        for word in difflib.get_close_matches(given, list(lowered))
        if word[:1] == given[:1] or difflib.get_close_matches(given, [word], cutoff=0.66)
    ]
    return f"did you mean {lowered[close[0]]!r}?" if close else ""


def unknown_name_error(
    name: object, known: Iterable[str], what: str, path: Path = (), *, lists_all: bool = False
) -> FieldError:
    """Build the error for a `name` that is not in `known`; `what` describes the valid names.

    It lists the first 20, which show the pattern of names such as nodes, unless it `lists_all`.
    """
    names = tuple(known)
    shown = names if lists_all or len(names) <= 20 else (*names[:20], "...")
    listed = ", ".join(shown)
    return FieldError(
        name, f"{what}: {listed or 'none'}", path=path, hint=did_you_mean(name, names)
    )


def parse_integer(value: object, *, minimum: int = 0, maximum: int | None = None) -> int:
    """Parse an integer between `minimum` and `maximum` inclusive, or raise FieldError."""
    is_integer = isinstance(value, int) and not isinstance(value, bool)
    if (
        is_integer
        and cast(int, value) >= minimum
        and (maximum is None or cast(int, value) <= maximum)
    ):
        return cast(int, value)
    upper = "" if maximum is None else f" and at most {maximum}"
    raise FieldError(
        value, f"a whole number, at least {minimum}{upper}", hint=quoted_number_hint(value)
    )


def numbered_node_hint(value: object, nodes: Iterable[str]) -> str:
    """Return a hint to write ``n7`` for 7, such as a graph's label, if that node exists."""
    return f"write n{value}" if type(value) is int and f"n{value}" in nodes else ""


def quoted_number_hint(value: object) -> str:
    """Return a hint to remove the quotes if `value` is a quoted number, otherwise ""."""
    number = isinstance(value, str) and re.fullmatch(
        r"-?[0-9]{1,18}(\.[0-9]{1,18})?", value.strip()
    )
    return f"write it without quotes: {str(value).strip()}" if number else ""


_FLAGS = {"true": ("true", "yes", "on", "y", "1"), "false": ("false", "no", "off", "n", "0")}


def parse_flag(value: object) -> bool:
    """Parse a boolean, or raise FieldError."""
    if isinstance(value, bool):
        return value
    meant = [flag for flag, words in _FLAGS.items() if str(value).lower() in words]
    raise FieldError(value, "true or false", hint=f"write {meant[0]}" if meant else "")


def require_list(value: object, example: str = "") -> list[object] | tuple[object, ...]:
    """Return `value` if it is a list or tuple; otherwise raise FieldError showing `example`."""
    if isinstance(value, (list, tuple)):
        return value
    hint = ""
    if isinstance(value, Mapping):
        hint = "put it in brackets: [{...}]"
    elif isinstance(value, (str, int)):
        hint = f"write [{value}]"
    raise FieldError(value, f"a list such as {example}" if example else "a list", hint=hint)


def parse_each[S, T](values: Iterable[S], parse: Callable[[S], T]) -> tuple[T, ...]:
    """Parse every element of a list, raising FieldErrors with the index of each invalid one."""
    return tuple(parse_each_value(enumerate(values), parse).values())


def parse_each_value[K: (str, int), S, T](
    items: Iterable[tuple[K, S]], parse: Callable[[S], T]
) -> dict[K, T]:
    """Parse every value of a mapping, raising FieldErrors with the key of each invalid one."""
    parsed: dict[K, T] = {}
    errors: list[FieldError] = []
    for key, value in items:
        try:
            parsed[key] = parse(value)
        except FieldError as error:
            errors.append(error.with_path_prefix(key))
    if errors:
        raise FieldErrors(errors)
    return parsed


def freeze_data(value: object) -> Any:
    """Make JSON-like data immutable: lists become tuples and mappings become Maps."""
    if isinstance(value, (list, tuple)):
        return tuple(map(freeze_data, value))
    if isinstance(value, Mapping):
        return Map({str(key): freeze_data(item) for key, item in value.items()})
    return value


def thaw_data(value: object) -> Any:
    """Convert tuples back to lists and Maps back to dicts, recursively."""
    if isinstance(value, tuple):
        return list(map(thaw_data, value))
    if isinstance(value, MAPS):
        return {key: thaw_data(item) for key, item in value.items()}
    return value


def check_probability(name: str, value: object) -> None:
    """Raise FieldError for the field `name` unless `value` is a number from 0 to 1."""
    is_number = isinstance(value, (int, float)) and not isinstance(value, bool)
    if not is_number or not 0 <= cast(float, value) <= 1:
        raise FieldError(value, "a probability from 0 to 1", path=(name,))


class Fields:
    """Reads a mapping from a scenario file key by key and collects validation errors.

    Read each key with `read_optional` or `read_required`, then call `raise_errors` or
    `build_or_raise_errors` to raise the collected errors as `FieldErrors`. Until then, an invalid
    value is returned as None. ``nested`` gives the keys of inner mappings, for the hint about a key
    that is one level too high.
    """

    def __init__(
        self,
        value: object,
        known: Iterable[str],
        what: str,
        nested: Mapping[str, Container[str]] = Map(),
    ) -> None:
        names = tuple(known)
        if not isinstance(value, Mapping):
            allowed = f"a mapping with the keys {', '.join(names)}" if names else "nothing"
            alone = len(names) == 1 and isinstance(value, (str, int))
            hint = f"write {{{names[0]}: {value}}}" if alone else ""
            raise FieldErrors([FieldError(value, allowed, hint=hint)])
        self.value: Mapping[object, object] = value
        self.errors: list[FieldError] = []
        self._cut_short: set[object] = set()  # keys whose value YAML has ended at a comma
        # Inside braces, YAML reads `to: n1, n2` as `to: n1` and a stray key `n2` without a value.
        owner: object = None  # the key before the current group, whose value they may continue
        for is_stray, group in groupby(value, lambda key: key not in names and value[key] is None):
            keys = list(group)
            stray_hint = _stray_comma_hint(value.get(owner), keys) if is_stray else ""
            if stray_hint and any("|" in str(key) for key in keys):
                self._cut_short.add(owner)
            for key in (key for key in keys if key not in names):
                error = unknown_name_error(key, names, f"the keys of {what}", (_path_segment(key),))
                hint = stray_hint or _misplaced_key_hint(str(key), value[key], nested) or error.hint
                self.errors.append(FieldError(key, error.allowed, path=error.path, hint=hint))
            owner = keys[-1]

    def read_optional(self, key: str, parse: Callable[[object], T], default: D) -> T | D:
        """Parse an optional key, returning `default` if it is absent."""
        return self.read_or_record_error(key, parse) if key in self.value else default

    def read_required(self, key: str, parse: Callable[[object], T], allowed: str) -> T:
        """Parse the value of a required key, or record a validation error if the key is missing.

        `allowed` describes the valid values, for use in the error message.
        """
        if key not in self.value:
            self.errors.append(FieldError(None, allowed, path=(key,), hint="add this key"))
            return cast(T, None)
        return self.read_or_record_error(key, parse)

    def read_or_record_error(self, key: str, parse: Callable[[object], T]) -> T:
        """Parse the value of `key`. If it is invalid, record the error and return None."""
        try:
            return parse(self.value[key])
        except FieldError as error:
            if key not in self._cut_short:  # advice on a part of the value would mislead
                self.errors.append(error.with_path_prefix(key))
        except OverflowError:  # an integer that no float can hold
            self.errors.append(FieldError(self.value[key], "a smaller number", path=(key,)))
        return cast(T, None)

    def read_or_raise(self, key: str, parse: Callable[[object], T]) -> T:
        """Parse the value of `key`, then raise FieldErrors if any validation has failed so far."""
        parsed = self.read_or_record_error(key, parse)
        self.raise_errors()
        return parsed

    def raise_errors(self) -> None:
        """Raise the collected errors as `FieldErrors`, if there are any."""
        if self.errors:
            raise FieldErrors(self.errors)

    def build_or_raise_errors(self, make: Callable[[], T]) -> T:
        """Return ``make()`` if no validation errors were collected; otherwise raise them.

        A validation error from ``make`` itself is also raised as ``FieldErrors``.
        """
        self.raise_errors()
        try:
            return make()
        except FieldError as error:
            raise FieldErrors([error]) from None


def _stray_comma_hint(before: object, keys: list[object]) -> str:
    """Suggest a fix for unknown keys without values that follow the value ``before``.

    Inside braces, YAML ends a value at a comma, and reads the rest as further keys.
    """
    items = [str(item) for item in (before, *keys)]
    if before is None or any(":" in item for item in items[1:]):
        return ""
    if items[0].isdecimal() and items[1][:1].isdecimal():
        if re.match(r"[0-9]{3}(?![0-9])", items[1]):  # thousands, or a decimal comma
            return f"remove the comma, or use a decimal point: {items[0]}.{items[1]}"
        return f"use a decimal point: {items[0]}.{items[1]}"
    if any("|" in item for item in items):
        return f'put the whole value in quotes: "{", ".join(items)}"'
    return f"put the list in brackets: [{', '.join(items)}]"


def _misplaced_key_hint(key: str, value: object, nested: Mapping[str, Container[str]]) -> str:
    word, colon, rest = key.partition(":")
    if colon and rest and value is None:
        return f"put a space after the colon: {word}: {rest}"
    sections = [section for section, keys in nested.items() if key in keys]
    return f"write {sections[0]}: {{{key}: {format_flow(value)}}}" if sections else ""


# Text that needs no quotes inside braces, unless YAML would read it as another type.
_PLAIN_TEXT = re.compile(r"-?[\w/]([\w./%+|–-]|[ :](?=[\w|]))*")
_OTHER_TYPE = re.compile(
    r"true|false|null|-?[0-9]+(\.[0-9]*)?(e[-+]?[0-9]+)?|0o[0-7]+|0x[0-9a-f]+", re.IGNORECASE
)


def format_flow(value: object) -> str:
    """Format a value as YAML on one line, for a hint that repeats what was given."""
    if isinstance(value, Mapping):
        entries = (f"{format_flow(key)}: {format_flow(item)}" for key, item in value.items())
        return "{" + ", ".join(entries) + "}"
    if isinstance(value, (list, tuple)):
        return f"[{', '.join(map(format_flow, value))}]"
    if value is None:
        return "null"
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, str) and (
        _OTHER_TYPE.fullmatch(value) or not _PLAIN_TEXT.fullmatch(value)
    ):
        return '"' + "".join(map(_escape_character, value)) + '"'
    return str(value)


def _escape_character(character: str) -> str:
    if character.isprintable():
        return json.dumps(character, ensure_ascii=False)[1:-1]
    return character.encode("unicode_escape").decode()


def _path_segment(key: object) -> str | int:
    return key if isinstance(key, (str, int)) else str(key)
