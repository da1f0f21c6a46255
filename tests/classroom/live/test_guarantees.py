"""Tests for the guarantees in a page's data. The oracle is a run of the saved scenario."""

from __future__ import annotations

import random

import pytest

import splitbrain as sb
from splitbrain.classroom.live.playgrounds import PLAYGROUNDS
from splitbrain.classroom.live.session import Session
from splitbrain.classroom.site.offline_classroom import TabRoom
from splitbrain.report.explanation.explainer import explain
from splitbrain.scenarios.checks.bundled import BUNDLED_CHECKS
from splitbrain.scenarios.checks.hints.guarantees import MAIN_RULES
from splitbrain.scenarios.checks.violation_kinds import error_as_violation
from splitbrain.scenarios.loader import from_bytes
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.cluster.node import RunError
from splitbrain.sim.validation import FieldError
from splitbrain.views.viewer.guarantees import guarantees_data
from splitbrain.views.viewer.page_data import page_data
from tests.classroom.live.rooms import OPERATIONS, act, run_until

pytestmark = pytest.mark.moderate


BOUND = "checks.0.delivered-to-all.bound"
EVENTUALLY_PERFECT = {"checks": [{"eventually-perfect": {"bound": "10s"}}]}


def room_of(name, changes=None):
    return TabRoom(Session(PLAYGROUNDS[name].scenario(changes)), playground=PLAYGROUNDS[name])


def guarantees(room):
    return room.data().page.about["guarantees"]


def shown_at(room, us):
    found = guarantees(room)["violation"]
    return (found["check"], found["us"], found["nodes"]) if found and found["us"] <= us else None


def found_by_run(room, us):
    saved = room.do({"do": "save", "us": us})["text"]
    run = run_scenario(from_bytes(saved.encode()), room.session.seed)
    found = explain(run, rerun=False)
    return found and (found.check, found.time_us, found.nodes)


def random_action(name, room, rng):
    node = rng.choice(room.session.branch.scenario.nodes)
    down = [one.id for one in room.session.course.cluster.nodes.values() if not one.up]
    cuts = [one["index"] for one in room.data().page.about["faults"] if one["cut"]]
    actions = [{"crash": node}, {"partition": [[node]]}]
    actions += [{"recover": one} for one in down] * 2 + [{"heal": one} for one in cuts[-1:]] * 3
    return rng.choice(actions + [OPERATIONS[name]] * 3 if name in OPERATIONS else actions)


def compare_with_saved_runs(name, changes, seed, actions=6):
    """Act at random, and return what the page showed at some time after each action."""
    room, rng, now = room_of(name, changes), random.Random(seed), 1000
    lookahead_us, shown = PLAYGROUNDS[name].lookahead_us, []
    while len(shown) < actions:
        try:
            act(room, random_action(name, room, rng), now)
        except FieldError:  # such as the crash of a node that is down
            continue
        now += rng.choice([1, 1, 20]) * rng.randrange(1, lookahead_us // 5000) * 1000
        run_until(room, now + lookahead_us)
        shown.append(shown_at(room, now))
        assert shown[-1] == found_by_run(room, now), room.session.text_until(now)
        if len(shown) % 4 == 0:  # rewind
            now = rng.randrange(room.session.branch.acts[-1].at_us, now) + 1
    return shown


def test_main_rules_are_rules_of_their_checks():
    for check, rules in MAIN_RULES.items():
        assert rules.keys() <= {one.id for one in BUNDLED_CHECKS[check].obligations}


@pytest.mark.parametrize("name", PLAYGROUNDS)
def test_playground_names_its_guarantees_and_agrees_with_saved_runs(name):
    assert guarantees(room_of(name))["listed"]
    assert not any(compare_with_saved_runs(name, {}, seed=0, actions=4))


@pytest.mark.parametrize(
    ("name", "changes", "seed"),
    [
        ("raft", {"mistake": "term-not-durable"}, 3),
        ("raft", {"mistake": "votes-twice"}, 1),
        ("heartbeat", {"link.loss": "30%", **EVENTUALLY_PERFECT}, 2),
        ("gossip", {"parameters.k": 1, "parameters.fanout": 1, BOUND: "30s"}, 1),
    ],
)
def test_violations_of_a_broken_protocol_agree_with_saved_runs(name, changes, seed):
    shown = compare_with_saved_runs(name, changes, seed)
    assert any(shown) and not all(shown)


def test_abort_in_doubt_is_named_with_its_nodes():
    room = room_of("two-phase-commit", {"mistake": "aborts-in-doubt"})
    writes = {"n2/x": 1, "n3/x": 1, "n4/x": 1}
    act(room, {"node": "n1", "invoke": "Transact", "with": {"write": writes}}, 1000)
    act(room, {"partition": [["n4"]]}, 210_000)
    run_until(room, 3_000_000)
    found = guarantees(room)["violation"]
    assert (found["text"], found["nodes"]) == ("all commit or all abort", ("n1", "n4"))
    assert shown_at(room, 2_000_000) == found_by_run(room, 2_000_000)


def test_liveness_is_violated_only_once_its_deadline_has_passed():
    room = room_of("heartbeat", {"parameters.detectors.fixed.timeout": "60s", **EVENTUALLY_PERFECT})
    act(room, {"crash": "n2"}, 5_000_000)
    run_until(room, 14_999_000)
    assert guarantees(room)["violation"] is None
    run_until(room, 15_001_000)
    found = guarantees(room)["violation"]
    assert (found["text"], found["us"]) == ("crashed nodes get suspected", 15_000_000)


def n2_is_up(state):
    return state["n2"] is not None or "n2 is down"


@pytest.mark.parametrize(("check", "violated_us"), [("always", 2_000_000), ("finally", None)])
def test_own_property_has_its_name_and_one_about_the_end_waits_for_it(check, violated_us):
    room = room_of("heartbeat", {"checks": [{check: {"that": f"{__name__}:n2_is_up"}}]})
    act(room, {"crash": "n2"}, 2_000_000)
    listed = [{"text": "n2_is_up", "held": False, "violated_us": violated_us}]
    assert guarantees(room)["listed"] == listed


def test_stored_run_holds_only_the_guarantees_that_it_tested():
    run = sb.run(PLAYGROUNDS["heartbeat"].scenario({"duration": "20s", **EVENTUALLY_PERFECT}))
    listed = page_data(run).about["guarantees"]["listed"]
    held = {one["text"]: one["held"] for one in listed}
    assert held == {"crashed nodes get suspected": False, "false suspicions end": True}


def test_guarantee_of_several_rumors_holds_only_if_it_does_for_each():
    verdicts = {"a": "unknown", "b": "ok"}
    checks = [{"check": f"delivered-to-all[{r}]", "verdict": one} for r, one in verdicts.items()]
    assert [one["held"] for one in guarantees_data(checks, None)["listed"]] == [False]


def test_exception_of_a_stored_run_is_not_listed_as_something_that_must_hold():
    kind, found = error_as_violation(RunError("n1 failed"), 5)
    (listed,) = guarantees_data([{"check": kind, **found.to_json()}], None)["listed"]
    assert (listed["text"], listed["violated_us"]) == ("the code runs without errors", 5)
