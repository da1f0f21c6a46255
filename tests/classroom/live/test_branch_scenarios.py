"""A click is judged like the same fault in the file, and so is the branch once it is saved."""

import json
from dataclasses import replace

import pytest

import splitbrain as sb
from splitbrain.classroom.live.export import SessionStore
from splitbrain.classroom.live.session import Session
from splitbrain.scenarios.checks.recovery import recovers
from splitbrain.scenarios.loader import from_bytes
from splitbrain.scenarios.runner import run_scenario

pytestmark = pytest.mark.moderate

SHORT_RAFT = {"protocol": "raft", "nodes": 3, "checks": "auto"}
NEMESIS = {
    "protocol": "raft",
    "nodes": 3,
    "traffic": {"clients": 1, "think": "200ms", "keys": 10, "client": {"timeout": "500ms"}},
    "nemesis": {"mode": "safety", "budget": 6},
    "seeds": [3],  # it holds back the messages of a node at a time when there are none
    "checks": ["linearizable"],
    "duration": "3s",
}


def check_ids(scenario):
    return [spec.id for spec in scenario.checks]


def saved(session):
    return from_bytes(session.text().encode())


def crash_majority(session):
    session.act({"crash": "n2"}, at_us=700 * sb.MS)
    session.act({"crash": "n3"}, at_us=900 * sb.MS)


def test_auto_demands_no_leader_once_clicks_have_crashed_a_majority():
    session = Session(sb.load(SHORT_RAFT))
    assert "eventual-leader" in check_ids(session.branch.scenario)
    crash_majority(session)
    faults = [{"at": "700ms", "crash": "n2"}, {"at": "900ms", "crash": "n3"}]
    typed = sb.load(SHORT_RAFT, faults=faults)
    assert "eventual-leader" not in check_ids(typed)
    assert session.branch.scenario.checks == saved(session).checks == typed.checks
    assert run_scenario(saved(session), session.seed, trace=False).passed


def test_auto_demands_a_leader_again_once_the_majority_is_back():
    session = Session(sb.load(SHORT_RAFT, duration="5s"))
    crash_majority(session)
    session.act({"recover": "n3"}, at_us=sb.SECOND)
    assert "eventual-leader" in check_ids(session.branch.scenario)


@pytest.mark.parametrize("protocol", ["raft", "two-phase-commit", "rumor", "heartbeat"])
def test_a_click_keeps_the_assumed_load_and_the_earlier_events(protocol):
    session = Session(sb.load({"protocol": protocol, "checks": "auto"}))
    origin = session.branch.scenario
    session.run_to(600 * sb.MS)
    earlier = list(session.course.lines())
    session.act({"crash": "n2"}, at_us=600 * sb.MS)
    for key in ("nodes", "duration", "parameters", "traffic", "workload"):
        assert saved(session).raw.get(key) == origin.raw.get(key)
    assert session.course.lines()[: len(earlier)] == earlier
    assert session.replay().same


def test_a_listed_check_keeps_its_bound_if_a_click_leaves_none_to_derive():
    session = Session(sb.load(SHORT_RAFT, checks=["eventual-leader"]))
    checks = session.branch.scenario.checks
    crash_majority(session)
    assert session.branch.scenario.checks == saved(session).checks == checks


def test_a_resumed_session_goes_on_deriving_its_checks(tmp_path):
    first = Session(sb.load(SHORT_RAFT))
    first.act({"crash": "n2"}, at_us=700 * sb.MS)
    SessionStore(tmp_path).write(first)
    resumed = Session(sb.load(SHORT_RAFT))
    assert SessionStore(tmp_path).take_up(resumed)
    assert resumed.text() == first.text()
    resumed.act({"crash": "n3"}, at_us=900 * sb.MS)
    assert "eventual-leader" not in check_ids(resumed.branch.scenario)
    resumed.switch("as written")
    crash_majority(resumed)
    assert "eventual-leader" not in check_ids(resumed.branch.scenario)


def test_only_the_faults_of_the_nemesis_may_have_no_effect():
    session = Session(sb.load(NEMESIS, faults=[{"at": "2s", "for": "5ms", "pause": "n1"}]))
    session.act({"link": "all", "delay": "1ms"}, at_us=2500 * sb.MS)
    listed, *drawn, clicked = saved(session).faults
    assert drawn and all(fault.optional for fault in drawn)
    assert not listed.optional and not clicked.optional
    run = run_scenario(saved(session), session.seed, trace=False)
    assert run.unused and run.passed


def test_a_branch_of_a_safety_nemesis_need_not_recover():
    session = Session(sb.load(NEMESIS))
    session.act({"link": "all", "delay": "1ms"}, at_us=2500 * sb.MS)
    assert not recovers.is_enabled(session.given)
    assert recovers.is_enabled(replace(session.given, nemesis=None))
    assert not recovers.is_enabled(saved(session))


def test_a_folder_with_required_nemesis_faults_resumes_with_its_files(tmp_path):
    """Up to release 1.0, a folder listed the nemesis's faults like any others."""
    pinned = Session(sb.load(NEMESIS)).branch.scenario.raw
    faults = [{k: v for k, v in fault.items() if k != "optional"} for fault in pinned["faults"]]
    old = Session(sb.load({**pinned, "faults": faults, "checks": NEMESIS["checks"]}))
    old.act({"client": "c1", "put": ["k", "v"]}, at_us=100 * sb.MS)
    SessionStore(tmp_path).write(old)
    assert "optional" not in (tmp_path / "class.json").read_text()
    stored = json.loads((tmp_path / "class.json").read_text())
    stored["scenario"]["release"] = "1.0"
    (tmp_path / "class.json").write_text(json.dumps(stored))

    for _ in range(2):  # the first resumption rewrites class.json
        resumed, store = Session(sb.load(NEMESIS)), SessionStore(tmp_path, warn=pytest.fail)
        assert store.take_up(resumed)
        store.write(resumed)
        assert resumed.text() == old.text()
