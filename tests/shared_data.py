"""Optional third-party test data, kept outside the repository; tests skip without it."""

from __future__ import annotations

import os
from pathlib import Path

import pytest


def data_folder() -> Path:
    """``SPLITBRAIN_SHARED_DATA``, or ``shared/data`` beside the repository."""
    root = Path(__file__).resolve().parents[1]
    return Path(os.environ.get("SPLITBRAIN_SHARED_DATA", root.parent / "shared" / "data"))


def shared_data(*parts: str) -> Path:
    """Return a path in the third-party data, or skip the test if it is missing."""
    path = data_folder().joinpath(*parts)
    if not path.exists():
        pytest.skip("optional third-party test data is missing; see tests/README.md")
    return path
