"""The generators agree with the table of fault kinds, and keep the faults of earlier releases."""

import json
from dataclasses import replace
from random import Random
from zlib import crc32

import pytest

import splitbrain as sb
from splitbrain.scenarios.nemesis_auto.faults import FaultPlanner
from splitbrain.sim.faults.nemesis import draw_plan
from splitbrain.sim.faults.nemesis_kinds import AUTO_KINDS, KINDS
from splitbrain.sim.faults.plan import serialize_plan
from splitbrain.sim.testing import fault_strategies

SCENARIO = {"protocol": "heartbeat", "nodes": 5, "duration": "2s"}
ADVICE = "a new Kind, Auto or Strategy must name the release under development in `since`"


def drawn_faults(nemesis, release):
    scenario = sb.load(SCENARIO, nemesis=nemesis, release=release)
    if nemesis == "auto":
        plans = [scenario.for_seed(seed).faults for seed in range(1, 26)]
    else:
        plans = [draw_plan(scenario.nemesis, scenario.nodes, Random(seed)) for seed in range(10)]
    return [fault for plan in plans for fault in serialize_plan(plan)]


def test_each_nemesis_has_a_total_order_of_its_kinds():
    for ranks in (
        [auto.rank for kind in KINDS.values() for auto in kind.auto],
        [kind.strategy.rank for kind in KINDS.values() if kind.strategy],
    ):
        assert sorted(ranks) == list(range(1, len(ranks) + 1))


def test_each_timed_kind_of_auto_has_a_sampler():
    timed = [name for name, auto in AUTO_KINDS.items() if auto.weight and not auto.enabled_by]
    assert timed
    assert [name for name in timed if not hasattr(FaultPlanner, "_" + name.replace("-", "_"))] == []


@pytest.mark.parametrize(
    ("nemesis", "release", "checksum"),  # recorded with release 1.1
    [
        ({}, "1.0", 1462485998),
        ({}, "1.1", 1462485998),
        ("auto", "1.0", 2513232767),
        ("auto", "1.1", 2513232767),
    ],
)
def test_an_earlier_release_keeps_its_faults(nemesis, release, checksum):
    text = json.dumps(drawn_faults(nemesis, release), sort_keys=True)
    assert crc32(text.encode()) == checksum, ADVICE


def test_an_earlier_release_gains_no_kind():
    """Covers the kinds that the scenario above cannot draw, such as those of disks."""
    kinds = [kind for kind in KINDS.values() if kind.since <= (1, 1)]
    autos = [auto for auto in AUTO_KINDS.values() if auto.since <= (1, 1)]
    strategies = [kind for kind in kinds if kind.strategy and kind.strategy.since <= (1, 1)]
    assert (len(kinds), len(autos), len(strategies)) == (38, 21, 19), ADVICE


@pytest.mark.parametrize(
    ("name", "nemesis"),
    [("stall", {}), ("stall:long", {}), ("crash:stall", {}), ("crash:stall", {"kinds": ["crash"]})],
)
def test_an_explicit_nemesis_draws_a_new_kind_only_from_its_release_on(monkeypatch, name, nemesis):
    before = drawn_faults(nemesis, "1.0")
    monkeypatch.setitem(KINDS, name, replace(KINDS["pause"], name=name, since=(1, 1)))
    assert drawn_faults(nemesis, "1.0") == before
    assert drawn_faults(nemesis, "1.1") != before


@pytest.mark.parametrize("name", ["link", "link:loss"])
def test_a_scenario_may_name_a_kind_that_is_newer_than_its_release(monkeypatch, name):
    before = drawn_faults({"kinds": [name]}, "1.0")
    for kind in list(KINDS.values()):
        monkeypatch.setitem(KINDS, kind.name, replace(kind, since=(1, 1)))
    assert drawn_faults({"kinds": [name]}, "1.0") == before


def test_auto_draws_a_new_kind_only_from_its_release_on(monkeypatch):
    monkeypatch.setitem(AUTO_KINDS, "hold", AUTO_KINDS["hold"]._replace(since=(1, 1)))
    assert not any("hold" in fault for fault in drawn_faults("auto", "1.0"))
    assert any("hold" in fault for fault in drawn_faults("auto", "1.1"))


@pytest.mark.parametrize(
    ("kinds", "release", "is_drawn"),
    [
        (None, (1, 0), False),
        (["link"], (1, 0), False),
        (["link:loss"], (1, 0), True),
        (None, (1, 1), True),
    ],
)
def test_hypothesis_draws_a_new_kind_from_its_release_on_or_by_name(
    monkeypatch, kinds, release, is_drawn
):
    loss = replace(KINDS["link:loss"], since=(1, 1))
    monkeypatch.setitem(fault_strategies._FAULTS, loss.name, (loss, loss.strategy))
    assert (loss.name in fault_strategies._expand_fault_kinds(kinds, release)) == is_drawn
