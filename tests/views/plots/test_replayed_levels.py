"""φ computed from a trace, against the levels that the protocol itself records."""

from dataclasses import replace
from itertools import permutations

import pytest

from splitbrain.views.plots.replayed_levels import heartbeat_arrivals, replay_levels
from splitbrain.views.plots.single_run_results import view
from splitbrain.views.plots.suspicion_data import choose_pairs
from tests.views.plots.plot_scenarios import ran

pytestmark = pytest.mark.moderate


PHI = {
    "name": "phi",
    "title": "Phi accrual on a lossy link",
    "protocol": "heartbeat",
    "parameters": {"detectors": {"phi": {"threshold": 8}}, "sample_every": "250ms"},
    "nodes": 3,
    "link": {"latency": "5ms..200ms", "loss": "5%"},
    "duration": "20s",
}
PAIRS = list(permutations(("n1", "n2", "n3"), 2))


@pytest.mark.slow
def test_replayed_levels_equal_the_recorded_ones():
    faults = [
        {"at": "4s", "for": "3s", "crash": "n3"},
        {"at": "12s", "for": "4s", "partition": [["n1"]]},
    ]
    run = view(ran({**PHI, "faults": faults}))
    recorded = [one for one in run.of_kind("SuspicionLevel") if one.t < run.end_us]
    bare = replace(run, observations=())
    assert len(recorded) > 300
    for t, monitor, _, seen in recorded[::5]:
        (series,) = replay_levels(bare.within((t, t + 1)), [(monitor, seen["peer"])]).values()
        assert series[0] == (t, pytest.approx(seen["milli"] / 1000, abs=0.0005))
    while_down = [t for t, _ in replay_levels(bare, PAIRS)["phi", "n3", "n1"] if 4e6 < t < 7e6]
    assert while_down == []


def test_only_the_heartbeats_of_the_plotted_pairs_are_kept():
    parameters = {"detectors": {"phi": {"threshold": 8}}}
    run = view(ran({**PHI, "parameters": parameters, "faults": [{"at": "9s", "crash": "n3"}]}))
    chosen, kept = choose_pairs(run, {}), heartbeat_arrivals(run)
    assert {(event["node"], event["src"]) for event in kept} == set(chosen) < set(PAIRS)
    levels = replay_levels(replace(run, recorded=run.recorded().copy), chosen)
    assert levels and replay_levels(replace(run, recorded=kept.copy), chosen) == levels


def test_a_monitor_whose_clock_drifts_gets_no_curve():
    run = view(ran({**PHI, "faults": [{"at": "2s", "clock_drift": "n1", "ppm": 100_000}]}))
    found = replay_levels(replace(run, observations=()), PAIRS)
    assert sorted({monitor for _, monitor, _ in found}) == ["n2", "n3"]
