"""Routes match networkx's shortest paths, with ties broken by node order."""

from __future__ import annotations

import random
from typing import Any

import networkx as nx
import pytest

from splitbrain.sim.links.latency import Constant
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.parse import parse_topology
from splitbrain.sim.topology.topology import GraphTopology, Topology
from tests.sim.talkers import nodes

LINK = LinkSpec(Constant(7))


def in_order(graph: nx.Graph[Any], path: list[object]) -> list[int]:
    rank = {node: at for at, node in enumerate(graph.nodes)}
    return [rank[node] for node in path]


GRAPHS = [
    nx.gnp_random_graph(25, 0.12, seed=1),  # with unreachable pairs
    nx.gnp_random_graph(25, 0.1, seed=2, directed=True),
    nx.hypercube_graph(4),  # nodes are tuples, 24 shortest paths between corners
    nx.grid_2d_graph(5, 4),
    nx.star_graph(300),  # more than 255 links at one node
]


@pytest.mark.moderate
@pytest.mark.parametrize("graph", GRAPHS, ids=str)
def test_hops_take_the_first_of_all_shortest_paths(graph: nx.Graph[Any]) -> None:
    topology = Topology.from_graph(graph, LINK, mode="hops")
    assert topology.nodes == tuple(map(str, graph.nodes))
    for src in list(graph.nodes)[:30]:
        for dst in list(graph.nodes)[:30]:
            found = topology.path(str(src), str(dst))
            if not nx.has_path(graph, src, dst):
                assert found is None
                assert topology.links_on_route(str(src), str(dst)) is None
                continue
            first = min(nx.all_shortest_paths(graph, src, dst), key=lambda p: in_order(graph, p))
            assert found == tuple(map(str, first))
            assert topology.links_on_route(str(src), str(dst)) == (LINK,) * (len(first) - 1)


@pytest.mark.moderate
@pytest.mark.parametrize("fractions", [False, True])
def test_weighted_hops_take_the_first_of_the_cheapest_paths(fractions: bool) -> None:
    graph = nx.gnp_random_graph(20, 0.25, seed=3, directed=True)
    rng = random.Random(4)
    for edge in graph.edges.values():
        edge["cost"] = rng.randrange(1, 4) * (0.25 if fractions else 1)  # exact, with many ties
    topology = Topology.from_graph(graph, LINK, "hops", weight="cost")
    for src in graph:
        for dst in graph:
            if nx.has_path(graph, src, dst):
                paths = nx.all_shortest_paths(graph, src, dst, weight="cost")
                first = min(paths, key=lambda p: in_order(graph, p))
                assert topology.path(str(src), str(dst)) == tuple(map(str, first))


def test_routes_do_not_depend_on_the_order_of_edges() -> None:
    edges = [(0, 2), (2, 3), (0, 1), (1, 3)]
    for some in (edges, edges[::-1]):
        graph: nx.Graph[Any] = nx.Graph()
        graph.add_nodes_from(range(4))
        graph.add_edges_from(some)
        assert Topology.from_graph(graph, mode="hops").path("0", "3") == ("0", "1", "3")


def test_old_route_tables_are_evicted() -> None:
    topology = parse_topology({"ring": None, "mode": "hops"}, nodes(9))
    before = [topology.path("n1", dst) for dst in topology.nodes]
    assert isinstance(topology, GraphTopology)
    assert topology._routes is not None
    topology._routes._tables_max = 2
    topology._routes._tables.clear()
    assert [topology.path("n1", dst) for dst in topology.nodes] == before
    assert len(topology._routes._tables) == 2
