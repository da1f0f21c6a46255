"""Tests for scenarios with several node kinds: parsing, validation and parameters."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.protocols.api import (
    Context,
    NodeId,
    message,
    on,
    on_operation,
    operation,
    process,
    volatile,
)
from splitbrain.protocols.client import ok
from splitbrain.scenarios.loader import ScenarioError, from_bytes, from_value
from splitbrain.scenarios.reading.overrides import with_overrides
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.code_digest import modules_named
from splitbrain.search.model_checking.models import model_of_scenario
from splitbrain.search.shrinking.cluster_reductions import fewer_nodes, renumber_nodes


@message
class Work:
    """A unit of work sent to a worker."""

    size: int


@operation
class Begin:
    """An operation that sends work to every worker."""


@process
class Master:
    me: NodeId
    worker: tuple[NodeId, ...]
    size: int = 1

    @on_operation(Begin)
    def begin(self, ctx: Context, id: int, call: Begin) -> None:
        for worker in self.worker:
            ctx.send(worker, Work(self.size))
        ctx.reply(id, ok())


@process
class Worker:
    me: NodeId
    master: NodeId
    peers: tuple[NodeId, ...]
    speed: int = 1
    size: int = 0
    done: int = volatile(0)

    @on(Work)
    def work(self, ctx: Context, src: NodeId, m: Work) -> None:
        assert src == self.master
        self.done += m.size * self.speed


SCENARIO: dict[str, Any] = {
    "name": "workers",
    "title": "A master and its workers",
    "protocol": {"master": f"{__name__}:Master", "worker": f"{__name__}:Worker"},
    "nodes": {"master": 1, "worker": 3},
    "workload": [{"at": "1s", "node": "master", "invoke": "Begin"}],
    "duration": "2s",
}


def done(**changes: Any) -> list[int]:
    """Run the scenario and return each worker's completed work."""
    run = run_scenario(from_value({**SCENARIO, **changes}), 1)
    return [n.process.done for n in run.cluster.nodes.values() if type(n.process) is Worker]


def refused(**changes: Any) -> str:
    with pytest.raises(ScenarioError) as error:
        from_value({**SCENARIO, **changes})
    return str(error.value)


@pytest.mark.moderate
def test_each_node_runs_the_class_of_its_kind_and_knows_the_others() -> None:
    scenario = from_value(SCENARIO)
    make = scenario.maker()
    assert scenario.nodes == ("n1", "n2", "n3", "n4")
    assert make("n1").worker == ("n2", "n3", "n4")
    assert (make("n3").master, make("n3").peers) == ("n1", ("n2", "n4"))
    assert done() == [1, 1, 1]


def test_nodes_may_be_listed() -> None:
    scenario = from_value({**SCENARIO, "nodes": {"worker": ["w1", "w2"], "master": ["m"]}})
    assert scenario.nodes == ("w1", "w2", "m")
    assert scenario.kinds.named == {"worker": ("w1", "w2"), "master": ("m",)}


def test_kind_name_may_not_collide_with_a_node_id() -> None:
    protocol = {"n4": SCENARIO["protocol"]["master"], "n2": SCENARIO["protocol"]["worker"]}
    said = refused(protocol=protocol, nodes={"n4": ["n4"], "n2": ["n1", "n2"]}, workload=[])
    assert "protocol.n2: given 'n2', allowed: a node kind name that is not also a node" in said
    assert "protocol.n4" not in said


@pytest.mark.moderate
def test_parameters_can_be_shared_or_per_kind() -> None:
    assert done(parameters={"size": 2}) == [2, 2, 2]  # both classes have it
    assert done(parameters={"size": 2, "master": {"size": 5}, "worker": {"speed": 3}}) == [15] * 3
    assert done(node_parameters={"n2": {"speed": 7}}) == [7, 1, 1]
    changed = with_overrides(SCENARIO, {"parameters.worker.speed": 2, "nodes.worker": 1})
    assert run_scenario(from_value(changed), 1).cluster.nodes["n2"].process.done == 2


def test_faults_can_target_a_kind() -> None:
    assert done(faults=[{"at": "500ms", "crash": "worker"}]) == [0, 0, 0]
    assert done(faults=[{"at": "500ms", "partition": [["master"], ["worker"]]}]) == [0, 0, 0]
    lost = {"at": "500ms", "message": {"from": "master", "to": "worker"}, "does": "drop"}
    assert sorted(done(faults=[{**lost, "type": "Work"}])) == [0, 1, 1]


def test_operations_go_to_nodes_that_have_them() -> None:
    anybody = {"at": "1s", "node": {"random": 1}, "invoke": "Begin"}
    assert done(workload=[anybody]) == [1, 1, 1]
    model, _ = model_of_scenario(from_value({**SCENARIO, "workload": [anybody]}))
    assert [*model.operations] == ["n1"]


@pytest.mark.parametrize(
    ("changes", "says"),
    [
        ({"nodes": 4}, "nodes: given 4, allowed: the nodes of each kind, such as {master: 1, wor"),
        ({"nodes": {"master": 1}}, "nodes.worker: given nothing, allowed: a node count"),
        ({"nodes": {"master": 1, "workers": 3}}, "did you mean 'worker'"),
        (
            {"nodes": {"master": 2, "worker": 1}},
            "single node of this kind, because Worker.master is",
        ),
        (
            {"nodes": {"master": ["n2"], "worker": 2}},
            "nodes.worker: given 'n2', allowed: a unique id",
        ),
        (
            {"parameters": {"sped": 2}},
            "parameters.sped: given 'sped', allowed: a node kind or",
        ),
        ({"parameters": {"master": {"speed": 2}}}, "parameters.master.speed: given 'speed'"),
        ({"parameters": {"worker": {"master": "n1"}}}, "the cluster sets this parameter"),
        ({"protocol": {"Master": "raft"}}, "a node kind name: a-z, 0-9 and _"),
        ({"protocol": {"leader": "raft"}}, "not also one of the protocol's roles"),
        ({"workload": [{"at": "1s", "node": "n2", "invoke": "Begin"}]}, "an operation of Worker"),
        ({"workload": [{"at": "1s", "node": "worker", "invoke": "Begin"}]}, "n2, n3, n4 are of"),
        ({"traffic": {}}, "a protocol that serves clients"),
        ({"mistake": "votes-twice"}, "a seeded bug of "),
    ],
)
def test_invalid_kinds_are_rejected(changes: dict[str, Any], says: str) -> None:
    assert says in refused(**changes)


def test_validation_error_has_a_line_number() -> None:
    text = "\n".join(
        [
            "name: x",
            "title: X",
            "protocol:",
            "  store: raft",
            "  monitor: hartbeat",
            "nodes: {store: 3, monitor: 1}",
            "duration: 1s",
        ]
    )
    with pytest.raises(ScenarioError, match=r"<scenario>:5.*did you mean 'heartbeat'") as error:
        from_bytes(text.encode())
    assert len(error.value.problems) == 1


@pytest.mark.moderate
def test_a_bundled_protocol_keeps_to_its_own_kind() -> None:
    """With Raft next to a monitor, only the store nodes are members and known to clients."""
    raw = {
        **{"name": "beside", "title": "A monitor beside a store", "duration": "3s"},
        "protocol": {"monitor": "heartbeat", "store": "raft"},
        "nodes": {"monitor": 2, "store": 3},
        "parameters": {"monitor": {"detectors": {"fixed": {"timeout": "1s"}}}},
        "traffic": {"clients": 1, "think": "50ms"},
        "faults": [{"at": "1s", "crash": "n2"}],
        "checks": ["linearizable", "replicated-log", {"strong-completeness": {"bound": "1500ms"}}],
    }
    run = run_scenario(from_value(raw), 1)
    assert run.cluster.nodes["c1"].process.servers == ("n3", "n4", "n5")
    assert [result.verdict for _, result in run.checks] == ["ok", "ok", "ok"]


def test_smaller_clusters_keep_their_kinds() -> None:
    (smaller,) = fewer_nodes(SCENARIO, "n4")
    assert smaller["nodes"] == {"master": 1, "worker": 2}
    (smaller,) = fewer_nodes(SCENARIO, "n2")
    assert smaller["nodes"] == {"master": ["n1"], "worker": ["n3", "n4"]}
    assert renumber_nodes(smaller)["nodes"] == {"master": 1, "worker": 2}
    assert list(fewer_nodes(SCENARIO, "n1")) == []


def test_code_digest_covers_every_kind() -> None:
    assert modules_named(SCENARIO) == (f"{__name__}:Master", f"{__name__}:Worker")
