"""Formats counts, lists and long texts for messages and reports."""

from __future__ import annotations

from collections.abc import Sequence

_MAX_NODES = 6


def pluralize(count: int, noun: str, plural: str = "") -> str:
    """Format a count with its noun: "1 seed", "2,000 seeds". ``plural`` is for irregular nouns."""
    return f"1 {noun}" if count == 1 else f"{count:,} {plural or f'{noun}s'}"


def join_with_and(words: Sequence[str]) -> str:
    """Join one or more words as in a sentence: "n1, n2 and n3"."""
    *first, last = words
    return f"{', '.join(first)} and {last}" if first else last


def join_nodes(nodes: Sequence[str]) -> str:
    """Join node names, abbreviating a long list with "and N more"."""
    more = len(nodes) - _MAX_NODES
    return ", ".join(nodes) if more < 2 else f"{', '.join(nodes[:_MAX_NODES])} and {more} more"


def truncate(text: str, max_length: int, ellipsis: str = "…") -> str:
    """Truncate ``text`` to ``max_length`` characters, ending with ``ellipsis`` if it was longer."""
    return text if len(text) <= max_length else text[: max_length - len(ellipsis)] + ellipsis


def printable_path(path: object) -> str:
    """Format a path with "?" in place of each unprintable character."""
    return "".join(c if c.isprintable() else "?" for c in str(path))
