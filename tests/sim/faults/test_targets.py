"""Parsing of fault targets."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.sim.faults.faults import Crash, OneMessage, Partition, Target
from tests.sim.faults.sample_plans import N1, S, mistakes, read


@pytest.mark.parametrize(
    ("target", "kind", "name", "count"),
    [
        ("n1", "node", "n1", 1),
        ("leader", "role", "leader", 1),
        ("{role: leader}", "role", "leader", 1),
        ("{rack: r1}", "rack", "r1", 1),
        ("{zone: z1}", "zone", "z1", 1),
        ("{zone: Dallas/z1}", "zone", "Dallas/z1", 1),
        ("{region: Dallas}", "region", "Dallas", 1),
        ("{random: 2}", "random", "", 2),
        ("all", "all", "", 1),
    ],
)
def test_each_target_syntax_parses(target: str, kind: Any, name: str, count: int) -> None:
    fault = read(f"{{at: 5s, crash: {target}}}")
    assert isinstance(fault, Crash)
    assert fault.targets == (Target(kind, name, count),)


def test_without_roles_a_word_is_a_role_unless_it_looks_like_a_node() -> None:
    assert read("{at: 5s, crash: queen}", roles=None) == Crash(
        at_us=5 * S, targets=(Target("role", "queen"),)
    )
    assert mistakes("{at: 5s, crash: n12}", roles=None)[0, "crash"].startswith(
        "[0].crash: given 'n12', allowed: a node or all: n1, n2"
    )


def test_node_id_takes_precedence_over_a_role() -> None:
    assert read("{at: 0, crash: n1}", roles=("n1",)) == Crash(at_us=0, targets=N1)
    assert (0, "crash", "role") in mistakes("{at: 0, crash: {role: n1}}", roles=("n1",))
    assert (0, "crash", "role") in mistakes("{at: 0, crash: {role: all}}", roles=None)


def test_clients_are_valid_only_as_message_endpoints() -> None:
    client = (Target("node", "c1"),)
    request = read("{at: 5s, message: {from: c1, to: n1}, does: drop}", clients=("c1", "c2"))
    assert request == OneMessage(at_us=5 * S, src=client, dst=N1, does="drop")
    cut = read("{at: 5s, partition: [[n1, c1]]}", clients=("c1",))
    assert cut == Partition(at_us=5 * S, groups=(N1 + client,))
    found = mistakes("{at: 5s, crash: c1}", "{at: 5s, partition: [[c3]]}", clients=("c1", "c2"))
    assert "given 'c1', allowed: a node, a role or all" in found[0, "crash"]
    assert "n5, c1, c2" in found[1, "partition", 0, 0]


@pytest.mark.parametrize("kind", ["crash", "pause"])
@pytest.mark.parametrize(
    ("share", "count"), [("30%", 9), ("1%", 1), ("majority", 16), ("minority", 14), ("half", 15)]
)
def test_a_share_of_the_nodes_is_shown_as_a_random_count(kind, share, count):
    nodes = tuple(f"n{number}" for number in range(1, 31))
    found = mistakes(f"{{at: 5s, {kind}: {share}}}", nodes=nodes, clients=("c1", "c2"))
    assert f"; write {{random: {count}}} for {count} of the 30 nodes" in found[0, kind]
