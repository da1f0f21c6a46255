"""Process parameters and initial state from the scenario, cluster and traffic."""

from __future__ import annotations

from typing import Any

import pytest

import splitbrain as sb
from splitbrain.protocols.consensus.raft.entries import NOOP, Entry
from splitbrain.protocols.machines import Bank, KeyValueStore, LockService
from splitbrain.protocols.values import Log
from splitbrain.scenarios.process import registry
from splitbrain.scenarios.process.factory import ProcessFactory
from splitbrain.scenarios.runner import build, run_scenario
from splitbrain.sim.cluster.disk import Disk
from splitbrain.sim.topology.parse import parse_topology
from splitbrain.sim.topology.topology import Topology
from splitbrain.sim.trace.read import parse_trace
from tests.scenarios.process.building import MESH, NODES, made, mistakes, refused, scenario


def test_nodes_share_one_members_tuple() -> None:
    make = ProcessFactory(registry.resolve("rumor"), {}, NODES, MESH)
    assert make("n1").members is make("n2").members
    assert make("n1").neighbours == ()


def test_neighbours_come_from_the_topology() -> None:
    ring = parse_topology("ring", NODES)
    assert made("rumor", {}, ring, "n1").neighbours == ("n2", "n4")
    assert made("heartbeat", {}, ring, "n1").peers == ("n2", "n4")


def test_routed_topologies_let_everybody_reach_everybody() -> None:
    routed = parse_topology({"ring": None, "mode": "hops"}, NODES)
    assert made("heartbeat", {}, routed, "n1").peers == ("n2", "n3", "n4")
    assert made("rumor", {}, routed, "n1").neighbours == ("n2", "n4")


@pytest.mark.slow
def test_many_nodes_are_cheap() -> None:
    many = tuple(f"n{at}" for at in range(100_000))
    make = ProcessFactory(registry.resolve("rumor"), {"k": 3}, many, Topology.full_mesh(many))
    processes = [make(node) for node in many[::100]]
    assert all(process.members is many and process.k == 3 for process in processes)


def test_all_missing_parameters_are_reported_together(own: str) -> None:
    assert mistakes(f"{own}:Own", {}) == [
        "count: given nothing, allowed: a value, it has no default; add this parameter",
        "pause: given nothing, allowed: a value, it has no default; add this parameter",
    ]
    assert "a mapping with the parameters count, pause" in mistakes(f"{own}:Own", [1])[0]


def test_a_process_may_read_its_parameters_itself(own: str) -> None:
    assert made(f"{own}:Hooked", {"table": {"a": "1"}}).table == (("a", 1),)
    (mistake,) = mistakes(f"{own}:Hooked", {"table": 5})
    assert "values that the protocol's scenario_parameters() accepts; AttributeError" in mistake
    (mistake,) = mistakes(f"{own}:Hooked", {})
    assert "KeyError" in mistake


def test_a_process_may_refuse_its_parameters(own: str) -> None:
    assert made(f"{own}:Picky", {"level": 2}).level == 2
    assert mistakes(f"{own}:Picky", {"level": 0}) == ["level: given 0, allowed: give at least 1"]
    (mistake,) = mistakes(f"{own}:Picky", {"level": 10})
    assert (
        mistake
        == "given {'level': 10}, allowed: valid protocol parameters (RuntimeError: too much)"
    )


def test_node_id_parameters_must_name_existing_nodes(own: str) -> None:
    assert mistakes("heartbeat", {"monitors": ["n1", "n7"]}) == [
        "monitors[1]: given 'n7', allowed: the nodes: n1, n2, n3, n4"
    ]


# -- initial durable state -----------------------------------------------------------------


START = {"logs": {"n1": [1, 1, 3], "n2": []}, "terms": {"n1": 5, "n3": 2}}


def test_servers_start_with_the_given_durable_state() -> None:
    cluster = build(scenario(parameters=START), 1)
    found = {n: (p.process.current_term, p.process.log) for n, p in cluster.nodes.items()}
    log = Log([Entry(1, NOOP), Entry(1, NOOP), Entry(3, NOOP)])
    assert found == {"n1": (5, log), "n2": (3, Log()), "n3": (2, Log())}
    disk: Disk = cluster.nodes["n1"].ensure_disk()
    assert (disk.stored["log"], disk.stored["current_term"]) == (log, 5)


def test_a_term_is_that_of_the_last_entry_if_not_given() -> None:
    cluster = build(scenario(parameters={"logs": {"n1": [2]}}), 1)
    assert cluster.nodes["n1"].process.current_term == 2


@pytest.mark.moderate
def test_initial_state_survives_a_crash_and_appears_in_the_trace() -> None:
    faults = [{"at": "1ms", "for": "100ms", "crash": "n1"}]
    result = run_scenario(scenario(parameters=START, faults=faults), 1)
    log = result.cluster.nodes["n1"].process.log
    assert [log[i].term for i in (1, 2, 3)] == [1, 1, 3]
    assert result.cluster.recorder is not None
    trace = parse_trace(result.cluster.recorder.lines())
    assert trace.header["parameters"]["logs"] == START["logs"]


@pytest.mark.parametrize(
    ("parameters", "says"),
    [
        ({"logs": [1]}, "parameters.logs: given [1], allowed: a mapping"),
        ({"logs": {"n9": [1]}}, "logs: given {'n9': [1]}, allowed: one of the nodes n1, n2, n3"),
        ({"logs": {"n1": 3}}, "parameters.logs.n1: given 3, allowed: a list"),
        ({"logs": {"n1": [0]}}, "allowed: the terms of its entries, from 1"),
        ({"logs": {"n1": [2, 1]}}, "non-decreasing"),
        ({"logs": {"n1": [True]}}, "logs.n1[0]: given True, allowed: a whole number"),
        ({"terms": {"n1": -1}}, "parameters.terms: given {'n1': -1}, allowed: at least 0"),
        ({"logs": {"n1": [3]}, "terms": {"n1": 2}}, "allowed: at least 3, its last log term"),
    ],
)
def test_invalid_initial_state_is_rejected(parameters: dict[str, Any], says: str) -> None:
    assert says in refused(parameters=parameters)


OWN = """
from splitbrain.protocols.api import NodeId, process, volatile


@process
class Own:
    me: NodeId
    count: int = volatile(0)


def scenario_start(parameters, nodes):
    return {"n1": {"count": 3}}
"""


def test_initial_state_accepts_only_durable_fields(
    tmp_path: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "starts_wrongly.py").write_text(OWN)
    monkeypatch.syspath_prepend(tmp_path)
    assert "given 'count', allowed: a durable field of Own" in refused(
        protocol="starts_wrongly:Own"
    )


def test_servers_begin_with_the_machine_of_the_traffic() -> None:
    traffic = {"machine": "bank", "keys": 2, "balance": 7}
    for parameters in ({}, {"machine": "bank"}):
        cluster = build(scenario(traffic=traffic, parameters=parameters), 1)
        assert cluster.nodes["n2"].process.initial == Bank.with_equal_balances(("a1", "a2"), 7)


def test_machine_parameter_applies_without_traffic() -> None:
    made = build(scenario(parameters={"machine": "lock"}), 1).nodes["n1"].process
    assert made.initial == LockService()
    assert build(scenario(), 1).nodes["n1"].process.initial == KeyValueStore()


def test_conflicting_machines_are_rejected() -> None:
    reported = refused(traffic={"machine": "bank"}, parameters={"machine": "kv"})
    assert (
        "parameters.machine: given 'kv', allowed: bank, the state machine that clients" in reported
    )


@pytest.mark.parametrize("kinds", [{"protocol": "command"}, {"protocol": {"server": "command"}}])
def test_a_required_parameter_may_be_given_by_every_node_instead(kinds, monkeypatch):
    monkeypatch.setenv("SPLITBRAIN_TRUST", "1")
    nodes = 2 if kinds["protocol"] == "command" else {"server": 2}
    own = {"n1": {"command": "sleep 1"}, "n2": {"command": "sleep 2"}}
    raw = {**kinds, "nodes": nodes, "duration": "1s"}
    make = sb.load({**raw, "node_parameters": own}).maker()
    assert ["2" in str(make(node).command) for node in own] == [False, True]
    with pytest.raises(sb.ScenarioError, match=r"command: given nothing.*no command for n2"):
        sb.load({**raw, "node_parameters": {"n1": own["n1"]}})


def test_every_node_may_give_the_port_that_a_common_command_uses(monkeypatch):
    monkeypatch.setenv("SPLITBRAIN_TRUST", "1")
    raw = {"protocol": "command", "nodes": 2, "parameters": {"command": "sleep {port}"}}
    own = {"n1": {"port": 1}, "n2": {"port": 2}}
    make = sb.load({**raw, "duration": "1s", "node_parameters": own}).maker()
    assert [int(make(node).port) for node in own] == [1, 2]


@pytest.mark.parametrize("command", [{"n1": "a", "n2": "b"}, ["python a.py", "python b.py"]])
def test_a_command_per_node_under_parameters_points_to_node_parameters(command):
    raw = {"protocol": "command", "nodes": 2, "duration": "1s"}
    with pytest.raises(sb.ScenarioError, match=r"node_parameters: \{n1: \{command"):
        sb.load({**raw, "parameters": {"command": command}})
