"""Shorten lists of nodes and long texts for reports."""

from __future__ import annotations

from collections.abc import Sequence

_NODES = 6


def join_nodes(nodes: Sequence[str]) -> str:
    """Join node names, abbreviating a long list with "and N more"."""
    more = len(nodes) - _NODES
    return ", ".join(nodes) if more < 2 else f"{', '.join(nodes[:_NODES])} and {more} more"


def truncate(text: str, max_length: int) -> str:
    """Truncate ``text`` to ``max_length`` characters, ending it with "…" if it was longer."""
    return text if len(text) <= max_length else f"{text[: max_length - 1]}…"
