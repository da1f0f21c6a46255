"""Walks the classes and functions that a module defines."""

from __future__ import annotations

from collections.abc import Iterator
from enum import Enum
from functools import cache
from types import FunctionType
from typing import Any

CACHED_FUNCTION: Any = type(cache(int))
_IMMUTABLE_TYPE = 1 << 8  # Py_TPFLAGS_IMMUTABLETYPE


def iter_owner_and_nested_classes(owner: Any, module: str) -> Iterator[Any]:
    """Yield ``owner`` and the mutable classes of ``module`` that are nested in it."""
    yield owner
    for value in list(vars(owner).values()):
        if not issubclass(type(value), type) or value.__module__ != module:
            continue
        nested = not isinstance(owner, type) or len(value.__qualname__) > len(owner.__qualname__)
        if nested and not value.__flags__ & _IMMUTABLE_TYPE and not issubclass(value, Enum):
            yield from iter_owner_and_nested_classes(value, module)


def iter_decorator_chain(value: Any) -> Iterator[FunctionType]:
    """Yield a function and those that it decorates; nothing for any other value."""
    seen = []
    while type(value) in (FunctionType, staticmethod, classmethod, CACHED_FUNCTION):
        if value in seen:
            return
        seen.append(value)
        if type(value) is FunctionType:
            yield value
        value = getattr(value, "__wrapped__", None)
