"""Warnings that point at the user's code, however deep in splitbrain they arise."""

from __future__ import annotations

import sys
import warnings
from types import FrameType


def warn_user(message: str | Warning, category: type[Warning] = UserWarning) -> None:
    """Issue a warning from the innermost frame of user code, or else from the outermost frame."""
    frame = sys._getframe()
    while frame.f_back is not None and _is_library(frame):
        frame = frame.f_back
    # A stacklevel would overshoot during an import, because Python does not count importlib frames.
    warnings.warn_explicit(
        message,
        category,
        frame.f_code.co_filename,
        frame.f_lineno or 0,
        frame.f_globals.get("__name__", "<string>"),
        frame.f_globals.setdefault("__warningregistry__", {}),
    )


def _is_library(frame: FrameType) -> bool:
    package, file = str(frame.f_globals.get("__name__")).partition(".")[0], frame.f_code.co_filename
    is_installed = "site-packages" in file or "dist-packages" in file
    return is_installed or package == "splitbrain" or package in sys.stdlib_module_names
