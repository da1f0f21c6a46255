"""The periods that the space-time diagram shows on its lanes."""

from __future__ import annotations

import pytest

import splitbrain as sb
from splitbrain.views.lane_states import lane_states
from splitbrain.views.shown_facts import facts_from_observations
from splitbrain.views.trace_observations import TraceObservation
from splitbrain.views.viewer.page_data import page_data

pytestmark = pytest.mark.moderate


def periods(*seen, lifecycle=()):
    observations = [TraceObservation(t, "n1", kind, fields) for t, kind, fields in seen]
    facts = facts_from_observations(observations, lifecycle, ["n1"], 100)
    return [row["periods"]["n1"] for row in lane_states(facts, 100)]


def test_suspicions_accumulate_and_end_with_trust_or_a_crash():
    assert periods(
        (10, "Suspect", {"peer": "n3"}),
        (20, "Suspect", {"peer": "n2"}),
        (25, "Suspect", {"peer": "n2"}),
        (30, "Trust", {"peer": "n3"}),
        lifecycle=[(40, "n1", "crash")],
    ) == [[[10, 20, "n3"], [20, 30, "n2, n3"], [30, 40, "n2"]]]


def test_doubt_lasts_from_a_yes_vote_to_the_decision_despite_a_crash():
    assert periods(
        (5, "Voted", {"tx": "a", "yes": False}),
        (10, "Voted", {"tx": "b", "yes": True}),
        (30, "Decided", {"tx": "b", "commit": True}),
        (40, "Voted", {"tx": "b", "yes": True}),
        lifecycle=[(20, "n1", "crash")],
    ) == [[[10, 30, "b"]]]


def test_leader_is_shown_until_it_steps_down():
    seen = (10, "BecameLeader", {"term": 1}), (20, "BecameLeader", {"term": 2})
    assert periods(*seen, (30, "SteppedDown", {"term": 3})) == [[[10, 20, "1"], [20, 30, "2"]]]


def test_observations_that_only_share_a_name_are_ignored():
    assert periods((1, "Suspect", {"peer": 7}), (2, "Decided", {"value": 1})) == []


@sb.contract("Suspect", peer="node")
@sb.observation
class Down:
    node: str


@sb.process
class Pessimist:
    def on_start(self, ctx: sb.Context) -> None:
        ctx.observe(Down("n9"))


def test_declared_observation_is_shown_from_a_stored_run(tmp_path):
    sb.run({"protocol": Pessimist, "nodes": 1, "duration": "1s"}, out=tmp_path / "run")
    [row] = page_data(tmp_path / "run").about["lanes"]
    assert (row["kind"], row["periods"]) == ("suspicion", {"n1": [[0, 1_000_000, "n9"]]})
