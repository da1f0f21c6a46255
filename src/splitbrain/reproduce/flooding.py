"""Maelstrom's published message counts and latencies for flooding among 25 nodes.

The workload is 100 operations per second at random nodes, half broadcasts and half reads. A
broadcast's *stable latency* runs from its acknowledgement to the last read that misses it, so it is
shorter than the true propagation time.

Maelstrom truncates delays to whole milliseconds, making each link up to 1 ms faster than
configured. Its medians are slightly lower than ours; they depend on its machine's response time and
are not compared.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import combinations
from math import sqrt
from random import Random

from splitbrain.protocols.broadcast.flooding import Flooding
from splitbrain.protocols.broadcast.observations import Broadcast, Delivered
from splitbrain.protocols.values import MS, SECOND, NodeId
from splitbrain.reproduce.comparison_table import Row, Source, Z
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.links.latency import Constant, Exponential, Latency
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.random_graphs import Edge
from splitbrain.sim.topology.shapes import grid_edges, tree_edges
from splitbrain.sim.topology.topology import GraphTopology

NODES = 25
GAP_US = 10 * MS
"""Mean interval between client operations."""
CALL_MS = 3.0
"""Allowance for client request latency in Maelstrom; it is zero in the simulator."""
_MAELSTROM = Source(
    "jepsen-io/maelstrom, doc/03-broadcast/02-performance.md",
    "each link up to 1 ms quicker than set; answers and reads take up to 3 ms",
    theirs=1_000,
)
EDGES: dict[str, list[Edge]] = {
    "line": [(node, node + 1) for node in range(NODES - 1)],
    "grid": grid_edges(NODES, 5),
    "tree": tree_edges(NODES, 4),
    "total": list(combinations(range(NODES), 2)),
}


@dataclass(frozen=True, slots=True)
class Flood:
    """The result of a flooding run: messages per broadcast, and each broadcast's latency in ms.

    Latency is Maelstrom's "stable latency": the time until the last read that misses the value.
    """

    messages: float
    latencies: tuple[float, ...]


def flood(topology: str, latency: Latency, *, seconds: int, seed: int = 1) -> Flood:
    """Simulate broadcasts and reads for ``seconds``, then run until all messages are delivered."""
    names = tuple(f"n{number}" for number in range(1, NODES + 1))
    link = LinkSpec(latency)
    ways = [(names[a], names[b], link) for x, y in EDGES[topology] for a, b in ((x, y), (y, x))]
    cluster = Cluster(seed=seed, topology=GraphTopology(names, ways, "links"))
    for name in names:
        cluster.add(name, Flooding(me=name, peers=cluster.topology.neighbours(name)))
    delivered_at: dict[tuple[NodeId, int], dict[NodeId, int]] = {}

    def note(now: int, node: NodeId, seen: object) -> None:
        if isinstance(seen, Delivered):
            delivered_at.setdefault((seen.sender, seen.number), {})[node] = now

    cluster.observers.append(note)
    cluster.start()
    rng, reads, now = Random(seed), list[tuple[int, NodeId]](), 0
    while now < seconds * SECOND:
        now += round(2 * GAP_US * rng.random())
        cluster.run_until(now)
        if rng.random() < 0.5:
            reads.append((now, rng.choice(names)))
        else:
            cluster.invoke(rng.choice(names), Broadcast("news"))
    cluster.run_until(now + 60 * SECOND)
    assert all(len(nodes) == NODES for nodes in delivered_at.values())
    latencies = (
        _stable_us(sender, nodes, reads) / MS for (sender, _), nodes in delivered_at.items()
    )
    return Flood(cluster.network.sent / len(delivered_at), tuple(latencies))


def _stable_us(
    sender: NodeId, delivered_at: dict[NodeId, int], reads: list[tuple[int, NodeId]]
) -> int:
    """Return a broadcast's stable latency: the µs until the last read that lacks its value.

    The result is 0 if no later read lacks the value.
    """
    begun = delivered_at[sender]
    return max((at - begun for at, node in reads if begun <= at < delivered_at[node]), default=0)


def message_rows() -> Iterator[Row]:
    """Compare messages per operation with Maelstrom's, for each topology."""
    for topology, published, operations in (
        ("line", 12.005973, 2_009),
        ("grid", 27.806324, 2_024),
        ("tree", 11.994184, 2_063),
        ("total", 290.5638, 2_022),
    ):
        each = flood(topology, Constant(100 * MS), seconds=1).messages
        source = _MAELSTROM.assuming(
            f"each of {operations:,} operations is a broadcast with a chance of one half: "
            "99 % interval"
        )
        allowed = Z * each * sqrt(0.25 / operations)
        yield source.row(f"{topology}: messages per operation", published, each / 2, allowed)


def latency_rows(seconds: int = 60) -> Iterator[Row]:
    """Compare our p99 and maximum broadcast latencies with those published for Maelstrom.

    The tolerance is 1 ms per hop, because Maelstrom truncates delays to whole milliseconds.
    """
    for topology, latency_ms, links, nearly_all, longest in (
        ("line", 10, 24, 193, 224),
        ("grid", 100, 8, 748, 791),
        ("tree", 100, 5, 498, 505),
        ("total", 100, 1, 96, 97),
    ):
        ours = flood(topology, Constant(latency_ms * MS), seconds=seconds).latencies
        name, source = f"{topology}, {latency_ms} ms a link", _source_for_hops(links)
        yield source.quantile(f"{name}: 99 % visible within, ms", nearly_all, ours, 0.99)
        yield source.row(f"{name}: all visible within, ms", longest, max(ours), source.rounding)
    ours = flood("grid", Exponential(100 * MS), seconds=seconds).latencies
    name = "grid, exponential, 100 ms a link"
    yield _source_for_hops(8).quantile(f"{name}: 99 % visible within, ms", 520, ours, 0.99)
    yield _source_for_hops(8).maximum(f"{name}: all visible within, ms", 630, ours)


def _source_for_hops(links: int) -> Source:
    return _MAELSTROM.assuming(_MAELSTROM.assumption, rounding=links + CALL_MS)
