"""Reads the comment ``# splitbrain: ignore``, which marks code that is not meant to run."""

from __future__ import annotations

import inspect
import linecache
import re
from functools import lru_cache
from types import CodeType

SILENCED = re.compile(r"#\s*splitbrain:\s*ignore\b")


def is_definition_silenced(file: str, first_line: int) -> bool:
    """Return whether a ``def`` or ``class`` line has the comment, or one of its decorators."""
    for line in linecache.getlines(file)[first_line - 1 :]:
        if SILENCED.search(line):
            return True
        if line.lstrip().startswith(("def ", "class ")):
            break
    return False


def silenced_lines(code: CodeType) -> frozenset[int]:
    """Return the lines of a function that have the comment, or are indented under it."""
    return _silenced_lines(code, code.co_filename)  # code compares equal whatever its file


@lru_cache(maxsize=1024)
def _silenced_lines(code: CodeType, file: str) -> frozenset[int]:
    first = code.co_firstlineno
    source = linecache.getlines(file)[first - 1 :]
    if not any(map(SILENCED.search, source)):
        return frozenset()
    source = inspect.getblock(source)
    if is_definition_silenced(file, first):
        return frozenset(range(first, first + len(source)))
    silenced = set()
    silenced_indent = None
    for number, text in enumerate(source, first):
        statement = text.lstrip()
        indent = len(text) - len(statement)
        is_code = statement and not statement.startswith("#")
        if is_code and (silenced_indent is None or indent <= silenced_indent):
            silenced_indent = indent if SILENCED.search(text) else None
        if silenced_indent is not None:
            silenced.add(number)
    return frozenset(silenced)
