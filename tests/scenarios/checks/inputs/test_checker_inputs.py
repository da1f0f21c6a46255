"""Tests for the end time of faults and for excluding Byzantine nodes from checks."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.scenarios.checks.inputs.checker_inputs import pair_records, stable_from
from splitbrain.scenarios.loader import scenario_of
from splitbrain.scenarios.runner import run_scenario


@pytest.mark.parametrize(
    ("faults", "seconds"),
    [
        ([], 0),
        ([{"at": "1s", "crash": "n1"}], 1),
        ([{"at": "1s", "for": "2s", "crash": "n1"}], 3),
        ([{"at": "1s", "partition": [["n1"], ["n2"]]}], 9),
        ([{"at": "1s", "pause": "n1"}, {"at": "4s", "resume": "n1"}], 4),
        ([{"at": "1s", "twin": "n1", "talks_to": "n2"}], 1),
        ([{"at": "2s", "link": "all", "loss": "99%"}], 2),
        ([{"at": "2s", "link": "all", "delay": "1s"}], 3),
        ([{"at": "2s", "link": "all", "loss": "100%"}], 9),
        ([{"at": "2s", "link": "all", "corrupt": "100%"}], 9),
        ([{"at": "2s", "clock_drift": "n1", "ppm": 1}], 2),
        ([{"at": "2s", "slow": "n1", "factor": 2}], 2),
        ([{"at": "2s", "pause": "n1"}], 9),
    ],
)
def test_a_fault_without_an_end_lasts_unless_another_one_ends_it(
    faults: list[dict[str, Any]], seconds: int
) -> None:
    raw = {"name": "x", "title": "X", "protocol": "anti-entropy", "nodes": 2, "duration": "9s"}
    run = run_scenario(scenario_of({**raw, "faults": faults}), 1, trace=False)
    assert stable_from(run) == seconds * 1_000_000


def test_detector_checks_cover_only_correct_nodes() -> None:
    raw = {"name": "x", "title": "X", "protocol": "heartbeat", "nodes": 3, "duration": "5s"}
    fault = {"at": "1s", "twin": "n1", "both_talk_to": ["n2", "n3"]}
    run = run_scenario(scenario_of({**raw, "faults": [fault]}), 1, trace=False)
    assert run.usage[0].touched > 0
    (records,) = pair_records(run).values()
    assert [(one.monitor, one.target) for one in records] == [("n2", "n3"), ("n3", "n2")]


def test_rumor_need_not_reach_a_byzantine_node() -> None:
    raw = {"name": "x", "title": "X", "protocol": "rumor", "nodes": 4, "duration": "20s"}
    publish = {"at": "1s", "node": "n1", "invoke": "Publish", "with": {"rumor": "one"}}
    more = {
        "workload": [publish],
        "faults": [{"at": "500ms", "twin": "n2", "both_talk_to": "all"}],
        "checks": [{"delivered-to-all": {"bound": "15s"}}],
        "metrics": ["gossip"],
    }
    run = run_scenario(scenario_of({**raw, **more}), 1, trace=False)
    ((_, result),) = run.checks
    assert (result.verdict, dict(result.evidence)["nodes"]) == ("ok", 3)
    assert run.metrics["gossip"]["one"]["residue"] == 0


@pytest.mark.parametrize(("loss", "verdict"), [("1%", "ok"), ("90%", "violated")])
def test_lasting_loss_is_checked_like_the_link(loss: str, verdict: str) -> None:
    raw = {"protocol": "heartbeat", "nodes": 3, "duration": "20s"}
    raw["checks"] = [{"eventual-strong-accuracy": {"bound": "4s"}}]
    for network in (
        {"link": {"loss": loss}},
        {"faults": [{"at": "2s", "link": "all", "loss": loss}]},
    ):
        faults = [{**one, "optional": True} for one in network.get("faults", ())]
        scenario = scenario_of({**raw, **network, "faults": faults})
        assert run_scenario(scenario, 1, trace=False).verdict == verdict
