"""Topologies: links of meshes, graphs and regions, and failure domains."""

from __future__ import annotations

import pickle
from typing import Any

import networkx as nx
import pytest

from splitbrain.sim.links.latency import Constant, Uniform
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.parse import parse_topology
from splitbrain.sim.topology.presets import parse_rtt_matrix
from splitbrain.sim.topology.topology import Topology
from splitbrain.sim.validation import FieldError
from tests.sim.talkers import nodes

LINK = LinkSpec(Constant(7))


@pytest.mark.moderate
def test_full_mesh_shares_one_link_and_never_lists_pairs() -> None:
    mesh = Topology.full_mesh(nodes(100_000), LINK)  # 10^10 pairs
    assert mesh.link("n1", "n99999") is LINK
    assert mesh.common_link_spec is LINK
    assert mesh.path("n5", "n2") == ("n5", "n2")
    assert mesh.links_on_route("n5", "n2") == (LINK,)
    assert len(mesh.neighbours("n2")) == 99_999
    assert mesh.neighbours("n2")[:2] == ("n1", "n3")


def test_a_message_to_itself_uses_no_link() -> None:
    for topology in (Topology.full_mesh(["a", "b"]), parse_topology("ring", ["a", "b"])):
        assert topology.link("a", "a") is None
        assert topology.path("a", "a") == ("a",)
        assert topology.links_on_route("a", "a") == ()


def test_unknown_and_repeated_nodes_are_refused() -> None:
    for topology in (
        Topology.full_mesh(nodes(3)),
        parse_topology({"ring": None, "mode": "hops"}, nodes(3)),
        Topology.from_regions(
            dict.fromkeys(nodes(3), "Dallas"), parse_rtt_matrix("ibm-cloud-2024")
        ),
    ):
        for ask in (topology.link, topology.path, topology.links_on_route):
            for pair in (("n1", "n9"), ("n9", "n1"), ("n9", "n9")):
                with pytest.raises(FieldError, match="a node of this topology: n1, n2, n3"):
                    ask(*pair)
        with pytest.raises(FieldError, match="a node of this topology"):
            topology.neighbours("n9")
    with pytest.raises(FieldError, match="each node once"):
        Topology.full_mesh(["a", "b", "a"])


def test_mode_links_lets_only_neighbours_talk() -> None:
    topology = Topology.from_graph(nx.path_graph(3), LINK)
    assert topology.link("0", "1") is LINK
    assert topology.path("0", "1") == ("0", "1")
    for ask in (topology.link, topology.path, topology.links_on_route):
        assert ask("0", "2") is None
    assert topology.neighbours("1") == ("0", "2")
    assert topology.common_link_spec is None


def test_attributes_of_graphs() -> None:
    graph: nx.MultiDiGraph[Any] = nx.MultiDiGraph()
    graph.add_node(2, region="eu", zone="z1", colour="red")
    graph.add_node(1, zone="z1", rack=7)
    graph.add_edge(2, 1, latency="9ms", loss="1%")
    graph.add_edge(2, 1, latency="3ms..5ms")  # the quicker of the two counts
    graph.add_edge(1, 2, link=LINK)
    graph.add_edge(1, 1)
    topology = Topology.from_graph(graph)
    assert topology.nodes == ("2", "1")
    assert topology.link("2", "1") == LinkSpec(Uniform(3_000, 5_000))
    assert topology.link("1", "2") is LINK
    assert topology.link("1", "1") is None
    assert dict(topology.failure_domains_of("2")) == {"region": "eu", "zone": "z1"}
    assert dict(topology.failure_domains_of("1")) == {"zone": "z1", "rack": "7"}
    assert topology.nodes_in_domain("zone", "z1") == ("2", "1")


@pytest.mark.parametrize(
    ("edge", "weight", "says"),
    [
        ({"loss": 7}, None, "edges.0.1.loss: given 7"),
        ({"cost": 0}, "cost", "edges.0.1.cost: given 0, allowed: a number above 0"),
        ({}, "cost", "edges.0.1.cost: given nothing"),
        ({"latency": {"pareto": {"scale": "1ms", "alpha": 1}}}, "latency", "a finite mean"),
    ],
)
def test_wrong_edges_are_refused(edge: dict[str, object], weight: str | None, says: str) -> None:
    graph: nx.Graph[Any] = nx.Graph()
    graph.add_edge(0, 1, **edge)
    with pytest.raises(FieldError) as caught:
        Topology.from_graph(graph, weight=weight)
    assert says in str(caught.value)


def test_domains_in_node_order() -> None:
    value = {"zones": {"z2": ["n4", "n1"], "z1": ["n2"]}, "racks": {"r1": ["n1", "n2"]}}
    topology = parse_topology({"ring": None, **value}, nodes(4))
    assert topology.nodes_in_domain("zone", "z2") == ("n1", "n4")
    assert topology.nodes_in_domain("rack", "r1") == ("n1", "n2")
    assert topology.nodes_in_domain("rack", "z2/r1") == ("n1",)
    assert topology.domain_names("zone") == ("z2", "z1")
    assert topology.domain_names("region") == ()
    assert dict(topology.failure_domains_of("n3")) == {}
    with pytest.raises(FieldError, match="a zone of this topology: z2, z1; did you mean 'z1'"):
        topology.nodes_in_domain("zone", "z11")
    with pytest.raises(FieldError, match="region, zone, rack; did you mean 'rack'"):
        topology.nodes_in_domain("racks", "r1")
    with pytest.raises(TypeError):
        topology.failure_domains_of("n1")["zone"] = "z9"  # type: ignore[index]


def test_zones_with_the_same_name_are_distinguished_by_region() -> None:
    placement = {"a": "Dallas/z1/r1", "b": "Dallas/z1/r2", "c": "London/z1", "d": "London"}
    topology = Topology.from_regions(placement, parse_rtt_matrix("ibm-cloud-2024"))
    assert topology.nodes_in_domain("region", "Dallas") == ("a", "b")
    assert topology.nodes_in_domain("zone", "z1") == ("a", "b", "c")
    assert topology.nodes_in_domain("zone", "Dallas/z1") == ("a", "b")
    assert (
        topology.nodes_in_domain("rack", "Dallas/z1/r2")
        == topology.nodes_in_domain("rack", "r2")
        == ("b",)
    )


def test_region_delays_are_half_the_round_trips() -> None:
    placement = {"a": "Frankfurt/z1", "b": "Frankfurt/z1", "c": "Frankfurt/z2", "d": "Osaka"}
    topology = Topology.from_regions(
        placement | {"e": "Osaka"}, parse_rtt_matrix("ibm-cloud-2024"), link=LINK
    )
    one_way_us = {
        ("a", "b"): 45,  # 0.09 ms inside a zone
        ("a", "c"): 1_000,  # 2.0 ms between zones
        ("a", "d"): 116_000,  # 232 ms
        ("d", "a"): 115_500,  # 231 ms, measured from Osaka
        ("d", "e"): 1_000,  # no zones given: taken as different ones
    }
    for pair, us in one_way_us.items():
        assert topology.link(*pair) == LinkSpec(Constant(us))
    assert topology.link("a", "d") is topology.link("b", "d")
    assert topology.link("a", "a") is None
    assert topology.neighbours("c") == ("a", "b", "d", "e")


def test_topologies_survive_pickling() -> None:
    for value in ("full", "ring", {"regions": ["Dallas", "London"]}):
        topology = parse_topology(value, nodes(3))
        again = pickle.loads(pickle.dumps(topology))
        assert again.link("n1", "n2") == topology.link("n1", "n2")
        assert again.domain_names("region") == topology.domain_names("region")
