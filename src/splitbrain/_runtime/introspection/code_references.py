"""Find the objects outside a function that its code refers to, such as ``time.time``.

This reads bytecode, because classes defined in a REPL or by ``exec`` have no source.
"""

from __future__ import annotations

import dis
import sys
from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import PurePath
from types import CodeType, FunctionType, ModuleType
from typing import Any, Literal

from splitbrain.protocols.deferred_names import global_value

CONTAINERS = (list, dict, set, deque, bytearray)
_IGNORED = ("EXTENDED_ARG", "NOP", "PRECALL", "PUSH_NULL")


@dataclass(frozen=True, slots=True)
class Reference:
    """A use of an object by its dotted name. A "bare call" is a call without arguments."""

    name: str
    value: object
    location: str
    use: Literal["read", "assignment", "bare call"] = "read"


def references(function: FunctionType, *, runs_imports: bool = False) -> Iterator[Reference]:
    """Yield a function's uses of globals, imports, closure variables and default arguments.

    A lazy import that it uses is carried out. With ``runs_imports``, so are its own ``import``
    statements; otherwise they lead only to modules that are already loaded.
    """
    code = function.__code__
    arguments = reversed(code.co_varnames[: code.co_argcount])
    variables = dict(zip(arguments, reversed(function.__defaults__ or ()), strict=False))
    variables |= function.__kwdefaults__ or {}
    for name, cell in zip(code.co_freevars, function.__closure__ or (), strict=True):
        with suppress(ValueError):  # not assigned yet
            variables[name] = cell.cell_contents
    return _references(code, function.__globals__, variables, runs_imports)


def _references(
    code: CodeType, module: dict[str, object], variables: dict[str, object], runs_imports: bool
) -> Iterator[Reference]:
    if code.co_name == "__annotate__":  # since Python 3.14, annotations are compiled to a function
        return
    top: Reference | None = None  # the top of the interpreter's stack, if it is known
    imported, file = None, PurePath(code.co_filename).name
    operands: deque[Any] = deque(maxlen=3)  # those of the last instructions
    for instruction in dis.get_instructions(code):
        operation, name = instruction.opname, instruction.argval
        if operation in _IGNORED:
            continue
        operands.append(name)
        line = instruction.positions and instruction.positions.lineno
        location = f"{file}:{line or code.co_firstlineno}"
        # Python fuses two accesses to locals, as in STORE_FAST_LOAD_FAST.
        names = name if "FAST" in operation and isinstance(name, tuple) else (name,)
        if top is not None and operation == "LOAD_ATTR" and _has_attributes(top):
            if isinstance(top.value, (type, FunctionType, *CONTAINERS)):
                yield top
            top = Reference(f"{top.name}.{name}", _attribute(top.value, name), location)
            continue
        if operation.startswith(("STORE_FAST", "STORE_DEREF")):
            variables[names[0]] = top and top.value
        if top is not None:
            bare = operation == "CALL" and instruction.arg == 0
            yield replace(top, use="bare call") if bare else top
        top = None
        if operation == "LOAD_GLOBAL":
            top = Reference(name, global_value(module, name), location)
        elif "LOAD_FAST" in operation or operation == "LOAD_DEREF":
            *below, top = (Reference(one, variables.get(one), location) for one in names)
            yield from below
        elif operation == "IMPORT_NAME":
            level, fromlist, _ = operands
            imported = _imported(name, module, fromlist, level, runs_imports)
            top = Reference(name, imported, location)
        elif operation == "IMPORT_FROM":
            top = Reference(name, _attribute(imported, name), location)
        elif operation in ("STORE_GLOBAL", "DELETE_GLOBAL"):
            yield Reference(name, None, location, "assignment")
    for nested in code.co_consts:
        if isinstance(nested, CodeType):
            free = {name: variables.get(name) for name in nested.co_freevars}
            yield from _references(nested, module, free, runs_imports)


def _imported(
    name: str, module: dict[str, object], fromlist: tuple[str, ...], level: int, may_load: bool
) -> object:
    """Return what an ``import`` statement yields, or None if it fails."""
    if not may_load:
        return sys.modules.get(name)
    with suppress(Exception, SystemExit):  # the function gets the same error, if it ever runs
        return __import__(name, module, None, fromlist, level)
    return None


def _attribute(owner: object, name: str) -> object:
    with suppress(Exception):  # a module's attribute may be a lazy import that fails
        return getattr(owner, name)
    return None


def _has_attributes(reference: Reference) -> bool:
    """Return whether attributes can be read without running a property of the user's."""
    value = reference.value
    return isinstance(value, ModuleType | FunctionType | type) or type(value) in CONTAINERS
