"""Determines whether the methods of a state machine can fail a test by themselves."""

from __future__ import annotations

import builtins
import dis
import inspect
from collections.abc import Collection, Iterable, Iterator
from types import CodeType, FunctionType
from typing import Literal


def can_fail(
    functions: Iterable[FunctionType], harmless: Collection[str]
) -> Literal["yes", "maybe", "no"]:
    """Return whether any of the functions asserts, raises, or uses something that might.

    Built-ins, classes and the names in ``harmless`` are taken not to assert.
    """
    unknown = False
    for function in map(inspect.unwrap, functions):
        for code in _nested_code(function.__code__):
            if any(one.opname == "RAISE_VARARGS" for one in dis.get_instructions(code)):
                return "yes"
            unknown |= not all(
                name in harmless
                or hasattr(builtins, name)
                or isinstance(function.__globals__.get(name), type)
                for name in code.co_names
            )
        unknown |= bool(function.__code__.co_freevars)
    return "maybe" if unknown else "no"


def _nested_code(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _nested_code(constant)
