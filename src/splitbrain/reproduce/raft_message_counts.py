"""Raft's message complexity: exact counts, and the limits of the MIT 6.5840 tests.

Exact counts follow from figure 2 of the paper: one request and one response per other server. The
limits come from ``raft_test.go`` (TestCount3B, TestRPCBytes3B) for three servers. As there, we
count requests as RPCs, and bytes in both directions. Servers use default options except for the
course's timeouts and heartbeat rate (at most ten per second).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import replace

from splitbrain.protocols.clients.session_client import SessionClient
from splitbrain.protocols.consensus.raft.messages import (
    AppendEntries,
    AppendReply,
    InstallSnapshot,
    ReadIndex,
    RequestPreVote,
    RequestVote,
    TimeoutNow,
    VoteReply,
)
from splitbrain.protocols.consensus.raft.options import RaftOptions
from splitbrain.protocols.consensus.raft.state import HeartbeatDue
from splitbrain.protocols.machines.kv import Get, Put
from splitbrain.protocols.values import MS, SECOND, NodeId
from splitbrain.reproduce.comparison_table import Row, Source
from splitbrain.reproduce.raft_setup import Elections, bare, make_cluster
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.network import message_size
from splitbrain.sim.cluster.network_rules import PASS, Envelope, Rule, Stage, Verdict
from splitbrain.sim.links.latency import Constant

ONE_WAY_US = 1 * MS
SIZES = (3, 5, 7, 9)
_REQUESTS = (RequestVote, RequestPreVote, AppendEntries, InstallSnapshot, ReadIndex, TimeoutNow)
_FIGURE = "Ongaro, Ousterhout 2014 (extended), figure 2"
_READS = "Ongaro 2014, §6.4"
_MIT = Source(
    "MIT 6.5840, src/raft1/raft_test.go",
    "all options at their defaults; timeouts 300 to 600 ms, heartbeats every 100 ms",
)


class MessageCounter(Rule):
    """A network rule that counts server-to-server messages by class, and their total bytes.

    It does not affect any message.
    """

    def __init__(self, servers: tuple[NodeId, ...]) -> None:
        self.servers = servers
        self.sent: Counter[type] = Counter()
        self.bytes = 0

    def decide_message_action(self, envelope: Envelope, stage: Stage) -> Verdict:
        if stage == "sent" and envelope.src in self.servers and envelope.dst in self.servers:
            self.sent[type(envelope.message)] += 1
            self.bytes += message_size(envelope.message)
        return PASS

    @property
    def requests(self) -> int:
        """The number of RPCs as MIT 6.5840 counts them: requests only."""
        return sum(self.sent[kind] for kind in _REQUESTS)

    def reset(self) -> None:
        """Reset the message and byte counts."""
        self.sent.clear()
        self.bytes = 0


class InstrumentedCluster:
    """A Raft cluster with clients and a message counter, run until its first leader is elected."""

    def __init__(self, size: int, options: RaftOptions, *, seed: int, clients: int = 1) -> None:
        self.cluster = make_cluster(size, Constant(ONE_WAY_US), options, seed)
        servers = tuple(self.cluster.nodes)
        self.counting = MessageCounter(servers)
        self.cluster.network.rules.append(self.counting)
        self.clients = tuple(f"c{number}" for number in range(1, clients + 1))
        for client in self.clients:
            self.cluster.add(client, SessionClient(me=client, servers=servers))
        elections = Elections(self.cluster)
        self.cluster.start()
        won = elections.next(100, 60 * SECOND)
        assert won is not None, f"no leader within a minute, seed {seed}"
        self.leader = won[1]

    def call(self, command: object, client: int = 0) -> None:
        """Invoke ``command`` on the client with index ``client``."""
        self.cluster.invoke(self.clients[client], command)

    def run(self, for_us: int) -> None:
        """Advance the simulation by ``for_us`` µs."""
        self.cluster.run_until(self.cluster.now + for_us)

    def run_while(self, condition: Callable[[Cluster], bool], limit_us: int = 10 * SECOND) -> None:
        """Run in 0.1 ms steps while ``condition`` holds; fail an assertion after ``limit_us``."""
        until = self.cluster.now + limit_us
        while condition(self.cluster):
            assert self.cluster.now < until, f"the run did not finish within {limit_us} µs"
            self.run(100)

    def applied_everywhere(self, index: int) -> bool:
        """Return whether every server has applied the log entry at ``index``."""
        servers = self.counting.servers
        return all(self.cluster.nodes[node].process.last_applied >= index for node in servers)

    def done(self) -> bool:
        """Return whether all invoked operations have completed successfully."""
        outcomes = [record.outcome for record in self.cluster.history]
        assert all(outcome is None or outcome.kind == "ok" for outcome in outcomes)
        return all(outcome is not None for outcome in outcomes)


# -- exact counts -------------------------------------------------------------------------

_QUIET = bare((2 * SECOND, 4 * SECOND))  # a second between heartbeats: none falls into a count
READ_INDEX = replace(_QUIET, noop=True)  # reads wait for an entry of the leader's own term
_BATCHED = replace(_QUIET, batch_us=5 * MS)
LEASE = replace(READ_INDEX, reads="lease", clock_drift_ppm=200, sticky_leader=True)


def count_rows(*, sizes: tuple[int, ...] = SIZES, seed: int = 1) -> Iterator[Row]:
    """Compare Raft's measured message counts with the counts that the algorithm implies.

    Covers elections, writes, ReadIndex reads and lease reads.
    """
    for size in sizes:
        others = size - 1
        yield from _election_rows(size, seed)
        for what, published, options, calls, source in (
            ("one write", 2 * others, _QUIET, (Put("x", 1),), _FIGURE),
            ("ten writes in one batch", 2 * others, _BATCHED, (Put("x", 1),) * 10, _FIGURE),
            ("one read by ReadIndex", 2 * others, READ_INDEX, (Get("x"),), _READS),
            (
                "ten reads by ReadIndex, two rounds",
                4 * others,
                READ_INDEX,
                (Get("x"),) * 10,
                _READS,
            ),
            ("one read by lease", 0, LEASE, (Get("x"),), f"{_READS}.1"),
            ("ten reads by lease", 0, LEASE, (Get("x"),) * 10, f"{_READS}.1"),
        ):
            ours = messages_of(size, options, calls, seed=seed)
            assumption = "counted between two heartbeats; 2(n - 1) a round, none by lease"
            yield Source(source, assumption).row(
                f"{size} servers, {what}: messages", published, ours
            )


def _election_rows(size: int, seed: int) -> Iterator[Row]:
    sent = election_messages(size, seed)
    source = Source(_FIGURE, "no rival; AppendEntries are the first heartbeats")
    for kind in (RequestVote, VoteReply, AppendEntries, AppendReply):
        yield source.row(f"{size} servers, an election: {kind.__name__}", size - 1, sent[kind])


def election_messages(size: int, seed: int) -> Counter[type]:
    """Count the messages of the first election and heartbeat round, by class.

    Seeds that produce competing candidates are skipped.
    """
    while True:
        counted = InstrumentedCluster(size, _QUIET, seed=seed)
        counted.run(10 * ONE_WAY_US)
        if counted.counting.sent[RequestVote] <= size - 1:
            return counted.counting.sent
        seed += 1


def messages_of(
    size: int, options: RaftOptions, calls: tuple[object, ...], *, seed: int = 1
) -> int:
    """Count the messages that Raft servers exchange to serve concurrent client commands.

    Each command in ``calls`` is sent by a different client.

    Each client first makes a warm-up call to discover the leader.
    """
    counted = InstrumentedCluster(size, options, seed=seed, clients=len(calls))
    for client in range(len(calls)):
        counted.call(Get("y") if options is LEASE else Put("y", client), client)
    counted.run_while(lambda _: not counted.done())
    _await_heartbeat(counted)
    counted.counting.reset()
    for client, call in enumerate(calls):
        counted.call(call, client)
    counted.run_while(lambda _: not counted.done())
    counted.run(20 * ONE_WAY_US)
    return counted.counting.sent.total()


def _await_heartbeat(counted: InstrumentedCluster) -> None:
    """Run until a round of heartbeats and its replies is over."""
    leader = counted.cluster.nodes[counted.leader]
    counted.cluster.run_until(leader.timers[HeartbeatDue()].due)
    counted.run(20 * ONE_WAY_US)


# -- the limits of the MIT course ---------------------------------------------------------

_COURSE = RaftOptions(election_timeout_us=(300 * MS, 600 * MS), heartbeat_us=100 * MS)
PAYLOAD = 5_000
COMMANDS = 10


def mit_rows(*, seed: int = 1) -> Iterator[Row]:
    """Check RPC and byte counts against MIT 6.5840's limits for elections, writes and idling."""
    counted = InstrumentedCluster(3, _COURSE, seed=seed, clients=COMMANDS)
    counted.run(SECOND)
    yield _MIT.at_most(
        "3 servers, first election and a second after it: RPCs", 30, counted.counting.requests
    )
    counted.call(Put("x", 0))
    counted.run_while(lambda _: not counted.done())
    counted.counting.reset()
    limit = (COMMANDS + 1 + 3) * 3
    yield _MIT.at_most("3 servers, ten commands at once: RPCs", limit, _ten_commands(counted))
    counted.counting.reset()
    counted.run(SECOND)
    yield _MIT.at_most("3 servers, an idle second: RPCs", 60, counted.counting.requests)
    counted.counting.reset()
    limit, name = 3 * COMMANDS * PAYLOAD + 50_000, "ten commands of 5,000 bytes, one by one: bytes"
    yield _MIT.at_most(f"3 servers, {name}", limit, _ten_big(counted))


def _ten_commands(counted: InstrumentedCluster) -> int:
    """Count the RPCs until all servers have applied ten concurrent commands."""
    index = counted.cluster.nodes[counted.leader].process.last_index + COMMANDS
    for client in range(COMMANDS):
        counted.call(Put("x", client), client)
    counted.run_while(lambda _: not counted.applied_everywhere(index))
    return counted.counting.requests


def _ten_big(counted: InstrumentedCluster) -> int:
    """Count the server-to-server bytes for ten large sequential commands."""
    for number in range(COMMANDS):
        counted.call(Put("big", f"{number}" * PAYLOAD))
        counted.run_while(lambda _: not counted.done())
    return counted.counting.bytes
