"""Finds the code of a class's callers: their functions, and the lines at which they assert."""

from __future__ import annotations

from collections.abc import Callable
from functools import lru_cache
from types import FunctionType
from typing import Any

from splitbrain._runtime.error_attribution import SourceLine, is_user_code
from splitbrain._runtime.introspection.code_references import references
from splitbrain._runtime.introspection.methods import function_of
from splitbrain._runtime.introspection.none_analysis import is_bundled
from splitbrain._runtime.line_probes import allow_local, assertion_lines
from splitbrain.scenarios.process.node_kinds import Kinds
from splitbrain.scenarios.traffic.declared_callers import callers_in


def caller_functions(kinds: Kinds) -> list[FunctionType]:
    """Return the declared callers, and the user's functions that they use."""
    return [*dict.fromkeys(one for caller in callers_in(kinds) for one in _functions_of(caller))]


def assertions_of(caller: Callable[..., Any]) -> list[SourceLine]:
    """Return the lines at which a caller asserts something, itself or through a helper."""
    functions = _functions_of(caller)
    return [SourceLine.of(one, line) for one in functions for line in assertion_lines(one)]


@lru_cache(maxsize=128)
def _functions_of(caller: Callable[..., Any]) -> list[FunctionType]:
    found: list[FunctionType] = []
    values: list[object] = [caller]
    for value in values:  # a worklist: the loop appends what each function refers to
        function = function_of(value) if isinstance(value, FunctionType) else None
        if function is None or function in found or is_bundled(function):
            continue
        if is_user_code(function.__code__.co_filename):
            allow_local(function)  # a test may define its caller
            found.append(function)
            values += (one.value for one in references(function))
    return found
