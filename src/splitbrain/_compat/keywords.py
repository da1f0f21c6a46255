"""Wrappers that keep the former names of keyword arguments working."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import wraps
from types import FunctionType


def translate_keywords(function: object, names: Mapping[str, str]) -> object:
    """Wrap a function or method so that each keyword in ``names`` is passed on under its value."""
    if isinstance(function, classmethod | staticmethod):
        return type(function)(_translating(function.__func__, names))
    if names and isinstance(function, FunctionType):
        return _translating(function, names)
    return function


def _translating(
    function: Callable[..., object], names: Mapping[str, str]
) -> Callable[..., object]:
    @wraps(function)
    def call(*args: object, **kwargs: object) -> object:
        # The translated keyword wins, because dataclasses.replace passes both.
        for given in names.keys() & kwargs.keys():
            kwargs[names[given]] = kwargs.pop(given)
        return function(*args, **kwargs)

    return call
