"""Tests for the chart series that the viewer builds from observations."""

import json
from typing import Any

import pytest

from splitbrain.scenarios.loader import load
from splitbrain.views.shown_facts import facts_from_observations
from splitbrain.views.trace_observations import event_observations
from splitbrain.views.viewer.chart_series import SeriesCollector

pytestmark = pytest.mark.moderate


def series_of(*steps, end_us, header=None, lifecycle=()):
    """Return the series of a run whose steps are (time, node, observation)."""
    parameters = load("detectors-five-regions").raw["parameters"]
    header = header or {"nodes": ["n1", "n2", "n3"], "parameters": parameters}
    collector, observations = SeriesCollector(header), []
    for number, (t, node, seen) in enumerate(steps):
        event = {"id": number, "t": t, "node": node, "effects": [{"observe": seen}]}
        collector.add_observations(json.dumps(event).encode())
        observations += event_observations(event)
    facts = facts_from_observations(observations, lifecycle, header["nodes"], end_us)
    return collector.series(facts, end_us)


def level(milli: int, peer: str = "n2") -> dict[str, Any]:
    return {"$": "SuspicionLevel", "detector": "phi", "peer": peer, "milli": milli}


def test_run_without_observations_has_no_series():
    assert series_of((5, "n1", {"$": "Decided", "commit": True}), end_us=10) == {}


def test_suspicion_series_has_time_deltas_and_intervals():
    suspect = {"$": "Suspect", "detector": "phi", "peer": "n2"}
    found = series_of((10, "n1", level(0)), (30, "n1", level(8100)), (31, "n1", suspect), end_us=50)
    assert found["suspicion"]["pairs"] == [
        {
            "detector": "phi",
            "monitor": "n1",
            "peer": "n2",
            "t": [10, 20],
            "milli": [0, 8100],
            "suspected": [[31, 50]],
        }
    ]
    assert found["suspicion"]["thresholds"] == {"phi": 8.0}


def test_only_fixed_timeouts_get_a_scale_in_seconds():
    detectors = {"quick": {"use": "fixed", "timeout": "750ms"}, "phi": {"use": "phi"}}
    header = {"nodes": ["n1", "n2"], "parameters": {"detectors": detectors}}
    found = series_of((1, "n1", level(0)), end_us=10, header=header)
    assert found["suspicion"]["timeouts"] == {"quick": 0.75}


def test_the_default_timeout_of_gossip_follows_the_number_of_members():
    header = {
        "nodes": ["n1", "n2"],
        "scenario": {"protocol": "gossip-heartbeat"},
        "parameters": {"detectors": {"fixed": {}}},
    }
    found = series_of((1, "n1", level(0)), end_us=10, header=header)
    assert found["suspicion"]["timeouts"] == {"fixed": 10.5}  # 2 × 2⁻²¹ < 10⁻⁶


def test_sample_limit_drops_whole_pairs(monkeypatch: Any):
    monkeypatch.setattr("splitbrain.views.viewer.chart_series.MAX_LEVEL_SAMPLES", 2)
    steps = (1, "n1", level(0)), (2, "n1", level(0)), (2, "n1", level(0, "n3"))
    suspicion = series_of(*steps, end_us=10)["suspicion"]
    assert len(suspicion["pairs"]) == 1 and suspicion["left_out"] == 1


def test_a_crash_ends_a_leadership():
    elected = 10, "n1", {"$": "BecameLeader", "term": 3}
    (one,) = series_of(elected, end_us=90, lifecycle=[(40, "n1", "crash")])["leaderships"]
    assert one == {"term": 3, "node": "n1", "from_us": 10, "to_us": 40, "ended": "crashed"}


def test_coverage_counts_the_nodes_that_know_a_rumor():
    learned = {"$": "Learned", "rumor": "first"}
    steps = (10, "n1", learned), (25, "n3", learned), (30, "n1", learned)
    coverage = series_of(*steps, end_us=90)["coverage"]
    [rumor] = coverage["rumors"]
    assert (rumor["rumor"], rumor["nodes"], rumor["t"]) == ("first", ["n1", "n3"], [10, 25])
    assert (coverage["nodes"], coverage["left_out"]) == (3, 0)


def test_coverage_says_when_a_node_is_removed_unless_it_is_infected_again():
    learned = {"$": "Learned", "rumor": "first"}
    removed = {"$": "Removed", "rumor": "first"}
    steps = [(10, "n1", learned), (20, "n2", learned), (25, "n3", learned)]
    steps += [(30, "n1", removed), (40, "n2", removed), (50, "n2", learned)]
    [rumor] = series_of(*steps, end_us=90)["coverage"]["rumors"]
    assert rumor["removed"] == {"n1": 30}
