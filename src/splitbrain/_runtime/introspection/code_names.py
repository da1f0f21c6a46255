"""Finds the names that functions read, assign and import, from their bytecode."""

from __future__ import annotations

import dis
import warnings
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from pathlib import Path
from types import CodeType, FunctionType
from typing import Any


@dataclass(slots=True)
class Names:
    """Ordered sets of names.

    Attributes:
        used: The globals and attributes that functions mention.
        configured: The globals whose attributes the module's top level uses, as in ``@app.get``.
        assigned: The names that functions assign, as (object, name). The object is "" for a
            global, and otherwise the last name before the dot.
        imports: The imported modules, with leading dots if relative.
    """

    used: dict[str, None] = field(default_factory=dict)
    configured: dict[str, None] = field(default_factory=dict)
    assigned: dict[tuple[str, str], None] = field(default_factory=dict)
    imports: dict[str, None] = field(default_factory=dict)

    def update(self, other: Names) -> None:
        """Add the other's names."""
        self.used |= other.used
        self.configured |= other.configured
        self.assigned |= other.assigned
        self.imports |= other.imports


@lru_cache(maxsize=4096)
def names_in_file(path: str, modified_ns: int) -> Names:
    """Return the names in a source file. The modification time invalidates the cache."""
    with warnings.catch_warnings(action="ignore"):
        return names_in_code(compile(Path(path).read_bytes(), path, "exec", dont_inherit=True))


def names_in_code(top: CodeType) -> Names:
    """Return the names in a code object and those nested in it."""
    names = Names()
    for code in nested_code(top):
        in_function = code.co_name != "<module>"
        if in_function:
            names.used |= dict.fromkeys(code.co_names)
            # A string may name a variable too, for getattr or as in "service:app".
            texts = (one for one in code.co_consts if type(one) is str)
            names.used |= {text.rpartition(":")[2]: None for text in texts}
        steps = [one for one in dis.get_instructions(code) if one.opname != "EXTENDED_ARG"]
        for at, step in enumerate(steps):
            if step.opname == "IMPORT_NAME":
                module = "." * steps[at - 2].argval + step.argval
                prefix = f"{module}." if step.argval else module
                members = (prefix + member for member in steps[at - 1].argval or ())
                names.imports |= dict.fromkeys((module, *members))
            elif step.opname == "LOAD_ATTR":
                if steps[at - 1].opname == "LOAD_NAME":
                    names.configured[steps[at - 1].argval] = None
            elif in_function and step.opname in ("STORE_GLOBAL", "DELETE_GLOBAL"):
                names.assigned["", step.argval] = None
            elif in_function and step.opname == "STORE_ATTR":
                target = steps[at - 1].argval  # a pair, if two loads are fused
                target = target[-1] if isinstance(target, tuple) else target
                if target != "self":
                    names.assigned[str(target), step.argval] = None
    return names


def names_read(predicate: Callable[..., Any], classes: Iterable[type]) -> set[str]:
    """Return the names in an invariant and in the functions and methods that it may call."""
    bases = dict.fromkeys(base for one in classes for base in one.__mro__)
    namespaces: list[Mapping[str, Any]] = [
        vars(base) for base in bases if not base.__module__.startswith("splitbrain.sim.")
    ]
    namespaces.append(getattr(predicate, "__globals__", {}))
    codes = [code] if (code := getattr(predicate, "__code__", None)) else []
    for code in codes:  # a worklist: the loop appends to it
        called = [place.get(name) for name in code.co_names for place in namespaces]
        getters: list[Any] = [one.fget if type(one) is property else one for one in called]
        inner = [one.__code__ for one in getters if type(one) is FunctionType]
        for one in (*inner, *code.co_consts):
            if isinstance(one, CodeType) and one not in codes:
                codes.append(one)
    # Constants count too, for subscripts and getattr.
    return {one for code in codes for one in (*code.co_names, *code.co_consts) if type(one) is str}


def lines_storing(code: CodeType, field: str) -> Iterator[int]:
    """Yield the lines at which ``code`` assigns the attribute ``field``."""
    line = code.co_firstlineno
    for one in dis.get_instructions(code):
        if one.positions is not None and one.positions.lineno is not None:
            line = one.positions.lineno
        if one.opname == "STORE_ATTR" and one.argval == field:
            yield line


def nested_code(code: CodeType) -> Iterator[CodeType]:
    """Yield ``code`` and the code of its inner functions and classes."""
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from nested_code(constant)
