"""Decides which modules an incarnation imports for itself, and imports those inside its host.

They are the user's source files, wherever ``sys.path`` finds them, and the packages in ``isolate``.
All other modules are imported once, and shared by the whole process.
"""

from __future__ import annotations

import builtins
import sys
from collections.abc import Callable
from importlib.machinery import ModuleSpec
from pathlib import Path
from types import CodeType
from typing import Any

from splitbrain._runtime.error_attribution import is_user_code
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.programs.host.host import Host, running
from splitbrain.sim.programs.host.running import outside_simulation
from splitbrain.sim.programs.host.threads.scheduler import Waiters, wake_all
from splitbrain.sim.programs.python.scripts.overlay import Overlay
from splitbrain.sim.programs.python.scripts.source import compile_module

_BOOTSTRAP: Any = sys.modules["importlib._bootstrap"]


class _Files:
    """What a run has read from the real disk. All its incarnations see the same code."""

    def __init__(self, cluster: Cluster) -> None:
        self.sources: dict[str, bytes] = {}
        self.is_user_module: dict[tuple[object, ...], bool] = {}  # by package and sys.path


class Importer:
    """The import system of one incarnation.

    Attributes:
        optimize: Whether modules are compiled as by ``python -O``.
        isolated: The installed packages that it imports for itself.
    """

    def __init__(self, host: Host, overlay: Overlay) -> None:
        self.optimize = False
        self.isolated = {name.partition(".")[0] for name in host.process.isolate}
        self._host, self._overlay = host, overlay
        self._files = host.cluster.get_or_create_shared_state(_Files)
        self._own: set[str] = set()  # the top-level packages that `claim` has accepted
        self._importers: dict[str, object] = {}  # by module, the thread that is executing it
        self._waiters: Waiters = {}
        self._real_import = builtins.__import__
        # If a module is in sys.modules, an import statement calls no hook but __import__. That is
        # our only chance to hide the real process's copy.
        overlay.set(builtins, "__import__", self._on_import_statement)

    def _on_import_statement(
        self, name: str, globals: Any = None, locals: Any = None, fromlist: Any = (), level: int = 0
    ) -> Any:
        if running.host is self._host and level == 0 and self.claim(name):
            self._wait_for_other_thread(name)
        try:
            return self._real_import(name, globals, locals, fromlist, level)
        except ModuleNotFoundError as error:
            # If this very module is missing, drop our frames, as Python drops importlib's. Flask
            # takes any frame to mean that the module exists, and that one of its imports failed.
            if f"{name}.".startswith(f"{error.name}."):
                error.__traceback__ = None
            raise

    def claim(self, name: str) -> bool:
        """Return whether a module is the incarnation's own, and if so, hide the real process's."""
        package = name.partition(".")[0]
        if package not in self._own and self._should_own(package):
            self._own.add(package)
            if package in sys.modules and package not in self._overlay.modules:
                self._overlay.hide(package)
        return package in self._own

    def _should_own(self, package: str) -> bool:
        if package in ("splitbrain", "__main__", "", *self._host.process.share):
            return False
        key = package, *sys.path
        if key not in self._files.is_user_module:
            self._files.is_user_module[key] = _is_user_module(_find_spec(package))
        return package in self.isolated or self._files.is_user_module[key]

    def load(self, name: str, import_parent: Callable[..., Any]) -> Any:
        """Import a claimed module, without importlib's locks, which all nodes would share."""
        self._wait_for_other_thread(name)
        if name in sys.modules:
            return sys.modules[name]
        self._importers[name] = self._host.threads.current
        self._overlay.hidden[name] = None
        try:
            return _BOOTSTRAP._find_and_load_unlocked(name, import_parent)
        finally:
            self._importers.pop(name, None)
            wake_all(self._waiters)

    def _wait_for_other_thread(self, name: str) -> None:
        """Block while another thread of this incarnation is executing the module."""
        threads = self._host.threads
        if self._importers.get(name, threads.current) is not threads.current:
            threads.wait_until(
                lambda: name not in self._importers, (self._waiters,), what=f"import {name}"
            )

    def code_of(self, path: str) -> CodeType:
        """Return the compiled module at an absolute path."""
        with outside_simulation():
            if path not in self._files.sources:
                self._files.sources[path] = Path(path).read_bytes()
            return compile_module(self._files.sources[path], path, self.optimize)


def _find_spec(name: str) -> ModuleSpec | None:
    # Not importlib.util.find_spec, which would return the real process's module.
    specs = (
        finder.find_spec(name, None) for finder in sys.meta_path if hasattr(finder, "find_spec")
    )
    return next(filter(None, specs), None)


def _is_user_module(spec: ModuleSpec | None) -> bool:
    if spec is None:
        return False
    if spec.origin is None:  # a namespace package, such as google, may have installed parts
        return all(map(is_user_code, spec.submodule_search_locations or ()))
    return spec.has_location and is_user_code(spec.origin)
