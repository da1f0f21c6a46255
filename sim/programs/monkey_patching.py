"""Stops an import from replacing this process's standard library with gevent's or eventlet's.

The patches cannot be undone, and they break the simulator's own threads and import locks.
"""

from __future__ import annotations

import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType
from typing import Any, NoReturn

from splitbrain.sim.programs.lifecycle import describe_refusal

ADVICE = "remove the monkey-patching, and use threads or asyncio"
PATCHERS = {
    "gevent.monkey": ("patch_all", "patch_socket", "patch_thread", "patch_time", "patch_select"),
    "eventlet.patcher": ("monkey_patch",),
    "eventlet": ("monkey_patch",),
}
"""The functions that patch the process, by module."""


def _raise_refusal(what: str, instead: str) -> NoReturn:
    raise RuntimeError(describe_refusal(what, instead))


class _Guard:
    """An import hook that replaces the `PATCHERS` as soon as their module has been loaded."""

    def __init__(self, refuse: Callable[[str, str], NoReturn], undo: ExitStack) -> None:
        self._refuse, self._undo = refuse, undo
        self.thread: int | None = threading.get_ident()  # the guarded thread; None afterwards

    def find_spec(self, name: str, path: Any = None, target: object = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path) if name in PATCHERS and "." in name else None
        if spec is not None and (loader := spec.loader) is not None:

            def load_and_guard(module: ModuleType) -> None:
                del vars(loader)["exec_module"]  # uncovers the loader's own method
                loader.exec_module(module)
                self.guard(module)

            vars(loader)["exec_module"] = load_and_guard
        return spec

    def guard(self, module: ModuleType) -> None:
        for name in PATCHERS[module.__name__]:
            if (real := getattr(module, name, None)) is not None:
                setattr(module, name, self._wrap(real, f"{module.__name__}.{name}()"))
                self._undo.callback(setattr, module, name, real)

    def _wrap(self, real: Any, what: str) -> Callable[..., Any]:
        def refuse_or_call(*args: Any, **kwargs: Any) -> Any:  # an alias may outlive the guard
            if self.thread == threading.get_ident():
                self._refuse(what, ADVICE)
            return real(*args, **kwargs)

        return refuse_or_call


@contextmanager
def refuse_monkey_patching(
    refuse: Callable[[str, str], NoReturn] = _raise_refusal,
) -> Iterator[None]:
    """Within this context, call ``refuse(what, instead)`` in place of a monkey-patch."""
    with ExitStack() as undo:
        guard = _Guard(refuse, undo)
        undo.callback(setattr, guard, "thread", None)
        for name in PATCHERS:
            if module := sys.modules.get(name):
                guard.guard(module)
        finders: list[Any] = sys.meta_path
        finders.insert(0, guard)
        undo.callback(finders.remove, guard)
        yield
