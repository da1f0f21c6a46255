"""Every sentence of random runs agrees with the trace: at the end, and as a page shows it."""

import json
import random
import warnings
from pathlib import Path

import pytest

import splitbrain as sb
from splitbrain.report.run_timeline import (
    current_timeline,
    fault_words,
    narration,
    stored_timeline,
    timeline,
)
from splitbrain.report.run_timeline.narration import narrate
from splitbrain.report.run_timeline.record import record_run, record_trace
from splitbrain.scenarios.runs.initial_states import initial_states
from splitbrain.sim.units import parse_duration
from splitbrain.views.viewer.page_data import page_data
from splitbrain.views.viewer.run_loading import source_of
from tests.report.timeline_oracle import SENTENCES, KnownRun, Line, check_line

pytestmark = pytest.mark.moderate


TEXTBOOK = Path(__file__).parents[2] / "examples" / "textbook"


def raft(rng):
    return 3000, {
        "protocol": "raft",
        "nodes": rng.choice([3, 5]),
        "parameters": {"pre_vote": False, "check_quorum": rng.random() < 0.3},
        "traffic": {
            "clients": 2,
            "think": rng.choice(["30ms", "80ms", "1s"]),
            "mix": {"put": "80%", "get": "20%"},
            "client": {"timeout": "80ms", "deadline": "300ms"},
            "pinned": rng.random() < 0.3,
        },
    }


def detectors(rng):
    several = {"short": {"use": "fixed", "timeout": "1200ms"}, "phi": {"threshold": 6}}
    one = {"fixed": {"timeout": rng.choice(["1200ms", "3s"])}}
    return 30_000, {
        "protocol": "heartbeat",
        "nodes": 4,
        "link": "10ms..400ms",
        "parameters": {"detectors": rng.choice([one, several])},
    }


def measured_detectors(rng):
    end_ms, scenario = detectors(rng)
    return end_ms, scenario | {"metrics": ["qos"]}


def isolated_leader(rng):
    faults = [{"at": "1s", "for": "1s", "partition": {"isolate": "leader"}}]
    return 2500, {"protocol": "raft", "nodes": rng.choice([3, 4, 5]), "faults": faults}


def gossiped_heartbeats(rng):
    parameters = {"detectors": {"fixed": {"timeout": "3s"}}, "cleanup": "0s"}
    return 30_000, {"protocol": "gossip-heartbeat", "nodes": 5, "parameters": parameters}


def gossip(rng):
    publish = {"at": "2s", "node": "n1", "invoke": "Publish", "with": {"rumor": "news"}}
    parameters = {"k": rng.choice([1, None]), "mode": rng.choice(["push", "push-pull"])}
    return 12_000, {
        "protocol": "gossip",
        "nodes": 7,
        "parameters": parameters,
        "workload": [publish],
    }


def commit(rng):
    workload = []
    for number, at in enumerate(sorted(rng.sample(range(1, 1500), rng.choice([2, 3, 6])))):
        shards = rng.sample(["n2", "n3", "n4"], rng.choice([2, 3]))
        amounts = {f"{node}/k{number % 2}": rng.choice([1] * 7 + [-1]) for node in shards}
        workload.append(
            {"at": f"{at}ms", "node": "n1", "invoke": "Transact", "with": {"add": amounts}}
        )
    parameters = {"cooperative": rng.random() < 0.5, "vote_timeout": "400ms", "inquire": "200ms"}
    scenario = {"protocol": "2pc", "nodes": 4, "link": "30ms..60ms", "parameters": parameters}
    return 2500, scenario | {"workload": workload}


def unequal_stale_logs(rng):
    faults = [
        {"at": "500ms", "for": "1s", "partition": [["n4", "n5"]]},
        {"at": "520ms", "for": "1s", "crash": "n5"},
    ]
    traffic = {
        "clients": 5,
        "think": "20ms",
        "mix": {"put": "100%"},
        "from": "400ms",
        "until": "800ms",
    }
    traffic["client"] = {"timeout": "50ms"}
    scenario = {"protocol": "raft", "nodes": 5, "parameters": {"check_quorum": False}}
    return 2000, scenario | {"traffic": traffic, "faults": faults}


def three_nodes_cut_off(rng):
    faults = [{"at": f"{n}s", "until": "9s", "partition": [[f"n{n}"]]} for n in (1, 2, 3)]
    return 12_000, {"protocol": "heartbeat", "nodes": 5, "faults": faults}


def overload(rng):
    slow = {"at": "5s", "slow": "n1..n3", "factor": 100, "interleave": True}
    parameters = {"detectors": {"fixed": {"timeout": "1500ms"}}}
    scenario = {"protocol": "heartbeat", "nodes": 6, "service": "8ms", "parameters": parameters}
    return 25_000, scenario | {"faults": [slow]}


def short_partition(rng):
    parameters = {"detectors": {"short": {"use": "fixed", "timeout": "3s"}, "phi": {}}}
    faults = [{"at": "10s", "for": "2500ms", "partition": "halves"}]
    return 16_000, {"protocol": "heartbeat", "nodes": 5, "parameters": parameters, "faults": faults}


def stale_candidate(rng):
    end_ms, scenario = raft(rng)
    faults = [
        {"at": "0s", "until": "1500ms", "partition": [["n3"]]},
        {"at": "1500ms", "partition": [["n1"]]},
    ]
    return end_ms, scenario | {"nodes": 3, "faults": faults}


def old_entry_on_a_majority(rng):
    raw = sb.load("raft-figure-8").raw
    scenario = {key: raw[key] for key in ("protocol", "parameters", "nodes", "link")}
    return 3000, scenario | {"faults": [*raw["faults"][:2], {"at": "2s", "crash": "leader"}]}


def no_vote_before_a_crash(rng):
    add = {"n2/a": 1, "n3/b": -1}
    workload = [{"at": "100ms", "node": "n1", "invoke": "Transact", "with": {"add": add}}]
    faults = [{"at": "115ms", "for": "1s", "crash": "n1"}]
    scenario = {"protocol": "2pc", "nodes": 3, "link": "10ms", "parameters": {"cooperative": False}}
    return 2000, scenario | {"workload": workload, "faults": faults}


def no_vote_that_nobody_counts(rng):
    end_ms, scenario = no_vote_before_a_crash(rng)
    return end_ms, scenario | {"faults": [{"at": "115ms", "crash": "n1"}]}


def slow_server(rng):
    traffic = {"clients": 3, "loop": "open", "rate": "20/s", "mix": {"put": "100%"}}
    faults = [{"at": "800ms", "for": "1500ms", "slow": "n1", "factor": rng.choice([50, 100])}]
    scenario = {"protocol": "single-copy", "nodes": 1, "link": "1ms", "service": "2ms"}
    return 3000, scenario | {"traffic": traffic, "faults": faults}


def sparse_client(rng):
    traffic = {"clients": 1, "think": "300ms", "mix": {"put": "100%"}}
    traffic["client"] = {"timeout": "50ms", "deadline": "50ms"}
    faults = [{"at": f"{rng.randrange(700, 900)}ms", "for": "800ms", "crash": "n1"}]
    scenario = {"protocol": "single-copy", "nodes": 1, "link": "1ms"}
    return 4000, scenario | {"traffic": traffic, "faults": faults}


def clients_cut_off(rng):
    traffic = {"clients": 6, "think": "100ms", "mix": {"put": "100%"}}
    traffic["client"] = {"timeout": "80ms", "deadline": "80ms"}
    faults = [
        {"at": f"{rng.randrange(500, 900)}ms", "for": "500ms", "partition": [[f"c{n}"]]}
        for n in range(1, rng.choice([2, 3, 5]))
    ]
    scenario = {"protocol": "single-copy", "nodes": 1, "link": "1ms"}
    return 2000, scenario | {"traffic": traffic, "faults": faults}


def random_run(family, seed, **changes):
    rng = random.Random(seed)
    end_ms, scenario = family(rng)
    faults = []
    for at in rng.sample(range(1, end_ms * 2 // 3), rng.choice([1, 2, 3, 7])):
        node, length = f"n{rng.randint(1, scenario['nodes'])}", rng.randrange(1, end_ms // 2)
        fault = rng.choice([{"crash": node}, {"pause": node}, *[{"partition": [[node]]}] * 2])
        faults.append({"at": f"{at}ms", **fault, **rng.choice([{}, *[{"for": f"{length}ms"}] * 4])})
    with warnings.catch_warnings(action="ignore"):  # random settings may deserve a warning
        return sb.run(
            {"faults": faults} | scenario | {"duration": f"{end_ms}ms", "checks": []} | changes,
            seed,
        )


def shown_at(lines, now):
    """Select the wordings as ``sb.narrationAt`` does."""
    for line in (line for line in lines if line["from_us"] <= now):
        *_, (_, to_us, text) = (one for one in line["wordings"] if one[0] <= now)
        yield Line(line["from_us"], to_us, text)


def check_run(run, rng):
    """Check a run's timeline, and its narration at some moments. Return the sentences met."""
    events, met = run.cluster.recorder.events(), set()
    invocations = [(one.invoked_us, one.node, type(one.call).__name__) for one in run.history]
    lines = narrate(record_run(run))
    changes = [wording[0] for line in lines for wording in line["wordings"]]
    moments = [*rng.sample(changes, min(2, len(changes))), rng.randrange(run.end_us), run.end_us]
    entries = [*run.timeline.entries, *timeline(run, max_lines=6).entries]  # which counts more
    assert len(run.timeline.entries) <= 12 and len(entries) <= len(run.timeline.entries) + 6
    told = [Line(one.from_us, one.to_us, one.text) for one in entries if one.kind != "violation"]
    cases = [(now, False, shown_at(lines, now)) for now in moments]
    for now, is_over, shown in [*cases, (run.end_us, True, told)]:
        known = KnownRun(events, run.scenario.nodes, invocations, now)
        known.is_over = is_over
        known.has_qos_table = is_over and "qos" in run.scenario.raw.get("metrics", ())
        if "vote_timeout" in run.scenario.raw.get("parameters", {}):
            known.vote_timeout_us = parse_duration(run.scenario.raw["parameters"]["vote_timeout"])
        known.initial_logs = run.scenario.raw.get("parameters", {}).get("logs", {})
        for line in shown:
            try:
                assert line.from_us <= line.to_us <= now
                met |= check_line(known, line)
            except (AssertionError, LookupError, ValueError) as error:
                error.add_note(f"{line} at {now}, seed {run.seed}: {json.dumps(run.scenario.raw)}")
                raise
    return met


def assert_stored_like_live(run):
    source = source_of(run)
    result = json.loads(json.dumps(source.result))
    stored, live = (
        record_trace(source.trace, run.end_us, result, initial_states(run)),
        record_run(run),
    )
    assert stored_timeline(stored, result) == run.timeline
    assert narrate(stored) == narrate(live)
    assert fault_words(stored) == fault_words(live)


SEEDS = {raft: 11, detectors: 8, gossiped_heartbeats: 3, gossip: 10, commit: 40}
SEEDS |= {unequal_stale_logs: 2, three_nodes_cut_off: 1}  # for sentences that are rare at random
SEEDS |= {slow_server: 2, sparse_client: 1, clients_cut_off: 6, overload: 2, short_partition: 2}
SEEDS |= {old_entry_on_a_majority: 1, no_vote_before_a_crash: 1, stale_candidate: 2}
SEEDS |= {measured_detectors: 4, isolated_leader: 2, no_vote_that_nobody_counts: 1}


def check_families(seeds_of):
    met = set()
    for family, count in SEEDS.items():
        for seed in seeds_of(count):
            run = random_run(family, seed)
            met |= check_run(run, random.Random(seed))
            assert_stored_like_live(run)
    return met


@pytest.mark.slow
def test_every_kind_of_sentence_agrees_with_the_trace():
    assert check_families(range) == SENTENCES.keys()


@pytest.mark.long
def test_sentences_of_many_more_runs_agree_with_the_trace():
    assert check_families(lambda count: range(count, 4 * count))


def test_timeline_in_a_result_is_reused_only_if_this_version_wrote_it_and_it_is_intact():
    run = random_run(commit, 1)
    record, result = record_run(run), source_of(run).result
    shortened = {**result, "timeline": result["timeline"][:1]}
    assert current_timeline(record, shortened).entries == run.timeline.entries[:1]
    assert current_timeline(record, {**shortened, "version": "0.6.0"}) == run.timeline
    assert current_timeline(record, {**result, "timeline": [{"text": 1}]}) == run.timeline


def test_oracle_rejects_a_sentence_with_another_node():
    run = random_run(commit, 1)
    known = KnownRun(run.cluster.recorder.events(), run.scenario.nodes, [], run.end_us)
    entry = next(one for one in run.timeline.entries if one.text.endswith("voted yes"))
    line = Line(entry.from_us, entry.to_us, entry.text)
    assert check_line(known, line) == {"commit"}
    with pytest.raises(AssertionError):
        check_line(known, line._replace(text=line.text.replace(": ", ": n1, ")))


@pytest.mark.slow
@pytest.mark.parametrize("name", ["raft", "two_phase_commit", "phi_accrual", "gossip"])
def test_stored_run_of_a_textbook_protocol_has_the_lines_of_the_live_one(name):
    assert_stored_like_live(sb.run(TEXTBOOK / f"{name}.yaml"))


def test_page_of_a_busy_run_has_a_bounded_narration_that_ends_up_to_date(monkeypatch):
    monkeypatch.setattr(narration, "MAX_LINES", 5)
    monkeypatch.setattr(narration, "MAX_WORDINGS", 20)
    parameters = {"detectors": {"fixed": {"timeout": "1s"}}}
    run = sb.run(
        "heartbeat",
        nodes=3,
        link="1ms..200ms",
        parameters=parameters,
        duration="60s",
        faults=[],
        checks=[],
    )
    lines = page_data(run).about["narration"]
    assert len(lines) <= 10 and 10 < sum(len(line["wordings"]) for line in lines) <= 20
    assert lines[-1]["wordings"][-1][1] == run.timeline.entries[-1].to_us
