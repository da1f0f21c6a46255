"""Tests for scenario metrics, including those pooled over seeds."""

from __future__ import annotations

import pytest

from splitbrain.scenarios.checks.measurement.metrics import further_seeds, with_single_run_metrics
from splitbrain.scenarios.loader import load, load_scenario, scenario_of
from splitbrain.scenarios.runner import run_scenario

RAW = {
    **{"name": "x", "title": "X", "protocol": "heartbeat", "nodes": 3, "duration": "9s"},
    **{"faults": [{"at": "3s", "crash": "n1"}], "metrics": ["qos-over-seeds"], "seeds": [1, 2, 3]},
}


def test_pooled_metrics_run_every_seed_and_report_progress() -> None:
    heard: list[tuple[int, int]] = []
    scenario = scenario_of(RAW)
    run = run_scenario(scenario, 2, trace=False, progress=lambda now, end: heard.append((now, end)))
    ((detector, figures),) = run.metrics["qos-over-seeds"].items()
    assert (detector, figures["t_d"]["n"]) == ("heartbeat", 2 * 3)  # two watch n1, in three runs
    assert further_seeds(scenario, 2) == [1, 3]
    assert heard[-1] == (27_000_000, 27_000_000)
    assert heard == sorted(heard)


def test_single_run_metrics_do_not_pool_seeds() -> None:
    assert with_single_run_metrics(scenario_of(RAW)).metrics == ("qos",)


def test_decisions_metric_reports_learners_and_times() -> None:
    run = run_scenario(load("ben-or-crashes"), 1, trace=False)
    found = run.metrics["decisions"]
    assert found["learned_by"] == 3  # two of five crash before
    assert 0 < found["first_us"] <= found["last_us"] < 5_000_000
    assert found["rounds"] >= 1


def test_broadcasts_are_counted_and_timed() -> None:
    found = run_scenario(load("question-and-answer"), 1, trace=False).metrics["broadcasts"]
    assert (found["broadcasts"], found["to_all"]) == (28, 28)
    assert found["messages_each"] >= 3  # to each of the others, and what was asked for again
    assert 5_000 <= found["to_one_us"]["p50"] <= 30_000  # the delay of one link
    assert 100_000 <= found["to_all_us"]["max"] < 400_000  # by the slow link, or from others


@pytest.mark.moderate
def test_false_suspicions_are_counted_per_node() -> None:
    changes = ("duration=40s", "faults=[{at: 5s, for: 10s, hold: {from: all, to: n1}}]", "nodes=6")
    found = {}
    for protocol in ("swim", "lifeguard"):
        chosen = (f"protocol={protocol}", "metrics=[false-suspicions]", "checks=[]", *changes)
        run = run_scenario(load_scenario("swim-slow-observer", chosen), 1, trace=False)
        found[protocol] = max(one["nodes"] for one in run.metrics["false-suspicions"].values())
        assert protocol == "swim" or all(
            one["whom"] == ["n1"] for one in run.metrics["false-suspicions"].values()
        )
    assert found["swim"] > found["lifeguard"] == 1


def gossip_run(*, trace=True, **more):
    workload = [
        {"at": "1s", "node": node, "invoke": "Publish", "with": {"rumor": rumor}}
        for node, rumor in (("n1", "a"), ("n2", "b"))
    ]
    raw = {"name": "x", "title": "X", "protocol": "rumor", "nodes": 8, "duration": "12s"}
    raw |= {"workload": workload, "metrics": ["gossip"], **more}
    return run_scenario(scenario_of(raw), 1, trace=trace)


@pytest.mark.parametrize("mode", ["push", "pull", "push-pull"])
def test_traffic_counts_the_messages_that_carry_each_rumor(mode) -> None:
    run = gossip_run(parameters={"mode": mode})
    effects = [one for event in run.cluster.recorder.events() for one in event.get("effects", ())]
    sent = [one["value"] for one in effects if "send" in one]
    for rumor, found in run.metrics["gossip"].items():
        carrying = sum(rumor in message.get("rumors", ()) for message in sent)
        assert 0 < carrying < len(sent)
        assert (found["traffic"], found["total_traffic"]) == (carrying / 8, len(sent) / 8)
    assert gossip_run(parameters={"mode": mode}, trace=False).metrics == run.metrics


def test_live_residue_leaves_out_dead_nodes() -> None:
    run = gossip_run(
        parameters={"mode": "push", "k": None}, faults=[{"at": "500ms", "crash": ["n7", "n8"]}]
    )
    found = run.metrics["gossip"]["a"]
    assert (found["residue"], found["live_residue"], found["live_nodes"]) == (0.25, 0, 6)


def test_terms_after_the_last_leader_count_as_unled() -> None:
    raw = {"name": "x", "title": "X", "protocol": "raft", "nodes": 3, "duration": "3s"}
    raw |= {"parameters": {"pre_vote": False}, "metrics": ["elections"], "traffic": "none"}
    run = run_scenario(scenario_of({**raw, "faults": [{"at": "1s", "crash": "follower"}]}), 1)
    term = max(node.process.current_term for node in run.cluster.nodes.values())
    found = run.metrics["elections"]
    assert term > 2
    assert (found["elected"], found["highest_term"], found["unled_terms"]) == (1, term, term - 1)


@pytest.mark.parametrize(("crash", "due_s"), [("0s", 1), ("1s", 2)])
def test_a_missing_leader_is_dated_at_its_deadline(crash, due_s) -> None:
    raw = {"name": "x", "title": "X", "protocol": "raft", "nodes": 3, "duration": "3s"}
    raw |= {"faults": [{"at": crash, "crash": ["n1", "n2"]}]}
    run = run_scenario(scenario_of({**raw, "checks": [{"eventual-leader": {"bound": "1s"}}]}), 1)
    assert run.verdict.counterexample.time_us == due_s * 1_000_000
