"""Compares our SWIM with the SWIM paper and with HashiCorp's memberlist library.

Covers crash detection time, message load, suspicion timeouts and retransmit limits.
"""

from __future__ import annotations

from collections.abc import Iterator
from math import e
from random import Random

from splitbrain.protocols.membership.lifeguard import remaining_suspicion_us
from splitbrain.protocols.membership.swim import Ping, Swim, retransmit_limit, suspicion_timeout_us
from splitbrain.protocols.values import MS, SECOND, NodeId
from splitbrain.reproduce.comparison_table import Row, Source
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.network_rules import PASS, Envelope, Rule, Verdict
from splitbrain.sim.links.latency import Constant
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.topology import Topology

_SWIM = Source("Das, Gupta, Motivala, DSN 2002, section 3.1", "no message is lost")
_MEMBERLIST = Source("hashicorp/memberlist, util_test.go and suspicion_test.go")


class FirstProbe(Rule):
    """A network rule that records the time of the first Ping to ``member``."""

    def __init__(self, cluster: Cluster, member: NodeId) -> None:
        self.cluster, self.member = cluster, member
        self.at_us: int | None = None

    def decide_message_action(self, envelope: Envelope, stage: str) -> Verdict:
        if self.at_us is None and envelope.dst == self.member and type(envelope.message) is Ping:
            self.at_us = self.cluster.now
        return PASS


def group(size: int, seed: int) -> tuple[Cluster, tuple[NodeId, ...]]:
    """Start a SWIM cluster with complete membership lists and 10 ms links."""
    nodes = tuple(f"n{number}" for number in range(1, size + 1))
    topology = Topology.full_mesh(nodes, LinkSpec(Constant(10 * MS)))
    cluster = Cluster(seed=seed, topology=topology)
    for node in nodes:
        cluster.add(node, Swim(me=node, members=nodes, exchange_us=None))
    cluster.start()
    return cluster, nodes


def periods_to_detection(size: int, seed: int) -> int:
    """Return the number of SWIM protocol periods until a crashed member is first probed."""
    cluster, nodes = group(size, seed)
    crashed_us = 2 * SECOND + Random(seed).randrange(SECOND)
    cluster.run_until(crashed_us)
    cluster.crash(nodes[0])
    probe = FirstProbe(cluster, nodes[0])
    cluster.network.rules.append(probe)
    for _ in range(2 * size):  # every member probes it within two passes
        if probe.at_us is not None:
            return (probe.at_us - crashed_us) // SECOND + 1
        cluster.run_until(cluster.now + SECOND)
    raise AssertionError(
        f"no member probed the crashed node {nodes[0]} within {2 * size} SWIM protocol periods"
    )


def detection_rows(runs: int = 2_000, size: int = 100) -> Iterator[Row]:
    """Compare SWIM's time to first detection and its idle message load with the paper."""
    found = [periods_to_detection(size, seed) for seed in range(1, runs + 1)]
    yield _SWIM.mean(f"{size} members: periods until a crash is noticed", e / (e - 1), found)
    for many in (10, size):
        cluster, _ = group(many, 1)
        cluster.run_until(2 * SECOND)
        before = cluster.network.sent
        cluster.run_until(62 * SECOND)
        each = (cluster.network.sent - before) / 60 / many
        yield _SWIM.row(f"{many} members: messages per member per period", 2, each, 0.01)


def memberlist_rows() -> Iterator[Row]:
    """Compare suspicion timeouts and retransmit limits with memberlist's test vectors."""
    for size, factor_ms in {5: 1000, 50: 1698, 100: 2000, 500: 2698, 1000: 3000}.items():
        ours = suspicion_timeout_us(3, size, SECOND) / 3 / MS
        yield _MEMBERLIST.row(f"{size} members: suspicion timeout / 3, ms", factor_ms, ours)
    for size, copies in {0: 0, 1: 3, 99: 6}.items():
        yield _MEMBERLIST.row(
            f"{size} members: retransmit limit", copies, retransmit_limit(3, size)
        )
    for confirmed, passed_s, left_ms in ((0, 0, 30_000), (1, 2, 14_000), (2, 3, 4_810)):
        left_us = remaining_suspicion_us(confirmed, 3, passed_s * SECOND, 2 * SECOND, 30 * SECOND)
        name = f"suspicion confirmed by {confirmed}, after {passed_s} s: remaining timeout, ms"
        yield _MEMBERLIST.row(name, left_ms, left_us / MS)
