"""Copies ``node.app`` into plain data after each step of a repeated run.

A snapshot must not disturb the run, so it calls none of the program's code: types are tested with
``issubclass(type(…))``, and values are read through the methods of the built-in types.

It therefore lacks the values of properties. It also omits locks, sockets and tasks, and shortens
large collections. Floats, and objects in attributes whose names start with ``_``, are kept only if
an invariant reads them.
"""

from __future__ import annotations

import math
import re
import sys
from collections import deque
from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from enum import Enum
from itertools import islice
from types import GetSetDescriptorType, MemberDescriptorType, SimpleNamespace
from typing import Any

from splitbrain.protocols.canonical import to_json_key
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.programs.snapshot_format import (
    MAX_ITEMS,
    Members,
    summary_of,
    with_count_of_omitted,
)
from splitbrain.sim.trace.format_events import format_value

ADDRESS = re.compile(r" at 0x[0-9a-fA-F]{6,}")
_MANGLING = re.compile(r"^_[^\W_]\w*?__(?=.)")
_MAX_DEPTH, _MAX_TEXT, _MAX_ATTRIBUTES = 4, 200, 24
# A budget is the number of values that a copy may have. A container divides its own among its
# items. Each attribute of `app` starts with one of these: the larger if an invariant names it.
_BUDGET, _NAMED_BUDGET = 48, 400
_PRINTABLE = ("datetime", "decimal", "fractions", "ipaddress", "uuid")  # shown with str()


def source_name(attribute: str) -> str:
    """Undo the mangling of a private name: ``_Raft__term`` becomes ``term``."""
    return _MANGLING.sub("", attribute)


class Variables:
    """Base of an ``app`` that gathers its attributes from other objects."""

    __slots__ = ()

    def _variables(self) -> dict[str, Any]:
        raise NotImplementedError


class AppSnapshots:
    """The values that the nodes' ``app`` had. As in traces, the key "$" holds an object's class.

    Attributes:
        names_in: Returns the names that the failed invariants use, given the class of an object.
        recording: Whether hosts call `record`.
        taken: By node, the snapshot after each step that changed it, by event id.
        classes: The names that the invariants use, for each class met so far.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.names_in: Callable[[type], Collection[str]] = lambda cls: ()
        self.recording = False
        self.taken: dict[str, dict[int, Any]] = {}
        self.classes: dict[type, Collection[str]] = {}
        self._latest: dict[int, Any] = {}  # by incarnation
        self._enclosing: dict[int, int] = {}  # by depth, the ids of the values being copied
        self._descriptors: dict[type, list[tuple[str, Any]] | None] = {}

    def record(self, node: str, incarnation: int, event: int, app: object) -> None:
        """Store a snapshot, if it differs from the incarnation's previous one."""
        if (new := self.snapshot(app)) != self._latest.get(incarnation):
            self._latest[incarnation] = self.taken.setdefault(node, {})[event] = new

    def snapshot(self, app: object) -> Any:
        """Return a bounded copy of ``app``."""
        copy = self._copy(app, _NAMED_BUDGET, 0)
        # If it has gathered no variables yet, the copy has only the class's name.
        return None if issubclass(type(app), Variables) and len(copy) == 1 else copy

    def _copy(self, value: Any, budget: int, depth: int) -> Any:
        cls = type(value)
        if value is None or cls is bool:
            return value
        if issubclass(cls, Enum):
            return str(object.__getattribute__(value, "_name_")).lower()
        if issubclass(cls, int):
            bits = int.bit_length(value)
            return int.__int__(value) if bits <= 256 else f"{bits}-bit integer"
        if issubclass(cls, float):
            return float.__round__(value, 6) if math.isfinite(value) else float.__repr__(value)
        if issubclass(cls, str):
            text = ADDRESS.sub("", str.__getitem__(value, slice(_MAX_TEXT)))
            return text.encode(errors="backslashreplace").decode() + _length(str.__len__(value))
        for base in (bytes, bytearray):
            if issubclass(cls, base):
                start = bytes(base.__getitem__(value, slice(_MAX_TEXT)))
                return repr(start) + _length(base.__len__(value))
        if cls.__module__ in _PRINTABLE and _is_builtin(type(getattr(value, "tzinfo", None))):
            return str(value)
        if depth > _MAX_DEPTH or any(self._enclosing[n] == id(value) for n in range(depth)):
            return {"$": cls.__name__}
        self._enclosing[depth] = id(value)
        for kind in (dict, list, tuple, deque, set, frozenset):
            if issubclass(cls, kind):
                return self._copy_collection(value, kind, budget, depth + 1)
        return self._copy_object(value, budget, depth + 1)

    def _copy_collection(self, value: Any, kind: Any, budget: int, depth: int) -> Any:
        size = kind.__len__(value)
        if kind in (list, tuple, deque) and min(size, MAX_ITEMS) <= budget:
            skipped = max(0, size - MAX_ITEMS)
            last = (
                [*islice(deque.__reversed__(value), MAX_ITEMS)][::-1]
                if kind is deque
                else kind.__getitem__(value, slice(skipped, None))
            )
            items = [self._copy(item, budget // len(last), depth) for item in last]
            return with_count_of_omitted(skipped, items)
        # Copy all items or none. Which come first in a set, or in a dict that was filled from one,
        # depends on the hash seed.
        if size > budget:
            return summary_of(size)
        if kind is not dict:
            members = [self._copy(item, budget // size, depth) for item in kind.__iter__(value)]
            members.sort(key=lambda one: (one if type(one) is int else 0, str(one)))
            return Members(members)
        share = budget // max(size, 1)
        pairs = [
            (self._key(key, share, depth), self._copy(item, share, depth))
            for key, item in dict.items(value)
        ]
        return dict(sorted(pairs, key=str))

    def _key(self, key: Any, budget: int, depth: int) -> str:
        copy = self._copy(key, max(budget, MAX_ITEMS), depth)
        text = to_json_key(tuple(copy) if isinstance(copy, list) else format_value(copy))
        return repr(text) if text == "$" else text

    def _copy_object(self, value: Any, budget: int, depth: int) -> Any:
        """Copy the attributes that invariants name. Copy the others too if the object is small."""
        cls = type(value)
        if cls not in self._descriptors:
            self._descriptors[cls] = found = _find_descriptors(cls)
            has_data = found is not None or issubclass(cls, Variables)
            self.classes[cls] = self.names_in(cls) if has_data else ()
        names, is_app = self.classes[cls], depth == 1
        if issubclass(cls, Variables):
            attributes = value._variables()
        else:
            attributes = dict(_attributes(value, self._descriptors[cls] or []))
        # A float that no invariant reads is usually a time, and changes in every step.
        relevant = [n for n, part in attributes.items() if n in names or type(part) is not float]
        small = len(relevant) <= min(budget, _MAX_ATTRIBUTES if is_app else MAX_ITEMS)
        kept = [name for name in attributes if name in names]
        if small or (is_app and not kept):
            kept = relevant
        copy = {}
        for name in kept[: min(budget, _MAX_ATTRIBUTES)]:
            share = (_NAMED_BUDGET if name in names else _BUDGET) if is_app else budget // len(kept)
            part = self._copy(attributes[name], share, depth)
            is_object = type(part) is dict and "$" in part
            is_internal = is_object and name.startswith("_") and name not in names
            is_empty_object = is_object and len(part) == 1
            if (is_app and name in names) or not (is_internal or is_empty_object):
                copy[source_name(name)] = part
        if len(copy) == 1 and small and not is_app and kept[0].startswith("_"):
            return copy.popitem()[1]  # a wrapper, such as a counter with its lock
        return {"$": cls.__name__, **copy}


def _length(size: int) -> str:
    """Describe a text that was cut, so that a change of its length counts as a change."""
    return f"… (length {size})" if size > _MAX_TEXT else ""


def _is_builtin(cls: type) -> bool:
    return str(cls.__module__).partition(".")[0] in sys.stdlib_module_names


def _find_descriptors(cls: type) -> list[tuple[str, Any]] | None:
    """Return the accessors of a class's slots and ``__dict__``, or None if it holds no data."""
    is_ours = str(cls.__module__).startswith(("splitbrain.sim.", "splitbrain.protocols.values"))
    if is_ours or issubclass(cls, type) or (_is_builtin(cls) and cls is not SimpleNamespace):
        return None
    return [
        (name, one)
        for base in reversed(cls.__mro__)
        for name, one in vars(base).items()
        if (type(one) is MemberDescriptorType and not name.endswith("__"))
        or (name == "__dict__" and type(one) in (GetSetDescriptorType, MemberDescriptorType))
    ]


def _attributes(value: object, descriptors: list[tuple[str, Any]]) -> Iterator[tuple[str, Any]]:
    for name, descriptor in descriptors:
        with suppress(AttributeError):  # an empty slot
            part = descriptor.__get__(value)
            if name != "__dict__":
                yield name, part
            elif type(part) is dict:
                yield from (one for one in islice(part.items(), 500) if type(one[0]) is str)
