"""Tests for the expiry of saved classroom tokens."""

from __future__ import annotations

import os
import time
from pathlib import Path

import pytest

from splitbrain.classroom.live.access_tokens import TOKEN_EXPIRY_S, Addresses, remove_expired_tokens

pytestmark = pytest.mark.moderate


def test_expired_token_files_are_removed(tmp_path: Path) -> None:
    """Tokens expire when their session folder is deleted or after more than a year unused."""
    kept, gone, old = (tmp_path / f"{name}.json" for name in ("kept", "gone", "old"))
    for file, folder in ((kept, tmp_path), (gone, tmp_path / "no such"), (old, tmp_path)):
        Addresses("teacher", "follower", folder=str(folder)).write(file)
    long_ago = time.time() - TOKEN_EXPIRY_S - 60
    os.utime(old, (long_ago, long_ago))
    remove_expired_tokens(tmp_path)
    assert list(tmp_path.iterdir()) == [kept]
    remove_expired_tokens(tmp_path / "no such")  # the first class of a user
