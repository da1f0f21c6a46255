"""Finds the files that the user's code depends on and that the code digest does not cover.

The digest is known before a run, so it covers only the modules that a scenario names and their
sibling imports. Modules from other directories, imports by name and data files show only while the
code runs.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cache, lru_cache
from pathlib import Path
from types import FunctionType, ModuleType
from typing import Any, TypeVar

from splitbrain._compat.old_names import is_ours
from splitbrain._runtime.error_attribution import is_user_code
from splitbrain.scenarios.runs.code_digest import imported_names

T = TypeVar("T")

_VOLATILE = ("/dev/", "/proc/", "/sys/")
_opened: list[dict[tuple[str, bool, frozenset[str]], None]] = []
"""While a watcher listens, one collection of (path, whether written, modules on the stack)."""
_read_at_import: dict[str, dict[str, None]] = {}
"""The files that each module read while it was imported, which may precede any watcher."""


class FileWatcher:
    """Collects the modules that the user's code loads, and the files that it reads.

    Args:
        references: The scenario's references to code, such as ``lease:Lock``.

    Attributes:
        files: The name of each file's module, or "" for a data file, by absolute path.
    """

    def __init__(self, references: Sequence[str]) -> None:
        named = (name for name, colon, _ in (one.partition(":") for one in references) if colon)
        self._roots = dict.fromkeys(name for name in named if not is_ours(name))
        self._packages = {name.partition(".")[0] for name in self._roots}
        self._written: set[str] = set()
        self._module_count = 0
        self.files: dict[str, str] = {}

    def call(self, function: Callable[[], T], *, data: bool) -> T:
        """Call a function that runs the user's code, and add to ``files``.

        Data files are recorded only with ``data``, because that takes an audit hook, which Python
        cannot remove again.
        """
        if not self._roots:
            return function()
        if data:
            watch_data_files()
        count = len(sys.modules)
        _opened.append({})
        try:
            return function()
        finally:
            opened = _opened.pop()
            if len(sys.modules) != self._module_count or not self.files:
                self._add_modules(list(sys.modules)[count:])  # they are in the order of import
            for path, written, callers in opened:
                if any(map(self._is_users, callers)):
                    self._add_data(os.path.abspath(path), written)

    def _is_users(self, name: str) -> bool:
        file = getattr(sys.modules.get(name), "__file__", None)
        if not isinstance(file, str) or is_ours(name):
            return False
        return name.partition(".")[0] in self._packages or _is_user_file(file)

    def _add_data(self, path: str, written: bool) -> None:
        if written:
            self._written.add(path)  # what the code reads back is its own output
        elif path not in self._written and not path.startswith(_VOLATILE):
            self.files.setdefault(path, "")

    def _add_modules(self, new: Iterable[str]) -> None:
        """Add the new modules, and those that were loaded earlier and that the code refers to.

        The process's other modules, such as the script that started the campaign, do not count.
        """
        self._module_count = len(sys.modules)
        self._roots |= dict.fromkeys(filter(self._is_users, new))
        waiting, seen = list(self._roots), set[str]()
        while waiting:
            name = waiting.pop()
            if name and name not in seen:
                seen.add(name)
                waiting.append(name.rpartition(".")[0])
                if self._is_users(name):
                    module = sys.modules[name]
                    self.files[os.path.abspath(str(module.__file__))] = name
                    for path in _read_at_import.get(name, ()):
                        self._add_data(os.path.abspath(path), written=False)
                    waiting += _referenced_modules(module)


@lru_cache(maxsize=16)
def watcher_for(references: tuple[str, ...], code: str, directory: str) -> FileWatcher:
    """Return the watcher of the code with this digest and working directory.

    It outlives a campaign, since code that has imported or cached a file does not read it again.
    """
    return FileWatcher(references)


def _referenced_modules(module: ModuleType) -> Iterator[str]:
    for value in list(vars(module).values()):
        if issubclass(type(value), ModuleType):
            yield value.__name__
        elif issubclass(type(value), type | FunctionType):
            yield value.__module__
    path = Path(str(module.__file__))
    if path.suffix == ".py" and path.is_file():
        yield from imported_names(path.read_bytes(), module.__package__ or "")


_is_user_file = cache(is_user_code)


@cache
def watch_data_files() -> None:
    """Start to record which files are read. Call this before importing the user's modules."""
    sys.addaudithook(_record_open)


def _record_open(event: str, arguments: tuple[Any, ...]) -> None:
    # Python calls this for every audited operation, including id(), so the first test is cheap.
    # The rest avoids the file system and the clock, which a simulated program has replaced.
    if event != "open" or isinstance(arguments[0], int):
        return
    path, written = os.fsdecode(arguments[0]), bool(arguments[2] & (os.O_WRONLY | os.O_CREAT))
    callers, frame = set[str](), sys._getframe().f_back
    while frame is not None and frame.f_code is not FileWatcher.call.__code__:
        name = frame.f_globals.get("__name__", "")
        if name == "linecache" or frame.f_code.co_filename.startswith("<frozen importlib"):
            return  # source code, for a traceback or an import
        if frame.f_code.co_name == "<module>":
            if not written and name not in ("__main__", "__mp_main__"):
                _read_at_import.setdefault(name, {})[path] = None
            break
        callers.add(name)
        frame = frame.f_back
    if _opened:
        _opened[-1][path, written, frozenset(callers)] = None
