"""Lets a workload name a class's *callers*: generator functions that yield operations.

Suppose that a class declares ``callers=[customer]``, and that ``customer(seats: int)`` books and
then cancels. We make a record class of the function's parameters, so an entry can say
``{invoke: customer, with: {seats: 2}}``, and its arguments are drawn, stored and parsed like those
of an operation. The caller's own calls are never stored: each run computes them from its results.
"""

from __future__ import annotations

import ast
import inspect
from collections.abc import Callable
from contextlib import suppress
from dataclasses import field, make_dataclass
from functools import cache
from random import Random
from textwrap import dedent
from typing import Any

from splitbrain._runtime.introspection.none_analysis import can_fail
from splitbrain.protocols.contract import declaration_of
from splitbrain.protocols.hints import own_annotations, signature_of
from splitbrain.protocols.values import MS
from splitbrain.scenarios.process.node_kinds import Kinds
from splitbrain.scenarios.traffic.argument_syntax import record_fields
from splitbrain.sim.units import format_duration

_THINKS = (0.01, 0.1, 0.1, 0.3, 1, 2)  # the pause after each answer, in time scales
_DRAW_SEEDS = 10_000


def caller_classes(protocol: type) -> list[type]:
    """Return a record class for each entry of a class's ``callers``. An operation is its own."""
    declared = declaration_of(protocol).callers
    return [one if isinstance(one, type) else _record_class(one) for one in declared]


def is_caller(cls: type) -> bool:
    """Return whether a class stands for a caller, and not for an operation."""
    return hasattr(cls, "__caller__")


def callers_in(kinds: Kinds) -> list[Callable[..., Any]]:
    """Return the generator functions that any kind of node declares."""
    declared = (one for cls in kinds.classes for one in declaration_of(cls).callers)
    return [one for one in declared if not isinstance(one, type)]


def have_assertions(kinds: Kinds) -> bool:
    """Return whether a declared caller, or a function that it calls, asserts something."""
    return any(can_fail(caller) != "no" for caller in callers_in(kinds))


def own_fields(cls: type) -> dict[str, Any]:
    """Return the `record_fields` of an operation or a caller, less those of `draw_pace`."""
    ours = ("think_us", "draw") if is_caller(cls) else ()
    return {name: default for name, default in record_fields(cls).items() if name not in ours}


def draw_pace(cls: type, rng: Random, scale_us: int) -> dict[str, Any]:
    """Draw the arguments that any caller has besides its own. An operation has none."""
    if not is_caller(cls):
        return {}
    think = {"think": format_duration(round(scale_us * rng.choice(_THINKS)))}
    return {**think, "draw": rng.randrange(_DRAW_SEEDS)} if hasattr(cls, "draw") else think


@cache
def _record_class(caller: Callable[..., Any]) -> type:
    annotations = _annotations(caller)
    fields = []
    for name, parameter in signature_of(caller).parameters.items():
        if name == "draw":  # the record has the seed of that function
            fields.append((name, int, field(default=0)))
        elif parameter.default is parameter.empty:
            fields.append((name, annotations.get(name, Any), field()))
        else:
            fields.append((name, annotations.get(name, Any), field(default=parameter.default)))
    fields.append(("think_us", int, field(default=10 * MS)))
    members = {"__caller__": staticmethod(caller)}
    cls = make_dataclass(caller.__name__, fields, namespace=members, frozen=True, kw_only=True)
    cls.__module__ = caller.__module__
    return cls


def _annotations(caller: Callable[..., Any]) -> dict[str, Any]:
    """Return the annotations as they are written, since only that tells `NodeId` from `str`."""
    if "<locals>" not in caller.__qualname__:  # otherwise its module may lack the names
        with suppress(OSError, SyntaxError):
            parameters = ast.walk(ast.parse(dedent(inspect.getsource(caller))).body[0].args)  # type: ignore[attr-defined]
            annotated = (one for one in parameters if isinstance(one, ast.arg))
            return {one.arg: ast.unparse(one.annotation) for one in annotated if one.annotation}
    return own_annotations(caller)
