"""Notices that a new version of a library has moved something that we patch.

A patch whose target is missing is skipped, so the library may then bypass the host. That concerns
only the programs that use it, and not every process that has imported it.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Iterator
from functools import cache
from importlib import import_module
from typing import Any

from splitbrain.sim.programs.host.patching import Patch
from splitbrain.sim.programs.python.patches.guards import make_refusal_patch

_ADVICE = "upgrade splitbrain, or install an earlier version of the library"
_GRPC_ENTRIES = ("insecure_channel", "secure_channel", "server")


class LibraryPatches:
    """The patches that ``load`` returns for an imported ``module``.

    Attributes:
        missing: The targets that the library lacks, or the error that ``load`` raised.
        warning: What to tell the library's users about them; empty if nothing is missing.
        is_used: Whether a host has called one of the remaining targets.
    """

    def __init__(self, module: str, load: Callable[[], Iterable[Patch]]) -> None:
        self.patches: list[Patch] = []
        self.missing: list[str] = []
        self.warning, self.is_used = "", False
        package = module.partition(".")[0]
        if package in sys.stdlib_module_names or package == "splitbrain":
            self.patches = list(load())  # names that this platform lacks are expected
            return
        try:
            for patch in list(load()):
                if getattr(patch.owner, patch.name, None) is None:
                    self.missing.append(f"{patch.owner.__name__}.{patch.name}")
                else:
                    self.patches.append(patch)
        except (ImportError, AttributeError, KeyError) as error:
            self.missing.append(str(error))
        if not self.missing or not (library := _name_and_version(package)):
            return  # a module without an installed distribution is a test's stub or the user's own
        what = f"{library}, whose internals have changed ({self.missing[0]}),"
        if package == "grpc" and not self.patches:  # its real core would use the real network
            self.patches = list(_grpc_refusals(what))
            return
        self.warning = f"{what} may bypass the simulation; {_ADVICE}"
        for patch in self.patches:
            patch.when = self._noting_use(patch.when)

    def _noting_use(self, when: Callable[..., object] | None) -> Callable[..., object]:
        def note_use(*args: Any, **kwargs: Any) -> object:
            self.is_used = True
            return when is None or when(*args, **kwargs)

        return note_use


def _grpc_refusals(what: str) -> Iterator[Patch]:
    for module in ("grpc", "grpc.aio"):
        for name in _GRPC_ENTRIES:
            yield make_refusal_patch(import_module(module), name, what, _ADVICE)


@cache
def _name_and_version(package: str) -> str:
    from importlib.metadata import packages_distributions, version  # slow to import

    names = packages_distributions().get(package)
    return f"{names[0]} {version(names[0])}" if names else ""
