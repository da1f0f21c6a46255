"""Finds the state that a real process would have to itself.

That is module globals, class attributes, default arguments and the closures of decorators. Hosts
get copies of the variables instead of importing the modules anew, so that classes stay identical:
an invariant can use ``isinstance`` and compare the enums and dataclasses of different nodes.
"""

from __future__ import annotations

import asyncio
import os
import sys
import threading
import uuid
from collections.abc import Callable, Iterator
from contextlib import suppress
from enum import EnumType
from functools import cache, partial
from importlib.util import resolve_name
from pathlib import Path
from types import (
    FunctionType,
    ModuleType,
)
from typing import Any, NamedTuple, cast

from splitbrain._runtime.error_attribution import is_user_code
from splitbrain._runtime.introspection.code_names import Names, names_in_code, names_in_file
from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.host.members import (
    hides_instance_dict,
    instance_dict,
    iter_decorator_chain,
    iter_owner_and_nested_classes,
    native_type_of,
    slots_of_python_class,
)
from splitbrain.sim.programs.host.patching import ABSENT, Patcher
from splitbrain.sim.programs.host.running import outside_simulation
from splitbrain.sim.programs.python.globals.stateful_values import StatefulValues
from splitbrain.sim.programs.python.patches.hashing import (
    install_instance_numbering,
    install_library_numbering,
)


@cache
def _is_user_file(file: str) -> bool:
    path = Path(file)
    if not {"site-packages", "dist-packages"}.isdisjoint(path.parts) or not is_user_code(file):
        return False
    return not any(path.relative_to(one).as_posix() in _installed_in(one) for one in path.parents)


@cache
def _installed_in(folder: Path) -> frozenset[str]:
    """Return the relative paths of the files that ``pip install --target`` has put in a folder."""
    files: set[str] = set()
    with outside_simulation(), suppress(OSError):
        for record in folder.glob("*.dist-info/RECORD"):
            lines = record.read_text(encoding="utf-8", errors="replace").splitlines()
            files.update(line.partition(",")[0] for line in lines)
    return frozenset(files)


HOOKS = {f"{module.__name__}.excepthook": (module, "excepthook") for module in (sys, threading)}
"""The exception hooks, which each host may set for itself: (owner, attribute) by full name."""
_SCALARS = (type(None), int, bool, float)  # of counters, flags and timestamps that get reassigned
# The globals in which `uuid` remembers its last result, so that the next one is greater.
_UUID_STATE = ("_last_timestamp_v6", "_last_timestamp_v7", "_last_counter_v7")


class Variable(NamedTuple):
    """A place that holds a value, such as a global. Its value is `ABSENT` while it is undefined."""

    name: str
    get: Callable[[], Any]
    set: Callable[[Any], None]


def _make_variable_accessor(label: str, owner: Any, name: str) -> Variable:
    base = native_type_of(owner)

    def set_or_delete(value: Any) -> None:
        if value is ABSENT:
            base.__delattr__(owner, name)
        else:
            base.__setattr__(owner, name, value)

    read = vars(owner).get if isinstance(owner, type | ModuleType) else partial(getattr, owner)
    return Variable(label, partial(read, name, ABSENT), set_or_delete)


class GlobalVariables:
    """The variables of a module and of the isolated modules that it imports, transitively.

    A module is *isolated* if each host has its own values of its variables. User code is isolated,
    and so are the packages in ``isolate``, except for those in ``share``.

    Attributes:
        found: The variables. The list only grows, so an index into it stays valid.
        enums: The enum classes of the isolated modules, with their names. It also only grows.
        values: Decides which values need a copy.
    """

    def __init__(
        self, root: str, isolate: tuple[str, ...], share: tuple[str, ...], patcher: Patcher
    ) -> None:
        self.patcher = patcher
        get_environ = partial(getattr, os.environ, "_data")
        set_environ = partial(setattr, os.environ, "_data")
        self.found = [Variable("os.environ", get_environ, set_environ)]
        self.found += [_make_variable_accessor(label, *hook) for label, hook in HOOKS.items()]
        self.found += [
            _make_variable_accessor(one, uuid, one) for one in _UUID_STATE if hasattr(uuid, one)
        ]
        file = getattr(sys.modules.get(root), "__file__", None)
        package = root.partition(".")[0]
        if file and not _is_user_file(file) and package != "splitbrain":  # an installed program
            isolate = (*isolate, package)
        # With trailing dots, a prefix test matches a package and its modules, and nothing else.
        self._isolate = tuple(f"{name}." for name in (root, *isolate))
        self._share = tuple(f"{name}." for name in share)
        self.values = StatefulValues(self.is_module_isolated, self._share)
        for name in share:
            module, _, variable = name.rpartition(".")
            self.values.share(getattr(sys.modules.get(module), variable, None))
        self.enums: list[tuple[str, type]] = []
        self._modules: dict[str, Names] = {}  # the names that each module's code uses and assigns
        self._names = Names()  # their union
        self._known: dict[tuple[int, str], None] = {}  # (id of owner, attribute) of each variable
        self.add_modules(
            root, *(name for name in list(sys.modules) if f"{name}.".startswith(self._isolate))
        )

    def is_module_isolated(self, module: object) -> bool:
        """Return whether each host has its own state of the module with this name."""
        dotted = f"{module}."
        if dotted.startswith(self._share):
            return False
        if dotted.startswith(self._isolate):
            return True
        file = getattr(sys.modules.get(str(module)), "__file__", None) or ""
        exempt = dotted.startswith("splitbrain.") or dotted.endswith("_pb2.")
        return not exempt and file.endswith(".py") and _is_user_file(file)

    def needs_copy(self, value: Any) -> bool:
        """Return whether hosts must not share this value."""
        return self.values.needs_copy(value)

    def isolated_modules(self) -> list[str]:
        """Return the names of the isolated modules that the program has imported so far."""
        return list(filter(self.is_module_isolated, self._modules))

    def add_modules(self, *modules: str) -> None:
        """Include these modules and their imports, as far as they are isolated and loaded."""
        pending = list(modules)
        count_before = len(self._modules)
        while pending:
            name = pending.pop()
            module = sys.modules.get(name)
            if module is None or name in self._modules:
                continue
            if not self.is_module_isolated(name) and not f"{name}.".startswith(self._share):
                continue
            names = self._modules[name] = _names_in_module(module)
            self._names.update(names)
            for imported in names.imports:
                with suppress(ImportError):
                    pending.append(resolve_name(imported, module.__package__))
        if len(self._modules) > count_before:
            # A library may keep its connections in a set, whose order must be reproducible.
            for cls in _subclasses(asyncio.BaseProtocol):
                if self._is_library_class(cls):
                    install_library_numbering(cls, self.patcher)
            # Scan the earlier modules again too, because the new code may use their variables.
            assigned = {name for target, name in self._names.assigned if target}
            for name in filter(self.is_module_isolated, self._modules):
                self._scan_module(sys.modules[name], self._modules[name], assigned)

    def _scan_module(self, module: ModuleType, own: Names, assigned: set[str]) -> None:
        """Add the globals and class attributes that code assigns, or whose values have state.

        Args:
            module: An isolated module.
            own: The names in the code of this module alone.
            assigned: The attribute names that any module assigns, as in ``anything.name = 1``.
        """
        for owner in iter_owner_and_nested_classes(module, module.__name__):
            label = module.__name__ if owner is module else f"{module.__name__}.{owner.__name__}"
            short = owner.__name__.rpartition(".")[2]
            # Any module can assign `Owner.name`. The owner's module can also assign a global, whose
            # target is "", or an attribute through `cls` or `__class__`.
            for target, name in self._names.assigned:
                local = ("",) if owner is module else ("cls", "__class__")
                if target == short or (target in local and (target, name) in own.assigned):
                    self._add_isolated_variable(f"{label}.{name}", owner, name)
            for name, value in list(vars(owner).items()):
                self.scan_functions(f"{label}.{name}", value)
                if isinstance(owner, ModuleType) and self._is_library_class(value):
                    install_library_numbering(value, self.patcher)
                if issubclass(type(value), EnumType):
                    self._add_enum(value)
                if name == "_fields_" or (name.startswith("__") and name.endswith("__")):
                    continue  # ctypes forbids assigning _fields_ again
                # The code may assign this name through an alias of the owner. That is unlikely for
                # a descriptor, such as a method or a property.
                rebound = name in assigned and not hasattr(type(value), "__get__")
                # A library's object is also in use if the top level sets it up, as with @app.get.
                is_used = name in self._names.used or (
                    name in own.configured and self.values.is_library(type(value).__module__)
                )
                if is_used and (rebound or self.values.needs_copy(value)):
                    self._add_isolated_variable(f"{label}.{name}", owner, name)
                    self._forward_original_to_copy(f"{label}.{name}", value)
            if owner is not module:
                install_instance_numbering(owner, self.patcher)

    def _add_enum(self, cls: type) -> None:
        label = f"{cls.__module__}.{cls.__qualname__}"
        is_own = self.is_module_isolated(cls.__module__) and not f"{label}.".startswith(self._share)
        if is_own and (label, cls) not in self.enums:
            self.enums.append((label, cls))

    def _is_library_class(self, value: Any) -> bool:
        return issubclass(type(value), type) and self.values.is_library(value.__module__)

    def _forward_original_to_copy(self, label: str, value: object) -> None:
        """Give a library's object the attributes of its copy while a host runs.

        The library may still refer to the original, as Prometheus's registry does to a counter.
        """
        cls: Any = type(value)
        has_dict = cls.__dictoffset__ and not hides_instance_dict(cls)
        is_plain = has_dict and slots_of_python_class(cls) is not None
        if is_plain and self.values.is_library(cls.__module__) and self.values.needs_copy(value):
            store = partial(object.__setattr__, value, "__dict__")
            self._add(Variable(label, partial(instance_dict, value), store), value, "__dict__")

    def scan_functions(self, label: str, value: object) -> None:
        """Include the defaults and closures of an isolated function, and of its decorators."""
        for function in iter_decorator_chain(value):
            # Python 3.14 evaluates annotations in a closure of the class's namespace.
            if self.is_module_isolated(function.__module__) and function.__name__ != "__annotate__":
                self._scan_function(label, function)

    def _scan_function(self, label: str, function: FunctionType) -> None:
        needs_copy = self.values.needs_copy
        defaults = *(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values()
        if needs_copy(defaults):
            self._add_isolated_variable(label, function, "__defaults__")
            self._add_isolated_variable(label, function, "__kwdefaults__")
        for name, value in vars(function).items():
            is_used = name in self._names.used and not name.startswith("__")
            if is_used and (needs_copy(value) or type(value) in _SCALARS):
                self._add_isolated_variable(f"{label}.{name}", function, name)
        # A decorator's wrapper takes the __module__ of the function that it wraps. Its globals tell
        # where it was written, and the closures of shared modules stay shared.
        author = function.__globals__.get("__name__")
        if not self.is_module_isolated(author) and not self.values.is_library(author):
            return
        for cell in function.__closure__ or ():
            with suppress(ValueError):  # an empty cell
                value = cell.cell_contents
                if type(value) in _SCALARS or needs_copy(value):
                    self._add_isolated_variable(label, cell, "cell_contents")

    def _add_isolated_variable(self, label: str, owner: object, name: str) -> None:
        self._add(_make_variable_accessor(label, owner, name), owner, name)

    def _add(self, variable: Variable, owner: object, name: str) -> None:
        is_shared = f"{variable.name}.".startswith(self._share)
        if (id(owner), name) not in self._known and not is_shared:
            self._known[id(owner), name] = None
            self.found.append(variable)


def _subclasses(cls: Any) -> Iterator[type]:
    for subclass in cls.__subclasses__():
        yield subclass
        yield from _subclasses(subclass)


def _names_in_module(module: ModuleType) -> Names:
    with suppress(AttributeError, OSError, SyntaxError, ValueError):
        file = str(module.__file__)
        return names_in_file(file, Path(file).stat().st_mtime_ns)
    # Without a source file, as in a notebook, inspect the module's objects instead.
    names = Names()
    for owner in iter_owner_and_nested_classes(module, module.__name__):
        for value in list(vars(owner).values()):
            origin = "__name__" if isinstance(value, ModuleType) else "__module__"
            names.imports[str(getattr(value, origin, None))] = None
            for function in iter_decorator_chain(value):
                names.update(names_in_code(function.__code__))
    return names


def variables_of_host(host: Host) -> GlobalVariables:
    """Return the variables of which the host has a copy."""
    return cast(GlobalVariables, host.machine.variables)
