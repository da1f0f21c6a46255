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
    """Return the added options of a class whose names no subclass uses for a field or property."""
    own: list[str] = []
    for base in options_class.__mro__:
        is_subclass = hasattr(base, _ADDED) and _ADDED not in vars(base)
        if is_subclass:
            own += get_annotations(base)
            own += (name for name, value in vars(base).items() if isinstance(value, property))
    return tuple(name for name in getattr(options_class, _ADDED, ()) if not _is_taken(name, own))


def keep_own_properties(subclass: type) -> None:
    """Let a subclass's read-only property ignore the value that ``__init__`` assigns to it."""
    for name in getattr(subclass, _ADDED):
        own = vars(subclass).get(name)
        if isinstance(own, property) and own.fset is None:
            setattr(subclass, name, own.setter(lambda options, value: None))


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
