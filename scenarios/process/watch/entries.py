"""Reduces an entry of a program's log to its term and the submitted commands in it.

Each submitted command holds a unique *mark*. So the entry's type does not matter, and nor does
anything that only one node's copy has, such as a future or a timestamp.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from splitbrain.scenarios.process.watch.feeds import UnusableValue, describe_value

# The mark of command 12 is the text "cmd12x" or the number 770000012.
_NUMBERS = range(770_000_000, 770_100_000)  # unlike a term, an index or a time; fits an int32
_MARK = re.compile(r"cmd(\d+)x|(?<![\d.])7700(\d{5})(?!\d)", re.IGNORECASE)
# The names of fields that hold a term or an index, such as `_current_term`, `epochid` or `log_idx`.
_TERM = re.compile("_*(log|entry|cur|current|leader)?_?(term|epoch)(_?(number|num|no|id))?")
_INDEX = re.compile("_*(log|entry)?_?(index|idx)")
# Objects of these packages, such as futures and locks, are no part of an entry's data.
_RUNTIME = ("asyncio", "_asyncio", "concurrent", "queue", "threading", "socket", "splitbrain")
_MAX_DEPTH = 5
PAIRS = "give pairs of a term and a command, as in [(entry[1], entry[2]) for entry in LOG]"


class Parsed(NamedTuple):
    """An entry's term and its own index, where they are evident, and the numbers of its marks."""

    term: int | None
    own_index: int | None
    marks: tuple[int, ...]


def marks_of_command(number: int) -> dict[str, object]:
    """Return the variables that ``submit`` can use for a command."""
    return {"value": f"cmd{number}x", "number": _NUMBERS.start + number}


def fields_of(value: Any) -> list[tuple[object, object]]:
    """Return the named parts of a value. Those of a plain sequence are named by their positions."""
    if type(value) in (tuple, list):
        return list(enumerate(value))
    if isinstance(value, Mapping):
        return list(value.items())
    if isinstance(value, Sequence | set | frozenset) and not isinstance(value, str | bytes):
        return list(zip(getattr(value, "_fields", range(len(value))), value, strict=False))
    if descriptor := getattr(type(value), "DESCRIPTOR", None):  # a protobuf message
        return [(field.name, getattr(value, field.name)) for field in descriptor.fields]
    if type(value).__module__.partition(".")[0] in _RUNTIME or callable(value):
        return []
    slots = (name for cls in type(value).__mro__ for name in vars(cls).get("__slots__", ()))
    attributes = getattr(value, "__dict__", {})
    return [*attributes.items(), *((name, getattr(value, name, None)) for name in slots)]


def parse_entry(entry: object) -> Parsed:
    """Extract an entry's term, its index, and the numbers of the submitted commands in it."""
    # The fields that could be a term or an index, by name or position.
    numbers = {
        name: int(part)
        for name, part in fields_of(entry)
        if (type(part) is int and part not in _NUMBERS)
        or (type(part) is str and type(name) is str and part.isdecimal())
    }

    def named(pattern: re.Pattern[str]) -> list[int]:
        return [part for name, part in numbers.items() if pattern.fullmatch(str(name).lower())]

    terms, indexes = named(_TERM), named(_INDEX)
    if not terms and isinstance(entry, tuple | list):
        is_pair = len(entry) == 2 and 0 in numbers  # (term, command): position 0 holds a number
        terms = [numbers[0]] if is_pair else list(numbers.values())
    marks = tuple(sorted(set(_find_marks(entry, _MAX_DEPTH))))
    term = terms[0] if len(terms) == 1 else None
    own_index = indexes[0] if indexes else None
    return Parsed(term, own_index, marks)


def _find_marks(value: object, depth: int) -> Iterator[int]:
    if isinstance(value, str | bytes | bytearray):
        text = value if isinstance(value, str) else value.decode("latin-1")
        yield from (int(word or number) for word, number in _MARK.findall(text))
    elif isinstance(value, int | float):
        if type(value) is int and value in _NUMBERS:
            yield value - _NUMBERS.start
    elif depth and value is not None:
        for name, part in fields_of(value):
            yield from _find_marks(name, 0)
            yield from _find_marks(part, depth - 1)


def index_of_key(key: object) -> int:
    """Return the index that a key of a log stands for. JSON turns such keys into strings."""
    if type(key) is int or (type(key) is str and key.removeprefix("-").isdecimal()):
        return int(key)
    raise UnusableValue(f"has {describe_value(key)} as a key; expected the index of an entry")
