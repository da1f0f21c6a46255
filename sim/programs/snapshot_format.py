"""How the snapshot of a program's variables writes sets, and the collections that it shortens."""

from __future__ import annotations

import re
from typing import Any

MAX_ITEMS = 8
"""The number of items that are kept of a sequence, from its end."""
_OMITTED = re.compile(r"(\d{1,18}) more")


class Members(list[Any]):
    """The members of a set, in an order that means nothing."""


def summary_of(size: int) -> str:
    """Return what stands for a collection of which no item is kept."""
    return f"{size} items"


def with_count_of_omitted(omitted: int, last_items: list[Any]) -> list[Any]:
    """Return what stands for a sequence of which only the last items are kept."""
    return [f"{omitted} more", *last_items] if omitted else last_items


def count_of_omitted(items: list[Any]) -> int:
    """Undo `with_count_of_omitted`. Only the count can make a sequence exceed `MAX_ITEMS`."""
    if len(items) != MAX_ITEMS + 1 or not isinstance(items[0], str):
        return 0
    match = _OMITTED.fullmatch(items[0])
    return int(match[1]) if match else 0
