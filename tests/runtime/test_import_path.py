"""User directories extend the import path without shadowing the standard library."""

from __future__ import annotations

import sys
from importlib.machinery import PathFinder
from pathlib import Path

import pytest

from splitbrain._runtime.import_path import extend_import_path

pytestmark = pytest.mark.moderate


def test_user_directory_does_not_shadow_the_standard_library(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Regression: a `queue.py` in the working directory made `run --on grpc` exit silently."""
    monkeypatch.setattr(sys, "path", sys.path.copy())
    for name in ("queue", "my_protocol_of_today"):
        (tmp_path / f"{name}.py").write_text("X = 1")
    extend_import_path([str(tmp_path), ""])
    assert sys.path.count(str(tmp_path)) == 1
    own, pythons = PathFinder.find_spec("my_protocol_of_today"), PathFinder.find_spec("queue")
    assert own is not None and own.origin == str(tmp_path / "my_protocol_of_today.py")
    assert pythons is not None and pythons.origin != str(tmp_path / "queue.py")
