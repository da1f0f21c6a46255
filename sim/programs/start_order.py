"""The order in which a run's programs first boot, and in which their new threads begin.

Odd seeds start as a user does by hand: the kinds boot in the order listed, and a new thread runs
before its creator. Even seeds draw both orders, so that a campaign finds start-up races.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from splitbrain.protocols.api import SECOND

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster

_MAX_BUSY_US = 1 * SECOND  # a program that never waits holds back the later kinds for this long


class StartOrder:
    """How a run orders its starts, and what it has drawn.

    Attributes:
        is_fixed: Whether kinds and threads start in order, and not at random.
        kinds: The nodes of each kind that take part in the order of boots, as listed.
        booted_us: When each node's program first started.
        has_overtaken: Whether a thread has continued before a thread that it had just started.
        gap_us: To test for a race, the least time between the boots of two kinds.
        creator_first: To test for a race, whether every creator overtakes its new thread.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self.is_fixed = cluster.streams.seed % 2 == 1
        self.kinds: list[Sequence[str]] = []
        self.booted_us: dict[str, int] = {}
        self.has_overtaken = self.creator_first = False
        self.gap_us = 0

    def must_wait(self, node: str) -> bool:
        """Return whether it is too early for a node's first boot."""
        if not self.is_fixed or node in self.booted_us:
            return False
        earlier: list[str] = []
        for nodes in self.kinds:
            if node in nodes:
                return any(map(self._is_starting, earlier))
            earlier += nodes
        return False

    def _is_starting(self, name: str) -> bool:
        node, now = self._cluster.nodes.get(name), self._cluster.now
        if node is None or not node.up or node.paused:  # a fault or `ready` holds it back
            return False
        if name not in self.booted_us or now - self.booted_us[name] < self.gap_us:
            return True
        host = getattr(node.guest, "host", None)
        is_recent = now - self.booted_us[name] < _MAX_BUSY_US
        return is_recent and host is not None and not host.listens_or_waits()
