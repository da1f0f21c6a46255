"""Polls the nodes of a real run for their roles and counters, and detects unexpected exits."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from random import Random

from splitbrain._runtime.limits import handler_s
from splitbrain.grpc_runner.node_processes import NodeExitError
from splitbrain.grpc_runner.node_states import NodeController
from splitbrain.protocols.values import NodeId
from splitbrain.sim.faults import faults as f
from splitbrain.sim.faults.target_resolver import TargetRules, TargetSelector
from splitbrain.sim.topology.topology import Topology

HANG_GRACE_S = 20.0
"""Time allowed beyond the handler timeout for a hung node to exit, even on a busy machine."""
POLL_INTERVAL_S = 0.5
"""Interval for polling node counters, which would be lost when a node is killed."""


class NodeMonitor(TargetSelector):
    """Polls the status of real nodes, and uses it to choose the nodes that a fault hits.

    Random choices use ``rng``.
    """

    def __init__(
        self,
        conditions: NodeController,
        topology: Topology,
        rng: Random,
        rules: TargetRules | None = None,
    ) -> None:
        super().__init__(topology, rng, rules)
        self.conditions, self.servers = conditions, conditions.servers
        self._roles: dict[NodeId, str] = {}
        self._counts: dict[tuple[NodeId, int], Mapping[str, int]] = {}  # per node incarnation

    async def resolve(self, targets: f.Targets, fault: f.Fault | None = None) -> list[NodeId]:
        """Return the nodes that ``targets`` currently selects, deduplicated and in node order."""
        if any(target.kind in ("role", "random") and target.name for target in targets):
            await self.poll()
        wanted = self._select(targets, fault)
        return [node for node in self.servers.nodes if node in wanted]

    @property
    def targetable_nodes(self) -> Sequence[NodeId]:
        """The nodes that faults may target."""
        return self.servers.nodes

    def _is_up(self, node: NodeId) -> bool:
        return self.conditions.of[node].up

    def _is_paused(self, node: NodeId) -> bool:
        return bool(self.conditions.of[node].still)

    def _live_nodes_with_role(self, role: str) -> list[NodeId]:
        return [n for n in self.servers.nodes if self._is_up(n) and self._roles.get(n) == role]

    async def poll(self) -> None:
        """Poll the nodes' roles and counters; a paused node keeps its last known role."""
        asked = [node for node in self.servers.nodes if not self.conditions.of[node].still]
        for node, status in (await self.servers.status(asked)).items():
            self._roles[node] = status.state.get("role", "").lower()
            incarnation = self.servers.lives[node]
            self._counts[node, incarnation] = dict(status.counters)

    async def wait_responsive(self) -> None:
        """Wait until every running, unpaused node responds to a status request.

        Raises:
            NodeExitError: If a node exits, as a hung one eventually does, or never responds.
        """
        states = self.conditions.of
        silent = [node for node, state in states.items() if state.up and not state.still]
        try:
            async with asyncio.timeout(handler_s() + HANG_GRACE_S):
                while silent:
                    await self.conditions.check_exits()
                    answers = await self.servers.status(silent)
                    silent = [n for n in silent if n not in answers and states[n].up]
        except TimeoutError:
            raise NodeExitError(
                f"{', '.join(silent)}: process is running but does not respond to status requests"
            ) from None

    async def poll_forever(self) -> None:
        """Poll node status and check for unexpected exits until cancelled."""
        while True:
            await self.conditions.check_exits()
            await self.poll()
            await asyncio.sleep(POLL_INTERVAL_S)

    def counters(self) -> dict[str, dict[str, int]]:
        """Return the last polled counters of each node incarnation."""
        return {
            f"{node} {incarnation}": dict(counts)
            for (node, incarnation), counts in self._counts.items()
        }

    def counter_total(self, name: str) -> int:
        """Return the sum of counter ``name`` over all nodes and incarnations."""
        return sum(counts.get(name, 0) for counts in self._counts.values())
