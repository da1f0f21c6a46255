"""Adds the directories that contain user modules to ``sys.path``."""

from __future__ import annotations

import sys
import sysconfig
from collections.abc import Iterable


def extend_import_path(folders: Iterable[str]) -> None:
    """Add directories to ``sys.path`` after the standard library, so they cannot shadow it."""
    new = [folder for folder in folders if folder and folder not in sys.path]
    if not new:
        return
    installed = sysconfig.get_path("purelib")
    at = sys.path.index(installed) if installed in sys.path else len(sys.path)
    sys.path[at:at] = new
