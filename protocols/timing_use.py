"""Tells from a subclass's code whether it may rely on timing where its base class does not.

Raft is safe whenever its timers fire. Suppose that a subclass adds a lease, and lets the leader
answer reads alone until a new timer expires. That is correct, but not if a follower's timer fires
early. So the subclass must not inherit Raft's ``early_timers``. When in doubt we say that it uses
timing, which costs a search some power, but convicts no correct class.
"""

from __future__ import annotations

import inspect
from collections.abc import Iterable, Iterator
from functools import cache
from types import CodeType, FunctionType, ModuleType

from splitbrain.protocols.spec import spec_of

_TIMING_METHODS = ("now", "set_timer")  # of `Context`


def has_timers(cls: type) -> bool:
    """Return whether a process handles timers, or has an inner process, which may."""
    spec = spec_of(cls)
    return bool(spec.timers or spec.inner)


@cache
def adds_timing(cls: type, base: type) -> bool:
    """Return whether the code that ``cls`` adds to ``base`` has a timer or reads the clock."""
    spec = spec_of(cls)
    added = [one for one in cls.__mro__ if one not in base.__mro__]
    handlers = [handler.__name__ for handler in spec.timers.values()]
    if any(name in vars(one) for one in added for name in handlers):
        return True
    if any(name in inspect.get_annotations(one) for one in added for name in spec.inner):
        return True
    return any(name in _TIMING_METHODS for name in _names_used_by(added, skipped=base.__mro__))


def _names_used_by(classes: Iterable[type], skipped: Iterable[type]) -> Iterator[str]:
    """Yield the names that the methods of classes use, and those of the code that they refer to."""
    pending: list[object] = [*classes]
    seen = {id(one) for one in skipped}
    while pending:
        member = pending.pop()
        if id(member) in seen:
            continue
        seen.add(id(member))
        if isinstance(member, type):
            pending += vars(member).values()
        elif isinstance(member, property):
            pending.append(member.fget)
        elif isinstance(member, staticmethod | classmethod):
            pending.append(member.__func__)
        elif isinstance(member, FunctionType):
            names = [*_names_in(member.__code__)]
            yield from names
            used = [member.__globals__.get(name) for name in names]
            modules = [one for one in used if isinstance(one, ModuleType)]
            pending += (*used, *(vars(one).get(name) for one in modules for name in names))
            pending.append(vars(member).get("__wrapped__"))


def _names_in(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _names_in(constant)
