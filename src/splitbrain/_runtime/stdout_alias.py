"""A replacement for ``sys.stdout`` that keeps the real stdout free of the protocols' output."""

from __future__ import annotations

import sys
from typing import Any


class _StderrAlias:
    def __getattr__(self, name: str) -> Any:
        return getattr(sys.__stderr__ if sys.stderr is self else sys.stderr, name)


STDOUT_TO_STDERR: Any = _StderrAlias()
"""Writes to stderr. It is a separate object, so that a trace can distinguish stdout from stderr."""
