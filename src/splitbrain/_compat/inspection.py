"""Reads what a class declares and what its methods call, without evaluating any annotation.

From Python 3.14, evaluating one fails if it names something imported only for type checkers.
"""

from __future__ import annotations

import inspect
import sys
from collections.abc import Collection, Iterator
from dis import get_instructions
from itertools import pairwise
from types import CodeType, FunctionType
from typing import Any, NamedTuple


def annotated_names(cls: type) -> Collection[str]:
    """Return the names that the body of ``cls`` annotates."""
    if sys.version_info >= (3, 14):
        from annotationlib import Format, get_annotations

        return get_annotations(cls, format=Format.FORWARDREF)
    else:
        return inspect.get_annotations(cls)


def function_of(member: Any) -> FunctionType | None:
    """Return the function behind a method, property or decorated function, if there is one."""
    member = getattr(member, "fget", getattr(member, "__func__", member))
    member = inspect.unwrap(member) if inspect.isfunction(member) else member
    return member if inspect.isfunction(member) else None


def signature_of(function: FunctionType) -> inspect.Signature:
    """Return the signature of ``function`` without its annotations."""
    bare = FunctionType(function.__code__, {}, None, function.__defaults__, function.__closure__)
    bare.__kwdefaults__ = function.__kwdefaults__
    return inspect.signature(bare)


def names_used(member: object) -> set[str]:
    """Return all global and attribute names in a method."""
    return {name for code in _codes(member) for name in code.co_names}


def attributes_of_self(member: object) -> set[str]:
    """Return each ``name`` for which a method reads ``self.name``."""
    return {read.name for read in _attribute_reads(member) if read.on_self}


def base_methods_called(member: object) -> set[str]:
    """Return each ``name`` for which a method calls ``super().name`` or ``Base.name(self)``."""
    return {read.name for read in _attribute_reads(member) if read.on_base}


def inherited_names_read(member: object, bases: Collection[type]) -> set[str]:
    """Return each ``name`` that a method reads from ``super()``, or from one of ``bases``."""
    namespace = getattr(function_of(member), "__globals__", {})
    return {
        read.name
        for read in _attribute_reads(member)
        if read.on_global == "super" or any(namespace.get(read.on_global) is one for one in bases)
    }


class _AttributeRead(NamedTuple):
    """An attribute that code reads. ``on_base`` also holds for any ``other.name(self.field)``."""

    name: str
    on_self: bool
    on_base: bool
    on_global: str  # "super", the name of another global variable, or empty


def _codes(member: object) -> Iterator[CodeType]:
    codes = [function.__code__] if (function := function_of(member)) else []
    for code in codes:  # a worklist: the loop appends nested functions to it
        yield code
        codes += (one for one in code.co_consts if isinstance(one, CodeType))


def _attribute_reads(member: object) -> Iterator[_AttributeRead]:
    for code in _codes(member):
        steps = [one for one in get_instructions(code) if one.opname != "PUSH_NULL"]
        in_super_call = False
        for (before, step), after in zip(pairwise(steps), steps[2:], strict=False):
            in_super_call |= before.opname == "LOAD_GLOBAL" and before.argval == "super"
            if step.opname == "LOAD_SUPER_ATTR" or (in_super_call and _follows_call(before, step)):
                in_super_call = False
                yield _AttributeRead(step.argval, on_self=False, on_base=True, on_global="super")
            elif step.opname in ("LOAD_ATTR", "LOAD_METHOD"):
                on_self = _variables(before)[-1:] == ("self",)
                on_base = not on_self and _variables(after)[:1] == ("self",)
                on_global = before.argval if before.opname == "LOAD_GLOBAL" else ""
                yield _AttributeRead(step.argval, on_self, on_base, on_global)


def _follows_call(before: Any, step: Any) -> bool:
    return before.opname == "CALL" and step.opname in ("LOAD_ATTR", "LOAD_METHOD")


def _variables(step: Any) -> tuple[str, ...]:
    """Return the variables that an instruction loads: from Python 3.13, there may be two."""
    if "LOAD_FAST" not in step.opname and step.opname != "LOAD_DEREF":
        return ()
    return step.argval if isinstance(step.argval, tuple) else (step.argval,)
