"""Counts the messages and bytes that each node sends."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.values import SECOND, NodeId
from splitbrain.sim.cluster.network import message_size

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.cluster import Cluster

BANDWIDTH = "bandwidth"
"""The metric's name, and the key of a run's `BandwidthMeter` in ``RunResult.attached``."""


class BandwidthMeter:
    """Counts, by sender, the messages to other nodes and their sizes."""

    def __init__(self, cluster: Cluster) -> None:
        self.messages: Counter[NodeId] = Counter()
        self.bytes: Counter[NodeId] = Counter()
        # The last message and its size, so that a broadcast is encoded only once. It starts as
        # `self`, which is no message.
        self._last: object = self
        self._last_size = 0
        cluster.network.observe_sends(self._count)

    def _count(self, src: NodeId, dst: NodeId, message: object) -> None:
        if src == dst:
            return
        if message is not self._last:
            self._last, self._last_size = message, message_size(message)
        self.messages[src] += 1
        self.bytes[src] += self._last_size


def bandwidth(run: RunResult) -> dict[str, Any]:
    """Measure the bytes and messages that a node sends per second.

    * ``bytes_per_node_s`` and ``messages_per_node_s`` are means over all of the scenario's nodes
      and the whole run, including the time for which a node is down.
    * ``max_bytes_per_node_s`` is the rate of the node that sent the most, such as a leader.

    A message counts once, at its sender, even if it is lost, duplicated or routed over several
    links. Messages of a node to itself, and those of the clients of ``traffic``, do not count.

    A message has 42 bytes of headers, plus its ``size_bytes`` if it has that attribute, or else the
    length of its encoding. That encoding spells out names and numbers, so it is larger than a
    binary one.
    """
    meter, nodes = run.attached.get(BANDWIDTH), run.scenario.nodes
    if meter is None or not run.end_us:
        return {}
    seconds = run.end_us / SECOND
    sent = [meter.bytes[node] for node in nodes]
    return {
        "bytes_per_node_s": sum(sent) / len(nodes) / seconds,
        "messages_per_node_s": sum(meter.messages[node] for node in nodes) / len(nodes) / seconds,
        "max_bytes_per_node_s": max(sent) / seconds,
    }
