"""Tests for a playground that reaches the end of its run, or the page's limit on events."""

from __future__ import annotations

import pytest

from splitbrain.classroom.live import playground_commands
from splitbrain.classroom.live.export import SessionStore
from splitbrain.classroom.live.playgrounds import PLAYGROUNDS
from splitbrain.classroom.live.session import Session
from splitbrain.classroom.site.offline_classroom import TabRoom
from splitbrain.sim.validation import FieldError
from tests.classroom.live.rooms import act

pytestmark = pytest.mark.moderate


RAFT = PLAYGROUNDS["raft"]


def room_at_its_end():
    room = TabRoom(Session(RAFT.scenario({"duration": "2s"})), playground=RAFT)
    act(room, {"crash": "n2"}, 1000)
    room.do({"do": "run", "until": None})
    while room.advance():
        pass
    return room


def test_continued_run_keeps_its_past_and_survives_a_restart(tmp_path):
    room = room_at_its_end()
    past = room.session.course.lines()
    assert (room.state()["over"], room.state()["next_end_us"]) == (True, 4_000_000)
    state = room.do({"do": "continue"})
    assert (state["over"], state["duration_us"], state["until_us"]) == (False, 4_000_000, 3_000_000)
    assert room.session.course.lines()[: len(past)] == past and room.session.replay().same
    SessionStore(tmp_path).write(room.session)
    resumed = Session(RAFT.scenario({"duration": "2s"}))
    assert SessionStore(tmp_path).take_up(resumed)
    assert resumed.text() == room.session.text()


@pytest.mark.parametrize(
    ("name", "action", "file"),
    [
        ("raft", {"client": "c4", "put": ["x", 1]}, "01-put-x-1-at-n4-at-1s.yaml"),
        (
            "two-phase-commit",
            {"node": "n1", "invoke": "Transact", "with": {"add": {"n2/x": 1, "n3/y": 1}}},
            "01-transact-at-n1-at-1s.yaml",
        ),
    ],
)
def test_saved_branch_is_named_briefly_after_its_call(tmp_path, name, action, file):
    room = TabRoom(Session(PLAYGROUNDS[name].scenario()), playground=PLAYGROUNDS[name])
    act(room, action, 1_000_000)
    SessionStore(tmp_path).write(room.session)
    assert [path.name for path in tmp_path.glob("*.yaml")] == [file]


def test_events_are_published_if_the_stop_moves_behind_them():
    room = TabRoom(Session(RAFT.scenario()), playground=RAFT)
    version = room.do({"do": "run", "until": None})["version"]
    assert room.advance() and room.state()["version"] == version
    assert room.do({"do": "run", "until": "1s"})["version"] > version


def test_action_at_the_end_continues_the_run():
    room = room_at_its_end()
    act(room, {"crash": "n3"}, 2_001_000)
    scenario = room.session.branch.scenario
    assert scenario.duration_us == 4_000_000
    assert [fault.at_us for fault in scenario.faults] == [1000, 2_001_000]


def test_run_does_not_continue_beyond_the_limit_on_events(monkeypatch):
    room = room_at_its_end()
    monkeypatch.setattr(playground_commands, "MAX_EVENTS", len(room.session.course.lines()))
    assert room.state()["next_end_us"] is None
    with pytest.raises(FieldError, match="start over"):
        room.do({"do": "continue"})
    with pytest.raises(FieldError, match="start over") as refusal:
        act(room, {"crash": "n3"}, 2_001_000)
    assert "µs" not in str(refusal.value) and room.state()["duration_us"] == 2_000_000


def test_run_ends_early_at_the_limit_on_events(monkeypatch):
    monkeypatch.setattr(playground_commands, "MAX_EVENTS", 200)
    room = TabRoom(Session(RAFT.scenario()), playground=RAFT)
    room.do({"do": "run", "until": "10s"})
    while room.advance():
        pass
    state = room.state()
    assert state["over"] and state["next_end_us"] is None and state["until_us"] < 3_000_000
