"""The output and file operations of programs, as they appear in traces."""

from __future__ import annotations

import re

from splitbrain.protocols.api import observation

_COLOUR = re.compile(r"\x1b\[[0-9;]*m")


@observation
class Output:
    """A program printed or logged a line.

    ``stream`` is ``stdout``, ``stderr`` or ``log``, or ``simulator`` for a note about the program.
    """

    stream: str
    text: str


def strip_ansi_colours(text: str) -> str:
    """Remove the ANSI colour codes that many loggers write even to a pipe."""
    return _COLOUR.sub("", text)


@observation
class FileWrite:
    """A program wrote ``size`` bytes to a file."""

    path: str
    offset: int
    size: int


@observation
class FileTruncate:
    """A program set the size of a file."""

    path: str
    size: int


@observation
class FileSync:
    """A program fsynced a file or a directory."""

    path: str


@observation
class DirectoryChange:
    """A program created, removed or renamed a file or a directory."""

    operation: str


FILE_OPERATIONS = (FileWrite, FileTruncate, FileSync, DirectoryChange)
FILE_OPERATION_NAMES = tuple(cls.__name__ for cls in FILE_OPERATIONS)

TRACE_ONLY = frozenset({Output, *FILE_OPERATIONS})
"""Observations that an untraced run does not keep: they would fill the memory of long runs."""
