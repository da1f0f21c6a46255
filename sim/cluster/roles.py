"""Finds the nodes that have a role, for fault targets, workloads, checks and metrics."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.protocols.standing import role_of as role_of
from splitbrain.protocols.values import NodeId

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster


class LeaderLine(NamedTuple):
    """A line of output in which a node claims to lead, and the trace event of its step."""

    at_us: int
    node: NodeId
    event: int


class LoggedRoles:
    """The nodes whose role is inferred from their output.

    Attributes:
        nodes: These nodes, ordered by their last line that matched a pattern.
        unmatched: The patterns that no line has matched, by role.
        matched: The other roles.
        leader_lines: Every line that matched the pattern for ``leader``, in order.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.nodes: dict[NodeId, None] = {}
        self.unmatched: dict[str, str] = {}
        self.matched: set[str] = set()
        self.leader_lines: list[LeaderLine] = []

    def record_match(self, node: NodeId, role: str) -> None:
        """Note that a node has printed that it has a role."""
        self.nodes[node] = self.nodes.pop(node, None)
        self.unmatched.pop(role, None)
        self.matched.add(role)


class InferredLeader:
    """The node that counts as the leader while none has that role, if the scenario infers one."""

    def __init__(self, cluster: Cluster) -> None:
        self.node: NodeId | None = None


def nodes_with_role(cluster: Cluster, nodes: Iterable[NodeId], role: str) -> list[NodeId]:
    """Return the live nodes that have a role.

    A deposed leader that is cut off or paused prints nothing about it. So among the nodes of one
    group that have printed that they lead, only the last counts.
    """
    processes = {name: cluster.nodes[name].process for name in nodes if cluster.nodes[name].up}
    found = [name for name, process in processes.items() if role_of(process) == role]
    if role == "leader" and not found:
        inferred = cluster.get_or_create_shared_state(InferredLeader).node
        return [name for name in processes if name == inferred]
    if role != "leader" or len(found) < 2:
        return found
    logged = cluster.get_or_create_shared_state(LoggedRoles).nodes
    latest = {processes[name].members: name for name in logged if name in found}
    return [name for name in found if name not in logged or name in latest.values()]
