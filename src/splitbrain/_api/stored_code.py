"""Importing the protocol of a stored run, whose own folder needs the user's trust."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from splitbrain.scenarios.process.code_trust import importing_for
from splitbrain.scenarios.runs.run_directory import read_result


@contextmanager
def importing_from(path: Path, *, trust: bool, announce: Callable[[str], None]) -> Iterator[None]:
    """Make the code of the run at ``path`` importable; that in its folder only with ``trust``."""
    folder, before = (path if path.is_dir() else path.parent).resolve(), set(sys.path)
    try:
        with importing_for(path, read_result(folder), announce if trust else None):
            yield
    finally:  # the caller's process lives on, and must not import from the folder later
        added = set(sys.path) - before
        inside = {entry for entry in added if Path(entry).resolve().is_relative_to(folder)}
        sys.path[:] = [entry for entry in sys.path if entry not in inside]
