"""Infers the leader of a store that has no role, as the server that last acknowledged a write."""

from __future__ import annotations

from collections import Counter

from splitbrain.protocols.clients.messages import Request, Response
from splitbrain.protocols.machines import is_read_only
from splitbrain.protocols.values import NodeId
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.roles import InferredLeader


class Acknowledgements:
    """Watches a cluster's messages. ``totals`` has the number of writes of each server."""

    def __init__(self, cluster: Cluster) -> None:
        self.totals: Counter[NodeId] = Counter()
        self._leader = cluster.get_or_create_shared_state(InferredLeader)
        self._open_writes: set[tuple[NodeId, int, int]] = set()

    def record_send(self, src: NodeId, dst: NodeId, message: object) -> None:
        """Note a message that a handler has sent."""
        if isinstance(message, Request) and not is_read_only(message.command):
            self._open_writes.add((message.client, message.session, message.sequence))
        elif isinstance(message, Response) and message.outcome.kind == "ok":
            write = (dst, message.session, message.sequence)
            if write in self._open_writes:  # any server may repeat the answer later
                self._open_writes.remove(write)
                self._leader.node = src
                self.totals[src] += 1
