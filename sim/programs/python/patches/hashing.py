"""Makes sets of objects iterate in the same order in every run.

Python's default hash is an object's address, which varies. Instead, we *number* the instances that
a host creates, in order of creation, and use the number as the hash.
"""

from __future__ import annotations

import asyncio
import weakref
from collections.abc import Callable, Iterator
from functools import wraps
from itertools import count
from operator import attrgetter
from types import FunctionType
from typing import Any

from splitbrain.sim.programs.host.host import running
from splitbrain.sim.programs.host.patching import Patcher

ASYNCIO_CLASSES = (
    *(asyncio.StreamReader, asyncio.StreamWriter, asyncio.BaseTransport),
    *(asyncio.Event, asyncio.Queue, asyncio.Lock),
)
_address_of: Callable[[object], int] = object.__hash__  # like id(), but calls no audit hooks
# By address, each object's number and a weak reference that removes the entry when the object dies.
# The number is not an attribute of the object, because the program would see that in vars().
_numbers: dict[int, tuple[int, object]] = {}


def _reproducible_hash(instance: object) -> int:
    if entry := _numbers.get(_address_of(instance)):
        return entry[0]
    return int(_original_hash_method(type(instance))(instance))


def _original_hash_method(cls: type) -> Any:
    for base in cls.__mro__:  # it ends with object, whose method is never replaced
        if (method := base.__dict__.get("__hash__", _reproducible_hash)) is not _reproducible_hash:
            break
    return method


def is_hashed_by_identity(cls: type) -> bool:
    """Return whether a class has the default hash, apart from the numbering."""
    return _original_hash_method(cls) is object.__hash__


def _assign_number(instance: object, draw: Callable[[], int]) -> None:
    key, cls = _address_of(instance), type(instance)
    if key not in _numbers and cls.__weakrefoffset__ and is_hashed_by_identity(cls):
        forget = _numbers.pop
        _numbers[key] = draw(), weakref.ref(instance, lambda _: forget(key))


def number_copy(instance: object, number: int) -> None:
    """Number a host's copy of an object, for which no ``__init__`` runs."""
    if type(instance).__hash__ is _reproducible_hash:
        _assign_number(instance, lambda: number)


def install_instance_numbering(
    cls: Any, patcher: Patcher, numbers_of: Callable[[Any], Any] = attrgetter("loop.numbers")
) -> None:
    """Number the instances that hosts create, if the class has an __init__ and the default hash.

    ``numbers_of(host)`` returns the counter from which to take the numbers.
    """
    init = vars(cls).get("__init__")
    if cls.__hash__ is not object.__hash__ or not isinstance(init, FunctionType):
        return
    # In a typing.Protocol, our __hash__ would become a member that isinstance() requires.
    if vars(cls).get("_is_protocol"):
        return

    @wraps(init)
    def init_with_creation_number(self: object, /, *args: Any, **kwargs: Any) -> None:
        if (host := running.host) is not None:
            _assign_number(self, numbers_of(host).__next__)
        init(self, *args, **kwargs)

    patcher.override_attribute(cls, "__init__", init_with_creation_number)
    patcher.override_attribute(cls, "__hash__", _reproducible_hash)


def install_library_numbering(cls: Any, patcher: Patcher) -> None:
    """Number a library's instances from a separate counter, so that other numbers do not shift."""
    install_instance_numbering(cls, patcher, lambda h: h.get_or_create_component(_new_counter))


def _new_counter(host: object) -> Iterator[int]:
    return count()
