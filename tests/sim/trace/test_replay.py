"""Tests for reconstructing node states and client operations from a trace."""

from __future__ import annotations

from copy import deepcopy

import pytest

from splitbrain.scenarios.loader import scenario_of
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.initial_states import initial_states, process_states
from splitbrain.sim.trace.replay import StateReplay, trace_operations

INITIAL = {"n1": {"fields": {"disk": {}, "memory": {"a": 0}}, "durable": ["disk"]}}


def event(kind, node="n1", **more):
    return {"id": 0, "t": 0, "node": node, "kind": kind, **more}


def put(key, value):
    return {"~set": {key: {"=": value}}}


def replayed(initial, *events):
    replay = StateReplay(initial)
    for one in events:
        replay.apply(one)
    return replay


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", ["two-phase-coordinator-crash", "abd-rolling-restarts", "beyond-paxos-twin"]
)
def test_replay_ends_in_the_state_of_the_live_cluster(name):
    scenario = scenario_of(name)
    run = run_scenario(scenario, scenario.seeds[0])
    events = run.cluster.recorder.events()
    replay = replayed(initial_states(run), *events)
    for node in (*run.cluster.nodes.values(), *run.cluster.twins.copies.values()):
        live = process_states({node.id: node.process}, ())[node.id]["fields"]
        assert (replay.fields(node.id), replay.is_up(node.id)) == (live, node.up)
    outcomes = {one.id: one.outcome and one.outcome.kind for one in run.history}
    assert {one.id: one.outcome for one in trace_operations(events)}.items() <= outcomes.items()


def test_a_crash_resets_only_the_volatile_fields():
    step = event("start", delta={"disk": put("k", 1), "memory": put("k", 2)})
    assert replayed(INITIAL, step).is_up("n1")
    replay = replayed(INITIAL, step, event("crash"))
    assert replay.fields("n1") == {"disk": {"k": 1}, "memory": {"a": 0}}
    assert not replay.is_up("n1")


def test_a_twin_that_joins_again_has_nothing_from_its_last_life():
    first = event("join", delta={"disk": put("old", 1)})
    replay = replayed(INITIAL, first, event("leave"), event("join", delta={"disk": put("new", 2)}))
    assert replay.fields("n1")["disk"] == {"new": 2}


def test_later_deltas_change_neither_earlier_events_nor_the_initial_states():
    log = {"first": 1, "entries": ["x"]}
    append = {"~first": 1, "~from": 2, "~entries": ["y"]}
    events = [
        event("start", delta={"disk": {"whole": log}, "memory": put("added", {"b": 1})}),
        event("timer", delta={"disk": {"~set": {"whole": {"~": append}}}}),
        event("timer", delta={"memory": {"~set": {"added": {"~": put("c", 2)}}, "~del": ["a"]}}),
    ]
    before = deepcopy((INITIAL, events))
    assert replayed(INITIAL, *events).fields("n1") == {
        "disk": {"whole": {"first": 1, "entries": ["x", "y"]}},
        "memory": {"added": {"b": 1, "c": 2}},
    }
    assert (INITIAL, events) == before


def test_without_initial_states_the_changed_parts_are_known():
    delta = {
        "log": {"~first": 1, "~from": 4, "~entries": ["d"]},
        "map": {"~set": {"k": {"~": {"~fields": {"term": 3}}}}},
    }
    replay = replayed({}, event("start", delta=delta), event("crash"))
    assert replay.fields("n1") == {"log": {"first": 4, "entries": ["d"]}, "map": {"k": {"term": 3}}}


def test_an_operation_is_completed_by_its_first_reply():
    def reply(number, outcome):
        return {"reply": number, "outcome": outcome, "value": outcome.upper()}

    first, second = trace_operations(
        [
            event("operation", "c1", id=1, t=10, operation=7, value="put"),
            event("operation", "c2", id=2, t=20, operation=8, value="get"),
            event("timer", "c1", id=3, t=30, effects=[{"observe": 1}, reply(7, "info")]),
            event("message", "c1", id=4, t=40, effects=[reply(7, "ok"), reply(99, "ok")]),
        ]
    )
    assert (first.id, first.client, first.call, first.start_us) == (7, "c1", "put", 10)
    assert (first.outcome, first.value, first.end_us) == ("info", "INFO", 30)
    assert (first.invoked, first.completed) == (1, 3)
    assert (second.invoked, second.outcome, second.completed) == (2, None, None)
