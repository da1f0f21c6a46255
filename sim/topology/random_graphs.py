"""Random graph generators whose output depends only on their parameters and seed.

They are implemented here because a library's generators may change between versions, while a
scenario must always produce the same graph. Each returns distinct edges between nodes numbered from
0.
"""

from __future__ import annotations

from math import log
from random import Random

Edge = tuple[int, int]


def erdos_renyi(n: int, p: float, seed: int) -> list[Edge]:
    """Generate a G(n, p) graph, where each pair is an edge with probability `p`.

    Takes O(n + edges) by geometric skipping: Batagelj and Brandes, Phys. Rev. E 71 (2005), Alg. 1.
    """
    if p <= 0:
        return []
    if p >= 1:
        return [(low, high) for high in range(n) for low in range(high)]
    random, scale = Random(seed).random, log(1 - p)
    edges: list[Edge] = []
    high, low = 1, -1
    while high < n:
        low += 1 + int(log(1 - random()) / scale)
        while low >= high and high < n:
            low, high = low - high, high + 1
        if high < n:
            edges.append((low, high))
    return edges


def random_regular(n: int, degree: int, seed: int) -> list[Edge]:
    """Generate a random `degree`-regular graph. n * degree must be even and degree < n.

    Pairs stubs at random and restarts when stuck: Steger and Wormald, Combinatorics, Probability
    and Computing 8 (1999).
    """
    rng = Random(seed)
    while True:
        edges = _try_random_stub_pairing(n, degree, rng)
        if edges is not None:
            return edges


def _try_random_stub_pairing(n: int, degree: int, rng: Random) -> list[Edge] | None:
    edges: dict[Edge, None] = {}
    stubs = [node for node in range(n) for _ in range(degree)]
    while stubs:
        rng.shuffle(stubs)
        unpaired: list[int] = []
        for a, b in zip(stubs[::2], stubs[1::2], strict=True):
            edge = (a, b) if a < b else (b, a)
            if a == b or edge in edges:
                unpaired += (a, b)
            else:
                edges[edge] = None
        if unpaired and not _can_pair_remaining_stubs(unpaired, edges):
            return None
        stubs = unpaired
    return list(edges)


def _can_pair_remaining_stubs(stubs: list[int], edges: dict[Edge, None]) -> bool:
    nodes = sorted(dict.fromkeys(stubs))
    return any((low, high) not in edges for at, high in enumerate(nodes) for low in nodes[:at])


def watts_strogatz(n: int, k: int, p: float, seed: int) -> list[Edge]:
    """Generate a small-world graph (Watts and Strogatz, Nature 393, 1998).

    The graph starts as a ring lattice of even degree ``k``. With probability ``p``, the far end of
    each edge then moves to a uniformly chosen node, avoiding self-loops and duplicate edges.
    """
    rng = Random(seed)
    steps = [*range(1, k // 2 + 1), *range(-(k // 2), 0)]
    # Each node's neighbours. The dicts serve as ordered sets.
    linked = [dict.fromkeys((u + step) % n for step in steps) for u in range(n)]
    for j in range(1, k // 2 + 1):
        for u in range(n):
            v = (u + j) % n
            if rng.random() < p and len(linked[u]) < n - 1:
                w = _random_non_neighbour(u, linked[u], n, rng)
                del linked[u][v], linked[v][u]
                linked[u][w] = linked[w][u] = None
    return [(u, v) for u in range(n) for v in sorted(linked[u]) if u < v]


def _random_non_neighbour(u: int, linked: dict[int, None], n: int, rng: Random) -> int:
    while True:
        w = rng.randrange(n)
        if w != u and w not in linked:
            return w


def barabasi_albert(n: int, m: int, seed: int) -> list[Edge]:
    """Generate a graph by preferential attachment, linking each new node to `m` earlier ones.

    Barabasi and Albert, Science 286 (1999). Starts as a star of m + 1 nodes; 1 <= m < n.
    """
    rng = Random(seed)
    edges: list[Edge] = [(0, leaf) for leaf in range(1, m + 1)]
    # A node occurs here once for each of its edges, so a uniform choice is proportional to degree.
    ends = [node for edge in edges for node in edge]
    for new in range(m + 1, n):
        chosen: dict[int, None] = {}
        while len(chosen) < m:
            chosen[rng.choice(ends)] = None
        for old in chosen:
            edges.append((old, new))
            ends += (old, new)
    return edges
