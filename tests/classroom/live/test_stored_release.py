"""A session's folder records its release, and is resumed with it."""

import json

import pytest

import splitbrain as sb
from splitbrain.classroom.live.export import SessionStore
from splitbrain.classroom.live.session import Session
from splitbrain.cli.classroom.serve import _resume_session
from splitbrain.scenarios.releases import CURRENT

pytestmark = pytest.mark.moderate


SLOW = {"protocol": "heartbeat", "nodes": 2, "duration": "20s", "parameters": {"interval": "2s"}}


def store(folder, **changes):
    session = Session(sb.load(SLOW, **changes))
    session.act({"crash": "n2"}, at_us=4 * sb.SECOND)
    SessionStore(folder).write(session)
    return events_of(session)


def events_of(session):
    session.run_to(20 * sb.SECOND)
    return list(session.course.lines())


def remove_release(folder):
    """Make the folder one that 0.5 or 0.6 has written."""
    state = json.loads((folder / "class.json").read_bytes())
    del state["scenario"]["release"]
    (folder / "class.json").write_text(json.dumps(state))
    for file in (folder / "branches.json", *folder.glob("*.yaml")):
        lines = file.read_text().splitlines(keepends=True)
        file.write_text("".join(line for line in lines if "release" not in line))


def resume(folder, **changes):
    session = Session(sb.load(SLOW, **changes))
    keeper = SessionStore(folder, warn=pytest.fail)
    assert _resume_session(keeper, session)
    keeper.write(session)
    return session


def releases_in(folder):
    (branch,) = folder.glob("*.yaml")
    index, state = (json.loads((folder / f"{n}.json").read_bytes()) for n in ("branches", "class"))
    return {one.get("release") for one in (index, state["scenario"], sb.load(branch).raw)}


def test_every_file_names_the_release(tmp_path):
    store(tmp_path)
    assert releases_in(tmp_path) == {str(CURRENT)}


def test_a_folder_is_resumed_with_its_release(tmp_path, capsys):
    events = store(tmp_path, release="0.5")
    assert events != store(tmp_path / "today")
    session = resume(tmp_path)
    assert events_of(session) == events
    session.switch("as written")
    assert str(session.course.scenario.release) == "0.5"
    assert "release" not in capsys.readouterr().err.replace(str(tmp_path), "")


def test_an_older_folder_is_taken_for_0_6_until_the_user_names_its_release(tmp_path, capsys):
    events = store(tmp_path, release="0.5")
    remove_release(tmp_path)
    resume(tmp_path)
    assert "--set release=0.5" in capsys.readouterr().err
    assert releases_in(tmp_path) == {"0.6"}
    assert events_of(resume(tmp_path, release=0.6)) != events  # a wrong choice can be corrected
    assert events_of(resume(tmp_path, release=0.5)) == events
    assert "--set" not in capsys.readouterr().err
    assert releases_in(tmp_path) == {"0.5"}


def test_an_older_folder_gets_the_release_that_was_added_to_its_branch(tmp_path):
    events = store(tmp_path, release="0.5")
    remove_release(tmp_path)
    (branch,) = tmp_path.glob("*.yaml")
    branch.write_text(edited := branch.read_text() + 'release: "0.5"  # mine\n')
    session = Session(sb.load(SLOW))
    SessionStore(tmp_path).take_up(session)
    assert events_of(session) == events and branch.read_text() == edited


RAFT = {"protocol": "raft", "nodes": 3, "duration": "5s"}
CHANGED_IN_0_7 = {
    # Releases 0.5 and 0.6 draw the same faults for this seed, and 0.7 draws none.
    "draws": {**RAFT, "nemesis": "auto", "traffic": {"clients": 1}, "seeds": [3]},
    "initial terms": {**RAFT, "parameters": {"logs": {"n1": [1, 3], "n2": [1]}}},
}


@pytest.mark.parametrize("change", CHANGED_IN_0_7)
def test_a_folder_of_0_6_keeps_the_events_that_0_7_has_changed(tmp_path, change):
    def start(**changes):
        return Session(sb.load(CHANGED_IN_0_7[change], **changes))

    def first_second(session):
        session.switch("as written")
        session.run_to(sb.SECOND)
        return list(session.course.lines())

    old = start(release="0.6")
    old.act({"crash": "n2"}, at_us=sb.SECOND)
    SessionStore(tmp_path).write(old)
    remove_release(tmp_path)
    resumed = start()
    assert _resume_session(SessionStore(tmp_path), resumed)
    count = len(today := first_second(start()))
    assert first_second(resumed)[:count] == first_second(old)[:count] != today


@pytest.mark.parametrize("release", ["0.5", "0.6"])
def test_an_older_folder_gets_the_release_that_draws_its_faults(tmp_path, release):
    pauses = {
        "nemesis": {"kinds": ["pause"], "budget": 6, "start": "5s", "stop": "18s"},
        "seeds": [2],
    }
    events = store(tmp_path, release=release, **pauses)
    assert events_of(resume(tmp_path, **pauses)) == events
    remove_release(tmp_path)
    assert events_of(resume(tmp_path, **pauses)) == events
    assert releases_in(tmp_path) == {release}
