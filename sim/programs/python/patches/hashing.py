"""Makes sets of objects iterate in the same order in every run.

Python's default hash is an object's address, which varies. Instead, we *number* the instances that
a host creates, in order of creation, and use the number as the hash. Coroutines, generators and
futures are created in C, so they get their number when they are first hashed.
"""

from __future__ import annotations

import asyncio
import ctypes
import weakref
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import wraps
from itertools import count
from operator import attrgetter
from types import CoroutineType, FunctionType, GeneratorType
from typing import Any

from splitbrain.sim.programs.host.host import running
from splitbrain.sim.programs.host.patching import Patcher
from splitbrain.sim.programs.python.patches.stdlib import set_builtin_attribute

ASYNCIO_CLASSES = (
    *(asyncio.StreamReader, asyncio.StreamWriter, asyncio.BaseTransport),
    *(asyncio.Event, asyncio.Queue, asyncio.Lock),
)
# The offset of tp_hash in CPython's PyTypeObject, and its number for PyType_GetSlot.
_HASH_SLOT_OFFSET, _PY_TP_HASH = object.__basicsize__ + 13 * ctypes.sizeof(ctypes.c_void_p), 59
_get_slot = ctypes.PYFUNCTYPE(ctypes.c_void_p, ctypes.py_object, ctypes.c_int)(
    ("PyType_GetSlot", ctypes.pythonapi)
)
_address_of: Callable[[object], int] = object.__hash__  # like id(), but calls no audit hooks
# By address, each object's number and a weak reference that removes the entry when the object dies.
# The number is not an attribute of the object, because the program would see that in vars().
_numbers: dict[int, tuple[int, object]] = {}


def _reproducible_hash(instance: object) -> int:
    if entry := _numbers.get(_address_of(instance)):
        return entry[0]
    return int(_original_hash_method(type(instance))(instance))


def hash_by_first_use(instance: object) -> int:
    """Number an object now, unless it has a number. Outside a host, that is its usual hash."""
    key, host = _address_of(instance), running.host
    if key not in _numbers:  # from a counter of its own, so that other numbers do not shift
        number = next(host.get_or_create_component(_new_first_use_counter)) if host else key
        _remember(instance, number)
    return _numbers[key][0]


def _original_hash_method(cls: type) -> Any:
    for base in cls.__mro__:  # it ends with object, whose method is never replaced
        method = base.__dict__.get("__hash__", _reproducible_hash)
        if method is not _reproducible_hash and method is not hash_by_first_use:
            break
    return method


def is_hashed_by_identity(cls: type) -> bool:
    """Return whether a class has the default hash, apart from the numbering."""
    if vars(cls).get("__hash__") is _reproducible_hash:  # installed only over the default
        return True
    return _original_hash_method(cls) is object.__hash__


def _assign_number(instance: object, draw: Callable[[], int]) -> None:
    key, cls = _address_of(instance), type(instance)
    if key not in _numbers and cls.__weakrefoffset__ and is_hashed_by_identity(cls):
        _remember(instance, draw())


def _remember(instance: object, number: int) -> None:
    key, forget = _address_of(instance), _numbers.pop
    _numbers[key] = number, weakref.ref(instance, lambda _: forget(key))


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


def _new_first_use_counter(host: object) -> Iterator[int]:
    return count()


@contextmanager
def number_builtin_objects() -> Iterator[None]:
    """Number coroutines, generators and futures, which ``asyncio.as_completed`` puts in a set.

    Their types are immutable, so this writes what an assignment to ``__hash__`` would: the entry in
    the type's dict, and the slot that looks it up, in the type and in its subclasses.
    """
    by_address, by_method = _hash_slot(object).value, _hash_slot(_WithHashMethod).value
    with ExitStack() as undo:
        # Never write to the memory of an interpreter with another layout.
        if by_method == _get_slot(_WithHashMethod, _PY_TP_HASH):
            classes: list[type] = [CoroutineType, GeneratorType, asyncio.Future]
            for cls in classes:
                undo.callback(set_builtin_attribute, cls, "__hash__", None)
                set_builtin_attribute(cls, "__hash__", hash_by_first_use)
            for cls in classes:  # the list grows
                classes += type.__subclasses__(cls)
                if (slot := _hash_slot(cls)).value == by_address:
                    undo.callback(setattr, slot, "value", by_address)
                    slot.value = by_method
        yield


class _WithHashMethod:
    __hash__ = hash_by_first_use


def _hash_slot(cls: type) -> ctypes.c_void_p:
    slot = ctypes.c_void_p.from_address(id(cls) + _HASH_SLOT_OFFSET)
    vars(slot)["owner"] = cls  # keeps the memory valid
    return slot
