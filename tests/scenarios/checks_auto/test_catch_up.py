"""``auto`` convicts a Raft whose follower never catches up, and the safety rules alone name it."""

from dataclasses import replace

import pytest

import splitbrain as sb
from splitbrain.protocols.consensus.raft.server import RaftServer

pytestmark = pytest.mark.moderate

OUTAGE = {"at": "1s", "for": "1s", "crash": {"role": "follower", "random": 1}}
CUT_OFF = {"at": "0s", "partition": {"isolate": "n5"}}
SNAPSHOTS = {"snapshot_every": 4, "chunk": 1}


@sb.process(clock=True)
class IgnoresRejections(RaftServer):
    def decrement_next_index(self, ctx, peer, m):
        pass


@sb.process(clock=True)
class SendsNoSnapshot(RaftServer):
    def send_snapshot(self, ctx, peer):
        pass


@sb.process(clock=True)
class CommitsWithWholeBacklog(RaftServer):
    """Is correct. A follower stores what it has missed, and only then commits it."""

    def receive_append_entries(self, ctx, src, m):
        has_backlog = m.prev_log_index + len(m.entries) < m.leader_commit
        super().receive_append_entries(ctx, src, replace(m, leader_commit=0) if has_backlog else m)


class NeglectsN3(RaftServer):
    """Keeps n3 in the configuration, but not among the servers that it sends to."""

    def set_configuration_and_peers(self, configuration):
        super().set_configuration_and_peers(configuration)
        self.others = tuple(node for node in self.others if node != "n3")


def run(protocol="raft", **sections):
    raw = {"protocol": protocol, "nodes": 3, "faults": [OUTAGE], "checks": "auto", **sections}
    return sb.run(raw, trace=False)


def stuck_notes(result):
    return [note for note in result.notes if "has not advanced" in note]


@pytest.mark.parametrize(
    ("bug", "parameters"), [(IgnoresRejections, {}), (SendsNoSnapshot, SNAPSHOTS)]
)
def test_follower_that_never_catches_up_violates_auto(bug, parameters):
    result = dict(run(bug, parameters=parameters).checks)["replicated-log"]
    assert (result.verdict, result.obligation.id) == ("violated", "followers-catch-up")
    correct = run(parameters=parameters)
    assert correct.passed and not stuck_notes(correct)
    # Each of the two followers could have stalled.
    assert dict(correct.checks)["replicated-log"].counts["followers-catch-up"] == 2


def test_follower_is_named_where_no_bound_applies():
    faults = [CUT_OFF, {**OUTAGE, "crash": "n2"}, {**OUTAGE, "crash": "n3", "at": "2500ms"}]
    sections = {"nodes": 5, "faults": faults, "checks": ["replicated-log"]}
    size = {"traffic": {"clients": 1, "think": "100ms"}, "duration": "6s"}
    (note,) = stuck_notes(run(IgnoresRejections, **size, **sections))
    assert not note.startswith("n5") and not stuck_notes(run(**size, **sections))


@pytest.mark.slow
def test_auto_nemesis_finds_the_follower_that_never_catches_up():
    runs = (
        run(IgnoresRejections, faults=[], nemesis="auto", seeds=[seed]) for seed in range(1, 11)
    )
    assert any(dict(one.checks)["replicated-log"].rule == "followers-catch-up" for one in runs)


def test_follower_that_stores_its_backlog_is_advancing():
    # With one entry per round trip of 20 ms, the backlog takes longer than the bound.
    parameters = {"max_batch": 1, "window": 1}
    traffic = {"clients": 1, "think": "50ms", "until": "4s"}
    checks = [{"replicated-log": {"bound": "300ms"}}]
    faults = [{**OUTAGE, "for": "3s"}]
    sections = {"parameters": parameters, "traffic": traffic, "checks": checks, "faults": faults}
    assert run(CommitsWithWholeBacklog, link="10ms", duration="6s", **sections).passed


def test_server_that_is_no_member_need_not_catch_up():
    checks = [{"replicated-log": {"bound": "1s"}}]
    sections = {"traffic": {"clients": 1, "think": "300ms"}, "checks": checks, "faults": []}
    result = run(nodes=4, parameters={"voters": ["n1", "n2", "n3"]}, duration="3s", **sections)
    assert result.passed and not stuck_notes(result)


@pytest.mark.parametrize(
    ("protocol", "voters", "change", "verdict"),
    [
        (NeglectsN3, ["n1", "n2", "n3"], None, "violated"),
        (NeglectsN3, ["n1", "n2"], {"learner": "n3"}, "violated"),
        ("raft", ["n1", "n2"], {"learner": "n3"}, "ok"),
        ("raft", ["n1", "n2", "n3"], {"remove": "n3"}, "ok"),
    ],
)
def test_server_must_catch_up_while_the_configuration_has_it(protocol, voters, change, verdict):
    """A server that is added after more than a bound has not stalled until then."""
    request = {"at": "1s", "node": "n1", "invoke": "ChangeMembership"}
    result = run(
        protocol,
        parameters={"voters": voters},
        workload=[request | {"with": {"changes": [change]}}] if change else [],
        traffic={"clients": 1, "think": "300ms"},
        faults=[{"at": "10ms", "fire": "n1"}],
        checks=[{"replicated-log": {"bound": "500ms"}}],
        duration="2500ms",
    )
    assert result.verdict == verdict
    assert verdict == "ok" or result.verdict.rule == "followers-catch-up"


def test_follower_may_take_long_to_receive_a_snapshot():
    sections = {
        "parameters": SNAPSHOTS,
        "traffic": {"clients": 4, "keys": 200, "until": "4s", "client": {"timeout": "200ms"}},
        "link": "20ms",
        "faults": [{**OUTAGE, "for": "3s"}],
        "duration": "8s",
    }
    # Each key that was written takes a round trip of 40 ms, so this bound is too short.
    usual = [{"replicated-log": {"bound": "1.6s"}}]
    assert run(**sections, checks=usual).verdict.verdict == "violated"
    assert run(**sections).passed


def test_large_snapshot_does_not_lengthen_the_default_duration():
    raw = {"protocol": "raft", "traffic": {"keys": 100_000}, "checks": "auto"}
    scenario = sb.load({**raw, "parameters": {"snapshot_every": 50}})
    assert scenario.duration_us == sb.load(raw).duration_us


def test_bound_needs_a_commit_index():
    checks = [{"replicated-log": {"bound": "1s"}}]
    sections = {"traffic": {"clients": 1, "think": "300ms"}, "checks": checks, "faults": []}
    verdict = run("multi-paxos", duration="2s", **sections).verdict
    assert verdict.verdict == "unknown" and "`commit_index`" in verdict.why


def behind_link(bandwidth):
    slow = {"bandwidth": bandwidth}
    return {"edges": [["n1", "n2"], ["n1", "n3", slow], ["n2", "n3", slow]]}


def test_chunk_that_takes_many_heartbeats_to_transmit_is_sent_once():
    scenario = {
        "protocol": "raft",
        "nodes": 3,
        "parameters": {"snapshot_every": 10},
        "topology": behind_link("100kbit/s"),
        "traffic": {"clients": 1, "keys": 1000, "think": "10ms", "until": "2s"},
        "faults": [{"at": "0s", "for": "2s", "crash": "n3"}],
        "checks": [{"replicated-log": {"bound": "2s"}}],
        "duration": "5s",
    }
    result = sb.run(scenario)
    arrivals = [one for one in result.cluster.recorder.events() if one["kind"] == "message"]
    values = [one["value"] for one in arrivals if one["value"]["$"] == "InstallSnapshot"]
    chunks = [(value["last_index"], value["number"]) for value in values]
    assert result.passed and chunks and len(chunks) == len(set(chunks))


def test_full_link_to_a_follower_that_is_stuck_is_named():
    sections = {
        "traffic": {"clients": 1, "think": "100ms"},
        "faults": [{"at": "0s", "for": "1s", "crash": "n3"}],
        "checks": [{"replicated-log": {"bound": "1s"}}],
        "duration": "3s",
    }
    verdict = run(topology=behind_link("200B/s"), **sections).verdict
    assert verdict == "violated" and " to n3 is full: at 1600bit/s, a message waits" in verdict.why
    assert run(topology=behind_link("1Mbit/s"), **sections).passed


@pytest.mark.slow
def test_advice_for_a_follower_behind_a_full_link_gives_more_time_but_no_more_load():
    sections = {
        "parameters": {"snapshot_every": 20},
        "link": {"latency": "1ms"},
        "topology": behind_link("20kbit/s"),
        "traffic": {"clients": 3, "think": "10ms", "keys": 1000, "client": {"timeout": "500ms"}},
        "faults": [],
        "duration": "8s",
    }
    (problem,) = run(**sections).problems
    assert problem.remedy.keys() == {"duration", "traffic.until"}
    assert problem.remedy["traffic.until"] == "8s"


@sb.process(clock=True)
class HalfCommits(RaftServer):
    """A follower keeps advancing, but commits only half of what its leader has committed."""

    def receive_append_entries(self, ctx, src, m):
        super().receive_append_entries(ctx, src, replace(m, leader_commit=m.leader_commit // 2))


@pytest.mark.slow
def test_follower_that_advances_but_never_catches_up_is_no_pass():
    sections = {
        "traffic": {"clients": 1, "think": "100ms", "mix": {"put": 1}},
        "faults": [],
        "checks": [{"replicated-log": {"bound": "unknown"}}],
        "duration": "3s",
    }
    verdict = run(HalfCommits, **sections).verdict
    assert (verdict.verdict, verdict.rule) == ("violated", "followers-catch-up")
    assert run(**sections).passed


@pytest.mark.slow
def test_connected_follower_that_is_stuck_is_no_pass_while_another_is_cut_off_for_good():
    faults = [CUT_OFF, {"at": "10ms", "fire": "n1"}, {**OUTAGE, "crash": "n3"}]
    size = {"nodes": 5, "traffic": {"clients": 1, "think": "100ms"}, "duration": "5s"}
    result = dict(run(IgnoresRejections, faults=faults, **size).checks)["replicated-log"]
    assert result.verdict == "unknown" and "n3 is up and connected, but has not" in result.why
    assert run(faults=faults, **size).passed
