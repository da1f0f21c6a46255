"""Add Maelstrom's clients and services to a cluster, and drive the clients."""

from __future__ import annotations

from collections.abc import Sequence
from random import Random

from splitbrain.protocols.values import MS, SECOND, NodeId
from splitbrain.scenarios.traffic.maelstrom.generators import GENERATORS
from splitbrain.scenarios.traffic.maelstrom.spec import (
    FINAL_POLLS_US,
    RECOVERY_US,
    MaelstromTraffic,
)
from splitbrain.scenarios.traffic.spec import postponed_load
from splitbrain.sim.cluster import Cluster, OperationRecord
from splitbrain.sim.links.latency import Constant
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.programs.maelstrom.client import MaelstromClient
from splitbrain.sim.programs.maelstrom.services import SERVICES
from splitbrain.sim.topology.topology import DEFAULT_LINK

_CLIENT_LINK = LinkSpec(Constant(50))  # not 0, so that successive operations differ in time
_POLL_INTERVAL_US = 50 * MS


def schedule_maelstrom(
    cluster: Cluster, traffic: MaelstromTraffic, rng: Random, servers: Sequence[NodeId]
) -> None:
    """Add the clients and services, and generate operations unless the calls are scripted."""
    for index, name in enumerate(traffic.names):
        server = servers[index % len(servers)]
        client = MaelstromClient(
            me=name,
            servers=(server,),
            workload=traffic.maelstrom,
            timeout_us=traffic.timeout_us,
            counts_requests=traffic.msg_ids == "per-client",
        )
        cluster.add(name, client)
        cluster.network.add_bidirectional_links(name, servers, _CLIENT_LINK)
    service_link = LinkSpec((cluster.topology.common_link_spec or DEFAULT_LINK).latency)
    for name, service in SERVICES.items():
        cluster.add(name, service(me=name))
        cluster.network.add_bidirectional_links(name, servers, service_link)
        cluster.network.add_bidirectional_links(name, traffic.names, _CLIENT_LINK)
    if not traffic.calls:
        cluster.startup.when_complete(
            lambda us: _Driver(cluster, postponed_load(traffic, us), rng, servers).start()
        )


class _Driver:
    """Jepsen's ``stagger``: operations start at uniformly random intervals, on any idle client."""

    def __init__(
        self, cluster: Cluster, traffic: MaelstromTraffic, rng: Random, servers: Sequence[NodeId]
    ) -> None:
        self.cluster, self.engine, self.traffic, self.rng = cluster, cluster.engine, traffic, rng
        self.starting = list(servers)  # the servers that may not be ready yet
        self.names = traffic.names
        self.generator = GENERATORS[traffic.maelstrom](traffic, len(servers), rng)
        self.idle = list(range(traffic.clients))
        self.pending: dict[int, int] = {}  # the client of each operation
        self.stalled = False  # whether the last tick found no idle client, and so stopped ticking

    def start(self) -> None:
        traffic = self.traffic
        self.cluster.on_complete.append(self.completed)
        if traffic.rate is not None:
            self.engine.call_at(traffic.from_us, self.await_setup, None)
        if traffic.until_us is not None:
            final_us = traffic.until_us + RECOVERY_US
            if traffic.maelstrom == "kafka":
                self.engine.call_at(final_us, self.poll_until, final_us + FINAL_POLLS_US)
            else:
                self.engine.call_at(final_us, self.read_all, None)

    def await_setup(self, _: None) -> None:
        nodes = (self.cluster.nodes[name] for name in self.starting)
        self.starting = [n.id for n in nodes if n.up and n.process.phase != "ready"]
        if self.starting:
            self.engine.call_later(_POLL_INTERVAL_US, self.await_setup, None)
        else:
            self.engine.call_later(_POLL_INTERVAL_US, self.tick, None)

    def tick(self, _: None) -> None:
        rate, until_us = self.traffic.rate, self.traffic.until_us
        if rate is None or (until_us is not None and self.engine.now >= until_us):
            return
        self.stalled = not self.idle
        if self.idle:
            client = self.idle.pop(self.rng.randrange(len(self.idle)))
            self.invoke(client, self.generator.next_call(client))
            self.engine.call_later(1 + self.rng.randrange(2 * SECOND // rate), self.tick, None)

    def read_all(self, _: None) -> None:
        for client in self.rng.sample(range(len(self.names)), len(self.names)):
            if (call := self.generator.final_call(client)) is not None:
                self.cluster.invoke(self.names[client], call)

    def poll_until(self, end_us: int) -> None:
        for client in list(self.idle):
            if (call := self.generator.final_call(client)) is not None:
                self.idle.remove(client)
                self.invoke(client, call)
        if self.pending and self.engine.now < end_us:
            self.engine.call_later(_POLL_INTERVAL_US, self.poll_until, end_us)

    def invoke(self, client: int, call: object) -> None:
        self.pending[len(self.cluster.history)] = client
        self.cluster.invoke(self.names[client], call)

    def completed(self, record: OperationRecord) -> None:
        if record.id in self.pending:  # the client's handler is still running
            self.engine.call_later(1, self.resume, record)

    def resume(self, record: OperationRecord) -> None:
        assert record.outcome is not None
        client = self.pending.pop(record.id)
        if (call := self.generator.follow_up(client, record.call, record.outcome)) is not None:
            self.invoke(client, call)
        else:
            self.idle.append(client)
            if self.stalled:
                self.tick(None)
