"""Tests for restoring a live session from its folder."""

from __future__ import annotations

import json
import stat
from pathlib import Path

import pytest

from splitbrain.classroom.live.access_tokens import Addresses
from splitbrain.classroom.live.export import CLASS, SessionStore
from splitbrain.classroom.live.persistence import SessionMismatchError
from splitbrain.classroom.live.session import Session
from splitbrain.protocols.api import SECOND
from splitbrain.scenarios.loader import from_value
from tests.classroom.live.sessions import RAFT

pytestmark = pytest.mark.moderate


@pytest.mark.slow
def test_session_is_restored_from_its_folder(tmp_path: Path) -> None:
    first, keeper = Session(from_value(RAFT)), SessionStore(tmp_path)
    assert not keeper.take_up(first)
    for us in (1, 2):
        first.run_to(us * SECOND)
        first.act({"crash": f"n{us}"})
    first.run_to(3 * SECOND)
    last = len(first.course.lines()) - 1
    first.act({"recover": "n1"}, last - 5, seen=last)  # a branch that begins in the other
    first.act({"pause": "n3"}, 5)
    first.rename(first.current, "early")
    first.look = {"us": 7}
    keeper.write(first)
    files = {path.name: path.read_bytes() for path in tmp_path.iterdir()}
    second, again = Session(from_value(RAFT)), SessionStore(tmp_path)
    assert again.take_up(second)
    assert (again.name, second.current, second.look) == (keeper.name, "early", {"us": 7})
    assert [(one.name, one.parent, one.from_us) for one in second.branches.values()] == [
        (one.name, one.parent, one.from_us) for one in first.branches.values()
    ]
    assert second.text() == first.text()
    again.write(second)  # nothing gets another name or other bytes
    assert {path.name: path.read_bytes() for path in tmp_path.iterdir()} == files
    again.clear()
    assert not tmp_path.exists()


def test_mismatched_or_corrupt_session_is_not_restored(tmp_path: Path) -> None:
    SessionStore(tmp_path).write(Session(from_value(RAFT)))
    with pytest.raises(SessionMismatchError):
        SessionStore(tmp_path).take_up(Session(from_value({**RAFT, "faults": []})))
    with pytest.raises(SessionMismatchError):
        SessionStore(tmp_path).take_up(Session(from_value(RAFT), 2))
    reported = json.loads((tmp_path / CLASS).read_bytes())
    for damaged in ("{", "[]", json.dumps({**reported, "branches": [{"name": 1}]})):
        (tmp_path / CLASS).write_text(damaged)
        with pytest.raises(SessionMismatchError):
            SessionStore(tmp_path).take_up(Session(from_value(RAFT)))


def test_token_file_is_readable_only_by_its_owner(tmp_path: Path) -> None:
    file, addresses = tmp_path / "new" / "class.json", Addresses.new()
    assert Addresses.read(file) is None
    addresses.write(file)
    assert Addresses.read(file) == addresses
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    assert stat.S_IMODE(file.parent.stat().st_mode) == 0o700
    for damaged in ("", '{"teacher": "", "follower": ""}', '{"teacher": 1, "follower": 2}'):
        file.write_text(damaged)
        assert Addresses.read(file) is None
