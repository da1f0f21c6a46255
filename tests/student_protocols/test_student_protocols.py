"""The textbook examples, which use only the public API, get correct metrics under random faults.

Expected metrics are computed here from the raw trace, without splitbrain's readers.
"""

import gzip
import json
from pathlib import Path
from statistics import mean, median

import pytest

import splitbrain as sb

pytestmark = pytest.mark.slow


TEXTBOOK = Path(__file__).parents[2] / "examples" / "textbook"
SEEDS = range(1, 6)
NEMESIS = {
    "mode": "liveness",
    "interval": "500ms",
    "kinds": ["crash", "partition", "pause", "link:loss"],
    "start": "300ms",
    "stop": "3s",
    "heal_at": "4s",
}


@pytest.fixture(params=[s if s == 1 else pytest.param(s, marks=pytest.mark.slow) for s in SEEDS])
def passing_run(request, tmp_path):
    def run(example, **overrides):
        overrides = {"faults": [], "nemesis": NEMESIS, **overrides}
        scenario = sb.load(TEXTBOOK / f"{example}.yaml", **overrides)
        result = sb.run(scenario, request.param, out=tmp_path / "run")
        assert result.passed
        with gzip.open(tmp_path / "run" / "trace.jsonl.gz") as lines:
            return result, [json.loads(line) for line in lines][1:-1]

    return run


def effects(events, kind):
    return [(e["t"], e["node"], f) for e in events for f in e.get("effects", ()) if kind in f]


def observations(events, name):
    found = effects(events, "observe")
    return [(t, node, f["observe"]) for t, node, f in found if f["observe"]["$"] == name]


def test_raft_passes_with_correct_latencies_and_tenures(passing_run):
    run, events = passing_run("raft", link={"latency": "1ms..15ms", "loss": "1%"})
    invoked = {e["operation"]: e["t"] for e in events if e["kind"] == "operation"}
    replies = effects(events, "reply")
    latencies = [t - invoked[f["reply"]] for t, _, f in replies if f["outcome"] == "ok"]
    operations = run.metrics["operations"]
    assert operations["ok"] == len(latencies)
    assert operations["latency_us"]["p50"] == median(latencies)
    assert operations["latency_us"]["max"] == max(latencies)

    since, tenures = {}, []
    for event in events:
        node, role = event["node"], event.get("delta", {}).get("role")
        if role == "leader":
            since[node] = event["t"]
        elif node in since and (role or event["kind"] == "crash"):
            tenures.append((since.pop(node), event["t"], node))
    tenures += [(t, run.end_us, node) for node, t in since.items()]
    reported = run.metrics["elections"]["leaderships"]
    assert [(r["from_us"], r["to_us"], r["node"]) for r in reported] == sorted(tenures)


def test_two_phase_commit_passes_with_correct_time_in_doubt(passing_run):
    run, events = passing_run(
        "two_phase_commit",
        link={"latency": "5ms..40ms", "duplicate": "2%"},
        workload__0__every="100ms",
        workload__0__times=30,
    )
    decisions = observations(events, "Decided")
    decided = {(node, o["tx"]): t for t, node, o in decisions}
    outcomes = [o["commit"] for _, node, o in decisions if node == "n1"]
    doubts = [decided[n, o["tx"]] - t for t, n, o in observations(events, "Voted") if o["yes"]]
    metric = run.metrics["in-doubt"]
    assert metric["committed"] == outcomes.count(True)
    assert metric["aborted"] == outcomes.count(False)
    assert (metric["doubts"], metric["still"]) == (len(doubts), 0)
    assert metric["longest_us"] == max(doubts)
    assert abs(metric["mean_us"] - mean(doubts)) < 1


def test_detector_passes_with_correct_quality_of_service(passing_run):
    run, events = passing_run(
        "phi_accrual",
        faults=[{"at": "9s", "crash": "n4"}, {"at": "10s", "for": "1s", "crash": "n1"}],
        nemesis={**NEMESIS, "kinds": ["partition", "pause", "link:loss"]},
    )
    down, suspected, detections = {}, set(), []
    now = observed_us = wrong_us = mistakes = 0
    for event in [*events, {"t": run.end_us, "kind": "end"}]:
        elapsed, now = event["t"] - now, event["t"]
        observed_us += elapsed * (4 - len(down)) * (3 - len(down))
        wrong_us += elapsed * sum(peer not in down for _, peer in suspected)
        if event["kind"] == "crash":
            down[event["node"]] = now
            suspected = {pair for pair in suspected if pair[0] not in down}
        elif event["kind"] == "recover":
            del down[event["node"]]
        for _, node, o in observations([event], "Trust"):
            suspected.remove((node, o["peer"]))
        for _, node, o in observations([event], "Suspect"):
            suspected.add((node, o["peer"]))
            if o["peer"] not in down:
                mistakes += 1
            elif node != "n1" or now < 10 * sb.SECOND:  # n1 suspects n4 anew after its restart
                detections.append(now - down[o["peer"]])
    qos = run.metrics["qos"]["phi"]
    assert qos["mistakes"] == mistakes
    assert qos["p_a"]["value"] == pytest.approx(1 - wrong_us / observed_us)
    assert qos["t_d"]["value"] == pytest.approx(mean(detections))
    assert sum(node["times"] for node in run.metrics["false-suspicions"].values()) == mistakes
