"""Runs that tempt the timeline to say something false, or that it can hardly read."""

import json
from dataclasses import replace
from enum import Enum
from typing import Any

import pytest

import splitbrain as sb
from splitbrain.report.run_timeline import narration, observations
from splitbrain.report.run_timeline.record import record_run
from splitbrain.views.viewer.page_data import page_data
from splitbrain.views.viewer.run_loading import source_of
from tests.report.timelines import COMMIT, RAFT, WRITES, run_of, texts

pytestmark = pytest.mark.moderate


@sb.observation
class Began:
    tx: str
    participants: tuple[Any, ...]


@sb.observation
class Voted:
    tx: str
    yes: bool


@sb.observation
class Decided:
    tx: str
    commit: bool


@sb.observation
class Suspect:
    detector: Any
    peer: str


@sb.observation
class Trust:
    detector: Any
    peer: str


@sb.observation
class Members:
    voters: tuple[Any, ...]


@sb.observation
class ConfigurationChanged:
    index: int
    configuration: Members


@sb.message
class Tell:
    what: Any


@sb.timer
class Due:
    number: int


SCRIPT = []


@sb.process
class Actor:
    me: sb.NodeId
    role: str = sb.volatile("follower")
    term: int = sb.volatile(0)
    commit_index: int = sb.volatile(0)

    def on_start(self, ctx):
        for number, (ms, node, action) in enumerate(SCRIPT):
            if node == self.me and ms:
                ctx.set_timer(Due(number), after=ms * 1000)
            elif node == self.me:
                ctx.observe(action)

    @sb.on_timer(Due)
    def act(self, ctx, timer):
        action = SCRIPT[timer.number][2]
        if isinstance(action, dict):
            for name, value in action.items():
                setattr(self, name, value)
        elif isinstance(action, Tell):
            ctx.send("n3", action)
        else:
            ctx.observe(action)

    @sb.on(Tell)
    def obey(self, ctx, src, message):
        ctx.observe(message.what)


def run_script(script, nodes=3, **changes):
    """Run (ms, node, action) steps: set some fields, or observe, or `Tell` n3 to observe."""
    SCRIPT[:] = script
    return run_of({"protocol": Actor, "nodes": nodes, "link": "1ms", "duration": "5s"}, **changes)


def test_election_won_under_another_name_for_the_leader_has_a_winner():
    stands = (10, "n1", {"role": "candidate", "term": 1})
    assert not texts(run_script([stands, (20, "n1", {"role": "primary"})]))
    assert texts(run_script([stands, (20, "n1", {"role": "follower"})]), "election")


def test_election_that_a_node_with_a_twin_won_has_a_winner():
    script = [
        (10, "n1", {"role": "candidate", "term": 1}),
        (10, "n2", {"role": "leader", "term": 1}),
    ]
    twin = {"at": "0s", "twin": "n2", "talks_to": ["n3"]}
    assert not texts(run_script(script, faults=[twin]), "election")


def test_removed_member_is_not_behind_although_another_learns_an_old_configuration_late():
    old = ConfigurationChanged(1, Members(("n1", "n2", "n3")))
    script = [
        (10, "n1", old),
        (20, "n1", ConfigurationChanged(2, Members(("n1", "n2")))),
        (30, "n2", old),
        *((40, node, {"commit_index": 50}) for node in ("n1", "n2")),
    ]
    assert not texts(run_script(script), "lag")
    assert texts(run_script([script[0], *script[2:]]), "lag")


@pytest.mark.parametrize(
    "faults",
    [
        [{"at": "0s", "link": "n1", "loss": "100%"}],
        [
            {"at": "300ms", "pause": "n1"},
            {"at": "400ms", "for": "100ms", "crash": "n1"},
            {"at": "300ms", "link": "n1", "loss": "100%"},
        ],
    ],
    ids=["never reached", "crashed while paused"],
)
@pytest.mark.slow
def test_member_that_is_cut_off_ends_far_behind(faults):
    run = run_of(RAFT, traffic=WRITES | {"client": {"timeout": "50ms"}}, faults=faults)
    (text,) = texts(run, "lag")
    assert text.startswith("n1 is up, but ends far behind")


def test_node_does_not_learn_an_outcome_from_a_peer_that_does_not_know_it():
    script = [
        (10, "n1", Began("t", ("n2", "n3"))),
        *((11, node, Voted("t", True)) for node in ("n2", "n3")),
        (20, "n1", Decided("t", False)),
        (1000, "n2", Tell(Decided("t", False))),
    ]
    assert "n3 aborts t, after 990ms in doubt" in texts(run_script(script))
    informed = run_script([*script, (999, "n2", Decided("t", False))])
    assert "n3 learns from n2 that t aborted, after 990ms in doubt" in texts(informed)


@pytest.mark.slow
def test_watched_script_gets_no_guessed_start_and_no_guessed_timeout(tmp_path, monkeypatch):
    (tmp_path / "refuse.py").write_text(
        "import time\ntable = {}\ntime.sleep(0.1)\ntable['t'] = 'abort'\ntime.sleep(9)\n"
    )
    monkeypatch.setenv("SPLITBRAIN_TRUST", "1")
    monkeypatch.chdir(tmp_path)
    scenario = {"protocol": {"coordinator": "command"}, "nodes": {"coordinator": 1}}
    parameters = {"command": "python refuse.py", "watch": {"decisions": "table"}}
    assert texts(run_of(scenario, parameters=parameters, duration="1s")) == ["t aborts"]


def test_initial_suspicion_and_its_end_are_not_told():
    script = [(0, "n1", Suspect("d", "n2")), (10, "n1", Trust("d", "n2"))]
    assert texts(run_script(script)) == []
    later = run_script([*script, (20, "n1", Suspect("d", "n2"))])
    assert texts(later) == ["n1 wrongly suspects n2 until the end"]


def test_initial_suspicion_that_is_never_lifted_is_in_the_timeline_but_not_foretold():
    script = [(0, "n1", Suspect("d", peer)) for peer in ("n2", "n3")]
    script.append((10, "n1", Trust("d", "n2")))
    run = run_script(script)
    assert texts(run) == ["n1 suspects n3 from startup until the end"]
    assert narration.narrate(record_run(run)) == []
    crashed = run_script(script, faults=[{"at": "2s", "crash": "n1"}])
    assert texts(crashed, "suspicion") == ["n1 suspects n3 from startup for 2s"]


def test_line_says_whose_suspicion_ended_and_whose_did_not():
    script = [(500, node, Suspect("d", "n2")) for node in ("n1", "n3")]
    script.append((2000, "n3", Trust("d", "n2")))
    assert texts(run_script(script)) == [
        "n3 wrongly suspects n2 for 1.50s; n1 wrongly suspects n2 until the end"
    ]
    assert texts(run_script(script, metrics=["qos"])) == ["n1, n3 wrongly suspect n2"]


class Detector(Enum):
    HASTY = 1
    CALM = 2


def test_detection_time_runs_until_the_suspicion_that_lasts():
    script = [
        (1010, "n1", Suspect(Detector.HASTY, "n2")),
        (1020, "n1", Trust(Detector.HASTY, "n2")),
        (1500, "n1", Suspect(Detector.HASTY, "n2")),
        (1900, "n1", Suspect(Detector.CALM, "n2")),
    ]
    assert texts(run_script(script, faults=[{"at": "1s", "crash": "n2"}]), "detector") == [
        "hasty detects a crash in 500ms and makes no mistake",
        "calm detects a crash in 900ms and makes no mistake",
    ]


@pytest.mark.parametrize("seen", [Began("t", (1, 2)), ConfigurationChanged(1, Members((1, 2)))])
def test_observation_that_numbers_its_nodes_is_only_listed(seen):
    assert [one.kind for one in run_script([(10, "n1", seen)]).timeline.entries] == ["observation"]


def test_decision_that_a_crash_lost_is_not_told_from_a_result_of_an_earlier_release():
    faults = [{"at": "1047ms", "for": "500ms", "crash": "n1"}]
    run = run_of(COMMIT, disk={"sync": "5ms"}, faults=faults)
    source = source_of(run)
    assert source.result["untraced"]["lost_steps"]
    result = {k: v for k, v in source.result.items() if k not in ("untraced", "timeline")}
    old = replace(source, result=result, record=None)
    assert page_data(old).about["timeline"] == run.timeline.to_json()


@pytest.mark.parametrize("damage", [{"timeline": [{}]}, {"untraced": None}, {"timeline": 5}])
def test_damaged_part_of_a_result_is_ignored(damage):
    run = run_of(COMMIT)
    source = source_of(run)
    damaged = replace(source, result=json.loads(json.dumps(source.result)) | damage, record=None)
    assert page_data(damaged).about["timeline"] == run.timeline.to_json() != []


def test_page_words_each_fact_of_a_long_line_only_a_few_times(monkeypatch):
    sizes = []
    monkeypatch.setattr(narration, "MAX_LINES", 10)
    monkeypatch.setattr(narration, "MAX_WORDINGS", 80)
    monkeypatch.setattr(
        observations, "_describe_observations", lambda facts: str(sizes.append(len(facts)))
    )
    run = run_script([(ms, "n1", Members(())) for ms in range(1, 401)], nodes=1, trace=False)
    narration.narrate(record_run(run))
    assert 400 <= sum(sizes) <= 8 * 400
