"""Keeps pytest from rewriting the ``assert`` statements of splitbrain itself.

pytest rewrites every module of a distribution that has a plugin. That would parse and compile
hundreds of modules, for several seconds, in each new environment and in every session that cannot
store bytecode. None of them has an ``assert`` that a user's test is meant to show.
"""

from __future__ import annotations

from collections.abc import Sequence
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType


class PlainFinder:
    """An import hook that finds our modules as Python would. It must come before pytest's."""

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Locate a module of splitbrain, and leave all others to the later hooks."""
        return PathFinder.find_spec(name, path, target) if name.startswith("splitbrain.") else None
