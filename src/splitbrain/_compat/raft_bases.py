"""Keeps Raft servers working that extend one of `RaftServer`'s base classes.

Up to release 0.3 those classes formed a chain, so ``class Mine(Snapshots)`` with an ``on_start``
was a complete server. Now each of them includes only what it depends on.
"""

from __future__ import annotations

from importlib import import_module

_RAFT = "splitbrain.protocols.consensus.raft."


def restore_raft_extensions(cls: type) -> None:
    """Make `RaftServer` a base of a user's server that is built from its parts."""
    modules = [base.__module__ for base in cls.__mro__]
    if modules[0].startswith(_RAFT) or f"{_RAFT}election" not in modules:
        return
    if f"{_RAFT}server" not in modules and hasattr(cls, "on_start"):  # a mixin has no on_start
        own = (base for base in cls.__bases__ if not base.__module__.startswith(_RAFT))
        cls.__bases__ = (*own, import_module(f"{_RAFT}server").RaftServer)
