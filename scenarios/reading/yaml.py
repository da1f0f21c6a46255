"""Read YAML 1.2 (and JSON) into plain data with source positions, and write it back.

Only dict, list, str, int, float, bool and None are constructed. The file is parsed event by event,
with limits on size, depth and number of values, so hostile input cannot exhaust resources. Tags,
aliases and duplicate keys are errors.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from io import StringIO
from typing import Any

from ruamel.yaml import YAML
from ruamel.yaml.emitter import Emitter
from ruamel.yaml.representer import SafeRepresenter

from splitbrain.scenarios.process.plain_data import MAX_DEPTH, MAX_DIGITS, SURROGATE
from splitbrain.scenarios.reading.yaml_events import (
    SourcePosition,
    UnreadableError,
    events,
    unreadable,
)
from splitbrain.sim.text_files import EncodingError, decode_text
from splitbrain.sim.validation import FieldError

MAX_BYTES = 1 << 20
MAX_VALUES = 100_000

Path = tuple[str | int, ...]


@dataclass(slots=True)
class Positions:
    """The line and column of every key and value in a YAML document, by path."""

    values: dict[Path, SourcePosition] = field(default_factory=dict)
    keys: dict[Path, SourcePosition] = field(default_factory=dict)

    def of(self, path: Path, *, key: bool = False) -> SourcePosition:
        """Return the line and column of the YAML value at ``path``.

        If ``key`` is true, locate the value's key instead. If the document has no such value,
        locate the closest enclosing mapping or list.
        """
        if key and path in self.keys:
            return self.keys[path]
        for length in range(len(path), -1, -1):
            if path[:length] in self.values:
                return self.values[path[:length]]
        return 1, 1


@dataclass(frozen=True, slots=True)
class Flaw:
    """A recoverable YAML error, such as a duplicate key, and its position."""

    error: FieldError
    place: SourcePosition


@dataclass(slots=True)
class Document:
    """A parsed YAML document: its value, source positions and recoverable errors."""

    value: Any
    positions: Positions
    flaws: list[Flaw] = field(default_factory=list)


def read_yaml(data: bytes) -> Document:
    """Parse a single YAML document; raise UnreadableError if parsing cannot continue."""
    if len(data) > MAX_BYTES:
        raise unreadable(f"{len(data)} bytes", "at most 1 MiB", (1, 1))
    try:
        text = decode_text(data)
    except EncodingError as error:
        raise UnreadableError(error, error.place) from None
    builder = _Builder()
    for event in events(text):
        builder.take(event)
    return Document(builder.root, builder.positions, builder.flaws)


# -- from events to values ------------------------------------------------------------------------


@dataclass(slots=True)
class _OpenCollection:
    """A mapping or list that is still being parsed. ``key`` is the key awaiting its value."""

    path: Path
    values: dict[str, Any] | list[Any]
    key: str | None = None
    duplicate: bool = False


class _Builder:
    """Builds plain data from a stream of YAML parser events."""

    def __init__(self) -> None:
        self.root: Any = None
        self.positions = Positions()
        self.flaws: list[Flaw] = []
        self.open: list[_OpenCollection] = []  # outermost first
        self.count = 0  # keys and values so far
        self.documents = 0

    def take(self, event: Any) -> None:
        """Process the next YAML parser event."""
        name = type(event).__name__
        position = (event.start_mark.line + 1, event.start_mark.column + 1)
        if name == "DocumentStartEvent":
            self.documents += 1
            if self.documents > 1:
                raise unreadable("a second document", "one document in a file", position)
        elif name == "ScalarEvent":
            self.scalar(event, position)
        elif name == "AliasEvent":
            self.alias(position)
        elif name in ("MappingStartEvent", "SequenceStartEvent"):
            self.begin({} if name == "MappingStartEvent" else [], event, position)
        elif name in ("MappingEndEvent", "SequenceEndEvent"):
            self.open.pop()

    def awaits_key(self) -> bool:
        """Return whether the next event is expected to be a mapping key."""
        parent = self.open[-1] if self.open else None
        return parent is not None and isinstance(parent.values, dict) and parent.key is None

    def scalar(self, event: Any, position: SourcePosition) -> None:
        event.value = _join_surrogates(event.value)
        if self.awaits_key():
            self.key(self.open[-1], event.value, position)
            return
        try:
            value = _scalar(event)
        except FieldError as error:
            path = self.put(None, position)
            self.flaws.append(Flaw(error.with_path_prefix(*path), position))
        else:
            self.put(value, position)

    def key(self, parent: _OpenCollection, key: str, position: SourcePosition) -> None:
        """Record a mapping key. Keys are always strings, so ``1:`` and ``"1":`` are the same."""
        path = (*parent.path, key)
        self.count_one(position)
        if SURROGATE.search(key):
            raise unreadable(key, "valid Unicode characters", position)
        parent.key = key
        parent.duplicate = key in parent.values
        if parent.duplicate:
            first = self.positions.keys[path][0]
            hint = f"already defined on line {first}"
            self.flaws.append(
                Flaw(FieldError(key, "each key once", path=path, hint=hint), position)
            )
        self.positions.keys.setdefault(path, position)

    def begin(
        self, values: dict[str, Any] | list[Any], event: Any, position: SourcePosition
    ) -> None:
        """Open a nested mapping or list, enforcing the depth limit."""
        if self.awaits_key():
            raise unreadable("a collection as a key", "a string key", position)
        if len(self.open) >= MAX_DEPTH:
            raise unreadable(
                f"{len(self.open) + 1} levels", f"at most {MAX_DEPTH} levels of nesting", position
            )
        path = self.put(values, position)
        self.open.append(_OpenCollection(path, values))
        if event.tag is not None:
            self.flaws.append(Flaw(_tag_error(event.tag).with_path_prefix(*path), position))

    def alias(self, position: SourcePosition) -> None:
        """Reject a YAML alias, because nested aliases can expand to billions of values."""
        if self.awaits_key():
            raise unreadable("an alias as a key", "a string key", position)
        path = self.put(None, position)
        error = FieldError("an alias (*)", "values without anchors and aliases", path=path)
        self.flaws.append(Flaw(error, position))

    def put(self, value: Any, position: SourcePosition) -> Path:
        """Add a parsed value to the YAML mapping or list being built, and return the value's path.

        The first value of a document becomes its root.
        """
        self.count_one(position)
        if not self.open:
            self.root, path = value, Path()
        else:
            parent = self.open[-1]
            path = (*parent.path, self.step(parent, value))
        self.positions.values.setdefault(path, position)
        return path

    def step(self, parent: _OpenCollection, value: Any) -> str | int:
        """Insert a value into its collection, and return its key or index there."""
        if isinstance(parent.values, list):
            parent.values.append(value)
            return len(parent.values) - 1
        key, parent.key = parent.key, None
        assert key is not None
        if not parent.duplicate:
            parent.values[key] = value
        return key

    def count_one(self, position: SourcePosition) -> None:
        self.count += 1
        if self.count > MAX_VALUES:
            raise unreadable("too many values", f"at most {MAX_VALUES} keys and values", position)


# -- scalars: the core schema of YAML 1.2, §10.3 --------------------------------------------------

_NULLS = ("", "~", "null", "Null", "NULL")
_BOOL_WORDS = ("true", "True", "TRUE", "false", "False", "FALSE")
_BOOLS = {word: word.lower() == "true" for word in _BOOL_WORDS}
_INT = re.compile(r"[-+]?[0-9]+|0o[0-7]+|0x[0-9a-fA-F]+")
_FLOAT = re.compile(r"[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?")
_NOT_FINITE = re.compile(r"[-+]?\.(inf|Inf|INF)|\.(nan|NaN|NAN)")


def _scalar(event: Any) -> object:
    """Convert a scalar according to the YAML core schema; a quoted scalar is a string."""
    text: str = event.value
    if event.tag is not None:
        raise _tag_error(event.tag)
    if SURROGATE.search(text):
        raise FieldError(text, "valid Unicode characters")
    if event.style is not None:
        return text
    if text in _NULLS:
        return None
    if text in _BOOLS:
        return _BOOLS[text]
    if _INT.fullmatch(text):
        return _integer(text)
    if _FLOAT.fullmatch(text) or _NOT_FINITE.fullmatch(text):
        return _float(text)
    return text


def _integer(text: str) -> int:
    if len(text.lstrip("+-")) > MAX_DIGITS:
        raise FieldError(text, f"a number of at most {MAX_DIGITS:,} digits")
    base = {"0o": 8, "0x": 16}.get(text[:2], 10)
    return int(text.removeprefix("0o").removeprefix("0x"), base)


def _float(text: str) -> float:
    value = float(text) if _FLOAT.fullmatch(text) else float("inf")
    if abs(value) == float("inf"):
        raise FieldError(text, "a finite number")
    return value


def _tag_error(tag: str) -> FieldError:
    return FieldError(tag, "a value without a tag", hint="scenario files hold plain data only")


def _join_surrogates(text: str) -> str:
    """Combine UTF-16 surrogate pairs, which JSON uses to escape characters such as emoji."""
    return text.encode("utf-16", "surrogatepass").decode("utf-16", "surrogatepass")


# -- writing ---------------------------------------------------------------------------------------

# A string that is safe without quotes: words separated by single spaces.
_PLAIN = re.compile(r"[A-Za-z0-9]([\w./%+-]|[ ](?! |$))*", re.ASCII)


class OneLine(dict[str, Any]):
    """A mapping that `yaml_text` writes in flow style, even if it has collections in it."""


def yaml_text(data: Any) -> str:
    """Serialize plain data as YAML 1.2, in key order, with innermost collections in flow style."""
    yaml = YAML(typ="safe", pure=True)
    yaml.Representer = _Representer
    yaml.Emitter = _Emitter
    yaml.sort_base_mapping_type_on_output = False  # type: ignore[assignment]
    yaml.default_flow_style = None
    yaml.allow_unicode = True
    yaml.width = 98
    stream = StringIO()
    yaml.dump(data, stream)
    return stream.getvalue()


class _Emitter(Emitter):
    def write_double_quoted(self, text: Any, split: bool = True) -> None:
        """Fold no string that has an escape: ruamel.yaml's fold after one reads back as a space."""
        has_escape = not text.isprintable() or "\\" in text or '"' in text
        super().write_double_quoted(text, split and not has_escape)


class _Representer(SafeRepresenter):
    def ignore_aliases(self, data: Any) -> bool:
        """Write a shared value out each time, because the reader refuses aliases."""
        return True

    def represent_one_line(self, data: Any) -> Any:
        return self.represent_mapping("tag:yaml.org,2002:map", data, flow_style=True)

    def represent_str(self, data: Any) -> Any:
        """Quote all but plain words. ruamel.yaml itself quotes those that look like numbers."""
        if _PLAIN.fullmatch(data):
            style = None
        elif "\n" in data and re.sub("[\n\t]", "", data).isprintable():
            style = "|"  # a block has no escapes, and any line break in it reads back as \n (§5.4)
        else:
            style = '"'
        return self.represent_scalar("tag:yaml.org,2002:str", data, style=style)


_Representer.add_representer(str, _Representer.represent_str)
_Representer.add_representer(OneLine, _Representer.represent_one_line)
