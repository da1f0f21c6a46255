"""Find the classes of the observations that a protocol might emit.

Protocols do not declare these classes, so they are discovered by inspecting modules.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator
from dataclasses import is_dataclass
from inspect import getmodule
from types import FunctionType, ModuleType

from splitbrain.sim.programs import output
from splitbrain.sim.programs.lifecycle import ProgramNode


def value_class_names(processes: Iterable[type]) -> Iterator[str]:
    """Yield the names of the `value_classes`."""
    return (cls.__name__ for cls in value_classes(processes))


def value_classes(processes: Iterable[type]) -> Iterator[type]:
    """Yield the classes that a protocol might emit as observations.

    The scenario loader uses them to detect misspelled names. Protocols do not declare their
    observations, so this is an overestimate: it has every dataclass, named tuple and struct found
    in the modules that define ``processes`` and in the modules that those import. The last take
    long to search, so they come last. A class may occur several times.
    """
    bases = [base for cls in processes for base in cls.__mro__[:-1]]
    if ProgramNode in bases:
        yield from _values(_members([output]))
    modules = dict.fromkeys(sys.modules.get(base.__module__) for base in bases)
    visible = _members([*bases, *modules])
    yield from _values(visible)
    helpers = [one for one in visible if isinstance(one, (ModuleType, FunctionType, type))]
    imported = dict.fromkeys(getmodule(one) for one in helpers if not is_value_class(one))
    yield from _values(_members(imported))


def _values(members: Iterable[object]) -> Iterator[type]:
    return (one for one in members if isinstance(one, type) and is_value_class(one))


def _members(namespaces: Iterable[object]) -> list[object]:
    return [value for one in namespaces if one is not None for value in vars(one).values()]


def is_value_class(cls: object) -> bool:
    """Return whether a class is a dataclass, a named tuple or a struct."""
    return is_dataclass(cls) or hasattr(cls, "_fields") or hasattr(cls, "__struct_fields__")
