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
from typing import Any, NamedTuple

from splitbrain.sim.history.operations import History

ZERO_PADDED = re.compile(r"0[0-9]+")
PADDED = "padded"
"""In `History.unclear`: the file spells a number in two ways, which were kept distinct."""
DATA_COLUMNS = ("key", "value", "result")

_STRING_OR_INTEGER = re.compile(
    r"""
      "(?:\\.|[^"\\])*"?    # a string, matched only so that the digits in it are skipped
    | (?<![^\s,\[({])       # or, at the start of the cell or of an element,
      \+?([0-9]+)           # an integer, whose digits are captured,
      (?:\.0*)?             # which pandas writes as 1.0,
      (?![^\s,\])}])        # up to the end of the cell or element
    """,
    re.VERBOSE,
)


class PaddingInterpretation(NamedTuple):
    """The columns whose padded cells are numbers, and whether the others are ambiguous."""

    numeric_columns: tuple[str, ...]
    is_ambiguous: bool


def is_padded(value: Any) -> bool:
    """Return whether a value is a string of digits with a leading zero."""
    return type(value) is str and ZERO_PADDED.fullmatch(value) is not None


def strip_padding(text: str) -> str:
    """Remove the leading zeros of a string of digits, and return other text unchanged."""
    if not is_padded(text):
        return text
    return text.lstrip("0") or "0"


def differ_only_in_padding(spellings: set[str]) -> bool:
    """Return whether a set has two spellings of one number."""
    return len(set(map(strip_padding, spellings))) < len(spellings)


def has_padded_text(history: History) -> bool:
    """Return whether a key, an argument or a result is a zero-padded string."""
    return any(
        is_padded(operation.key) or is_padded(operation.value) or is_padded(operation.result)
        for operation in history
    )


def interpret_padding(history: History, cells: Iterable[tuple[str, str]]) -> PaddingInterpretation:
    """Decide in which columns the padded cells are numbers.

    Args:
        history: The file, parsed with padded cells as text.
        cells: The column and the raw text of each key, argument and result.
    """
    numeric = _numeric_columns(history)
    # How the other columns spell integers, in cells of their own and inside collections.
    in_own_cells: set[str] = set()
    in_collections: set[str] = set()
    for column, cell in cells:
        if column in numeric:
            continue
        integers = [digits for digits in _STRING_OR_INTEGER.findall(cell) if digits]
        if cell.startswith(("[", "(", "{", "#")):
            in_collections.update(integers)
        else:
            in_own_cells.update(integers)
    # A file with both 007 and 7 may mean two things by them, so its cells stay text. That is a
    # guess only if a padded number has a cell of its own: in a collection, it is always a number.
    if differ_only_in_padding(in_own_cells | in_collections):
        has_padded_cell = any(map(is_padded, in_own_cells))
        return PaddingInterpretation(numeric, is_ambiguous=has_padded_cell)
    # In a list, 01 is a number. A file with `write 01` and `cas [01 02]` means the same by both.
    # No distinction is lost by converting its cells, since each number has only one spelling.
    if any(map(is_padded, in_collections)) and in_own_cells & in_collections:
        return PaddingInterpretation(DATA_COLUMNS, is_ambiguous=False)
    # Otherwise the cells stay text. Each number has one spelling, so equality is unaffected.
    return PaddingInterpretation(numeric, is_ambiguous=False)


def _numeric_columns(history: History) -> tuple[str, ...]:
    """Return the columns in which only a number makes sense: amounts and fencing tokens."""
    if _is_counter(history):
        return "value", "result"
    acquires = [operation for operation in history if operation.op == "acquire"]
    if not any(is_padded(operation.result) for operation in acquires):
        return ()
    # The result of an acquire is a token. The column `value` names owners, which may be text. In a
    # history without owners, it can only hold the token that a release passes back.
    has_owners = any(operation.value is not None for operation in acquires)
    return ("result",) if has_owners else ("value", "result")


def _is_counter(history: History) -> bool:
    """Return whether the history adds and reads single numbers; a set's reads return lists."""
    if set(history.names()) - {"read"} != {"add"}:
        return False
    # The results of reads tell a counter from a set. An add may return anything, such as "ok", so
    # its result counts only if no read has one.
    reads = [operation for operation in history if operation.op == "read"]
    results = [read.result for read in reads if read.result is not None]
    if not results:
        results = [operation.result for operation in history]
    values = [operation.value for operation in history] + results
    return all(value is None or type(value) in (int, float) or is_padded(value) for value in values)
