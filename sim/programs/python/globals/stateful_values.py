"""Decides which values have state, so that hosts must not share them."""

from __future__ import annotations

import asyncio
import collections
import gc
import io
import logging
import os
import socket
import sys
import weakref
from collections.abc import Callable
from contextlib import suppress
from contextvars import Context, ContextVar
from enum import Enum, EnumType
from functools import cache, cached_property, partial
from types import (
    BuiltinMethodType,
    EllipsisType,
    FunctionType,
    MappingProxyType,
    MethodType,
    MethodWrapperType,
    ModuleType,
    NotImplementedType,
    SimpleNamespace,
)
from typing import Any

from splitbrain.sim.programs.host.members import (
    CACHED_FUNCTION,
    instance_dict,
    slots_of_python_class,
)
from splitbrain.sim.programs.host.threads.local import SharedLocal
from splitbrain.sim.programs.python.patches.hashing import is_hashed_by_identity

# Some built-in methods have a subclass of `BuiltinMethodType`, as `FileIO.write` does in 3.14.
BOUND_METHODS = (MethodType, BuiltinMethodType, MethodWrapperType)
_MUTABLE = (
    *(dict, list, set, bytearray, collections.deque, collections.UserDict, collections.UserList),
    *(weakref.WeakSet, weakref.WeakKeyDictionary, weakref.WeakValueDictionary, SimpleNamespace),
    *(asyncio.Event, asyncio.Lock, asyncio.Queue, asyncio.Semaphore, asyncio.Condition),
    *(asyncio.AbstractEventLoop, SharedLocal, memoryview, MappingProxyType, logging.LoggerAdapter),
)
_SCALARS = (str, int, bytes, float)
_CONSTANT = (type, Enum, ModuleType, *_SCALARS, BaseException)
_STATELESS = (EllipsisType, NotImplementedType, *weakref.ProxyTypes)
# Hosts share the objects of these packages and classes, for the reason above each group.
_SHARED_PACKAGES = (
    # Types and schemas, which libraries compare by identity.
    "typing typing_extensions types abc dataclasses inspect importlib __future__ _frozen_importlib",
    "_frozen_importlib_external annotationlib pydantic pydantic_core annotated_types attr msgspec",
    "sqlalchemy.sql google._upb google.protobuf.descriptor _cffi_backend",
    # Configuration.
    "_struct operator re ssl zoneinfo cryptography _json",
    "grpc.ChannelCredentials grpc.ServerCredentials grpc.CallCredentials",
    # The host simulates or refuses their use.
    "logging loguru structlog _contextvars _threading_local socket splitbrain",
    # A test reads them after the run.
    "unittest mock _pytest pytest hypothesis",
)
_SHARED = tuple(f"{name}." for names in _SHARED_PACKAGES for name in names.split())
_DATABASES = ("sqlite3.Connection", "sqlite3.Cursor", "shelve.DbfilenameShelf")
_FILE_WRAPPERS = (
    *("_csv.writer", "csv.DictWriter", "codecs.StreamReaderWriter", "gzip.GzipFile"),
    *("bz2.BZ2File", "lzma.LZMAFile", "zipfile.ZipFile", "tempfile._TemporaryFileWrapper"),
)
_FILES = (io.TextIOWrapper, io.BufferedWriter, io.BufferedRandom, io.FileIO)


def is_real_writable_file(value: Any) -> bool:
    """Return whether this is, or wraps, a file that was opened for writing outside the run."""
    cls = type(value)
    if issubclass(cls, BuiltinMethodType):
        # Count the bound method of a real socket too. The patches that refuse real sockets are on
        # the class, so a method that was bound before the run would bypass them.
        return type(value.__self__) is socket.socket or is_real_writable_file(value.__self__)
    if (name := f"{cls.__module__}.{cls.__name__}") in _DATABASES:
        return True
    if name in _FILE_WRAPPERS:
        parts = vars(value).values() if cls.__dictoffset__ else gc.get_referents(value)
        return any(map(is_real_writable_file, parts))
    if cls not in _FILES:
        return False
    with suppress(OSError, ValueError):  # in memory, or closed
        return bool(value.writable() and value.fileno() > 2 and value.name != os.devnull)
    return False


def _is_open_for_reading_only(file: Any) -> bool:
    with suppress(OSError, ValueError):
        return not file.writable() and file.fileno() > 2
    return False


def _default_of(variable: ContextVar[Any]) -> object:
    with suppress(LookupError):
        return Context().run(variable.get)
    return None


def _is_enum_bookkeeping(name: str) -> bool:
    """Recognize the names that ``enum`` reserves, where it caches combinations of flags."""
    return name.startswith("_") and name.endswith("_") and name != "_value_"


def _is_cached_property(cls: type, name: str) -> bool:
    return any(type(vars(base).get(name)) is cached_property for base in cls.__mro__)


def is_standard_module(module: object) -> bool:
    """Return whether the module with this name belongs to the standard library."""
    return str(module).partition(".")[0] in sys.stdlib_module_names


class StatefulValues:
    """Assumes that an object has state, unless it is a constant or belongs to a shared module.

    Args:
        is_isolated: Whether each host has its own state of the module with a given name.
        share: The entries of the parameter ``share``, each with a trailing dot.
    """

    def __init__(self, is_isolated: Callable[[object], bool], share: tuple[str, ...]) -> None:
        self._is_isolated = cache(is_isolated)
        self._shared_packages = (*_SHARED, *share)
        self._package_globals: dict[str, dict[int, object]] = {}  # by package, and then by id
        self._listed: dict[int, object] = {}  # the objects that were passed to `share`, by id

    def share(self, value: object) -> None:
        """Share a library's object that the user has listed, under whichever name it is found."""
        self._listed[id(value)] = value

    def is_library(self, module: object) -> bool:
        """Return whether this is a third-party module whose objects hosts may get copies of."""
        is_shared = is_standard_module(module) or f"{module}.".startswith(self._shared_packages)
        return not is_shared and not self._is_isolated(module)

    def needs_copy(self, value: Any) -> bool:
        """Return whether hosts must not share this value."""
        cls: Any = type(value)
        if cls is ContextVar:
            return self.needs_copy(_default_of(value))
        if issubclass(cls, _SCALARS) and not issubclass(cls, Enum):
            return bool(self.held_state(value))  # an instance of a subclass may have attributes
        if value is None or cls is object or issubclass(cls, _CONSTANT):
            # These are constants, except for an instance of the program's own exception class.
            return issubclass(cls, BaseException) and self._is_isolated(cls.__module__)
        if is_real_writable_file(value):
            return True
        if issubclass(cls, (*_FILES, io.BufferedReader)):
            return _is_open_for_reading_only(value)  # each host needs its own position
        if cls is CACHED_FUNCTION:
            return self._is_isolated(value.__module__)
        if cls is FunctionType:  # a library's closure holds state just as its objects do
            is_closure = value.__closure__ and self.is_library(value.__module__)
            return bool(is_closure) and not self._is_global_of(value.__module__, value)
        if issubclass(cls, BOUND_METHODS):
            # While a built-in such as time.time is redirected, its __self__ is our replacement
            # function, which is not state of the program.
            return type(value.__self__) is not FunctionType and self.needs_copy(value.__self__)
        if issubclass(cls, tuple | frozenset | partial):
            return any(map(self.needs_copy, gc.get_referents(value)))
        if cls is weakref.ref:
            return self.needs_copy(value())
        if getattr(getattr(cls, "__dataclass_params__", None), "frozen", False):
            return any(self.needs_copy(getattr(value, one, 0)) for one in cls.__dataclass_fields__)
        if issubclass(cls, _MUTABLE) or self._is_isolated(cls.__module__):
            return True
        return self._is_stateful_class(cls) and not self._belongs_to_shared_module(value)

    def held_state(self, value: Any) -> list[object] | None:
        """Return the contents of an object whose identity matters, and None for other objects.

        Enum members are compared by identity, and a log filter may read a context variable that
        it captured at import. A copy cannot replace such an object, so hosts share it, and its
        contents must not change.
        """
        cls: Any = type(value)
        if cls is ContextVar:
            return [_default_of(value)]
        if issubclass(cls, EnumType) and self._is_isolated(value.__module__):
            attributes = vars(value).items()
            own = [item for name, item in attributes if not _is_enum_bookkeeping(name)]
            return [*value.__members__.values(), *own]
        is_constant = issubclass(cls, (Enum, *_SCALARS))
        if not (is_constant and cls.__dictoffset__ and self._is_isolated(cls.__module__)):
            return None
        # Filling a cached property is not a change, unless the cached value has state itself.
        return [
            item
            for name, item in instance_dict(value).items()
            if not _is_enum_bookkeeping(name)
            and (not _is_cached_property(cls, name) or self.needs_copy(item))
        ]

    def _is_stateful_class(self, cls: Any) -> bool:
        is_shared = f"{cls.__module__}.{cls.__name__}.".startswith(self._shared_packages)
        if is_shared or cls in _STATELESS or hasattr(cls, "__get__"):
            return False
        # A class that hashes by value, such as a path or a date, should be immutable. Trust that
        # only in the standard library and in C, because other mutable classes often do so too.
        is_value = cls.__hash__ is not None and not is_hashed_by_identity(cls)
        is_trusted = is_standard_module(cls.__module__) or slots_of_python_class(cls) is None
        return not (is_value and is_trusted)

    def _belongs_to_shared_module(self, value: object) -> bool:
        """Recognize a library's own singletons, such as a sentinel or a default registry."""
        cls = type(value)
        if id(value) in self._listed or any(one is value for one in vars(cls).values()):
            return True
        # These hold the program's data, even if one of the library's globals refers to them too.
        is_cache_or_web_app = hasattr(cls, "__setitem__") or hasattr(cls, "add_route")
        if is_cache_or_web_app and cls.__dictoffset__ and not is_standard_module(cls.__module__):
            return False
        return self._is_global_of(cls.__module__, value)

    def _is_global_of(self, module: object, value: object) -> bool:
        """Return whether a global variable anywhere in the module's package holds this value."""
        package = str(module).partition(".")[0]
        if package not in self._package_globals:
            self._package_globals[package] = {
                id(one): one
                for name, loaded in list(sys.modules.items())
                if name.partition(".")[0] == package and type(loaded) is ModuleType
                for one in vars(loaded).values()
            }
        return id(value) in self._package_globals[package]
