"""Keeps the source of a user's class as it was when the class was loaded.

A user often edits the file while a campaign runs. A report must still quote the code that ran.
"""

from __future__ import annotations

import linecache
import sys
import tokenize
from collections.abc import Iterable
from contextlib import suppress
from types import FunctionType

_LINES_BY_FILE: dict[str, list[str]] = {}


def remember_sources(classes: Iterable[type]) -> None:
    """Read the files that define these classes, which have just been loaded."""
    for cls in classes:
        module = sys.modules.get(cls.__module__)
        if file := getattr(module, "__file__", None):
            linecache.checkcache(file)  # the module may have been edited and then reloaded
            _LINES_BY_FILE[file] = linecache.getlines(file, vars(module))


def source_lines(function: FunctionType) -> list[str]:
    """Return the lines of a function's file, as it was when its class was loaded."""
    file = function.__code__.co_filename
    return _LINES_BY_FILE.get(file) or linecache.getlines(file, function.__globals__)


def changed_files(classes: Iterable[type]) -> list[str]:
    """Return the files of these classes that no longer have the text that was loaded."""
    files = (getattr(sys.modules.get(cls.__module__), "__file__", "") for cls in classes)
    changed = []
    for file in dict.fromkeys(files):
        if _LINES_BY_FILE.get(file):
            # A module from an archive has no file, and one that is being saved may be anything.
            with suppress(OSError, SyntaxError, UnicodeError), tokenize.open(file) as source:
                if source.read().rstrip() != "".join(_LINES_BY_FILE[file]).rstrip():
                    changed.append(file)
    return changed
