"""Features that some operating systems lack."""

from __future__ import annotations

import sys

WINDOWS = sys.platform == "win32"
LAST_TESTED_PYTHON = (3, 15)


class UnsupportedPlatform(RuntimeError):
    """A feature is not available on this operating system."""


def require_real_nodes() -> None:
    """Raise UnsupportedPlatform if nodes cannot run as processes on this operating system."""
    if WINDOWS:
        raise UnsupportedPlatform(
            "real clusters need Linux or macOS, because Windows lacks the signals and file locks "
            "that they use; run this in WSL, or use the simulator"
        )
