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
from types import CodeType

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
    added = [vars(one) for one in cls.__mro__ if one not in base.__mro__]
    timed = {*(handler.__name__ for handler in spec.timers.values()), *spec.inner}
    if any(not timed.isdisjoint(members) for members in added):
        return True
    inherited = getattr(base, "__splitbrain__", None)  # a plain mixin has no fields
    if len(spec.inner) > len(inherited.inner if inherited else ()):
        return True
    members = (member for members in added for member in members.values())
    return any(name in _TIMING_METHODS for name in _names_used_by(members))


def _names_used_by(members: Iterable[object]) -> Iterator[str]:
    """Yield the attributes and globals that methods use, also through functions that they call."""
    pending, seen = [*members], set[CodeType]()
    while pending:
        member = pending.pop()
        function = inspect.unwrap(member) if callable(member) else getattr(member, "fget", None)  # type: ignore[arg-type]
        if not inspect.isfunction(function) or function.__code__ in seen:
            continue
        seen.add(function.__code__)
        names = [*_names_in(function.__code__)]
        yield from names
        pending += (function.__globals__.get(name) for name in names)


def _names_in(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _names_in(constant)
