"""The start-up of nodes that report when they are ready. It postpones the rest of a scenario."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from splitbrain.protocols.values import MS, NodeId

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster

_GRAIN_US = 100 * MS  # a round offset keeps the times in reports easy to relate to the scenario's


class Startup:
    """Tracks which nodes a run waits for. Without any, start-up is complete from the beginning.

    Attributes:
        offset_us: What to add to a time in the scenario to get the time in the run.
        awaited: The nodes that have never been ready.
        held: The nodes that boot only when start-up is complete.
        has_bootstrap: Whether a command forms the cluster once the servers are ready.
        unready: For each server that is starting or has exited, the time since which it has not
            been ready, and a function that describes what it has done instead.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self.is_complete = True
        self.offset_us = self._allowance_us = self._timeout_us = 0
        self.awaited: list[NodeId] = []
        self.held: list[NodeId] = []
        self.unready: dict[NodeId, tuple[int, Callable[[], str]]] = {}
        self.has_bootstrap = False
        # The arguments of each `add_bootstrap` whose command has not started yet.
        self._bootstraps: list[tuple[NodeId, Callable[[], None], int]] = []
        self._callbacks: list[Callable[[int], None]] = []

    def wait_for(self, nodes: list[NodeId], timeout_us: int, allowance_us: int = 0) -> None:
        """Make the run wait for nodes. Call this before anything is scheduled.

        Args:
            nodes: The nodes that will call `record_ready`.
            timeout_us: The time at which the run ends if one of them has not.
            allowance_us: The time that the scenario leaves free for start-up. Only the excess
                postpones it.
        """
        self.awaited, self.is_complete = nodes, False
        self._timeout_us, self._allowance_us = timeout_us, allowance_us

    def add_bootstrap(self, node: NodeId, start: Callable[[], None], timeout_us: int) -> None:
        """Call ``start`` once all earlier nodes are ready, and then wait for ``node`` too."""
        self.has_bootstrap = True
        self._bootstraps.append((node, start, timeout_us))

    def give_up(self) -> None:
        """End the run if it still waits for a node."""
        self._timeout_us = self._cluster.now

    def when_complete(self, callback: Callable[[int], None], *, first: bool = False) -> None:
        """Call ``callback(offset_us)`` when start-up is complete, which may be now.

        With ``first``, it precedes the faults at time 0.
        """
        if self.is_complete:
            callback(self.offset_us)
        elif first:
            self._callbacks.insert(0, callback)
        else:
            self._callbacks.append(callback)

    def record_ready(self, node: NodeId) -> bool:
        """Note that a node is ready, and return whether it was the last that the run waited for."""
        self.unready.pop(node, None)
        if node not in self.awaited:
            return False
        self.awaited.remove(node)
        now = self._cluster.now
        if not self.awaited and self._bootstraps:
            bootstrap, start, timeout_us = self._bootstraps.pop(0)
            self.awaited.append(bootstrap)
            self._timeout_us = max(self._timeout_us, now + timeout_us)
            self._cluster.engine.call_at(now, lambda _: start(), None)
        if not self.awaited:
            excess_us = max(0, now - self._allowance_us)
            self.offset_us = -(-excess_us // _GRAIN_US) * _GRAIN_US  # rounded up
            self._cluster.engine.call_at(max(now, self.offset_us), self._complete, None)
        return not self.awaited

    def _complete(self, _: None) -> None:
        self.is_complete = True
        while self._callbacks:
            self._callbacks.pop(0)(self.offset_us)
        for node in self.held:
            self._cluster.nodes[node].start()

    def earliest_end_us(self, duration_us: int) -> int:
        """Return when a run of this duration ends. During start-up, this is a lower bound."""
        if not self.awaited:
            return max(self._cluster.now, self.offset_us + duration_us)
        now = self._cluster.now
        end_on_timeout_us = max(now, self._timeout_us)
        end_if_ready_now_us = now + max(MS, duration_us - self._allowance_us)
        return min(end_on_timeout_us, end_if_ready_now_us)
