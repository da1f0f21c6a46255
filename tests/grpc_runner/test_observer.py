"""The trace of a running cluster, from recordings that the tests write themselves."""

from __future__ import annotations

import json

import pytest

from splitbrain.classroom.live.playgrounds import PLAYGROUNDS
from splitbrain.grpc_demo import recording
from splitbrain.grpc_demo.codec import Codec
from splitbrain.grpc_demo.persistent_cluster import recording_folder
from splitbrain.grpc_demo.persistent_cluster.recording_folder import LIMIT_BYTES, RecordingFolder
from splitbrain.grpc_demo.recording import LineTail, Recorder, read
from splitbrain.grpc_runner.observer import feed
from splitbrain.grpc_runner.observer.clients import ObservedClients
from splitbrain.grpc_runner.observer.growing_trace import GrowingTrace
from splitbrain.protocols.client import fail, info, ok
from splitbrain.protocols.clients.messages import NOT_LEADER, Request, Response
from splitbrain.protocols.consensus.raft.messages import RequestVote
from splitbrain.protocols.machines.kv import Get, Put
from splitbrain.protocols.step import (
    Fire,
    Receive,
    Send,
    SetTimer,
    Start,
    durable_state,
    recovered,
    step,
)
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.network_rules import Envelope
from splitbrain.sim.cluster.recorder import Recorder as TraceRecorder
from splitbrain.sim.faults.plan import serialize_plan
from splitbrain.views.viewer.page_data import page_data
from splitbrain.views.viewer.run_loading import Source

pytestmark = pytest.mark.moderate


SCENARIO = PLAYGROUNDS["raft"].scenario({"nodes": 3})
ALONE = PLAYGROUNDS["raft"].scenario(
    {"nodes": 1, "traffic.clients": 1, "checks": ["replicated-log", "linearizable"]}
)
LATENCY_US = 450_000


class Nodes:
    """Takes the steps of three Raft servers, and records them on a clock that the test sets."""

    def __init__(self, directory, monkeypatch, scenario=SCENARIO):
        self.scenario = scenario
        self.now_us, self.folder = 1, RecordingFolder(directory)
        for module in (recording, recording_folder, feed):
            monkeypatch.setattr(module, "machine_us", lambda: self.now_us)
        self.processes, self.recorders, self.timers, self.pids = {}, {}, {}, {}
        monkeypatch.setattr(feed, "lock_holder", lambda path: self.pids.get(path.name))
        monkeypatch.setattr(feed, "process_state", lambda pid: "S")
        monkeypatch.setattr(feed, "_LOOK_US", 0)
        self.folder.begin()
        self.trace = GrowingTrace(self.folder, scenario, LATENCY_US)

    def start(self, *nodes, limit_bytes=LIMIT_BYTES, stored=None):
        for node in nodes:
            if node in self.recorders:
                self.recorders[node].close()
            process = self.processes[node] = recovered(self.scenario.maker()(node), stored or {})
            path = self.folder.steps(node)
            self.recorders[node] = Recorder(path, Codec.of(process), node, limit_bytes)
            self.recorders[node].begin(process)
            self.pids[node] = recording.os.getpid()
            self.step(node, Start())

    def step(self, node, event):
        effects = step(self.processes[node], event, now_us=self.now_us)
        timers = [one for one in effects if isinstance(one, SetTimer)]
        if timers:
            self.timers[node] = timers[-1].timer
        drawn = [one.after[0] for one in timers if isinstance(one.after, tuple)]
        self.recorders[node].step(self.now_us, [], drawn, event, effects)
        self.recorders[node].flush()
        return {one.dst: one.message for one in effects if isinstance(one, Send)}

    def time_out(self, node):
        return self.step(node, Fire(self.timers[node]))

    def after(self, seconds, kind=None):
        self.now_us += round(seconds * 1e6)
        self.trace.extend()
        events = map(json.loads, self.trace.lines()[1:])
        return [one for one in events if one["kind"] == kind]


@pytest.fixture
def nodes(tmp_path, monkeypatch):
    nodes = Nodes(tmp_path, monkeypatch)
    yield nodes
    for recorder in nodes.recorders.values():
        recorder.close()


def reasons(drops):
    return [(one["node"], one["reason"]) for one in drops]


def test_a_message_is_lost_once_it_cannot_arrive(nodes):
    nodes.start("n1", "n2", "n3")
    nodes.time_out("n1")
    nodes.after(0.01)
    del nodes.pids["n2"]
    assert nodes.after(0.2, "drop") == []
    assert reasons(nodes.after(0.5, "drop")) == [("n2", "destination down")]
    assert reasons(nodes.after(3, "drop"))[1:] == [("n3", "connection lost")]


def test_a_message_waits_for_a_paused_node(nodes):
    nodes.start("n1", "n2", "n3")
    nodes.now_us += 1
    nodes.folder.note("n2", nodes.pids["n2"], "paused")
    sent = nodes.time_out("n1")
    nodes.now_us += 9_000_000
    nodes.step("n2", Receive("n1", sent["n2"]))
    (delivery,), (timeout,) = nodes.after(0.2, "message"), nodes.after(0, "timer")
    assert delivery["cause"] == timeout["id"]
    assert reasons(nodes.after(0, "drop")) == [("n3", "connection lost")]
    assert len(nodes.after(0, "resume")) == 1


def test_a_message_that_waits_for_a_paused_node_dies_with_it(nodes):
    nodes.start("n1", "n2")
    nodes.now_us += 1
    nodes.folder.note("n2", nodes.pids["n2"], "paused")
    nodes.time_out("n1")
    nodes.now_us += 9_000_000
    nodes.folder.note("n2", nodes.pids.pop("n2"), "dead")
    assert [one["t"] for one in nodes.after(1, "drop") if one["node"] == "n2"] == [9_500_001]


def test_a_partition_lasts_until_the_last_node_has_lost_it(nodes):
    nodes.start("n1", "n2", "n3")
    for node in ("n1", "n2"):
        nodes.recorders[node].cut([[["n1"], ["n2", "n3"]], [["n2", "n3"], ["n1"]]])
    nodes.time_out("n1")
    assert reasons(nodes.after(1, "drop")) == [("n2", "partition (0)"), ("n3", "partition (0)")]
    nodes.recorders["n1"].cut([])
    assert nodes.after(1, "heal") == []
    nodes.recorders["n2"].cut([])
    (fault,) = nodes.after(1, "fault")
    assert (fault["entry"]["for"], len(nodes.after(0, "heal"))) == ("2000000us", 1)


def test_a_kill_that_nobody_saw_is_dated_by_the_last_record(nodes):
    nodes.start("n1")
    nodes.now_us += 2_000_000
    nodes.time_out("n1")
    del nodes.pids["n1"]
    assert [one["t"] for one in nodes.after(60, "crash")] == [2_000_001]


def test_the_trace_stops_where_a_recording_reaches_its_limit(nodes):
    nodes.start("n1", limit_bytes=10_000)
    for _ in range(30):
        nodes.after(1)
        nodes.time_out("n1")
    path = nodes.folder.steps("n1")
    assert 8_000 < path.stat().st_size <= 10_000
    assert nodes.trace.stopped == "the recording of n1 has reached its limit of 0.01 MB"
    steps = [one for one in read(path) if isinstance(one, recording.StepRecord)]
    assert nodes.trace.run.end_us == len(steps) * 1_000_000


def test_the_trace_stops_at_a_step_that_differs_on_replay(nodes):
    nodes.start("n1")
    nodes.processes["n1"].current_term = 7
    nodes.time_out("n1")
    nodes.after(1)
    assert "differs on replay" in nodes.trace.stopped
    nodes.trace.check()
    assert "differs on replay" in nodes.trace.run.verdict.why


@pytest.mark.parametrize("sign", ["lock", "message"])
def test_no_check_holds_if_a_node_runs_without_recording(nodes, sign):
    nodes.start("n1", "n2")
    if sign == "lock":
        nodes.pids["n3"] = 1
    else:
        nodes.step("n1", Receive("n3", RequestVote(1, 0, 0)))
    nodes.after(1)
    nodes.after(1)
    nodes.trace.check()
    assert "n3 ran without recording" in nodes.trace.run.verdict.why
    assert (nodes.trace.run.verdict.verdict, nodes.trace.stopped) == ("unknown", "")


def stored_write(directory, monkeypatch):
    """Return a cluster of one node that has stored x=1, and its disk from before the write."""
    nodes = Nodes(directory, monkeypatch, ALONE)
    nodes.start("n1")
    nodes.time_out("n1")
    earlier = durable_state(nodes.processes["n1"])
    answers = nodes.step("n1", Receive("alice", Request("alice", 1, 1, Put("x", 1), 0)))
    assert answers["alice"].outcome == ok(None)
    return nodes, earlier


@pytest.mark.parametrize(("is_synced", "verdict"), [(True, "ok"), (False, "unknown")])
def test_a_sole_voter_that_is_killed_before_its_fsync_violates_nothing(
    is_synced, verdict, tmp_path, monkeypatch
):
    nodes, earlier = stored_write(tmp_path, monkeypatch)
    nodes.start("n1", stored=durable_state(nodes.processes["n1"]) if is_synced else earlier)
    nodes.time_out("n1")
    nodes.step("n1", Receive("bob", Request("bob", 1, 1, Get("x"), 0)))
    nodes.recorders["n1"].close()
    nodes.after(1)
    nodes.trace.check()
    assert nodes.trace.run.verdict.verdict == verdict


def test_a_read_of_data_from_before_the_recording_is_no_violation(tmp_path, monkeypatch):
    old, _ = stored_write(tmp_path, monkeypatch)
    old.recorders["n1"].close()
    nodes = Nodes(tmp_path, monkeypatch, ALONE)
    nodes.start("n1", stored=durable_state(old.processes["n1"]))
    nodes.time_out("n1")
    nodes.step("n1", Receive("bob", Request("bob", 1, 1, Get("x"), 0)))
    nodes.recorders["n1"].close()
    nodes.after(1)
    nodes.trace.check()
    assert [one.outcome for one in nodes.trace.run.history] == [ok(1)]
    assert [name for name, _ in nodes.trace.run.checks] == ["replicated-log"]
    trace = b"".join([*nodes.trace.lines(), b'{"end":{"t":1000000}}\n'])
    assert page_data(Source(trace)).about["judged"] is None


def test_the_plan_lists_every_fault(nodes):
    nodes.start("n1", "n2")
    for state in ("paused", "running", "dead"):
        nodes.now_us += 1_000_000
        nodes.folder.note("n1", nodes.pids["n1"], state)
    nodes.now_us += 1_000_000
    nodes.start("n1")
    nodes.recorders["n2"].cut([[["n1"], ["n2", "n3"]], [["n2", "n3"], ["n1"]]])
    nodes.after(1)
    nodes.trace.check()
    assert serialize_plan(nodes.trace.run.plan) == [
        {"at": "4s", "partition": [["n1"], ["n2", "n3"]]},
        {"at": "1s", "pause": "n1"},
        {"at": "2s", "resume": "n1"},
        {"at": "3s", "crash": "n1"},
        {"at": "4s", "recover": "n1"},
    ]


def test_a_recording_without_a_limit_keeps_schema_2(nodes):
    nodes.start("n1", limit_bytes=None)
    nodes.recorders["n1"].cut([[["n1"], ["n2"]]])
    path = nodes.folder.steps("n1")
    head, only_step = path.read_text().splitlines(keepends=True)
    old = json.loads(head)
    assert old["schema"] == "splitbrain.steps/2"
    del old["pid"]  # as release 0.6 wrote it
    path.write_text(f"{json.dumps(old)}\n{only_step}")
    assert recording.replay(path) == (1, [])


def test_an_incomplete_line_is_read_again(tmp_path):
    tail = LineTail(tmp_path / "file")
    assert tail.read() == []
    (tmp_path / "file").write_bytes(b"one\ntorn")
    assert tail.read() == [b"one"]
    (tmp_path / "file").write_bytes(b"one\ntwo\n")
    assert tail.read() == [b"two"]


@pytest.mark.parametrize(
    ("attempts", "outcomes"),
    [
        ([fail(NOT_LEADER), ok(None)], [ok(None)]),
        ([fail(NOT_LEADER), "gives up"], [fail(NOT_LEADER)]),
        ([None, "gives up"], [info("timeout")]),
        ([None, fail(NOT_LEADER), "gives up"], [info(NOT_LEADER)]),
        ([None, "gives up", ok(None)], [info("timeout"), info("retried late")]),
    ],
)
def test_the_attempts_of_a_client_are_one_operation(attempts, outcomes):
    cluster = Cluster(topology=SCENARIO.topology)
    cluster.add("n1", SCENARIO.maker()("n1"))
    clients = ObservedClients(cluster, TraceRecorder())
    for answer in attempts:
        if answer == "gives up":
            clients.check_next()
            continue
        clients.request("n1", Request("alice", 1, 1, Put("x", 1), 0))
        if answer is not None:
            clients.respond(Envelope("n1", "alice", Response(1, 1, answer), 0, 0))
    assert [one.outcome for one in cluster.history] == outcomes
