"""Hashes objects by creation order instead of by address, so that their sets iterate alike."""

from __future__ import annotations

import asyncio
import weakref
from functools import wraps
from types import FunctionType
from typing import Any

from splitbrain.sim.programs.aio.patching import Patcher
from splitbrain.sim.programs.aio.running import running

ASYNCIO_CLASSES = (
    *(asyncio.StreamReader, asyncio.StreamWriter, asyncio.BaseTransport),
    *(asyncio.Event, asyncio.Queue, asyncio.Lock),
)
_numbers: dict[int, tuple[int, object]] = {}  # by id, since an attribute would show in vars()


def _reproducible_hash(instance: object) -> int:
    if entry := _numbers.get(id(instance)):
        return entry[0]
    return int(_original_hash_method(type(instance))(instance))


def _original_hash_method(cls: type) -> Any:
    methods = (vars(base).get("__hash__", _reproducible_hash) for base in cls.__mro__)
    return next(method for method in methods if method is not _reproducible_hash)


def install_instance_numbering(cls: Any, patcher: Patcher) -> None:
    """Number the instances that hosts create, if the class has an __init__ and the default hash."""
    init = vars(cls).get("__init__")
    if cls.__hash__ is not object.__hash__ or not isinstance(init, FunctionType):
        return

    @wraps(init)
    def init_with_creation_number(self: object, /, *args: Any, **kwargs: Any) -> None:
        host, key, kind = running.host, id(self), type(self)
        new = host is not None and key not in _numbers and kind.__weakrefoffset__
        if new and _original_hash_method(kind) is object.__hash__:
            forget = _numbers.pop
            _numbers[key] = next(host.loop.numbers), weakref.ref(self, lambda _: forget(key))
        init(self, *args, **kwargs)

    patcher.override_attribute(cls, "__init__", init_with_creation_number)
    patcher.override_attribute(cls, "__hash__", _reproducible_hash)
