"""A scenario is compared with the bundled one that it came from."""

import json

import pytest

from splitbrain.scenarios.loader import groups, load, scenario_of
from splitbrain.scenarios.setup_advice.changed_settings import (
    changed_settings,
    describe_changed_settings,
)


@pytest.mark.parametrize(
    ("changes", "text"),
    [
        ({}, ""),
        ({"nodes": 5, "seeds": [7]}, ""),
        ({"parameters.quorum": "strict"}, "parameters.quorum=strict"),
        ({"link.loss": "5%", "faults": []}, "link.loss=5%, faults=[]"),
        ({"faults.0.until": "5s"}, "other faults"),
        ({"title": "My own", "nodes": 6}, ""),
    ],
)
def test_changed_settings_are_listed(changes, text):
    assert describe_changed_settings(scenario_of("cap", changes).raw) == text


@pytest.mark.moderate
def test_what_an_automatic_nemesis_generates_is_one_change():
    raw = scenario_of("raft", {"nemesis": "auto"}).for_seed(1).raw
    assert changed_settings(raw) == {"nemesis": "auto"}


@pytest.mark.moderate
def test_value_that_a_seed_draws_inside_a_list_is_no_change():
    scenario = load("fuzz-two-phase-commit")
    stored = [scenario.for_seed(seed).raw for seed in (3, 5)]
    assert any(raw["checks"] != scenario.raw["checks"] for raw in stored)
    assert [changed_settings(raw) for raw in stored] == [{}, {}]


@pytest.mark.moderate
def test_fault_that_an_aimed_case_appends_is_no_change():
    scenario = load("fuzz-two-phase-commit")
    stored = (scenario.for_seed(seed).raw for seed in range(1, 43))
    outage = next(raw for raw in stored if raw["duration"] == "126s")
    assert outage["faults"] and changed_settings(outage) == {}


@pytest.mark.slow
def test_no_bundled_scenario_differs_from_itself_as_a_trace_stores_it():
    names = groups()
    for name in (*names["library"], *names["lessons"], "fuzz-raft", "fuzz-gossip"):
        stored = json.loads(json.dumps(load(name).for_seed(3).raw))
        assert changed_settings(stored) == {}, name
