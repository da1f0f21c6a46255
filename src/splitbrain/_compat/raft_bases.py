"""Keeps subclasses working that depend on how `RaftServer`'s base classes used to be arranged.

Up to release 0.3 those classes formed a chain, so ``class Mine(Snapshots)`` with an ``on_start``
was a complete server. Now each of them includes only what it depends on.
"""

from __future__ import annotations

from collections.abc import Iterator
from importlib import import_module
from itertools import dropwhile
from typing import TypeGuard

from splitbrain._compat.inspection import base_methods_called, function_of, names_used
from splitbrain._user_warnings import warn_user

_RAFT = "splitbrain.protocols.consensus.raft."
_FORMER_PARTS = ("election", "serving", "membership", "staging", "transfer", "replication")


def restore_raft_extensions(cls: type) -> None:
    """Complete a user's server that is built from Raft's parts, or warn if that is impossible."""
    modules = [base.__module__ for base in cls.__mro__]
    if modules[0].startswith("splitbrain.") or f"{_RAFT}election" not in modules:
        return
    if f"{_RAFT}server" not in modules and hasattr(cls, "on_start"):  # a mixin has no on_start
        own = (base for base in cls.__bases__ if not base.__module__.startswith(_RAFT))
        cls.__bases__ = (*own, import_module(f"{_RAFT}server").RaftServer)
    for name, member in vars(cls).items():
        if part := _part_called_directly(member):
            warn_user(
                f"{cls.__name__}.{name} calls a method of {part} directly, which can skip Raft "
                "extensions that build on it; call it through super() or RaftServer"
            )
    for base in dropwhile(lambda base: base.__module__ != f"{_RAFT}server", cls.__mro__):
        if not base.__module__.startswith(_RAFT) and any(map(_is_former_part, base.__mro__)):
            warn_user(
                f"{cls.__name__} lists {base.__name__} after RaftServer, where Raft's extensions "
                "can hide its overrides; list it first"
            )


def methods_that_left(cls: type) -> Iterator[tuple[type, str, type]]:
    """Yield (part, name, `RaftServer`) for each call ``Part.name(self)`` that would now fail."""
    parts = [base for base in cls.__mro__ if base.__module__.startswith(_RAFT)]
    server = next((part for part in parts if part.__module__ == f"{_RAFT}server"), None)
    if server is None:
        return
    users = (base for base in cls.__mro__[:-1] if not base.__module__.startswith("splitbrain."))
    for member in [member for base in users for member in vars(base).values()]:
        names, namespace = names_used(member), getattr(function_of(member), "__globals__", {})
        for part in parts:
            if part.__name__ in names or any(namespace.get(name) is part for name in names):
                for name in sorted(base_methods_called(member)):
                    if hasattr(server, name) and not hasattr(part, name):
                        yield part, name, server


def _is_former_part(value: object) -> TypeGuard[type]:
    is_process = isinstance(value, type) and hasattr(value, "__splitbrain__")
    return is_process and value.__module__ in [_RAFT + part for part in _FORMER_PARTS]


def _part_called_directly(member: object) -> str | None:
    namespace = getattr(function_of(member), "__globals__", {})
    parts = filter(_is_former_part, map(namespace.get, sorted(names_used(member))))
    return next((part.__name__ for part in parts if base_methods_called(member)), None)
