"""Finds the value classes that a protocol's own code mentions, and so may emit.

Suppose that one module defines a gossip protocol, its observation ``Learned``, and a store. Only
the gossip protocol's methods mention ``Learned``, so only that class counts as emitting it. The
search starts at a class's methods, and follows the functions, helper classes and inner processes
that they name. `splitbrain.scenarios.process.value_classes` gives a wider estimate.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from functools import partial
from types import FunctionType, MethodType, ModuleType

from splitbrain._runtime.introspection.code_names import nested_code
from splitbrain._runtime.introspection.methods import is_written_function
from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.process.value_classes import is_value_class
from splitbrain.sim.programs import output
from splitbrain.sim.programs.lifecycle import ProgramNode


def emitted_values(processes: Iterable[type]) -> Iterator[type]:
    """Return each dataclass, named tuple and struct that the code of ``processes`` can reach."""
    reached = reachable_from(processes)
    return (one for one in reached if isinstance(one, type) and is_value_class(one))


def reachable_from(processes: Iterable[type]) -> Iterator[object]:
    """Yield each class, function and constant that the code of ``processes`` names."""
    reached: list[object] = [*processes]
    if any(isinstance(cls, type) and issubclass(cls, ProgramNode) for cls in reached):
        reached += filter(is_value_class, vars(output).values())  # the host emits these
    seen = {id(one) for one in reached}
    for one in reached:  # a worklist: the loop appends to it
        yield one
        for referent in _referents(one):
            if id(referent) not in seen:
                seen.add(id(referent))
                reached.append(referent)


def _referents(one: object) -> Iterable[object]:
    """Return what the code or the data of an object refers to."""
    if isinstance(one, FunctionType):
        # A library's decorator is not followed, but the function that it wraps is.
        wrapped = getattr(one, "__wrapped__", None)
        return [wrapped, *(_named_by(one) if _is_protocol_code(one) else ())]
    if isinstance(one, type):
        return _members(one) if _is_protocol_code(one) else ()
    if isinstance(one, MethodType | staticmethod | classmethod):
        return [one.__func__]
    if isinstance(one, property):
        return [one.fget]
    if isinstance(one, partial):
        return [one.func, *one.args]
    if isinstance(one, Mapping):
        return [*one.values()]
    if isinstance(one, tuple | list):
        return [type(one), *one]
    return [type(one)]


def _members(cls: type) -> list[object]:
    """Return a class's bases, methods and attributes, and the defaults of a process's fields."""
    members = [
        member
        for name, member in vars(cls).items()
        # Python and the decorators keep annotations and tables of handlers under such names.
        if is_written_function(member) or not name.startswith("__")
    ]
    with suppress(TypeError):  # it is no process
        spec = spec_of(cls)
        members += [*spec.params.values(), *spec.defaults.values()]
    return [*cls.__bases__, *members]


def _named_by(function: FunctionType) -> Iterator[object]:
    """Yield the globals, attributes of modules and enclosing variables that a function names."""
    names = [name for code in nested_code(function.__code__) for name in code.co_names]
    namespaces = [function.__globals__]
    for namespace in namespaces:  # a worklist: `messages.Learned` is found in `messages`
        for value in (namespace[name] for name in names if name in namespace):
            if not isinstance(value, ModuleType):
                yield value
            elif all(vars(value) is not known for known in namespaces):
                namespaces.append(vars(value))
    for cell in function.__closure__ or ():
        with suppress(ValueError):  # the variable has no value yet
            yield cell.cell_contents


def _is_protocol_code(definition: FunctionType | type) -> bool:
    """Return whether a definition is the user's or a bundled protocol's."""
    module = str(definition.__module__)
    package = module.partition(".")[0]
    if package == "splitbrain":
        return module.startswith("splitbrain.protocols.")
    return package not in sys.stdlib_module_names
