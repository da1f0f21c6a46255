"""Tests that a playground's checks pass a correct protocol, wherever its sliders stand."""

from __future__ import annotations

import pytest

from splitbrain.classroom.live.export import SessionStore
from splitbrain.classroom.live.persistence import SessionMismatchError
from splitbrain.classroom.live.playgrounds import PLAYGROUNDS
from splitbrain.classroom.live.session import Session
from splitbrain.classroom.site.offline_classroom import TabRoom
from splitbrain.scenarios.runner import run_scenario

RUMOR = {"workload": [{"at": "1s", "node": "n1", "invoke": "Publish", "with": {"rumor": "A"}}]}
CRASH = {"faults": [{"at": "20s", "crash": "n2"}]}
CHECKS_OF_0_6 = {
    "gossip": [{"delivered-to-all": {"bound": "30s"}}],
    "gossip-heartbeat": [{"eventually-perfect": {"bound": "30s"}}],
    "phi-accrual": [{"eventually-perfect": {"bound": "10s"}}],
}
SLOWEST_PHI = {"parameters.detectors.phi.threshold": 32, "link.latency": "300ms..4300ms"}


def verdict_of(name, changes, seed):
    scenario = PLAYGROUNDS[name].scenario({"duration": "85s", **changes})
    return run_scenario(scenario, seed, trace=False).verdict.verdict


@pytest.mark.filterwarnings("ignore:the first heartbeat can take")
@pytest.mark.parametrize(
    ("name", "changes", "seed"),
    [
        ("gossip", {**RUMOR, "nodes": 200, "parameters.fanout": 1, "duration": "40s"}, 1),
        ("gossip-heartbeat", {"duration": "5m"}, 1),
        ("phi-accrual", {**CRASH, **SLOWEST_PHI, "link.loss": "30%"}, 1),
    ],
    ids=["gossip", "gossip-heartbeat", "phi-accrual"],
)
def test_correct_protocol_passes_where_the_former_checks_failed_it(name, changes, seed):
    assert verdict_of(name, {**changes, "checks": CHECKS_OF_0_6[name]}, seed) == "violated"
    assert verdict_of(name, changes, seed) == "ok"


@pytest.mark.parametrize(
    ("mistake", "fault"),
    [
        ("equal-counter-refreshes", {"at": "2s", "crash": "n3"}),
        ("shuns-failed-members", {"at": "1s", "until": "20s", "partition": [["n3"]]}),
    ],
)
def test_gossip_heartbeat_still_fails_a_lasting_wrong_output(mistake, fault):
    assert verdict_of("gossip-heartbeat", {"faults": [fault]}, 1) == "ok"
    assert verdict_of("gossip-heartbeat", {"faults": [fault], "mistake": mistake}, 1) == "violated"


@pytest.mark.parametrize("name", CHECKS_OF_0_6)
def test_folder_keeps_its_former_checks_until_a_slider_moves(name, tmp_path):
    playground = PLAYGROUNDS[name]
    old = Session(playground.scenario({"checks": CHECKS_OF_0_6[name]}))
    old.act({"crash": "n2"}, at_us=1000)
    SessionStore(tmp_path).write(old)
    resumed = Session(playground.scenario())
    assert SessionStore(tmp_path).take_up(resumed) and resumed.text() == old.text()
    slider = playground.parameters[0]
    room = TabRoom(resumed, playground=playground)
    room.do({"do": "set", "path": slider.path, "value": slider.values[-1]})
    assert resumed.branch.scenario.checks == playground.scenario().checks


def test_folder_with_checks_of_the_users_own_needs_them_again(tmp_path):
    gossip = PLAYGROUNDS["gossip"]
    own = {"checks": [{"delivered-to-all": {"bound": "20s"}}]}
    SessionStore(tmp_path).write(Session(gossip.scenario(own)))
    with pytest.raises(SessionMismatchError):
        SessionStore(tmp_path).take_up(Session(gossip.scenario()))
