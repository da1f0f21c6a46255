"""Looks inside the objects that outlive a step, to see whether they change and to copy them.

Only containers, the user's own objects and a few of the standard library's have parts. Anything
else, such as a logger, is opaque: its parts would lead to whatever the process has loaded.
"""

from __future__ import annotations

import gc
import io
import logging
import sys
import threading
from array import array
from collections.abc import (
    Iterable,
    Iterator,
    MutableMapping,
    MutableSequence,
    MutableSet,
)
from contextlib import suppress
from contextvars import ContextVar
from copy import deepcopy
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import cache, lru_cache, partial
from itertools import chain, count, islice
from queue import Queue, SimpleQueue
from random import Random
from types import (
    BuiltinMethodType,
    FunctionType,
    MemberDescriptorType,
    MethodType,
    MethodWrapperType,
    ModuleType,
    SimpleNamespace,
)
from typing import Any

from splitbrain._runtime.introspection.code_references import CONTAINERS
from splitbrain._stored_names import is_ours
from splitbrain.protocols.canonical import describe_mutability
from splitbrain.protocols.deferred_names import global_values
from splitbrain.protocols.values import FrozenDict

MAX_VALUES = 2000
"""The number of values inside one global that are compared, which bounds the cost per run."""
CODE = (FunctionType, type, ModuleType)
"""What is the same on every node, and is never copied."""
_Cache: type[Any] = type(cache(len))
_BUILT_IN_METHODS = (BuiltinMethodType, MethodWrapperType)
_WITH_ATTRIBUTES = (MutableMapping, MutableSequence, MutableSet, Queue, threading.Event)
# No data passes from one step to another through these, so all copies may share them.
_FIXTURES = (
    type(threading.Lock()),
    type(threading.RLock()),
    threading.Condition,
    threading.Semaphore,
    logging.Handler,
)


class GlobalValues:
    """Reads and copies objects. The packages of ``owners`` are the user's, even if installed."""

    def __init__(self, owners: Iterable[object]) -> None:
        self._packages = {str(getattr(one, "__module__", "")).partition(".")[0] for one in owners}

    def is_user_module(self, name: object) -> bool:
        """Return whether a module is neither splitbrain's nor a library's."""
        if not isinstance(name, str) or is_ours(name):
            return False
        package = name.partition(".")[0]
        file = getattr(sys.modules.get(name), "__file__", None) or ""
        is_installed = "-packages" in file  # site-packages or dist-packages
        is_library = package in sys.stdlib_module_names or is_installed
        return package in self._packages or not is_library

    def is_user_cache(self, value: Any) -> bool:
        """Return whether a value is a `functools.cache` or `lru_cache` that no library has made."""
        if type(value) is not _Cache:
            return False
        function = value.__wrapped__
        return not isinstance(function, FunctionType) or self.is_user_module(function.__module__)

    def parts(self, value: Any) -> Iterable[object] | None:
        """Return the values inside an object, or None if it is opaque."""
        if isinstance(value, dict | FrozenDict):
            return chain((len(value),), chain.from_iterable(value.items()))
        if isinstance(value, (*CONTAINERS, tuple)):
            return chain((len(value),), value)
        if callable(value) and (held := _held_by_callable(value)) is not None:
            return held
        if isinstance(value, property | classmethod):
            return (value.fget if isinstance(value, property) else value.__func__,)
        owner = value.__name__ if isinstance(value, ModuleType) else type(value).__module__
        if isinstance(value, type | Enum):
            return None
        if not (isinstance(value, SimpleNamespace) or self.is_user_module(owner)):
            return _library_state(value)
        if is_dataclass(value):
            return [getattr(value, field.name, None) for field in fields(value)]
        return _attribute_values(value)

    def walk(self, root: object) -> list[object]:
        """Return an object, and the first `MAX_VALUES` that it holds at any depth."""
        values = [root]
        for value in values:  # breadth-first: the list grows
            if not isinstance(value, int | float | str | bytes):
                values += islice(self.parts(value) or (), MAX_VALUES - len(values))
        return values

    def snapshot(self, root: object) -> list[object]:
        """Return a list that equals a later snapshot unless the object has changed."""
        # The id is compared first, so no user-defined __eq__ runs.
        return [
            value if isinstance(value, int | float | str | bytes) else (id(value), value)
            for value in self.walk(root)
        ]

    def copy(self, values: list[object]) -> list[object]:
        """Copy values as another process would have them: with empty caches.

        An object that cannot be copied raises TypeError, or whatever its own methods raise.
        """
        memo: dict[int, Any] = {}
        parts: list[Any] = [part for value in values for part in self.walk(value)]
        for part in parts:
            if isinstance(part, _FIXTURES) or _is_file(part):
                memo[id(part)] = part
            elif self.is_user_cache(part):
                memo[id(part)] = lru_cache(**part.cache_parameters())(part.__wrapped__)
        return [self._copy_value(value, memo) for value in values]

    def _copy_value(self, value: Any, memo: dict[int, Any]) -> object:
        # deepcopy would refuse these wrappers, or leave them bound to the original.
        if self._is_method_of_data(value):
            return getattr(self._copy_value(value.__self__, memo), value.__name__)
        if isinstance(value, staticmethod | classmethod):
            return type(value)(deepcopy(value.__func__, memo))
        if isinstance(value, property) and value.fget:
            return value.getter(deepcopy(value.fget, memo))
        if any(map(self._is_method_of_data, self.walk(value))):
            raise TypeError("a built-in method inside another object stays bound to the original")
        return deepcopy(value, memo)

    def _is_method_of_data(self, value: Any) -> bool:
        """Return whether a value is a built-in method of mutable data, as ``seen.add`` is."""
        if not (isinstance(value, _BUILT_IN_METHODS) and _held_by_callable(value)):
            return False
        return self.parts(value.__self__) is not None


def has_mutable_result(cached: Any) -> bool:
    """Return whether a cache holds a result that its callers could change.

    It has no interface to its results, but must show them to the garbage collector: an unbounded
    cache as the values of a dict, and a bounded one singly.
    """
    referents = gc.get_referents(cached)
    results: Iterable[object]
    if cached.cache_parameters()["maxsize"] is None:
        results = next(one for one in referents if type(one) is dict).values()
    else:  # its own class, and then a key, a result and the class of their link for each entry
        results = referents[2 : 1 + 3 * cached.cache_info().currsize : 3]
    return any(map(describe_mutability, islice(results, MAX_VALUES)))


def _held_by_callable(value: Any) -> tuple[object, ...] | None:
    """Return what a method is bound to, or what a wrapper passes to its function."""
    if isinstance(value, (MethodType, *_BUILT_IN_METHODS)):
        owner = value.__self__
        # The functions of `random` are methods of one generator, but that is a finding of its own.
        return None if owner is None or isinstance(owner, (*CODE, Random)) else (owner,)
    if isinstance(value, partial):
        return (value.func, *value.args, *value.keywords.values())
    return (value.__func__,) if isinstance(value, staticmethod) else None


def _library_state(value: Any) -> Iterable[object] | None:
    """Return the state of an object whose purpose is to hold data, and None for any other."""
    if type(value) is Random:
        return (repr(value.getstate()),)
    if isinstance(value, count):
        return (repr(value),)
    if isinstance(value, io.StringIO | io.BytesIO):
        return () if value.closed else (value.getvalue(), value.tell())
    if isinstance(value, Iterator | SimpleQueue) and not isinstance(value, io.IOBase):
        return (object(),)  # its position is hidden, and any use moves it: so it always differs
    if isinstance(value, ContextVar):
        return (value.get(None),)
    if type(value) in (array, _numpy_array()):
        return (value.tobytes(),)
    is_standard = type(value).__module__.partition(".")[0] in sys.stdlib_module_names
    if is_standard and isinstance(value, (*_WITH_ATTRIBUTES, threading.local)):
        return _attribute_values(value)
    return None


def _numpy_array() -> type | None:
    return getattr(sys.modules.get("numpy"), "ndarray", None)


def _is_file(value: object) -> bool:
    return isinstance(value, io.IOBase) and not isinstance(value, io.StringIO | io.BytesIO)


def _attribute_values(owner: Any) -> list[object]:
    is_module = isinstance(owner, ModuleType)
    named = global_values(owner) if is_module else dict(getattr(owner, "__dict__", {}))
    for cls in type(owner).__mro__:
        if "__slots__" in vars(cls):
            for name, slot in vars(cls).items():
                if isinstance(slot, MemberDescriptorType):
                    with suppress(AttributeError):  # not assigned yet
                        named[name] = slot.__get__(owner)
    return [
        value
        for name, value in named.items()
        if not (name.startswith("__") or isinstance(value, CODE))
    ]
