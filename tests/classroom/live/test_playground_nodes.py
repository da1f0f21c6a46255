"""Tests for changing the number of nodes in a playground after the user has acted."""

from __future__ import annotations

from dataclasses import replace

import pytest

from splitbrain.classroom.live.export import SessionStore
from splitbrain.classroom.live.playgrounds import PLAYGROUNDS, Parameter
from splitbrain.classroom.live.session import Session
from splitbrain.classroom.site.offline_classroom import TabRoom
from splitbrain.scenarios.reading.errors import ScenarioError
from tests.classroom.live.rooms import act

pytestmark = pytest.mark.moderate


GOSSIP = replace(PLAYGROUNDS["gossip"], parameters=(Parameter("Nodes", "nodes", (10, 20)),))


@pytest.mark.parametrize(
    "action",
    [
        {"crash": "n15"},
        {"partition": [["n1", "n15"]]},
        {"node": "n15", "invoke": "Publish", "with": {"rumor": "a"}},
    ],
)
def test_fewer_nodes_drop_the_actions_from_the_first_that_names_a_missing_node(action, tmp_path):
    room = TabRoom(Session(GOSSIP.scenario()), playground=GOSSIP)
    act(room, {"crash": "n2"}, 1000)
    assert "text" not in room.do({"do": "set", "path": "nodes", "value": 20})
    act(room, action, 2000)
    act(room, {"crash": "n3"}, 3000)
    answer = room.do({"do": "set", "path": "nodes", "value": 10})
    assert "n15" in answer["text"] and "the later actions are dropped" in answer["text"]
    SessionStore(tmp_path).write(room.session)
    resumed = Session(GOSSIP.scenario())
    assert SessionStore(tmp_path).take_up(resumed)
    scenario = resumed.branch.scenario
    assert len(scenario.nodes) == 10 and not scenario.workload
    assert [fault["crash"] for fault in scenario.raw["faults"]] == ["n2"]


def test_session_refuses_a_parameter_that_makes_an_action_invalid():
    session = Session(GOSSIP.scenario())
    session.act({"crash": "n10"}, at_us=1000)
    branches = session.branches
    with pytest.raises(ScenarioError, match="n10"):
        session.set_parameter("nodes", 5)
    assert session.branches == branches
