"""Finds the state that a real process would have to itself.

That is module globals, class attributes, default arguments and the closures of decorators. Hosts
get copies of the variables instead of importing the modules anew, so that classes stay identical:
an invariant can use ``isinstance`` and compare the enums and dataclasses of different nodes.
"""

from __future__ import annotations

import asyncio
import collections
import gc
import io
import itertools
import os
import queue
import socket
import sys
import uuid
import weakref
from collections.abc import Callable
from contextlib import suppress
from enum import Enum
from functools import cache, partial
from importlib.util import resolve_name
from pathlib import Path
from random import Random
from types import (
    BuiltinMethodType,
    FunctionType,
    MethodType,
    ModuleType,
    SimpleNamespace,
    WrapperDescriptorType,
)
from typing import Any, NamedTuple

from splitbrain._runtime.error_attribution import is_user_code
from splitbrain.sim.programs.aio.code_names import Names, names_in_code, names_in_file
from splitbrain.sim.programs.aio.hashing import install_instance_numbering
from splitbrain.sim.programs.aio.members import (
    CACHED_FUNCTION,
    iter_decorator_chain,
    iter_owner_and_nested_classes,
)
from splitbrain.sim.programs.aio.patching import ABSENT, Patcher


@cache
def _is_user_file(file: str) -> bool:
    return {"site-packages", "dist-packages"}.isdisjoint(Path(file).parts) and is_user_code(file)


_MUTABLE = (
    *(dict, list, set, bytearray, collections.deque, collections.UserDict, collections.UserList),
    *(weakref.WeakSet, weakref.WeakKeyDictionary, weakref.WeakValueDictionary, SimpleNamespace),
    *(asyncio.Event, asyncio.Lock, asyncio.Queue, asyncio.Semaphore, asyncio.Condition),
    *(asyncio.AbstractEventLoop, itertools.count, queue.Queue, Random),
)
_DATABASES = ("sqlite3.Connection", "sqlite3.Cursor", "shelve.DbfilenameShelf")
_FILE_WRAPPERS = (
    *("_csv.writer", "csv.DictWriter", "codecs.StreamReaderWriter", "gzip.GzipFile"),
    *("bz2.BZ2File", "lzma.LZMAFile", "zipfile.ZipFile", "tempfile._TemporaryFileWrapper"),
)
_UUID_STATE = ("_last_timestamp_v6", "_last_timestamp_v7", "_last_counter_v7")


class Variable(NamedTuple):
    """A place that holds a value, or `ABSENT`."""

    name: str
    get: Callable[[], Any]
    set: Callable[[Any], None]


def _make_variable_accessor(label: str, owner: Any, name: str) -> Variable:
    base: Any = type(owner)
    if isinstance(owner, type):  # bypass metaclasses, except those written in C, such as ctypes'
        setters = ((cls, vars(cls).get("__setattr__")) for cls in base.__mro__)
        base = next(cls for cls, setter in setters if type(setter) is WrapperDescriptorType)

    def set_or_delete(value: Any) -> None:
        if value is ABSENT:
            base.__delattr__(owner, name)
        else:
            base.__setattr__(owner, name, value)

    read = vars(owner).get if isinstance(owner, type | ModuleType) else partial(getattr, owner)
    return Variable(label, partial(read, name, ABSENT), set_or_delete)


def is_real_writable_file(value: Any) -> bool:
    """Return whether this is, or wraps, a file that was opened for writing outside the run."""
    cls = type(value)
    if cls is BuiltinMethodType:
        # A method that is bound already bypasses the guards on its class.
        return type(value.__self__) is socket.socket or is_real_writable_file(value.__self__)
    if (name := f"{cls.__module__}.{cls.__name__}") in _DATABASES:
        return True
    if name in _FILE_WRAPPERS:
        parts = vars(value).values() if cls.__dictoffset__ else gc.get_referents(value)
        return any(map(is_real_writable_file, parts))
    if cls not in (io.TextIOWrapper, io.BufferedWriter, io.BufferedRandom, io.FileIO):
        return False
    with suppress(OSError, ValueError):  # in memory, or closed
        return bool(value.writable() and value.fileno() > 2 and value.name != os.devnull)
    return False


class GlobalVariables:
    """The variables of a module and of the isolated modules that it imports, transitively.

    User code is isolated, and so are the packages in ``isolate``, except for those in ``share``.
    ``found`` only grows.
    """

    def __init__(
        self, root: str, isolate: tuple[str, ...], share: tuple[str, ...], patcher: Patcher
    ) -> None:
        self.patcher = patcher
        self.found = [_make_variable_accessor("os.environ", os.environ, "_data")]
        self.found += [
            _make_variable_accessor(one, uuid, one) for one in _UUID_STATE if hasattr(uuid, one)
        ]
        self.uncopied: dict[str, None] = {}  # stateful objects of packages that are not isolated
        file, package = getattr(sys.modules.get(root), "__file__", None), root.partition(".")[0]
        if file and not _is_user_file(file) and package != "splitbrain":  # an installed program
            isolate = (*isolate, package)
        self._isolate = tuple(f"{name}." for name in (root, *isolate))
        self._share = tuple(f"{name}." for name in share)
        self._names = Names()
        self._modules: dict[str, Names] = {}
        self._known: dict[tuple[int, str], None] = {}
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

    def isolated_modules(self) -> list[str]:
        """Return the names of the isolated modules that the program has imported so far."""
        return list(filter(self.is_module_isolated, self._modules))

    def needs_copy(self, value: Any) -> bool:
        """Return whether hosts must not share this value."""
        cls: Any = type(value)
        if is_real_writable_file(value):
            return True
        if cls is CACHED_FUNCTION:
            return self.is_module_isolated(value.__module__)
        if cls is MethodType:
            return self.needs_copy(value.__self__)
        if issubclass(cls, type | Enum | ModuleType | str | int | FunctionType):
            return False
        if issubclass(cls, tuple | frozenset | partial):
            return any(map(self.needs_copy, gc.get_referents(value)))
        if getattr(getattr(cls, "__dataclass_params__", None), "frozen", False):
            return any(self.needs_copy(getattr(value, one, 0)) for one in cls.__dataclass_fields__)
        return issubclass(cls, _MUTABLE) or self.is_module_isolated(cls.__module__)

    def add_modules(self, *modules: str) -> None:
        """Include these modules and their imports, as far as they are isolated and loaded."""
        pending, before = list(modules), len(self._modules)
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
        if len(self._modules) > before:  # new code may use variables of the earlier modules
            assigned = {name for target, name in self._names.assigned if target}
            for name in filter(self.is_module_isolated, self._modules):
                self._scan_module(sys.modules[name], self._modules[name], assigned)

    def _scan_module(self, module: ModuleType, own: Names, assigned: set[str]) -> None:
        for owner in iter_owner_and_nested_classes(module, module.__name__):
            label = module.__name__ if owner is module else f"{module.__name__}.{owner.__name__}"
            short = owner.__name__.rpartition(".")[2]
            for target, name in self._names.assigned:
                local = ("",) if owner is module else ("cls", "__class__")
                if target == short or (target in local and (target, name) in own.assigned):
                    self._add_isolated_variable(f"{label}.{name}", owner, name)
            for name, value in list(vars(owner).items()):
                for function in iter_decorator_chain(value):
                    if self.is_module_isolated(function.__module__):
                        self._scan_function(f"{label}.{name}", function)
                if name == "_fields_" or (name.startswith("__") and name.endswith("__")):
                    continue  # ctypes forbids assigning _fields_ again
                rebound = name in assigned and not hasattr(type(value), "__get__")
                if name in self._names.used and (rebound or self.needs_copy(value)):
                    self._add_isolated_variable(f"{label}.{name}", owner, name)
                if (
                    name in self._names.used
                    and _is_cache_or_web_app(value)
                    and not self.needs_copy(value)
                ):
                    self._record_uncopied_variable(f"{label}.{name}")
            if owner is not module:
                install_instance_numbering(owner, self.patcher)

    def _scan_function(self, label: str, function: FunctionType) -> None:
        defaults = *(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values()
        if self.needs_copy(defaults):
            self._add_isolated_variable(label, function, "__defaults__")
            self._add_isolated_variable(label, function, "__kwdefaults__")
        for cell in function.__closure__ or ():
            with suppress(ValueError):  # an empty cell
                value = cell.cell_contents
                ours = self.is_module_isolated(function.__globals__.get("__name__"))
                if ours and (value is None or type(value) in (int, bool) or self.needs_copy(value)):
                    self._add_isolated_variable(label, cell, "cell_contents")

    def _add_isolated_variable(self, label: str, owner: object, name: str) -> None:
        if (id(owner), name) not in self._known and not f"{label}.".startswith(self._share):
            self._known[id(owner), name] = None
            self.found.append(_make_variable_accessor(label, owner, name))

    def _record_uncopied_variable(self, label: str) -> None:
        if not f"{label}.".startswith(self._share):
            self.uncopied[label] = None


def _is_cache_or_web_app(value: object) -> bool:
    """Recognize a library's caches and web applications."""
    cls = type(value)
    if str(cls.__module__).partition(".")[0] in sys.stdlib_module_names or issubclass(cls, type):
        return False
    return hasattr(cls, "__setitem__") or hasattr(cls, "add_route")


def _names_in_module(module: ModuleType) -> Names:
    with suppress(AttributeError, OSError, SyntaxError, ValueError):
        file = str(module.__file__)
        return names_in_file(file, Path(file).stat().st_mtime_ns)
    names = Names()  # a notebook has no source file
    for owner in iter_owner_and_nested_classes(module, module.__name__):
        for value in list(vars(owner).values()):
            origin = "__name__" if isinstance(value, ModuleType) else "__module__"
            names.imports[str(getattr(value, origin, None))] = None
            for function in iter_decorator_chain(value):
                names.update(names_in_code(function.__code__))
    return names
