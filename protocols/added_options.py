"""Keeps subclasses working that already use the name of an option that a release has added.

An options class lists such fields in ``__added_options__``. Where a subclass of it, or a process,
declares the same name, with or without the suffix ``_us``, the name keeps the user's meaning and
the bundled option stays off.
"""

from __future__ import annotations

from collections.abc import Collection
from functools import lru_cache
from inspect import get_annotations

_ADDED = "__added_options__"


@lru_cache(maxsize=256)
def added_options_in_effect(options_class: type) -> tuple[str, ...]:
    """Return the added options of a class whose names no subclass uses for its own fields."""
    subclasses = (
        base for base in options_class.__mro__ if hasattr(base, _ADDED) and _ADDED not in vars(base)
    )
    own = [name for base in subclasses for name in get_annotations(base)]
    return tuple(name for name in getattr(options_class, _ADDED, ()) if not _is_taken(name, own))


def hidden_options(options_class: type, parameters: Collection[str]) -> list[str]:
    """Return the added options that a scenario cannot set, since the user's code has their key.

    Args:
        options_class: The class of a process's ``options``.
        parameters: The names of the process's own parameters.
    """
    fields = getattr(options_class, "__dataclass_fields__", ())
    return [
        name
        for name in getattr(options_class, _ADDED, ())
        if _is_taken(name, parameters) or (name.endswith("_us") and name[: -len("_us")] in fields)
    ]


def _is_taken(option: str, names: Collection[str]) -> bool:
    return option in names or option.removesuffix("_us") in names
