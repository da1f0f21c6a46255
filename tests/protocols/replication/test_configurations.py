"""The replication protocols in edge-case configurations and in small models."""

from __future__ import annotations

import pytest

from splitbrain.protocols.client import ok
from splitbrain.protocols.machines.kv import Put
from splitbrain.protocols.replication.commutative import Commutative, all_is_added
from splitbrain.protocols.replication.local_reads import LocalReads
from splitbrain.protocols.replication.web_caches import all_in_place
from splitbrain.protocols.step import Invoke, Reply, step
from splitbrain.scenarios.loader import scenario_of
from splitbrain.scenarios.reading.errors import ScenarioError
from splitbrain.scenarios.runner import run_scenario
from splitbrain.search.model_checking import model_of_scenario
from splitbrain.sim.explore import explore


def scenario(protocol, nodes=3, **more):
    raw = {"name": "x", "title": "X", "protocol": protocol, "nodes": nodes, "duration": "3s"}
    return scenario_of({**raw, **more})


@pytest.mark.parametrize(
    ("protocol", "parameters"),
    [
        ("dynamo", {"depth": -2}),
        ("dynamo", {"depth": 70}),
        ("dynamo", {"compare": 0}),
        ("dynamo", {"hand_off": 0}),
        ("dynamo", {"silence": 0, "quorum": "sloppy"}),
        ("crdt", {"period": 0}),
    ],
)
def test_parameters_that_crash_or_hang_are_rejected(protocol, parameters) -> None:
    with pytest.raises(ScenarioError, match=next(iter(parameters))):
        scenario(protocol, parameters=parameters)


@pytest.mark.parametrize(
    ("protocol", "parameters"),
    [
        ("dynamo", {"depth": 6}),
        ("dynamo", {"n": 2}),
        ("crdt", {"kind": "set"}),
        ("crdt-operations", {"kind": "text"}),
        ("local-reads", {"order": "total"}),
    ],
)
def test_cluster_wide_parameters_cannot_differ(protocol, parameters) -> None:
    with pytest.raises(ScenarioError, match="all nodes need the same"):
        scenario(protocol, node_parameters={"n3": parameters})


def test_single_server_is_its_own_sequencer() -> None:
    server = LocalReads(me="n1", peers=(), order="total")
    assert Reply(1, ok()) in step(server, Invoke(1, Put("k", 1)))


def test_invariants_tolerate_crashed_nodes() -> None:
    assert all_is_added({"n1": Commutative(me="n1", peers=("n2",)), "n2": None}) is None
    assert all_in_place({"web": None}) is None


def test_lost_insertion_is_noticed_while_a_replica_is_down() -> None:
    changes = {
        "parameters": {"kind": "text"},
        "mistake": "names-letters-again",
        "workload": [
            {"at": at, "node": "n1", "invoke": "Insert", "with": {"text": "x"}}
            for at in ("1s", "2s")
        ],
        "faults": [{"at": "1ms", "crash": "n3"}, {"at": "1500ms", "for": "1ms", "crash": "n1"}],
        "checks": [{"finally": {"that": f"{all_is_added.__module__}:all_is_added"}}],
    }
    run = run_scenario(scenario("crdt-operations", **changes), 1, trace=False)
    assert "n1 has 1, where clients added 2" in run.verdict.why


def verdict_of(checked, **bounds):
    model, _ = model_of_scenario(checked, **bounds)
    return explore(model).verdict.verdict


@pytest.mark.moderate
@pytest.mark.parametrize(("w", "verdict"), [(2, "ok"), (1, "violated")])
def test_dynamo_model_is_linearizable_only_if_quorums_intersect(w, verdict) -> None:
    calls = [
        {"at": "1s", "client": "c1", "put": ["k", 1]},
        {"at": "2s", "client": "c1", "get": "k"},
    ]
    traffic = {"clients": 1, "client": {"attempts": 1}, "calls": calls}
    parameters = {"n": 2, "r": 1, "w": w, "compare": None, "hand_off": None}
    checked = scenario("dynamo", 2, parameters=parameters, traffic=traffic, checks=["linearizable"])
    assert verdict_of(checked, timeouts=0) == verdict


def same_updates_same_value(state):
    """Strong eventual consistency, for replicas that only insert or add."""
    one, other = (replica.data for replica in state.processes)
    updates = "letters" if hasattr(one, "letters") else "seen"
    return getattr(one, updates) != getattr(other, updates) or one.value == other.value


@pytest.mark.parametrize(
    ("protocol", "parameters", "call", "argument"),
    [
        ("crdt", {"kind": "set", "send": "news"}, "Add", "item"),
        ("crdt-operations", {"kind": "text"}, "Insert", "text"),
    ],
)
def test_crdt_model_is_strongly_eventually_consistent(protocol, parameters, call, argument) -> None:
    edits = [{"at": "1s", "node": n, "invoke": call, "with": {argument: n}} for n in ("n1", "n2")]
    checks = [{"always": {"that": f"{__name__}:same_updates_same_value"}}]
    checked = scenario(protocol, 2, parameters=parameters, workload=edits, checks=checks)
    assert verdict_of(checked, timeouts=1) == "ok"


@pytest.mark.moderate
@pytest.mark.parametrize("groups", [["all"], ["n1", "n2", "n3"]])
@pytest.mark.parametrize("depth", [1, 6])
def test_dynamo_restarts_with_new_n_and_depth(groups, depth) -> None:
    changed = {"n": 3, "depth": depth}
    reconfigured = scenario(
        "dynamo",
        parameters={"n": 2, "compare": "100ms"},
        traffic={"clients": 1, "keys": 4, "mix": {"put": "100%"}, "think": "50ms", "until": "1s"},
        faults=[
            {"at": f"{500 * turn}ms", "for": "10ms", "restart": group, "parameters": changed}
            for turn, group in enumerate(groups, 1)
        ],
        checks=[{"finally": {"that": "splitbrain.protocols.replication.dynamo:replicas_agree"}}],
    )
    assert run_scenario(reconfigured, 1, trace=False).verdict.verdict == "ok"
