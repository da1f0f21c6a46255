"""Tests that the comparison of detectors shows the metric ``qos`` at every moment."""

from __future__ import annotations

import random

import pytest

from splitbrain.classroom.live.playgrounds import PLAYGROUNDS
from splitbrain.report.run_timeline.record import record_run
from splitbrain.scenarios.runner import run_scenario
from splitbrain.views.viewer.detector_comparison import detector_comparison

pytestmark = pytest.mark.moderate


DETECTORS = PLAYGROUNDS["detectors"]


def random_faults(rng):
    """Return (start in ms, fault) for jitter, and for crashes and pauses of both nodes."""
    faults = [(5000, {"link": "all", "jitter": "4s"})]
    for node in ("n2", "n1"):
        start = rng.randrange(1000, 20_000)
        while start < 60_000:
            end = start + rng.randrange(500, 12_000 if node == "n2" else 3000)
            kind = rng.choice(["crash", "crash", "pause"])
            faults.append((start, {"until": f"{end}ms", kind: node}))
            start = end + rng.randrange(1000, 15_000)
    return faults


def run_until(end_ms, faults, seed):
    begun = [{"at": f"{start}ms", **fault} for start, fault in faults if start < end_ms]
    scenario = DETECTORS.scenario({"duration": f"{end_ms}ms", "faults": begun})
    return run_scenario(scenario, seed, trace=False)


@pytest.mark.filterwarnings("ignore:.*after the end")
def test_score_at_any_moment_is_the_qos_of_a_run_that_ends_then():
    scores = set()
    for seed in range(5):
        rng = random.Random(seed)
        faults = random_faults(rng)
        shown = detector_comparison(record_run(run_until(75_000, faults, seed)))
        for end_ms in rng.sample(range(5000, 75_000), 5):
            qos = run_until(end_ms, faults, seed).metrics["qos"]
            for detector in shown["detectors"]:
                mistakes = sum(us <= 1000 * end_ms for us in detector["mistakes"])
                past = [one for one in detector["detections"] if one["at_us"] <= 1000 * end_ms]
                mean_us = past[-1]["mean_us"] if past else None
                expected = qos[detector["name"]]
                assert mistakes == expected["mistakes"]
                assert mean_us == (expected["t_d"] and pytest.approx(expected["t_d"]["value"]))
                scores.add((mistakes, mean_us))
    assert len(scores) > 15


def test_phi_is_first_when_calm_better_under_jitter_and_worse_under_rare_loss():
    def qos(**network):
        faults = [(290_000, {"crash": "n2"})]
        if network:
            faults.insert(0, (20_000, {"link": "all", **network}))
        metric = run_until(310_000, faults, seed=0).metrics["qos"]
        return metric["fixed"], metric["phi"]

    fixed, phi = qos()
    assert phi["t_d"]["value"] < fixed["t_d"]["value"] and phi["mistakes"] == fixed["mistakes"] == 0
    fixed, phi = qos(jitter="4s")
    assert 5 * phi["mistakes"] < fixed["mistakes"] and phi["t_d"]["value"] > fixed["t_d"]["value"]
    fixed, phi = qos(loss="5%")
    assert phi["mistakes"] > fixed["mistakes"]


def test_nodes_that_monitor_each_other_are_not_compared():
    scenario = DETECTORS.scenario({"topology": None, "duration": "3s"})
    assert detector_comparison(record_run(run_scenario(scenario, 0))) is None
