"""Decides whether a CSV cell such as ``007`` is a number or text.

It is text by default, because identifiers such as ``007`` and ``7`` may be distinct.

It is a number in the columns where only a number makes sense: times, a counter's amounts and
fencing tokens. Inside a list such as ``[007 008]`` it is always a number, and then so is the same
value in a cell of its own. If the verdict depends on the choice, it is unknown until ``--typed``
(text) or ``--untyped`` (numbers) settles it.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Any

from splitbrain.sim.history.operations import History

ZERO_PADDED = re.compile(r"0[0-9]+")
PADDED = "padded"
"""In `History.unclear`: the file spells a number in two ways, which were kept distinct."""
DATA_COLUMNS = ("key", "value", "result")

_STRING_OR_INTEGER = re.compile(  # pandas writes the integer 1 as 1.0
    r'"(?:\\.|[^"\\])*"?|(?<![^\s,\[({])\+?([0-9]+)(?:\.0*)?(?![^\s,\])}])'
)


def is_padded(value: Any) -> bool:
    """Return whether a value is a string of digits with a leading zero."""
    return type(value) is str and ZERO_PADDED.fullmatch(value) is not None


def strip_padding(text: str) -> str:
    """Remove the leading zeros of a string of digits, and return other text unchanged."""
    return text.lstrip("0") or "0" if is_padded(text) else text


def differ_only_in_padding(spellings: set[str]) -> bool:
    """Return whether a set has two spellings of one number."""
    return len(set(map(strip_padding, spellings))) < len(spellings)


def has_padded_text(history: History) -> bool:
    """Return whether a key, an argument or a result is a zero-padded string."""
    return any(is_padded(o.key) or is_padded(o.value) or is_padded(o.result) for o in history)


def interpret_padding(
    history: History, cells: Iterable[tuple[str, str]]
) -> tuple[tuple[str, ...], bool]:
    """Return the columns whose padded cells are numbers, and whether the others are ambiguous.

    Args:
        history: The file, parsed with padded cells as text.
        cells: The column and the raw text of each key, argument and result.
    """
    numeric = _numeric_columns(history)
    alone: set[str] = set()
    nested: set[str] = set()
    for column, cell in cells:
        if column not in numeric:
            found = nested if cell.startswith(("[", "(", "{", "#")) else alone
            found.update(filter(None, _STRING_OR_INTEGER.findall(cell)))
    if differ_only_in_padding(alone | nested):
        return numeric, any(map(is_padded, alone))
    # In a list, 01 is a number. A file with `write 01` and `cas [01 02]` means the same by both.
    # No distinction is lost by converting its cells, since each number has only one spelling.
    return (DATA_COLUMNS if any(map(is_padded, nested)) and alone & nested else numeric), False


def _numeric_columns(history: History) -> tuple[str, ...]:
    """Return the columns in which only a number makes sense: amounts and fencing tokens."""
    if _is_counter(history):
        return "value", "result"
    acquires = [operation for operation in history if operation.op == "acquire"]
    if not any(is_padded(operation.result) for operation in acquires):
        return ()
    has_owners = any(operation.value is not None for operation in acquires)
    return ("result",) if has_owners else ("value", "result")


def _is_counter(history: History) -> bool:
    """Return whether the history adds and reads single numbers; a set's reads return lists."""
    if set(history.names()) - {"read"} != {"add"}:
        return False
    # Once a read has shown the type, it does not matter how an add is acknowledged.
    totals = [o.result for o in history if o.op == "read" and o.result is not None]
    values = [o.value for o in history] + (totals or [o.result for o in history])
    return all(one is None or type(one) in (int, float) or is_padded(one) for one in values)
