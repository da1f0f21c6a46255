"""Recognize another spelling of a key.

Unlike `did_you_mean`, which only asks a question, these functions decide what a shown line says.
So they accept a difference in case, in separators or in one letter, and no mere likeness.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from functools import lru_cache

from splitbrain.scenarios.reading.corrections.draft import Item

_UNITS = {"ms": "ms", "millis": "ms", "s": "s", "sec": "s", "secs": "s", "seconds": "s"}
_MIN_TYPO_LENGTH = 5  # shorter words are often one letter apart, as "loss" and "less" are


def words_of(name: str) -> list[str]:
    """Split ``heartbeatInterval``, ``heartbeat-interval`` and the like into lowercase words."""
    return re.findall("[a-z0-9]+", re.sub("(?<=[a-z])(?=[A-Z])", " ", name).lower())


def with_unit(item: Item) -> Item:
    """Move a unit from the key to the value, so that ``delay_ms: 20`` becomes ``delay: 20ms``."""
    *words, last = words_of(item.key) or [""]
    if words and last in _UNITS and type(item.value) in (int, float):
        return Item("_".join(words), f"{item.value}{_UNITS[last]}", item.path)
    return item


def respell(name: str, known: Iterable[str], fillers: Iterable[str] = ()) -> str | None:
    """Return the one ``known`` name that ``name`` spells differently, or None.

    ``fillers`` are words that add nothing to the meaning, such as "packet" in ``packet_loss``.
    """
    by_letters = {_letters_of(one): one for one in known}
    words, ignored = words_of(name), set(fillers)
    forms = ["".join(words), "".join(word for word in words if word not in ignored)]
    for form in forms:
        if form in by_letters:
            return by_letters[form]
    close = [one for letters, one in by_letters.items() if _is_typo(forms[0], letters)]
    return close[0] if len(close) == 1 else None


@lru_cache(maxsize=1024)  # every key of every entry is compared with the same known names
def _letters_of(name: str) -> str:
    return "".join(words_of(name))


def _is_typo(given: str, known: str) -> bool:
    """Return whether one letter is missing, extra or wrong, or two are swapped."""
    if len(known) < _MIN_TYPO_LENGTH or abs(len(given) - len(known)) > 1:
        return False
    pairs = enumerate(zip(given, known, strict=False))
    start = next((at for at, (a, b) in pairs if a != b), min(len(given), len(known)))
    given, known = given[start:], known[start:]
    is_swap = given[:2] == known[1::-1] and given[2:] == known[2:]
    return is_swap or given[1:] in (known, known[1:]) or given == known[1:]
