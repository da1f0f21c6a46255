"""Named shapes produce the standard graphs."""

from __future__ import annotations

from typing import Any

import networkx as nx
import pytest

from splitbrain.sim.links.latency import Constant
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.parse import parse_topology
from splitbrain.sim.topology.topology import Topology
from splitbrain.sim.validation import FieldError
from tests.sim.talkers import nodes

LINK = LinkSpec(Constant(7))


def edges_of(topology: Topology) -> list[tuple[str, str]]:
    return [(a, b) for a in topology.nodes for b in topology.neighbours(a)]


@pytest.mark.parametrize(
    ("value", "n", "like"),
    [
        ("ring", 5, nx.cycle_graph(5)),
        ("ring", 2, nx.path_graph(2)),
        ("ring", 1, nx.empty_graph(1)),
        ({"line": {}}, 5, nx.path_graph(5)),
        ("star", 5, nx.star_graph(4)),
        ("full", 4, nx.complete_graph(4)),
        (None, 4, nx.complete_graph(4)),
        ({"link": "7us"}, 4, nx.complete_graph(4)),
        ({"tree": {"branching": 3}}, 13, nx.balanced_tree(3, 2)),
        ("tree", 7, nx.balanced_tree(2, 2)),
        ({"grid": {"width": 3}}, 6, nx.convert_node_labels_to_integers(nx.grid_2d_graph(2, 3))),
        ("grid", 9, nx.convert_node_labels_to_integers(nx.grid_2d_graph(3, 3))),
        ({"watts_strogatz": {"k": 4, "p": 0}}, 9, nx.watts_strogatz_graph(9, 4, 0)),
        ({"erdos_renyi": {"p": 1}}, 6, nx.complete_graph(6)),
        ({"erdos_renyi": {"p": 0}}, 6, nx.empty_graph(6)),
        ({"edges": [["n1", "n3"], ["n3", "n2"]]}, 3, nx.Graph([(0, 2), (2, 1)])),
    ],
    ids=str,
)
def test_shapes_match_the_standard_graphs(value: object, n: int, like: nx.Graph[Any]) -> None:
    topology = parse_topology(value, nodes(n), LINK)
    wanted = {(f"n{a + 1}", f"n{b + 1}") for a, b in like.to_directed().edges}
    edges = edges_of(topology)
    assert set(edges) == wanted
    assert len(edges) == len(wanted)
    assert all(topology.link(*edge) == LINK for edge in edges)


def test_a_grid_may_end_with_a_short_row() -> None:
    topology = parse_topology({"grid": {"width": 3}}, nodes(5))  # n1 n2 n3 / n4 n5
    assert topology.neighbours("n5") == ("n2", "n4")
    assert topology.neighbours("n3") == ("n2",)


@pytest.mark.parametrize(
    ("shape", "key"),
    [
        ({"random_regular": {"degree": 10_000}}, "degree"),
        ({"erdos_renyi": {"p": 0.5}}, "p"),
        ({"watts_strogatz": {"k": 90_000, "p": 0}}, "k"),
        ({"barabasi_albert": {"m": 50}}, "m"),
    ],
    ids=str,
)
def test_too_many_edges_are_refused_before_they_are_made(shape: dict[str, Any], key: str) -> None:
    with pytest.raises(FieldError, match="at most 1,000,000 edges") as refused:
        parse_topology(shape, nodes(100_000))
    assert refused.value.path == (next(iter(shape)), key)
