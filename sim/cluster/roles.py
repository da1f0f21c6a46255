"""Finds the nodes that have a role, for fault targets, workloads, checks and metrics."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.protocols.clients.messages import Request, Response
from splitbrain.protocols.machines import is_read_only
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


class Acknowledgements:
    """The servers that acknowledge writes, in a run that has no role by which to know its leader.

    Attributes:
        latest: The server that did so last.
        totals: How often each server did.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.latest: NodeId | None = None
        self.totals: Counter[NodeId] = Counter()
        self._open_writes: set[tuple[NodeId, int, int]] = set()

    def record_send(self, src: NodeId, dst: NodeId, message: object) -> None:
        """Note a message that a handler has sent."""
        if isinstance(message, Request) and not is_read_only(message.command):
            self._open_writes.add((message.client, message.session, message.sequence))
        elif isinstance(message, Response) and message.outcome.kind == "ok":
            write = (dst, message.session, message.sequence)
            if write in self._open_writes:  # any server may repeat the answer later
                self._open_writes.remove(write)
                self.latest = src
                self.totals[src] += 1


def nodes_with_role(cluster: Cluster, nodes: Iterable[NodeId], role: str) -> list[NodeId]:
    """Return the live nodes that have a role.

    A deposed leader that is cut off or paused prints nothing about it. So among the nodes of one
    group that have printed that they lead, only the last counts.
    """
    processes = {name: cluster.nodes[name].process for name in nodes if cluster.nodes[name].up}
    found = [name for name, process in processes.items() if role_of(process) == role]
    if role == "leader" and not found:
        latest_server = cluster.get_or_create_shared_state(Acknowledgements).latest
        return [name for name in processes if name == latest_server]
    if role != "leader" or len(found) < 2:
        return found
    logged = cluster.get_or_create_shared_state(LoggedRoles).nodes
    latest = {processes[name].members: name for name in logged if name in found}
    return [name for name in found if name not in logged or name in latest.values()]
