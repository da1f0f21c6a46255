"""Reproduces the Lifeguard paper's result that its SWIM extensions reduce false positives.

Some members stall periodically: their incoming and outgoing messages are delayed while their timers
keep running. They then wrongly declare healthy members failed, and the claim spreads.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from math import nan, sqrt
from statistics import fmean

from splitbrain.protocols.detectors.observations import Suspect
from splitbrain.protocols.membership.lifeguard import Lifeguard
from splitbrain.protocols.membership.swim import Swim
from splitbrain.protocols.values import MS, SECOND, NodeId
from splitbrain.reproduce.comparison_table import Row, Z
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.network_rules import PASS, Deliver, Envelope, Rule, Stage, Verdict
from splitbrain.sim.links.latency import Constant
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.topology import Topology

_SOURCE = "Dadgar, Phillips, Currey, DSN Workshops 2018, false positives at healthy members"
_PUBLISHED = 100 * 25 / 1326
_BUSY_S = (8, 16, 32)
_FREE_S = 1
_LENGTH_S = 99


class StallRule(Rule):
    """A network rule that delays all messages to and from ``members`` during periodic stalls."""

    def __init__(self, cluster: Cluster, members: frozenset[NodeId], busy_us: int) -> None:
        self.cluster, self.members, self.busy_us = cluster, members, busy_us

    def decide_message_action(self, envelope: Envelope, stage: Stage) -> Verdict:
        if stage == "due" or self.members.isdisjoint((envelope.src, envelope.dst)):
            return PASS
        left_us = self.busy_us - self.cluster.now % (self.busy_us + _FREE_S * SECOND)
        return Deliver(left_us) if left_us > 0 else PASS


def false_positives(member: type[Swim], size: int, busy_s: int, seed: int) -> int:
    """Count false positives between healthy members while a third of the cluster stalls."""
    nodes = tuple(f"n{number}" for number in range(1, size + 1))
    busy = frozenset(nodes[: size // 3])
    cluster = Cluster(seed=seed, topology=Topology.full_mesh(nodes, LinkSpec(Constant(MS))))
    for node in nodes:
        cluster.add(node, member(me=node, members=nodes, suspicion=5))
    found = 0

    def count(at_us: int, node: NodeId, seen: object) -> None:
        nonlocal found
        found += type(seen) is Suspect and busy.isdisjoint((node, seen.peer))

    cluster.observers.append(count)
    cluster.network.rules.append(StallRule(cluster, busy, busy_s * SECOND))
    cluster.start()
    cluster.run_until(_LENGTH_S * SECOND)
    return found


def share_of(few: Sequence[int], many: Sequence[int]) -> tuple[float, float]:
    """Return Lifeguard's false positives as a percentage of SWIM's, with a margin of error.

    ``few`` holds the count of each Lifeguard run, and ``many`` the count of the matching SWIM run.
    The margin is the half-width of the 99% confidence interval. Each pair of runs is one sample,
    because false positives within a run are not independent.
    """
    if not sum(many):
        return nan, nan
    share = sum(few) / sum(many)
    off = sum((a - share * b) ** 2 for a, b in zip(few, many, strict=True)) / (len(few) - 1)
    return 100 * share, 100 * Z * sqrt(off / len(few)) / fmean(many)


def false_alarm_rows(runs: int = 10, size: int = 24) -> Iterator[Row]:
    """Compare Lifeguard's false positives with SWIM's, summed over short and long stalls."""
    few, many = (
        [
            sum(false_positives(member, size, s, seed) for s in _BUSY_S)
            for seed in range(1, runs + 1)
        ]
        for member in (Lifeguard, Swim)
    )
    share, off = share_of(few, many)
    assumption = (
        f"{size // 3} of {size} members busy for {', '.join(map(str, _BUSY_S))} s at a time, "
        f"{_FREE_S} s between; seeds 1 to {runs}: {sum(few):,} of {sum(many):,}, "
        f"99 % interval {max(0.0, share - off):.2f} to {share + off:.2f} %"
    )
    name = "Lifeguard's false positives, % of SWIM's (at most)"
    yield Row(name, _PUBLISHED, share, 0.0, share + off <= _PUBLISHED, assumption, _SOURCE)
