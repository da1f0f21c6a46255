"""Lists of nodes as text, such as ``n1, n3–n7``. What `format_nodes` prints is valid input."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable

MAX_NODES = 100_000
_MAX_NAMES = 5
# A name's stem and its number. They split n007 into "n00" and 7, and into "n" and 007.
_NUMBERED = re.compile(r"(.*?)([1-9][0-9]{0,8})")
_ZERO_PADDED = re.compile(r"(.*?)([0-9]{1,9})")
_RANGE_SIGN = re.compile(r"\.\.|[–-]")
_SEPARATOR = re.compile(r",\s*(?:and\s)?|\sand\s")
# The "(leader)" of "n4 (leader)".
_ROLE_NOTE = re.compile(r"\([\w-]+\)$")
# Groups: the stem, which may be empty, and the two numbers. The second end may omit the stem.
_LOOSE_RANGE = re.compile(
    r"\s*([^\W\d][\w-]*?|)([0-9]+)\s*(?:\.{2,}|[…—–-]|to)\s*\1?([0-9]+)\s*", re.ASCII
)


def format_nodes(nodes: Iterable[str]) -> str:
    """Name nodes with ranges, as in ``n1, n3–n7``; count them if that is still too long."""
    parts = [_stem_and_number(node) for node in dict.fromkeys(nodes)]
    ranges: list[list[tuple[str, int]]] = []
    for stem, number in sorted(parts):
        if ranges and ranges[-1][-1] == (stem, number - 1):
            ranges[-1].append((stem, number))
        else:
            ranges.append([(stem, number)])
    words: list[str] = []
    for consecutive in ranges:
        names = [stem + (str(number) if number > 0 else "") for stem, number in consecutive]
        words += [f"{names[0]}–{names[-1]}"] if len(names) > 2 else names
    return ", ".join(words) if len(words) <= _MAX_NAMES else f"{len(parts)} nodes"


def _stem_and_number(node: str) -> tuple[str, int]:
    match = _NUMBERED.fullmatch(node)
    return (node, -1) if match is None else (match[1], int(match[2]))


def parse_node_list(text: str, is_name: Callable[[str], bool] = lambda word: False) -> list[str]:
    """Split a text such as ``n4 (leader), n1–n3`` into names, which the caller must validate.

    A role in parentheses is a comment. A range is written ``n1–n3``, ``n1-n3`` or ``n1..n3``,
    but a word for which ``is_name`` holds is never read as one.
    """
    names = []
    for item in [text] if is_name(text) else _SEPARATOR.split(text):
        word = _ROLE_NOTE.sub("", item.strip()).strip()
        names += [word] if is_name(word) else _expand_range(word)
    return names


def _expand_range(word: str) -> list[str]:
    """Return the names in an ascending range, or ``[word]`` if the word is no such range."""
    # The ends may contain hyphens themselves, as in node-1-node-3.
    for sign in _RANGE_SIGN.finditer(word[:200]):
        ends = word[: sign.start()].strip(), word[sign.end() :].strip()
        for pattern in (_NUMBERED, _ZERO_PADDED):
            first, last = map(pattern.fullmatch, ends)
            if not first or not last:
                continue
            stem, first_digits = first.groups()
            last_stem, last_digits = last.groups()
            if not stem or stem != last_stem:
                continue
            numbers = range(int(first_digits), int(last_digits) + 1)
            width = len(first_digits)
            if 1 < len(numbers) <= MAX_NODES and f"{numbers[-1]:0{width}}" == last_digits:
                return [f"{stem}{number:0{width}}" for number in numbers]
    return [word]


def corrected_range(text: str) -> str:
    """Return ``n1..n5`` for a near miss such as ``n1 to n5``, ``n1-5`` or ``n5..n1``, or ""."""
    match = _LOOSE_RANGE.fullmatch(text[:200])
    if match is None or int(match[2]) == int(match[3]):
        return ""
    stem = match[1] or "n"
    numbers = sorted((match[2], match[3]), key=int)
    return "..".join(stem + number for number in numbers)
