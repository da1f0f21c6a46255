"""Which nodes can talk under a fault, against brute force and against the messages that arrive."""

from itertools import combinations, permutations
from random import Random
from types import SimpleNamespace

import pytest

import splitbrain as sb
from splitbrain.scenarios.checks.inputs.connectivity import Damage, lasting_records
from splitbrain.sim.faults.usage import Usage

NODES = ["n1", "n2", "n3", "n4", "n5"]


def test_a_majority_is_found_exactly_if_brute_force_finds_one():
    found_counts = set()
    for seed in range(200):
        rng = Random(seed)
        nodes = [f"n{index}" for index in range(rng.randint(2, 7))]
        cut = frozenset(pair for pair in permutations(nodes, 2) if rng.random() < 0.12)
        stopped = frozenset(node for node in nodes if rng.random() < 0.15)
        record = SimpleNamespace(usage=Usage(0, None, blocked=[([src], [dst]) for src, dst in cut]))
        found = list(Damage(stopped, frozenset(), [record]).majorities(nodes))

        def is_connected(group, cut=cut, stopped=stopped):
            return stopped.isdisjoint(group) and cut.isdisjoint(permutations(group, 2))

        expected = list(filter(is_connected, combinations(nodes, len(nodes) // 2 + 1)))
        assert all(is_connected(group) and 2 * len(group) > len(nodes) for group in found)
        assert all(any(set(one) <= set(group) for group in found) for one in expected)
        found_counts.add(min(2, len(found)))
    assert found_counts == {0, 1, 2}


@pytest.mark.parametrize(
    "fault",
    [
        {"crash": {"random": 2}},
        {"pause": "n2"},
        {"partition": "halves"},
        {"partition": "bridge"},
        {"partition": "ring"},
        {"partition": {"isolate": ["n1", "n2"]}},
        {"partition": {"from": {"random": 1}, "to": ["n3", "n4"]}},
        {"link": {"from": "n1", "to": {"random": 2}}, "loss": "100%", "both": False},
        {"hold": "n3"},
    ],
    ids=str,
)
def test_a_node_reaches_another_exactly_if_its_heartbeats_arrive(fault):
    scenario = {"protocol": "heartbeat", "nodes": 5, "parameters": {"interval": "100ms"}}
    run = sb.run(scenario, faults=[{"at": "100ms", **fault}], duration="400ms")
    arrived = {
        (event["src"], event["node"])
        for event in run.cluster.recorder.events()
        if event["kind"] == "message" and event["t"] > 200_000
    }
    damage = Damage.at(run, run.end_us, lasting_records(run))
    assert {pair for pair in permutations(NODES, 2) if damage.reaches(*pair)} == arrived
