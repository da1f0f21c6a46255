"""Checks Raft against the performance limits of the DSLabs course.

From emichael/dslabs, labs/lab3-paxos, PaxosTest.java, with five servers: servers receive at most
15n messages per agreement over 500 operations. None of five clients waits two seconds while the
network is repartitioned into a random majority every two seconds for 30 s, even with 20% loss.

The course uses Paxos; we use Raft, with default options for the message count. For the waits we
choose the timing, as its students do: latency 1 to 3 ms, election timeouts 50 to 100 ms, heartbeats
every 5 ms, PreVote and CheckQuorum off. The defaults (150 to 300 ms, 50 ms, both on) keep waits
under 0.5 s without loss but give 3 to 7 s with 20% loss: in a majority of three both followers must
respond, a lost vote request is retried only at the next timeout, PreVote doubles the messages
needed, and CheckQuorum soon misses a follower.

DSLabs clients broadcast every 100 ms. Ours contact one server, hedge after 10 ms, time out after 30
ms and pause 10 ms between operations.
"""

from __future__ import annotations

from collections.abc import Iterator
from random import Random

from splitbrain.protocols.clients.policy import Backoff, ClientOptions
from splitbrain.protocols.clients.session_client import SessionClient
from splitbrain.protocols.consensus.raft.options import RaftOptions
from splitbrain.protocols.machines.kv import Append
from splitbrain.protocols.values import MS, SECOND, NodeId
from splitbrain.reproduce.comparison_table import Row, Source
from splitbrain.reproduce.raft_setup import make_cluster, node_names
from splitbrain.sim.cluster import Cluster, OperationRecord
from splitbrain.sim.faults.faults import Partition, node_targets
from splitbrain.sim.faults.inject import Injector
from splitbrain.sim.links.latency import Uniform

SERVERS = 5
CLIENTS = 5
OPERATIONS = 500
LATENCY = Uniform(1 * MS, 3 * MS)
EVERY_US = 2 * SECOND
LASTS_US = 30 * SECOND
PAUSE_US = 10 * MS
_QUICK = RaftOptions(
    election_timeout_us=(50 * MS, 100 * MS),
    heartbeat_us=5 * MS,
    pre_vote=False,
    check_quorum=False,
)
_CLIENT = ClientOptions(
    timeout_us=30 * MS,
    hedge_us=10 * MS,
    deadline_us=None,
    backoff=Backoff(base_us=5 * MS, cap_us=20 * MS),
)
_SOURCE = Source("DSLabs, labs/lab3-paxos, PaxosTest.java")


class ClosedLoopClients:
    """Drives clients that issue one operation after another, and records their latencies.

    The clients stop at time ``stop_us``.
    """

    def __init__(self, cluster: Cluster, clients: int, max_operations: int | None = None) -> None:
        self.cluster, self.max_operations = cluster, max_operations
        self.stop_us: int | None = None
        self.names = tuple(f"c{number}" for number in range(1, clients + 1))
        for name in self.names:
            client = SessionClient(me=name, servers=node_names(SERVERS), options=_CLIENT)
            cluster.add(name, client)
        cluster.on_complete.append(self._on_complete)

    def begin(self) -> None:
        """Invoke the first operation of every client."""
        for name in self.names:
            self._call(name)

    def _call(self, client: NodeId) -> None:
        over = self.stop_us is not None and self.cluster.now >= self.stop_us
        if not over and (
            self.max_operations is None or len(self.cluster.history) < self.max_operations
        ):
            self.cluster.invoke(client, Append("log", "x"))

    def _on_complete(self, record: OperationRecord) -> None:
        assert record.outcome is not None and record.outcome.kind == "ok", record
        self.cluster.engine.call_later(PAUSE_US, self._call, record.node)

    def done(self) -> int:
        """Return the number of successfully completed operations."""
        return sum(record.outcome is not None for record in self.cluster.history)

    def longest_us(self) -> int:
        """Return the longest operation latency so far, including pending operations."""
        now = self.cluster.now
        ends = (now if r.completed_us is None else r.completed_us for r in self.cluster.history)
        starts = (r.invoked_us for r in self.cluster.history)
        return max(end - start for start, end in zip(starts, ends, strict=True))


def agreement_row(*, seed: int = 1) -> Row:
    """Check the number of messages per committed operation against the DSLabs limit.

    Counts the messages that servers receive in a run with one client and no faults.
    """
    cluster = make_cluster(SERVERS, LATENCY, RaftOptions(), seed)
    waits = ClosedLoopClients(cluster, 1, max_operations=OPERATIONS)
    cluster.start()
    cluster.run_until(2 * SECOND)
    servers = [cluster.nodes[name] for name in node_names(SERVERS)]
    before = sum(node.delivered for node in servers)
    waits.begin()
    while waits.done() < OPERATIONS:
        cluster.run_until(cluster.now + PAUSE_US)
        assert cluster.now < 5 * 60 * SECOND, "500 operations take over five minutes"
    received = sum(node.delivered for node in servers) - before
    how = f"{OPERATIONS} operations of one client one by one, heartbeats included"
    name = "messages received by servers per agreement"
    return _SOURCE.assuming(how).at_most(name, 15 * SERVERS, received / OPERATIONS)


def partitions(seed: int, start_us: int, clients: tuple[NodeId, ...]) -> list[Partition]:
    """Return a schedule of network partitions that changes every two seconds.

    Each partition puts the clients on the same side as a random majority of the servers.
    """
    rng = Random(f"{seed} repartition")
    plan = []
    for at_us in range(start_us, start_us + LASTS_US, EVERY_US):
        chosen = (*rng.sample(node_names(SERVERS), SERVERS // 2 + 1), *clients)
        group = node_targets(chosen)
        plan.append(Partition(at_us=at_us, until_us=at_us + EVERY_US, groups=(group,)))
    return plan


def run_with_partitions(
    seed: int, *, loss: float = 0.0, options: RaftOptions = _QUICK
) -> ClosedLoopClients:
    """Run closed-loop clients for 30 s while the majority partition keeps changing."""
    cluster, start_us = make_cluster(SERVERS, LATENCY, options, seed, loss=loss), 2 * SECOND
    waits = ClosedLoopClients(cluster, CLIENTS)
    injector = Injector(cluster, partitions(seed, start_us, waits.names))
    cluster.start()
    cluster.run_until(start_us - SECOND)
    waits.begin()
    waits.stop_us = start_us + LASTS_US
    cluster.run_until(waits.stop_us)
    assert not injector.faults_without_effect(), (
        "a partition that blocked no message proves nothing"
    )
    return waits


def dslabs_rows(runs: int = 5, *, seed: int = 1) -> Iterator[Row]:
    """Check messages per agreement and the longest client wait against the DSLabs limits."""
    yield agreement_row(seed=seed)
    for loss, label in ((0.0, ""), (0.2, ", 80 % delivered")):
        found = [run_with_partitions(number, loss=loss) for number in range(seed, seed + runs)]
        calls = sum(waits.done() for waits in found)
        longest_ms = max(waits.longest_us() for waits in found) / MS
        source = _SOURCE.assuming(f"{runs} runs of 30 s, five clients, {calls:,} operations")
        name = f"a new majority every 2 s{label}: longest wait of a client, ms"
        yield source.at_most(name, 2_000, longest_ms)
