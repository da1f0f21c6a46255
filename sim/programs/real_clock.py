"""Notices a predicate that reads the real clock during a run of programs.

A predicate runs outside the nodes, so a method such as ``lease.is_valid()`` compares a simulated
deadline with this computer's time, and its answer means nothing.
"""

from __future__ import annotations

import sys
import threading
from collections.abc import Callable
from pathlib import PurePath
from typing import TypeVar

T = TypeVar("T")
# These read the clock for their own purposes, such as a log record's timestamp.
_BYSTANDERS = ("logging", "threading", "splitbrain", "_pytest", "debugpy", "pydevd")


class _Current(threading.local):
    watch: RealClockWatch | None = None


_current = _Current()


class RealClockWatch:
    """The reads of the real clock by one predicate. ``problem`` describes the first, if any."""

    def __init__(self, reader: str) -> None:
        self._reader = reader
        self.problem = ""

    def call(self, predicate: Callable[[], T]) -> T:
        """Call the predicate, and note whether it reads the real clock."""
        outer, _current.watch = _current.watch, self
        try:
            return predicate()
        finally:
            _current.watch = outer


def note_real_clock_read(name: str) -> None:
    """Record that the caller's caller, which is in no node, has called the clock ``name``."""
    if (watch := _current.watch) is None or watch.problem:
        return
    frame = sys._getframe(2)
    while frame.f_back and frame.f_code.co_filename == "<string>":  # a dataclass's __init__
        frame = frame.f_back
    if str(frame.f_globals.get("__name__")).partition(".")[0] not in _BYSTANDERS:
        watch.problem = (
            f"{watch._reader} read the real clock, not a node's ({name}() at "
            f"{PurePath(frame.f_code.co_filename).name}:{frame.f_lineno}); run that code inside "
            "the node, as in p.read(lambda app: app.is_valid())"
        )
