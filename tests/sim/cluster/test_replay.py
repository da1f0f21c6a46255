"""Replaying recorded steps reproduces the states and yields a valid trace."""

from __future__ import annotations

from splitbrain.protocols.api import MS
from splitbrain.protocols.client import ok
from splitbrain.protocols.consensus.raft.messages import AppendReply
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.step import (
    Fire,
    Invoke,
    Receive,
    Reply,
    Send,
    SetTimer,
    Start,
    durable_state,
)
from splitbrain.protocols.step import recovered as recover_process
from splitbrain.sim.check.replicated_log import ReplicatedLogInvariants
from splitbrain.sim.check.result import Violated
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.recorder import Recorder
from splitbrain.sim.cluster.replay import RecordedStep, Replayer
from splitbrain.sim.topology.topology import Topology
from splitbrain.sim.trace.read import parse_trace
from tests.contract_processes import Alarm, Burst, Note, Pick, Saw, Subject, Tell

HEADER = {
    "version": "1",
    "scenario": None,
    "name": "told",
    "seed": 1,
    "nodes": ["n1", "n2"],
    "parameters": {},
    "plan": [],
    "code": "",
}


def told() -> tuple[Cluster, Replayer]:
    cluster = Cluster(seed=1, topology=Topology.full_mesh(("n1", "n2")))
    for node in ("n1", "n2"):
        cluster.add(node, Subject(me=node))
    cluster.attach_recorder(Recorder(HEADER))
    return cluster, Replayer(cluster)


def test_replay_uses_recorded_choices_delays_and_clocks() -> None:
    cluster, retold = told()
    retold.boot_node("n1", Subject(me="n1"), 0)
    effects = retold.replay_step("n1", RecordedStep(5, Start(), drawn=(33 * MS,)))
    assert SetTimer(Alarm("drawn"), 33 * MS) in effects
    assert retold.replay_step("n1", RecordedStep(6, Invoke(1, Pick()), chosen=(2,))) == (
        Reply(1, ok(30)),
    )
    (*_, reply) = retold.replay_step("n1", RecordedStep(7, Invoke(2, Burst("n2", 1)), now_us=1234))
    assert reply == Reply(2, ok(1234))
    assert cluster.nodes["n1"].local_time() == 1234
    retold.advance_clock_to(17)
    assert cluster.nodes["n1"].local_time() == 1244


def test_only_a_start_counts_as_a_boot() -> None:
    """The checks of failure detectors excuse the suspicion of a node that has not booted."""
    cluster, replayer = told()
    replayer.boot_node("n2", Subject(me="n2"), 0)
    replayer.replay_step("n2", RecordedStep(5, Start(), drawn=(20 * MS,)))
    replayer.replay_step("n2", RecordedStep(9, Receive("n1", Note(1))))
    assert cluster.boots == [(5, "n2")]


def test_observers_and_watchers_see_each_step() -> None:
    cluster, retold = told()
    seen: list[object] = []
    heard: list[int] = []
    cluster.observers.append(lambda now, node, what: seen.append((now, node, what)))
    cluster.nodes["n2"].watch = lambda node: heard.append(node.process.heard)
    retold.boot_node("n2", Subject(me="n2"), 0)
    retold.replay_step("n2", RecordedStep(5, Start(), drawn=(20 * MS,)))
    retold.replay_step("n2", RecordedStep(9, Receive("n1", Note(1))))
    assert seen == [(5, "n2", Saw("start", 1)), (9, "n2", Saw("n1", 1))]
    assert heard == [0, 1]


def test_trace_records_causes_drops_and_incarnations() -> None:
    cluster, retold = told()
    for node in ("n1", "n2"):
        retold.boot_node(node, Subject(me=node), 0)
        retold.replay_step(node, RecordedStep(1, Start(), drawn=(20 * MS,)))
    effects = retold.replay_step("n1", RecordedStep(10, Invoke(0, Tell("n2", 7)), lost={0: "loss"}))
    assert isinstance(effects[0], Send)
    retold.replay_step("n1", RecordedStep(11, Invoke(1, Tell("n2", 8))))
    sender = cluster.nodes["n1"].step_cause
    retold.replay_step("n2", RecordedStep(12, Receive("n1", Note(8)), cause=sender, index=0))
    retold.replay_step("n1", RecordedStep(15, Fire(Alarm("told 8"))))
    retold.crash("n1", 20)
    process = cluster.nodes["n1"].process
    retold.boot_node("n1", recover_process(process, durable_state(process)), 30)
    retold.replay_step("n1", RecordedStep(31, Start(), drawn=(20 * MS,)))
    assert cluster.network.drop_counts_by_reason() == {"loss": 1}
    assert [what for _, _, what in cluster.lifecycle] == ["crash", "recover"]
    recorder = cluster.recorder
    assert recorder is not None
    events = parse_trace([*recorder.lines(), recorder.footer_line(40)], "told").events
    kinds = [(event["kind"], event["cause"]) for event in events]
    assert kinds == [
        ("start", None),
        ("start", None),
        ("operation", None),
        ("drop", 2),
        ("operation", None),
        ("message", 4),
        ("timer", 4),
        ("crash", None),
        ("recover", None),
        ("start", 8),
    ]


def test_data_lost_by_the_disk_is_not_a_violation() -> None:
    """Regression: a server that lost its term in a disk wipe was reported as a violation."""
    cluster = Cluster(seed=1, topology=Topology.full_mesh(("n1", "n2")))
    for node in ("n1", "n2"):
        cluster.add(node, RaftServer(me=node, members=("n1", "n2")))
    retold, invariants = Replayer(cluster), ReplicatedLogInvariants(cluster)
    retold.boot_node("n1", RaftServer(me="n1", members=("n1", "n2")), 0)
    retold.replay_step("n1", RecordedStep(1, Start(), drawn=(200 * MS,)))
    retold.replay_step(
        "n1", RecordedStep(2, Receive("n2", AppendReply(7, False, 0)), drawn=(200 * MS,))
    )
    assert cluster.nodes["n1"].process.current_term == 7
    retold.crash("n1", 10)
    retold.boot_node("n1", RaftServer(me="n1", members=("n1", "n2")), 20)
    retold.replay_step("n1", RecordedStep(21, Start(), drawn=(200 * MS,)))
    assert not isinstance(invariants.result(), Violated)
