"""Finds the places inside a library's objects that hold certain values, such as real locks.

The caller can then put other values there, such as simulated locks.
"""

from __future__ import annotations

import gc
import logging
import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import partial
from types import CellType, CodeType, FrameType, FunctionType, GeneratorType, ModuleType
from typing import Any

from splitbrain.sim.programs.host.members import instance_dict, slots_of_python_class

# The search does not enter these. The first five refer to the rest of the interpreter, and loggers
# and real threads must keep their real locks.
_OPAQUE = (type, ModuleType, CodeType, FrameType, GeneratorType, logging.Filterer, threading.Thread)


class Place:
    """An item of a dict or a list, or a slot. Like a closure's cell, it has ``cell_contents``."""

    def __init__(self, read: Callable[[], Any], write: Callable[[Any], None]) -> None:
        self._read, self._write = read, write

    cell_contents = property(lambda self: self._read(), lambda self, value: self._write(value))


def find_places(
    roots: Iterable[object],
    is_wanted: Callable[[object], bool],
    skipped_modules: tuple[str, ...],
    seen: dict[int, object],
) -> Iterator[tuple[tuple[int, object], Place]]:
    """Yield the places that hold a wanted value, each with a key that identifies it.

    Args:
        roots: The objects from which to follow references, without running any of their code.
        is_wanted: The test for a value.
        skipped_modules: Prefixes of the modules whose objects are not searched.
        seen: The objects that have been searched, by their ids. It is updated.
    """
    # An object that the garbage collector does not track holds only constants.
    pending: list[Any] = list(filter(gc.is_tracked, roots))
    while pending:
        cls = type(holder := pending.pop())
        if cls is FunctionType:
            if holder.__closure__ and id(holder) not in seen:
                seen[id(holder)] = holder
                pending += holder.__closure__
        elif id(holder) not in seen and _is_searched(cls, skipped_modules):
            seen[id(holder)] = holder
            parts = list(filter(gc.is_tracked, gc.get_referents(holder)))
            pending += parts
            if any(map(is_wanted, parts)):
                for key, place in _places_in(holder):
                    with suppress(AttributeError):  # an empty slot
                        if is_wanted(place.cell_contents):
                            yield key, place


def _is_searched(cls: type, skipped_modules: tuple[str, ...]) -> bool:
    return not issubclass(cls, _OPAQUE) and not str(cls.__module__).startswith(skipped_modules)


def _places_in(holder: Any) -> Iterator[tuple[tuple[int, object], Place]]:
    """Yield an object's slots, its items if it is a dict or a list, and its attributes."""
    cls: Any = type(holder)
    slots = [CellType.cell_contents] if cls is CellType else slots_of_python_class(cls) or ()
    for slot in slots:
        yield (
            (id(holder), slot),
            Place(partial(slot.__get__, holder), partial(slot.__set__, holder)),
        )
    items: Any
    for items in (holder, instance_dict(holder) if cls.__dictoffset__ else None):
        if issubclass(type(items), dict | list):
            base: Any = dict if issubclass(type(items), dict) else list  # not a subclass's methods
            for key in list(dict.keys(items)) if base is dict else range(list.__len__(items)):
                read, write = base.__getitem__, base.__setitem__
                yield (id(items), key), Place(partial(read, items, key), partial(write, items, key))
