"""A parser for EDN, the Clojure data notation in which Jepsen writes its histories.

See https://github.com/edn-format/edn. Values are converted to immutable Python values:

* nil becomes None, and numbers become int, float or Fraction;
* strings, characters, symbols and keywords (with their colon) become str;
* lists and vectors become tuples, sets frozensets, and maps `MixedKeyMap`;
* tags are dropped.

Clojure output that is not EDN (objects, regular expressions) becomes an :class:`OpaqueValue`, which
is an error only if a check needs it. Malformed input always raises :class:`HistoryError` with the
line number.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from fractions import Fraction
from functools import lru_cache
from typing import Any, NamedTuple

from splitbrain.sim.history.errors import HistoryError, short_repr
from splitbrain.sim.history.operations import MixedKeyMap

MAX_DEPTH = 60
"""Maximum nesting depth of collections."""
_MAX_DIGITS = 1000

_TOKEN = re.compile(
    r"""(?:[\s,]++ | ;[^\n]*+ | \#![^\n]*+)*+
    (?: (?P<string>"[^"\\]*+(?:\\.[^"\\]*+)*+")
    | (?P<open>\#\{|[(\[{]) | (?P<close>[)\]}])
    | (?P<discard>\#_)
    | (?P<unread>\#<[^\n]{0,9999}?>(?=\s*(?:[)\]}]|,|$)) | \#"[^"\\]*+(?:\\.[^"\\]*+)*+" | \#\#\w+)
    | (?P<tag>\#(?::{1,2}[^\s{]*|'|[A-Za-z][^\s,;"()\[\]{}\\]*))
    | (?P<char>\\(?:[A-Za-z0-9]+|\S))
    | (?P<atom>[^\s,;"()\[\]{}\\]+)
    | (?P<end>\Z))""",
    re.VERBOSE | re.DOTALL | re.MULTILINE,
)
_PLAIN_LINE = re.compile(r"(?:(?<=\n)|(?<=\n ))\{[\w :,.?/\[\]{}-]*+$", re.ASCII | re.MULTILINE)
"""A line that opens a map and has only atoms, vectors and maps, as most Jepsen events do."""
_BLANK = re.compile(r"(?:[\s,]++|;[^\n]*+|#![^\n]*+)*+")
_BRACKET = re.compile(r"([\[\]{}])")
_INT = re.compile(r"[+-]?(?:0[xX][0-9a-fA-F]+|\d+)N?", re.ASCII)
_FLOAT = re.compile(r"[+-]?\d+(?:\.\d*)?(?:[eE][+-]?\d+)?M?", re.ASCII)
_RATIO = re.compile(r"[+-]?\d+/0*[1-9]\d*", re.ASCII)
_ESCAPE = re.compile(r"\\(u[0-9a-fA-F]{4}|.)", re.DOTALL)
_ESCAPES = {"t": "\t", "r": "\r", "n": "\n", "b": "\b", "f": "\f", "\\": "\\", '"': '"'}
_WORDS = {"nil": None, "true": True, "false": False}
_NAMED_CHARACTERS = {"newline": "\n", "return": "\r", "space": " ", "tab": "\t"}
_ENDS = {"(": ")", "[": "]", "{": "}", "#{": "}"}


class OpaqueValue(NamedTuple):
    """Source text that has no EDN value, such as a Java object; checkers cannot compare it."""

    text: str


class Form(NamedTuple):
    """A top-level EDN value and the line on which it starts."""

    value: Any
    line: int


class _OpenCollection:
    """A collection being parsed: its opening bracket, source offset and items so far."""

    __slots__ = ("began", "discard", "items", "opener", "tag")

    def __init__(self, opener: str, began: int) -> None:
        self.opener, self.began = opener, began
        self.items: list[Any] = []
        self.discard, self.tag = 0, ""

    def add_unless_discarded(self, value: Any) -> bool:
        """Append a parsed value to the collection, and return whether it was kept.

        A value that follows EDN's discard marker ``#_`` is not kept.
        """
        if self.tag:
            value = OpaqueValue(f"{self.tag}[...]") if self.tag == "#object" else value
            self.tag = ""
        if self.discard:
            self.discard -= 1
            return False
        self.items.append(value)
        return True

    def build_collection(self) -> Any:
        """Return the finished collection; raise HistoryError for a malformed map or set."""
        if self.discard or self.tag:
            raise HistoryError("a '#' at the end of a collection is not followed by a value")
        if self.opener in "([":
            return tuple(self.items)
        try:
            return self._build_map() if self.opener == "{" else self._build_set()
        except TypeError:
            raise HistoryError("a map key or set member is not hashable") from None

    def _build_map(self) -> Any:
        if len(self.items) % 2:
            raise HistoryError("a map needs a value for every key")
        return MixedKeyMap(zip(self.items[::2], self.items[1::2], strict=True))

    def _build_set(self) -> Any:
        """Build a Python set from the members of an EDN set.

        Return an ``OpaqueValue`` instead if distinct EDN members, such as 1 and true, are equal in
        Python.
        """
        members = frozenset(self.items)
        return members if len(members) == len(self.items) else OpaqueValue("#{...}")


def parse_top_level_forms(text: str) -> Iterator[Form]:
    """Parse the top-level values lazily, unwrapping a single enclosing list or vector.

    A file with one map per line therefore parses the same as one vector of maps.
    """
    return _iter_top_level_values(text, may_unwrap=True)


def parse_first_value(text: str) -> Any:
    """Parse the first EDN value and ignore the rest; raise HistoryError if there is none."""
    form = next(_iter_top_level_values(text, may_unwrap=False), None)
    if form is None:
        raise HistoryError("a value is missing: the text contains no EDN value")
    return form.value


def _iter_top_level_values(text: str, may_unwrap: bool) -> Iterator[Form]:
    """Yield the top-level EDN values.

    With ``may_unwrap``, a first collection that is a list or vector is a wrapper: its elements are
    yielded instead of it, and nothing may follow it.
    """
    levels = [_OpenCollection("", 0)]  # the text itself, then each collection that is still open
    yield_depth = 1  # the length of `levels` at which values are yielded; 2 inside a wrapper
    is_wrapper_closed = False
    line, counted_to = 1, 0  # `line` is the line number at the offset `counted_to`
    for kind, token, at in _tokenize(text):
        level = levels[-1]
        try:
            if is_wrapper_closed:
                raise HistoryError(
                    "unexpected data after the top-level list", "one history per file"
                )
            if may_unwrap and kind in ("open", "map") and len(levels) == 1 and not level.discard:
                may_unwrap = False  # this is the first collection, so no later one is a wrapper
                if token in ("(", "["):
                    yield_depth = 2
                    level.tag = ""
            if kind == "open":
                _open_collection(levels, token, at)
                continue
            if kind == "close":
                closed = _close_collection(levels, token, text)
                at = closed.began  # a value and its errors are reported at its first line
                value = closed.build_collection()
                if len(levels) < yield_depth:
                    is_wrapper_closed = True
                    continue
                level = levels[-1]
            elif kind == "discard":
                level.discard += 1
                continue
            elif kind == "tag":
                level.tag = token
                continue
            elif kind == "map":
                value = token  # the tokenizer has already parsed it
            else:
                value = _SCALARS[kind](token)
        except HistoryError as error:
            raise error.with_line(_line_number_at(text, at)) from None
        if level.add_unless_discarded(value) and len(levels) == yield_depth:
            line += text.count("\n", counted_to, at)
            counted_to = at
            yield Form(level.items.pop(), line)
    if len(levels) > 1:
        opener, line = levels[-1].opener, _line_number_at(text, levels[-1].began)
        raise HistoryError(
            f"{short_repr(opener)} is never closed", short_repr(_ENDS[opener]), line=line
        )


def _line_number_at(text: str, at: int) -> int:
    return text.count("\n", 0, at) + 1


def _open_collection(levels: list[_OpenCollection], opener: str, at: int) -> None:
    if len(levels) > MAX_DEPTH:
        raise HistoryError("collections are nested too deep", f"at most {MAX_DEPTH} levels")
    levels.append(_OpenCollection(opener, at))


def _close_collection(levels: list[_OpenCollection], token: str, text: str) -> _OpenCollection:
    if len(levels) == 1:
        raise HistoryError(f"{short_repr(token)} has no matching opening bracket")
    opener, began = levels[-1].opener, levels[-1].began
    if _ENDS[opener] != token:
        opened_at = _line_number_at(text, began)
        problem = f"{short_repr(token)} closes the {short_repr(opener)} of line {opened_at}"
        raise HistoryError(problem, short_repr(_ENDS[opener]))
    return levels.pop()


def _tokenize(text: str) -> Iterator[tuple[str, Any, int]]:
    """Split EDN text into tokens, yielding ``(kind, text, offset)`` for each.

    For speed, a line that holds one simple map is yielded as a single, already parsed token.
    """
    at = 0
    match = _TOKEN.match
    while True:
        part = match(text, at)
        if part is None:
            raise _tokenizer_error(text, at)
        kind = part.lastgroup or "end"
        begin, at = part.span(kind)
        if kind == "end":
            return
        line = _PLAIN_LINE.match(text, begin) if kind == "open" else None
        if line is not None and (parsed := _parse_simple_map(line[0])) is not None:
            at = line.end()
            yield "map", parsed, begin
        else:
            yield kind, text[begin:at], begin


def _parse_simple_map(line: str) -> MixedKeyMap | None:
    """Parse a line that holds one simple EDN map, bypassing the slower general tokenizer.

    Return None if the line is not exactly one valid map.
    """
    enclosing: list[tuple[str, list[Any]]] = []
    items: list[Any] = []
    parts = _BRACKET.split(line.replace(",", " "))
    for bracket, atoms in zip(parts[1::2], parts[2::2], strict=True):
        if bracket in "[{":
            enclosing.append((_ENDS[bracket], items))
            items = []
        else:
            if not 0 < len(enclosing) < MAX_DEPTH:
                return None
            end, outer = enclosing.pop()
            if end != bracket or (end == "}" and len(items) % 2):
                return None
            pairs = zip(items[::2], items[1::2], strict=True)
            outer.append(MixedKeyMap(pairs) if end == "}" else tuple(items))
            items = outer
        items += map(_parse_atom, atoms.split())
    return items[0] if len(items) == 1 and not enclosing else None


def _tokenizer_error(text: str, at: int) -> HistoryError:
    """Build the tokenizer's error, for an unterminated string or a lone backslash."""
    blank = _BLANK.match(text, at)
    begin = at if blank is None else blank.end()
    what = "a string that is never closed" if text[begin] == '"' else short_repr(text[begin])
    return HistoryError(f"cannot read {what}", line=_line_number_at(text, begin))


def _parse_string(token: str) -> Any:
    inside = token[1:-1]
    if "\\" not in inside:
        return inside
    try:
        text = _ESCAPE.sub(_decode_escape, inside)
    except KeyError:
        return OpaqueValue(token)
    if text.isprintable():
        return text
    # Join the surrogate pairs that Java writes for characters beyond 16 bits.
    return text.encode("utf-16", "surrogatepass").decode("utf-16", "surrogatepass")


def _decode_escape(escape: re.Match[str]) -> str:
    code = escape.group(1)
    return chr(int(code[1:], 16)) if len(code) == 5 else _ESCAPES[code]


def _parse_character(token: str) -> Any:
    name = token[1:]
    if re.fullmatch("u[0-9a-fA-F]{4}", name):
        return chr(int(name[1:], 16))
    return name if len(name) == 1 else _NAMED_CHARACTERS.get(name, OpaqueValue(token))


@lru_cache(4096)
def _parse_atom(token: str) -> Any:
    if not (token[0].isdigit() or token[0] in "+-"):
        return _WORDS.get(token, token)
    if len(token) > _MAX_DIGITS:
        return OpaqueValue(token)
    if token.isascii() and token.isdigit():
        return int(token)
    if _INT.fullmatch(token):
        return int(token.rstrip("N"), 16 if "x" in token.lower() else 10)
    if _FLOAT.fullmatch(token):
        return float(token.rstrip("M"))
    if _RATIO.fullmatch(token):
        return Fraction(token)
    return OpaqueValue(token) if token[0].isdigit() else token


_SCALARS: dict[str, Callable[[str], Any]] = {
    "string": _parse_string,
    "char": _parse_character,
    "atom": _parse_atom,
    "unread": OpaqueValue,
}
