"""Keeps the source of a user's class as it was when the class was loaded.

A user often edits the file while a campaign runs, or after a notebook has imported it. A report
must quote the code that ran, or nothing.
"""

from __future__ import annotations

import linecache
import sys
import tokenize
import warnings
from collections.abc import Iterable
from contextlib import suppress
from importlib.machinery import SourceFileLoader
from inspect import isclass
from types import FunctionType, ModuleType
from typing import NamedTuple

from splitbrain._compat.inspection import function_of
from splitbrain._runtime.first_call import real_code
from splitbrain._runtime.introspection.code_names import nested_code


class _Source(NamedTuple):
    """The text of a module, which is None if it had been edited before we could read it.

    ``spec`` tells whether the module has been reloaded since, as each reload makes a new one.
    """

    module: ModuleType
    spec: object
    lines: list[str] | None


_SOURCES_BY_FILE: dict[str, _Source] = {}


def remember_sources(classes: Iterable[type]) -> None:
    """Read the files that define these classes, once for each time that they are imported."""
    for cls in classes:
        module = sys.modules.get(cls.__module__)
        file = getattr(module, "__file__", None)
        if module is None or not file:
            continue
        known = _SOURCES_BY_FILE.get(file)
        if known is None or known.module is not module or known.spec is not module.__spec__:
            linecache.checkcache(file)
            lines = linecache.getlines(file, vars(module))
            is_edited = bool(lines) and _has_other_code(module, file, lines)
            _SOURCES_BY_FILE[file] = _Source(module, module.__spec__, None if is_edited else lines)


def _has_other_code(module: ModuleType, file: str, lines: list[str]) -> bool:
    """Return whether a module's classes have a method that these lines do not compile to."""
    if type(module.__loader__) is not SourceFileLoader:  # pytest's loader rewrites assertions
        return False
    try:
        with warnings.catch_warnings(action="ignore"):  # the import has shown them
            compiled = compile("".join(lines), file, "exec", dont_inherit=True)
    except (SyntaxError, ValueError):
        return True
    expected = set(nested_code(compiled))
    names = {code.co_name for code in expected}
    # A reload leaves the classes that the file no longer defines.
    classes = [one for name, one in vars(module).items() if name in names and isclass(one)]
    functions = (function_of(member) for cls in classes for member in vars(cls).values())
    loaded = (real_code(function) for function in functions if function is not None)
    return any(code.co_filename == file and code not in expected for code in loaded)


def source_lines(function: FunctionType) -> list[str]:
    """Return the lines of a function's file as they were loaded, or none if they are lost."""
    file = function.__code__.co_filename
    if known := _SOURCES_BY_FILE.get(file):
        return known.lines or []
    return linecache.getlines(file, function.__globals__)


def has_changed(file: str) -> bool:
    """Return whether a file no longer has the text that was loaded."""
    known = _SOURCES_BY_FILE.get(file)
    if known is None or known.lines == []:
        return False
    if known.lines is None:
        return True
    # A module from an archive has no file, and one that is being saved may be anything.
    with suppress(OSError, SyntaxError, UnicodeError), tokenize.open(file) as source:
        return source.read().rstrip() != "".join(known.lines).rstrip()
    return False
