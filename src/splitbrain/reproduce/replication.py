"""Staleness of partial quorums, and the cost of Merkle tree comparison.

A key has N replicas. A write reaches W random ones and a later read queries R. The read misses the
write with probability C(N - W, R) / C(N, R), which is 0 if R + W > N, and misses the last k writes
with the k-th power of that.

To match this model, repair is disabled and the coordinator, which is not a replica, can reach only
as many replicas as it waits for. Otherwise every write would eventually reach them all.
"""

from __future__ import annotations

from collections.abc import Iterator
from math import comb
from random import Random
from typing import Any

from splitbrain.protocols.clients.session_client import SessionClient
from splitbrain.protocols.machines.kv import Get, Put
from splitbrain.protocols.replication.dynamo import Dynamo
from splitbrain.protocols.replication.dynamo_copies import preference_list
from splitbrain.protocols.replication.dynamo_messages import Compare, Exchange
from splitbrain.protocols.replication.merkle import MerkleTree
from splitbrain.protocols.values import MS, SECOND, NodeId
from splitbrain.reproduce.comparison_table import Row, Source
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.network_rules import PASS, CallableRule, Drop, Envelope, Verdict
from splitbrain.sim.links.latency import Constant
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.topology import Topology

_QUORUMS = Source(
    "Bailis et al., PVLDB 5(8), 2012 (PBS): staleness in versions",
    "a write has reached exactly W replicas when it is read",
)
_TREES = Source("derived from DeCandia et al., SOSP 2007, section 4.7", "a binary tree")
KEY = "x"


class PartialQuorumCluster:
    """A Dynamo cluster with ``n`` replicas of one key, for measuring stale reads.

    The coordinator can communicate only with the replicas listed in ``reached``.
    """

    def __init__(self, n: int, r: int, w: int, **parameters: Any) -> None:
        self.members = tuple(f"n{number}" for number in range(1, n + 2))
        *owners, self.coordinator = preference_list(self.members, KEY)
        self.owners = tuple(owners)
        self.reached = self.owners
        self.hashes = 0
        """Number of Merkle hashes sent since the latest comparison started at the root."""
        self.exchanged = False
        mesh = Topology.full_mesh((*self.members, "c1"), LinkSpec(Constant(1 * MS)))
        self.cluster = Cluster(seed=1, topology=mesh)
        given = {"read_repair": False, "hand_off_us": None, "compare_us": None, **parameters}
        for node in self.members:
            copy = Dynamo(me=node, members=self.members, n=n, r=r, w=w, **given)
            self.cluster.add(node, copy)
        self.cluster.add("c1", SessionClient(me="c1", servers=(self.coordinator,)))
        self.cluster.network.rules.append(CallableRule(self.decide))
        self.cluster.start()

    def decide(self, envelope: Envelope, stage: str) -> Verdict:
        """Drop messages between the coordinator and the replicas that are not in ``reached``.

        Also count the Merkle tree hashes that the replicas exchange.
        """
        message = envelope.message
        if stage == "sent" and isinstance(message, Compare):
            begins = len(message.hashes) == 1
            self.hashes = len(message.hashes) + (0 if begins else self.hashes)
        self.exchanged |= isinstance(message, Exchange)
        ends: tuple[NodeId, NodeId] = (envelope.src, envelope.dst)
        others = [node for node in ends if node in self.owners and node not in self.reached]
        return Drop("cut off") if self.coordinator in ends and others else PASS

    def call(self, command: Get | Put, reached: tuple[NodeId, ...]) -> Any:
        """Execute ``command`` against only the replicas in ``reached``; return its result."""
        self.reached = reached
        self.cluster.invoke("c1", command)
        self.cluster.run_until(self.cluster.now + 10 * MS)
        outcome = self.cluster.history[-1].outcome
        assert outcome is not None and outcome.kind == "ok", outcome
        return outcome.value


def misses(n: int, r: int, w: int, trials: int, versions: int = 1) -> int:
    """Count the reads, out of ``trials``, that return none of the last ``versions`` writes."""
    copies, rng, missed = (
        PartialQuorumCluster(n, r, w),
        Random(f"quorums/{n}/{r}/{w}/{versions}"),
        0,
    )
    written = 0
    for _ in range(trials):
        for _ in range(versions):
            written += 1
            copies.call(Put(KEY, written), tuple(rng.sample(copies.owners, w)))
        read = copies.call(Get(KEY), tuple(rng.sample(copies.owners, r)))
        missed += (read or 0) <= written - versions
    return missed


def quorum_rows(trials: int = 1_000) -> Iterator[Row]:
    """Compare stale read rates with the probabilistically bounded staleness (PBS) formulas."""
    for n, r, w in ((3, 1, 1), (3, 1, 2), (3, 2, 2), (5, 2, 2)):
        expected = 100 * comb(n - w, r) / comb(n, r)
        name = f"N={n}, R={r}, W={w}: reads that miss the last write, %"
        yield _QUORUMS.chance(name, expected, misses(n, r, w, trials), trials)
    for versions in (3, 10):
        some = trials // versions
        fresh = some - misses(3, 1, 1, some, versions)
        name = f"N=3, R=1, W=1: reads within the last {versions} versions, %"
        yield _QUORUMS.chance(name, 100 * (1 - (2 / 3) ** versions), fresh, some)


def hashes_compared(depth: int, keys: int = 100) -> int:
    """Count the Merkle hashes that two replicas exchange to find one differing key."""
    copies = PartialQuorumCluster(2, 1, 1, compare_us=SECOND, depth=depth)
    for key in range(keys):
        copies.call(Put(f"k{key}", key), copies.owners)
    copies.cluster.run_until(copies.cluster.now + 20 * SECOND)  # until they agree
    copies.exchanged = False
    copies.call(Put(KEY, "new"), copies.owners[:1])
    while not copies.exchanged:
        copies.cluster.run_until(copies.cluster.now + 1 * MS)
    return copies.hashes


def tree_rows(samples: int = 100) -> Iterator[Row]:
    """Compare with theory how many Merkle tree hashes replicas exchange to find differences.

    Covers replicas that differ in one key and in several keys.
    """
    for depth in (4, 8, 12):
        name = f"{2**depth:,} leaves, one differs: hashes compared"
        yield _TREES.row(name, 2 * depth + 1, hashes_compared(depth))
    depth, many, rng = 8, 10, Random("trees")
    found = []
    for _ in range(samples):
        same = MerkleTree.of({}, depth)
        other = MerkleTree.of({f"{rng.random()}": 1 for _ in range(many)}, depth)
        found.append(same.compare(other)[1])
    expected = 1 + 2 * sum(2**at * (1 - (1 - 2**-at) ** many) for at in range(depth))
    yield _TREES.mean("256 leaves, 10 random differences: mean of hashes", expected, found)
