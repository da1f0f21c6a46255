"""A violation states its cause, and only what the trace proves."""

import json
from functools import partial

import pytest

import splitbrain as sb
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.report.diagnosis.model import Cause
from splitbrain.report.diagnosis.refusals import find_refusals
from splitbrain.report.diagnosis.violations import explain_refusals
from splitbrain.report.explanation.explainer import explain
from splitbrain.report.explanation.model import Explanation
from splitbrain.report.metrics_brief import describe_transactions
from splitbrain.report.run_brief import brief_report
from splitbrain.report.run_timeline.narration import narrate
from splitbrain.report.run_timeline.record import record_run
from splitbrain.report.trace_index import LazyEvents
from splitbrain.sim.check.detectors import check_strong_completeness
from splitbrain.sim.check.suspicion_timeline import PairRecord
from splitbrain.sim.units import parse_duration
from tests.report import generated_runs as generated
from tests.report import own_protocols as own
from tests.report.generated_runs import TEXTBOOK
from tests.report.timeline_oracle import KnownRun
from tests.report.timeline_oracle.causes import check_cause
from tests.report.timeline_oracle.raft import refusals
from tests.report.timelines import run_of, texts

pytestmark = pytest.mark.moderate


def write(at, node, *keys):
    return {"at": at, "node": node, "invoke": "Transact", "with": {"write": dict.fromkeys(keys, 1)}}


COMMIT = {"protocol": "2pc", "nodes": 3, "link": "10ms", "duration": "6s"}
COMMIT["workload"] = [write("1s", "n1", "n2/x", "n3/y")]
NEVER_BLOCKS = [{"atomic-commit": {"bound": "300ms", "may_block": "never"}}]
CRASH = [{"at": "1015ms", "crash": "n1"}]
HEARTBEATS = {"protocol": "heartbeat", "nodes": 2, "link": "10ms", "duration": "20s"}
HEARTBEATS["parameters"] = {"first_beat": "0s", "detectors": {"fixed": {"timeout": "2500ms"}}}


def test_blocked_commit_names_the_coordinator_that_is_down():
    run = run_of(COMMIT, faults=CRASH, checks=NEVER_BLOCKS)
    text = (
        "n2 voted yes and has no outcome from the coordinator n1, which has been down since 1.015s"
    )
    assert explain(run).causes == (Cause("waiting", "down", text, "n2", "n1", event=7),)
    assert explain(run).notes[0] == f"Cause: {text}"
    assert f"  Cause: {text}" in brief_report(run)
    assert Explanation.from_json(explain(run).to_json()) == explain(run)


def test_participant_that_has_not_voted_is_not_said_to_wait():
    assert not explain(run_of(COMMIT, link="400ms", checks=NEVER_BLOCKS)).causes


def test_coordinator_whose_decision_is_on_its_way_is_not_blamed_for_its_crash():
    # The votes take 1 s to ask for and 1 s to return, and the decision is due at 4 s.
    slow = {**COMMIT, "link": "1s", "parameters": {"vote_timeout": "3s"}}
    faults = [{"at": "3005ms", "crash": "n1"}]
    assert not explain(run_of(slow, faults=faults, checks=NEVER_BLOCKS)).causes


def test_coordinator_is_not_blamed_for_the_acceptors_of_paxos_commit():
    faults = [{"at": "1015ms", "crash": ["n1", "n3"]}]
    checks = [{"atomic-commit": {"bound": "2s", "may_block": "never"}}]
    assert not explain(run_of(COMMIT, protocol="paxos-commit", faults=faults, checks=checks)).causes


@pytest.mark.parametrize("coordinator", ["n3", "n2"], ids=["remote", "its own coordinator"])
def test_no_vote_names_the_lock_and_its_holder(coordinator):
    workload = [*COMMIT["workload"], write("2s", coordinator, "n2/w", "n2/x")]
    run = run_of(COMMIT, workload=workload, faults=CRASH, checks=[])
    last = run.timeline.to_json()[-1]
    assert last["text"] == "T2 aborts: n2 votes no, because T1 holds the lock on n2/x"
    assert [(one["key"], one["holder"]) for one in last["causes"]] == [("n2/x", "n1.1.1")]


def test_vote_timeout_is_not_the_time_that_a_paused_coordinator_took():
    faults = [
        {"at": "1005ms", "for": "100ms", "partition": [["n3"]]},
        {"at": "1200ms", "for": "2s", "pause": "n1"},
    ]
    lines = texts(run_of(COMMIT, faults=faults, checks=[]))
    assert "T1 aborts: no vote from n3 within the vote timeout (500ms)" in lines


def test_open_doubt_is_kept_apart_from_a_longer_one_that_ended():
    workload = [*COMMIT["workload"], write("5s", "n1", "n2/x")]
    faults = [{"at": "1025ms", "for": "3s", "partition": [["n3"]]}, {"at": "5015ms", "crash": "n2"}]
    run = run_of(COMMIT, workload=workload, faults=faults, checks=[], metrics=["in-doubt"])
    assert describe_transactions(run.metrics["in-doubt"]).endswith(
        "1 participant still in doubt, the longest ≥ 990ms; an earlier doubt lasted 3.52s"
    )


@pytest.mark.parametrize(
    ("fault", "reason", "gap_us"),
    [
        ({"pause": "n1"}, "paused", 4_500_000),
        ({"link": {"from": "n1", "to": "n2"}, "both": False, "loss": "100%"}, "dropped", 5_000_000),
    ],
)
def test_false_suspicion_has_its_gap_its_timeout_and_their_reason(fault, reason, gap_us):
    faults = [{"at": "5500ms", "for": "4s", **fault}]
    run = run_of(HEARTBEATS, faults=faults, checks=["strong-accuracy"])
    (cause,) = explain(run).causes
    assert (cause.reason, cause.gap_us, cause.timeout_us) == (reason, gap_us, 2_500_000)
    assert cause.text.startswith("n2 had heard nothing from n1 for 2.50s,")  # not the whole gap


DELAY = {"link": {"from": "n1", "to": "n2"}, "both": False, "delay": "2s"}


@pytest.mark.parametrize("stall", [{"pause": "n2"}, {"slow": "n2", "factor": 2}])
def test_short_stall_is_not_blamed_for_a_delayed_heartbeat(stall):
    faults = [{"at": "5500ms", "for": "4s", **DELAY}, {"at": "5600ms", "for": "1ms", **stall}]
    run = run_of(HEARTBEATS, faults=faults, service="10us", checks=["strong-accuracy"])
    assert [one.reason for one in explain(run).causes] == ["in-transit"]


def test_monitor_that_ignored_an_overtaken_heartbeat_did_hear_something():
    loss = {"at": "5500ms", "for": "4s", "link": DELAY["link"], "both": False, "loss": "100%"}
    faults = [{"at": "3500ms", "for": "1s", **DELAY}, loss]
    (cause,) = explain(run_of(HEARTBEATS, faults=faults, checks=["strong-accuracy"])).causes
    assert cause.text.endswith("arrived at 6.010s and did not renew the timer")


def test_punctual_peer_is_not_blamed_for_the_clock_of_its_monitor():
    faults = [{"at": "5500ms", "clock_drift": "n2", "ppm": 3_000_000}]
    assert not explain(run_of(HEARTBEATS, faults=faults, checks=["strong-accuracy"])).causes


@pytest.mark.parametrize(
    "check", ["strong-accuracy", {"eventual-strong-accuracy": {"bound": "15s"}}]
)
def test_suspicion_that_swim_spreads_is_not_blamed_on_silence(check):
    scenario = {
        "protocol": "swim",
        "nodes": 5,
        "duration": "16s",
        "link": {"latency": "1ms", "loss": "35%"},
    }
    assert not explain(run_of(scenario, seeds=[3], checks=[check])).causes


@pytest.mark.parametrize("bound", ["240ms", "320ms"], ids=["a minority down", "a rival wins"])
def test_missing_votes_that_prevent_no_election_are_not_its_cause(bound):
    scenario = {"protocol": "raft", "nodes": 5, "link": "40ms", "duration": "1s"}
    scenario["parameters"] = {"election_timeout": "150ms..300ms"}
    faults, checks = [{"at": "0s", "crash": "n5"}], [{"eventual-leader": {"bound": bound}}]
    notes = explain(run_of(scenario, faults=faults, checks=checks)).notes
    assert not [note for note in notes if note.startswith("Cause")]


def test_observation_that_is_no_object_is_no_vote():
    step = {"id": 0, "node": "n1", "kind": "timer", "effects": [{"observe": "tick"}]}
    assert find_refusals([step], [], dict) == {}


def test_polling_detector_gets_a_gap_but_no_guessed_timeout():
    faults = [{"at": "2s", "for": "1s", "pause": "n1"}]
    run = run_of(TEXTBOOK / "phi_accrual.yaml", faults=faults, checks=["strong-accuracy"])
    (cause,) = explain(run).causes
    assert (cause.reason, cause.timeout_us) == ("paused", None) and "timeout" not in cause.text


def test_silence_between_probes_is_not_called_the_cause_of_a_suspicion():
    faults = [{"at": "10s", "pause": "n1"}]
    scenario = {"protocol": "swim", "nodes": 3, "duration": "20s", "checks": ["strong-accuracy"]}
    assert not explain(run_of(scenario, faults=faults)).causes


def test_dropped_message_is_mentioned_but_not_called_the_cause():
    loss = {"at": "1015ms", "for": "10ms", "link": DELAY["link"], "loss": "100%"}
    found = explain(run_of(COMMIT, faults=[loss], checks=NEVER_BLOCKS))
    (cause,) = found.causes
    assert cause.is_circumstantial and "was dropped" in cause.text
    assert found.notes[0] == cause.text


def test_decision_that_waits_for_the_disk_is_not_called_sent():
    slow = {"at": "1015ms", "disk": "n1", "fault": "slow", "delay": "3s"}
    (cause,) = explain(run_of(COMMIT, faults=[slow], checks=NEVER_BLOCKS)).causes
    assert "Decide from n1, has waited for the disk since 1.020s" in cause.text


WRITES = {"clients": 1, "think": "100ms", "from": "600ms", "mix": {"put": "100%"}}
TWO_DOWN = {"nodes": 3, "duration": "2s", "traffic": WRITES}
TWO_DOWN["faults"] = [{"at": "500ms", "crash": ["n1", "n2"]}]
TWO_DOWN["checks"] = [{"progress": {"bound": "1s", "from": "600ms"}}]


def test_missing_majority_is_the_cause_if_the_servers_run_raft():
    (note, *_) = explain(run_of(TWO_DOWN, protocol="raft")).notes
    assert note.startswith("Cause: no operation") and note.endswith("n1, n2 were down")


@pytest.mark.parametrize(
    "changes",
    [
        {"protocol": "abd"},
        {"protocol": "multi-paxos", "parameters": {"phase_1": 1, "phase_2": 3}},
    ],
    ids=["no leader", "flexible quorums"],
)
def test_missing_majority_is_only_mentioned_if_the_quorum_may_be_another(changes):
    (cause,) = explain(run_of(TWO_DOWN, **changes)).causes
    assert cause.kind == "no-majority" and cause.is_circumstantial


def test_missing_majority_is_counted_without_the_learners():
    (cause,) = explain(run_of(TWO_DOWN, protocol="raft", parameters={"learners": ["n1"]})).causes
    assert not cause.is_circumstantial
    assert cause.text.endswith("voters in force (n2, n3) was up and connected: n2 was down")


def test_missing_majority_is_counted_among_the_voters_of_an_uncommitted_change():
    remove = {"invoke": "ChangeMembership", "with": {"changes": [{"remove": "n3"}]}}
    workload = [{"at": "550ms", "node": "leader", **remove}]
    faults = [{"at": "0s", "crash": "n1"}]
    (cause,) = explain(run_of(TWO_DOWN, protocol="raft", workload=workload, faults=faults)).causes
    assert not cause.is_circumstantial
    assert cause.text.endswith("voters in force (n1, n2) was up and connected: n1 was down")


def test_joint_configuration_that_only_removed_servers_still_use_is_not_named():
    remove = {
        "invoke": "ChangeMembership",
        "with": {"changes": [{"remove": "n1"}, {"remove": "n2"}]},
    }
    workload = [{"at": "300ms", "node": "leader", **remove}]
    faults = [{"at": "500ms", "crash": ["n3", "n5"]}]
    run = run_of(TWO_DOWN, protocol="raft", nodes=5, workload=workload, faults=faults)
    (cause,) = explain(run).causes
    assert "voters in force (n3–n5) was" in cause.text


def test_servers_are_not_called_the_voters_after_a_change_that_no_running_server_shows():
    remove = {"invoke": "ChangeMembership", "with": {"changes": [{"remove": "n1"}]}}
    workload = [{"at": "300ms", "node": "leader", **remove}]
    faults = [{"at": "500ms", "crash": "all"}]
    causes = explain(run_of(TWO_DOWN, protocol="raft", workload=workload, faults=faults)).causes
    assert causes and not any("voters in force" in cause.text for cause in causes)


def test_missing_majority_stays_the_cause_after_another_administrative_operation():
    workload = [{"at": "400ms", "node": "n1", "invoke": "TakeSnapshot"}]
    (cause,) = explain(run_of(TWO_DOWN, protocol="raft", workload=workload)).causes
    assert not cause.is_circumstantial and "of the 3 servers" in cause.text


def test_missing_majority_is_only_mentioned_if_the_seed_fails_without_the_crashes():
    cut_off = {"at": "400ms", "partition": [["c1"], ["n1", "n2", "n3"]]}
    found = explain(run_of(TWO_DOWN, protocol="raft", faults=[cut_off, *TWO_DOWN["faults"]]))
    (cause,) = found.causes
    assert found.needless_faults == 1
    assert cause.kind == "no-majority" and cause.is_circumstantial


@sb.operation
class Ask:
    pass


@sb.process
class AsksOnce(own.QuorumServer):
    """Sends one message to each follower for an operation, and never completes it."""

    @sb.on_operation(Ask)
    def ask(self, ctx, id, op):
        for peer in self.peers:
            ctx.send(peer, own.Canvass(self.term))


@pytest.mark.parametrize(
    ("loss", "reasons"),
    [
        ({"loss": "100%"}, ["deaf-leader"]),
        ({"loss": "100%", "for": "200ms"}, []),
        ({"loss": "99%"}, []),
    ],
    ids=["lasting", "over", "random"],
)
def test_leader_is_deaf_only_while_a_fault_drops_all_messages_to_it(loss, reasons):
    fault = {"at": "500ms", "link": {"from": ["n2", "n3"], "to": "n1"}, "both": False, **loss}
    scenario = {"protocol": AsksOnce, "nodes": 3, "link": "2ms", "duration": "2s"}
    scenario["workload"] = [{"at": "600ms", "node": "n1", "invoke": "Ask"}]
    run = run_of(scenario, faults=[fault], checks=TWO_DOWN["checks"])
    assert [one.reason for one in explain(run).causes] == reasons


def test_crash_without_which_the_seed_fails_too_is_not_the_cause():
    scenario = {"protocol": own.TicketCommit, "nodes": 3, "link": "10ms", "duration": "2s"}
    scenario["parameters"] = {"bug": "mute"}
    scenario["workload"] = [{"at": "1s", "node": "n1", "invoke": "Open", "with": {"ticket": 0}}]
    faults = [
        {"at": "1015ms", "for": "10ms", "partition": {"from": ["n1"], "to": ["n3"]}},
        {"at": "1200ms", "crash": "n1"},
    ]
    found = explain(run_of(scenario, faults=faults, checks=NEVER_BLOCKS))
    (cause,) = found.causes
    assert (cause.reason, cause.is_circumstantial, found.needless_faults) == ("down", True, 1)
    assert found.notes[0] == cause.text


@sb.process
class NeverAnswers:
    peers: tuple[sb.NodeId, ...]
    relays: bool = False

    @sb.on(sb.Request)
    def serve(self, ctx, src, m):
        if self.relays:
            ctx.send(self.peers[0], own.Copied(m.sequence))

    @sb.on(own.Copied)
    def ignore(self, ctx, src, m):
        pass


@pytest.mark.parametrize("relays", [False, True])
def test_silent_server_is_the_cause_only_if_it_has_written_to_nobody_else(relays):
    scenario = {"protocol": NeverAnswers, "nodes": 2, "parameters": {"relays": relays}}
    traffic = WRITES | {"client": {"timeout": "5s"}}
    (cause,) = explain(run_of(TWO_DOWN | scenario, traffic=traffic, faults=[])).causes
    assert "has sent c1 nothing since" in cause.text
    assert cause.is_circumstantial == relays


def test_refusal_that_no_rule_explains_gets_no_cause():
    request = {"term": 2, "last_log_index": 0, "last_log_term": 0}
    step = {"id": 0, "node": "n1", "kind": "message", "src": "n2", "value": request}
    step["effects"] = [{"send": "n2", "value": {"term": 2, "granted": False}}]

    def reasons(**fields):
        state = {"n1": {"fields": {"current_term": 2, "log": [{"term": 0}], **fields}}}
        found = find_refusals([step], [json.dumps(step).encode()], lambda: state)
        return [one.reason for one in found.values()]

    assert reasons(voted_for="n3") == ["already-voted"]
    assert reasons(voted_for="n2") == reasons(log=7) == []


def test_completeness_says_when_the_monitor_trusted_a_crashed_node_again():
    record = PairRecord("n1", "n2", 0, 9_000, ((2_000, True), (3_000, False)), crash_us=1_000)
    assert "n1 trusted it again at 3ms" in check_strong_completeness([record], 5_000).why


def test_report_that_ends_at_a_violation_has_no_totals_that_the_table_contradicts():
    detectors = {name: {"use": "fixed", "timeout": f"{n}s"} for name, n in (("a", 2), ("b", 4))}
    faults = [{"at": "5s", "for": "6s", "pause": "n1"}]
    changes = {"faults": faults, "checks": ["strong-accuracy"], "metrics": ["qos"]}
    run = run_of(HEARTBEATS, parameters={"detectors": detectors}, **changes)
    assert texts(run)[1:] == ["n2 wrongly suspects n1 (a)", "strong-accuracy is violated"]
    assert any(line.startswith("  also violated: strong-accuracy[b]") for line in brief_report(run))


def test_partition_accounts_for_a_suspicion_only_if_it_dropped_the_heartbeats():
    healed = run_of(HEARTBEATS, faults=[{"at": "5500ms", "for": "1900ms", "partition": [["n1"]]}])
    assert "n2 and n1 suspect each other, after the partition dropped messages" in texts(healed)
    faults = [{"at": "5500ms", "pause": "n1"}, {"at": "7500ms", "partition": [["n1"]]}]
    assert "n2 wrongly suspects n1 until the end" in texts(run_of(HEARTBEATS, faults=faults))
    faults[1] = {"at": "2s", "partition": {"from": ["n2"], "to": ["n1"]}}
    assert "n2 wrongly suspects n1 until the end" in texts(run_of(HEARTBEATS, faults=faults))


@pytest.mark.slow
def test_detectors_have_the_same_mistakes_in_the_narration_as_in_the_metric():
    runs = [generated.random_run(generated.detectors, seed, metrics=["qos"]) for seed in range(8)]
    told = [(run, line) for run in runs for line in narrate(record_run(run))]
    lines = [(run, line["wordings"][-1][2]) for run, line in told if line["kind"] == "detector"]
    assert lines
    for run, text in lines:
        assert f"makes {run.metrics['qos'][text.split()[0]]['mistakes'] or 'no'} mistake" in text


def known(run, now):
    found = KnownRun(run.cluster.recorder.events(), run.scenario.nodes, [], now)
    found.initial_logs = run.scenario.raw.get("parameters", {}).get("logs", {})
    return found


def crashed_coordinator(rng):
    end_ms, scenario = generated.commit(rng)
    vote = {"after": {"sends": "Vote"}, "at": "0s", "crash": "n1"}
    return end_ms, scenario | {"faults": [vote]}


def patient_coordinator(rng, key="n1/x"):
    end_ms, scenario = generated.commit(rng)
    faults = [{"at": "0s", "crash": "n2"}]
    workload = [write("1s", "n1", "n2/x", key)]
    changes = {"parameters": {"vote_timeout": "9s"}, "faults": faults, "workload": workload}
    return end_ms, scenario | changes


def single_server(rng):
    traffic = {"clients": 1, "think": "100ms", "client": {"timeout": "80ms"}}
    faults = [{"at": f"{rng.randint(500, 900)}ms", "crash": "n1"}]
    return 3000, {"protocol": "raft", "nodes": 1, "traffic": traffic, "faults": faults}


def split_votes(rng):
    parameters = {"election_timeout": "400ms", "pre_vote": False}
    return 2000, {"protocol": "raft", "nodes": 3, "parameters": parameters, "faults": []}


def raft_without_majority(rng):
    nodes = rng.choice([3, 5])
    faults = own.lasting_faults(rng, nodes, "500ms")
    if "from" in faults[0].get("partition", ()):
        faults = [{"at": "500ms", "partition": {"from": "follower", "to": "leader"}}]
    traffic = {"clients": 1, "think": "100ms", "from": "600ms", "client": {"timeout": "80ms"}}
    scenario = {"protocol": "raft", "nodes": nodes, "parameters": {"check_quorum": False}}
    return 2000, scenario | {"traffic": traffic, "faults": faults}


def paused_gossiper(rng):
    end_ms, scenario = generated.gossiped_heartbeats(rng)
    return end_ms // 2, scenario | {"faults": [{"at": "5s", "pause": "n2"}]}


class IgnoresLaterHeartbeats(PushHeartbeat):
    def receive_heartbeat(self, ctx, src, m):
        if m.sequence < 4:
            super().receive_heartbeat(ctx, src, m)


def deaf_monitor(rng):
    return 9000, {"protocol": IgnoresLaterHeartbeats, "nodes": 3, "faults": []}


class NeverInquiresAfterARestart(TwoPhaseCommit):
    def resume_in_doubt_transactions(self, ctx):
        pass


def forgetful_participant(rng):
    faults = [{"at": "1025ms", "for": f"{rng.randint(50, 500)}ms", "crash": "n2"}]
    faults += [{"at": "1015ms", "for": "100ms", "crash": "n1"}]
    return 3000, COMMIT | {"protocol": NeverInquiresAfterARestart, "faults": faults}


def lost_decision(rng):
    loss = {"at": "1015ms", "for": "10ms", "link": DELAY["link"], "loss": "100%"}
    return 3000, COMMIT | {"faults": [loss]}


def lossy_gossip(rng):
    end_ms, scenario = generated.gossip(rng)
    return end_ms, scenario | {"link": {"loss": "40%"}}


CHECKS = [
    (generated.commit, {"atomic-commit": {"bound": "50ms", "may_block": "never"}}, 20),
    (crashed_coordinator, NEVER_BLOCKS[0], 2),
    (lost_decision, NEVER_BLOCKS[0], 1),
    (patient_coordinator, NEVER_BLOCKS[0], 1),
    (partial(patient_coordinator, key="n3/x"), NEVER_BLOCKS[0], 1),
    (generated.detectors, "strong-accuracy", 12),
    (generated.detectors, {"eventual-strong-accuracy": {"bound": "100ms"}}, 4),
    (generated.overload, "strong-accuracy", 1),
    (deaf_monitor, "strong-accuracy", 1),
    (forgetful_participant, NEVER_BLOCKS[0], 1),
    (paused_gossiper, "strong-accuracy", 4),
    (generated.raft, {"eventual-leader": {"bound": "1ms"}}, 12),
    (split_votes, {"eventual-leader": {"bound": "1s"}}, 1),
    (raft_without_majority, {"progress": {"bound": "1s", "from": "600ms"}}, 16),
    (single_server, {"progress": {"bound": "1s"}}, 2),
    (lossy_gossip, {"delivered-to-all": {"bound": "100ms"}}, 10),
]


def checked_forms(families, default_timeout_us=None):
    """Check the causes of generated violations against the oracle, and return their forms."""
    met = set()
    for family, check, seeds in families:
        for seed in range(seeds):
            run = generated.random_run(family, seed, checks=[check])
            if (found := explain(run, rerun=False)) is None:
                continue
            detectors = run.scenario.raw.get("parameters", {}).get("detectors", {})
            timeout = detectors.get("fixed", {}).get("timeout")
            tx = next(iter(dict(run.checks)[found.check].counterexample.keys), None)
            facts = {"tx": tx if "atomic-commit" in check else None}
            facts["timeout_us"] = parse_duration(timeout) if timeout else default_timeout_us
            facts["invoked_us"] = next((one.start_us for one in found.operations), None)
            before, whole = known(run, found.time_us), known(run, run.end_us)
            for cause in found.causes:
                if cause.kind == "no-vote":  # the timeline's oracle checks locks
                    continue
                kind, form, is_proved = check_cause(before, whole, cause.text, **facts)
                is_called_cause = any(note.startswith("Cause:") for note in found.notes)
                assert is_proved in (None, is_called_cause), (family, seed, cause.text)
                met.add((kind, form))
    return met


@pytest.mark.slow
def test_causes_of_generated_violations_agree_with_the_trace():
    assert checked_forms(CHECKS) >= {
        *(("in doubt", why) for why in ("down", "silent", "last message", "restarted")),
        *(("gap", why) for why in ("not sent", "was sent", "was dropped", "relayed", "ignored")),
        *(("vote", why) for why in ("down", "was dropped")),
        *(("rumor", why) for why in ("not sent", "last message")),
        *(("majority", why) for why in ("down", "split", "deaf leader")),
        *(("client", "down"), ("counting", "down")),
        *(("refusal", "already voted"), ("still suspects", "last message")),
    }


PROGRESS = {"progress": {"bound": "500ms", "from": "400ms"}}
OWN_CHECKS = [
    (own.commit, NEVER_BLOCKS[0], 80),
    (own.detector, "strong-accuracy", 30),
    (own.forgotten_counter, "strong-accuracy", 2),
    (own.polled_relays, "strong-accuracy", 12),
    (own.detector, {"eventual-strong-accuracy": {"bound": "1ms"}}, 10),
    (own.gossip, {"delivered-to-all": {"bound": "300ms"}}, 12),
    (own.quorum, PROGRESS, 40),
    (own.lone_server, PROGRESS, 4),
    (own.election, {"eventual-leader": {"bound": "200ms"}}, 12),
]


@pytest.mark.slow
def test_causes_agree_with_the_trace_if_messages_name_nothing():
    waits = ("down", "silent", "restarted", "first answer", "last message")
    assert checked_forms(OWN_CHECKS, default_timeout_us=450_000) >= {
        *(("in doubt", why) for why in waits),
        *(("gap", why) for why in ("not sent", "was sent", "was dropped", "relayed")),
        *(("vote", why) for why in ("down", "was dropped")),
        *(("rumor", why) for why in ("not sent", "last message")),
        *(("majority", why) for why in ("down", "split", "deaf leader", "disks")),
        *(("client", "down"), ("client", "silent"), ("counting", "down")),
        ("gap", "relayed and ignored"),
        ("still suspects", "last message"),
    }


@pytest.mark.slow
def test_each_refusal_of_generated_runs_has_the_rule_of_figure_2():
    met = set()
    runs = [generated.random_run(generated.raft, seed) for seed in range(6)]
    for run in (*runs, sb.run("raft-figure-7")):
        whole, events = known(run, run.end_us), LazyEvents(run.cluster.recorder)
        found = explain_refusals(run, events, [*range(len(events))])
        said = [(one.event, one.reason.replace("-", " "), one.text.split(": ")[1]) for one in found]
        assert said == [(event["id"], rule, words) for event, rule, words in refusals(whole)]
        met |= {one.reason for one in found}
    assert met == {
        "stale-term",
        "already-voted",
        "log-behind",
        "missing-entry",
        "conflicting-entry",
    }


def test_the_request_that_got_no_answer_is_one_of_the_steps(tmp_path, monkeypatch):
    source = (TEXTBOOK / "two_phase_commit.py").read_text()
    answer = "ctx.send(src, Decision(m.tx, self.dt_log[m.tx]))"
    assert source.count(answer) == 1
    (tmp_path / "mute_coordinator.py").write_text(source.replace(answer, "pass"))
    scenario = (TEXTBOOK / "two_phase_commit.yaml").read_text()
    (tmp_path / "mute.yaml").write_text(scenario.replace("two_phase_commit:", "mute_coordinator:"))
    monkeypatch.syspath_prepend(tmp_path)
    found = explain(sb.run(tmp_path / "mute.yaml"))
    (cause,) = found.causes
    assert "although DecisionRequest from n4 arrived" in cause.text
    assert cause.event in [step.event for step in found.steps]
