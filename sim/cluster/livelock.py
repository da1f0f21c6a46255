"""Livelock detection: aborts a run that keeps processing events without advancing time.

A zero-delay timer loop or an endless series of messages to self would otherwise run forever. To
keep normal runs fast, counting starts only after thousands of consecutive events share a timestamp.
From then on, each node is limited to :func:`splitbrain._runtime.limits.events_at_once` events per
instant.
"""

from __future__ import annotations

import sys
from collections import Counter
from typing import TYPE_CHECKING

from splitbrain._runtime.error_attribution import RunHung, definition, event_of, handler_of
from splitbrain.protocols.values import NodeId
from splitbrain.sim.cluster.node import Node

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster


class LivelockDetector:
    """Raises RunHung if a node handles more than ``limit`` events at one simulated instant."""

    def __init__(self, cluster: Cluster, limit: int) -> None:
        self._cluster, self._limit = cluster, limit
        self._now = -1  # time of the last poll, or of the events being counted
        self._counts: Counter[NodeId] = Counter()
        self._counted: dict[NodeId, Node] = {}  # the nodes that have the counting hook

    def check(self) -> None:
        """Check for a possible livelock, in which simulated time has stopped advancing.

        If the time is the same as at the previous call, start counting each node's events against
        the limit.
        """
        now = self._cluster.engine.now
        if now == self._now:
            for node in self._cluster.nodes.values():
                if self._counted.get(node.id) is not node:
                    self._install_step_counter(node)
        self._now = now

    def _install_step_counter(self, node: Node) -> None:
        """Install a hook that counts how many steps the node takes without time advancing."""
        self._counted[node.id] = node
        engine, counts = self._cluster.engine, self._counts
        previous_hook = node.watch

        def count_step_and_check_limit(node: Node) -> None:
            if engine.now != self._now:
                self._now = engine.now
                counts.clear()
            counts[node.id] += 1
            if counts[node.id] > self._limit:
                raise self._livelock_error(node)
            if previous_hook is not None:
                previous_hook(node)

        node.watch = count_step_and_check_limit

    def _livelock_error(self, node: Node) -> RunHung:
        caller_of_hook = sys._getframe(2)
        event = event_of(caller_of_hook, node)
        what = f"simulated time stands still: {self._limit:,} events of one node at one instant"
        place = definition(handler_of(node.process, event) or type(node.process))
        return node.build_run_error(RunHung, what, event, place)  # type: ignore[return-value]
