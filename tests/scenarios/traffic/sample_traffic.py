"""Scenarios with traffic, and the calls that they make."""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import MS, SECOND
from splitbrain.scenarios.traffic.parse import parse_traffic
from splitbrain.scenarios.traffic.schedule import schedule
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.links.latency import Constant
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.topology import Topology
from tests.protocols.clients.toy_servers import SingleCopy

CALLS = [
    {"at": "1.5s", "client": "c1", "put": ["k1", "v1"]},
    {"at": "1.7s", "client": "c2", "get": "k1"},
    {"at": "1.8s", "client": "c2", "cas": ["k1", None, "x"]},
]


def traffic_scenario(calls: list[dict[str, Any]], **traffic: Any) -> dict[str, Any]:
    return {
        "name": "written-out",
        "title": "Calls written out",
        "protocol": "raft",
        "nodes": 3,
        "link": {"latency": "2ms"},
        "traffic": {"clients": 2, "machine": "kv", "calls": calls, **traffic},
        "checks": ["linearizable"],
        "duration": "3s",
    }


def run(
    traffic: dict[str, Any],
    *,
    seed: int = 1,
    for_us: int = 10 * SECOND,
    link: LinkSpec | None = None,
    crash: tuple[int, int] | None = None,
) -> Cluster:
    """Run traffic against one server, n1; ``crash`` is the interval in which c1 is down."""
    parsed = parse_traffic(traffic)
    link = LinkSpec(Constant(5 * MS)) if link is None else link
    cluster = Cluster(seed=seed, topology=Topology.full_mesh(("n1", "c1", "c2", "c3"), link))
    cluster.add("n1", SingleCopy(me="n1", initial=parsed.initial_machine()))
    schedule(cluster, parsed, cluster.streams["traffic"])
    cluster.start()
    if crash is not None:
        cluster.engine.call_at(crash[0], cluster.crash, "c1")
        cluster.engine.call_at(crash[1], cluster.recover, "c1")
    cluster.run_until(for_us)
    return cluster


def calls(cluster: Cluster, *classes: type) -> list[Any]:
    return [r.call for r in cluster.history if not classes or isinstance(r.call, classes)]
