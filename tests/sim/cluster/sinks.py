"""Clusters whose nodes only record which messages arrive, and when."""

from __future__ import annotations

from splitbrain.protocols.api import MS, SECOND, Context, NodeId, message, on, process, volatile
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.links.latency import Constant
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.topology import Topology
from tests.sim.talkers import nodes


@message
class Item:
    number: int


@message
class Big:
    number: int
    size_bytes: int = 1208


@process(clock=True)
class Sink:
    """Remembers when which number arrived."""

    me: NodeId
    got: tuple[tuple[int, int], ...] = volatile(())

    @on(Item, Big)
    def receive_item(self, ctx: Context, src: NodeId, m: Item) -> None:
        self.got = (*self.got, (ctx.now(), m.number))


def sinks(topology: Topology, seed: int = 1) -> Cluster:
    cluster = Cluster(seed=seed, topology=topology)
    for node in topology.nodes:
        cluster.add(node, Sink(me=node))
    cluster.start()
    return cluster


def pair(**link: object) -> Cluster:
    link.setdefault("latency", Constant(10 * MS))
    return sinks(Topology.full_mesh(nodes(2), LinkSpec(**link)))  # type: ignore[arg-type]


def send(
    cluster: Cluster, count: int, every_us: int = 0, dst: str = "n2", cls: type = Item
) -> None:
    """n1 sends 0 … count-1, ``every_us`` apart, and the run goes on until all have arrived."""
    for number in range(count):
        at = cluster.now + number * every_us
        cluster.engine.call_at(at, lambda n: cluster.nodes["n1"].ctx.send(dst, cls(n)), number)
    cluster.run_until(cluster.now + count * every_us + 60 * SECOND)


def got(cluster: Cluster, node: str = "n2") -> list[tuple[int, int]]:
    return list(cluster.nodes[node].process.got)
