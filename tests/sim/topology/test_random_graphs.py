"""Random graphs: the right distribution, and the same graph for the same seed for ever."""

from __future__ import annotations

import hashlib
from math import sqrt

import networkx as nx
import pytest

from splitbrain.sim.topology.random_graphs import (
    barabasi_albert,
    erdos_renyi,
    random_regular,
    watts_strogatz,
)


@pytest.mark.parametrize(("n", "degree"), [(10, 3), (9, 4), (5, 4), (200, 7), (4, 0)])
def test_random_regular(n: int, degree: int) -> None:
    graph = nx.Graph(random_regular(n, degree, seed=3))
    graph.add_nodes_from(range(n))
    assert nx.number_of_selfloops(graph) == 0
    assert all(graph.degree(node) == degree for node in range(n))
    assert len(random_regular(n, degree, seed=3)) == n * degree // 2


def test_erdos_renyi_has_binomially_many_edges() -> None:
    """M = n(n-1)/2 = 79,800 pairs, p = 0.05: sd = sqrt(M p (1-p)) = 61.6; 5 of them."""
    edges = erdos_renyi(400, 0.05, seed=2)
    assert len(set(edges)) == len(edges)
    assert all(0 <= low < high < 400 for low, high in edges)
    assert abs(len(edges) - 79_800 * 0.05) <= 5 * sqrt(79_800 * 0.05 * 0.95)
    # Each half of the nodes gets its share: 19,900 pairs below 200, sd 30.7.
    inner = sum(high < 200 for _, high in edges)
    assert abs(inner - 19_900 * 0.05) <= 5 * sqrt(19_900 * 0.05 * 0.95)


def test_watts_strogatz_rewires_p_of_the_ring() -> None:
    """Of n k/2 = 2,000 edges each moves with p = 0.3: 600 on average, sd sqrt(2000 0.3 0.7) = 20.5.

    A moved edge lands on a free place of the lattice with a probability below 4/980 (four places,
    at least 980 nodes to choose from), which lowers the mean by less than 0.41 %.
    """
    edges = watts_strogatz(1_000, 4, 0.3, seed=8)
    assert len(set(edges)) == len(edges) == 2_000
    assert all(0 <= u < v < 1_000 for u, v in edges)
    lattice = {tuple(sorted((u, (u + j) % 1_000))) for u in range(1_000) for j in (1, 2)}
    moved = sum(edge not in lattice for edge in edges)
    assert 600 - 0.0041 * 600 - 5 * 20.5 <= moved <= 600 + 5 * 20.5


@pytest.mark.moderate
def test_barabasi_albert_prefers_the_well_linked() -> None:
    """m star edges, then m for each further node; P(degree = m) = 2/(m+2) as n grows (exact law
    2m(m+1)/(k(k+1)(k+2)), Bollobas et al. 2001): 0.5 for m = 2. A node more of them makes it
    likelier that the next step takes one away, so the sd is below the binomial sqrt(n p (1-p)) =
    35.4 for n = 5,000 (for m = 1 it is known to be sqrt(n/9) against sqrt(2n/9)); 5 of them.
    """
    n, m = 5_000, 2
    graph = nx.Graph(barabasi_albert(n, m, seed=5))
    assert graph.number_of_nodes() == n
    assert graph.number_of_edges() == m + (n - m - 1) * m
    least = sum(degree == m for _, degree in graph.degree)
    assert abs(least - n / 2) <= 5 * 35.4


PINNED_GRAPHS = "16dcc7f19e07b04e"


def test_random_graphs_are_pinned() -> None:
    """The same seed is the same graph for ever; a change here changes what scenarios mean."""
    graphs = [
        erdos_renyi(50, 0.1, 1),
        random_regular(50, 4, 1),
        watts_strogatz(50, 4, 0.2, 1),
        barabasi_albert(50, 2, 1),
    ]
    digest = hashlib.sha256(repr(graphs).encode()).hexdigest()[:16]
    assert digest == PINNED_GRAPHS
