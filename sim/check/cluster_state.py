"""The view of all nodes that a user's predicate gets in a simulation."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, TypeVar

from splitbrain.protocols.step import durable_state, recovered
from splitbrain.protocols.values import NodeId
from splitbrain.sim.check.predicates import AllNodes, Envelope, nodes_of_kind

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Changed, OperationRecord
    from splitbrain.sim.cluster.node import Node

S = TypeVar("S", bound=Sequence[Any])


class ClusterState:
    """A read-only view of the nodes' current state. Do not modify or retain the processes.

    Args:
        list_messages: Returns the messages in flight, each with ``src``, ``dst`` and ``message``.

    Attributes:
        memory: The predicate's history variables. Each check starts every run with an empty dict.
    """

    def __init__(
        self,
        nodes: tuple[Node, ...],
        operations: Sequence[OperationRecord] = (),
        kinds: Mapping[str, Sequence[NodeId]] | None = None,
        list_messages: Callable[[], Iterable[Any]] = tuple,
    ) -> None:
        self._list_messages = list_messages
        self._operations = operations
        self._kinds = kinds or {}
        self._nodes = {node.id: node for node in nodes}
        # Whether any of the predicate's reads came back empty (`_missed`), and whether any returned
        # something (`_received`). If they all came back empty, the predicate holds vacuously.
        self._missed = self._received = False
        self._has_read_durable = False
        self._inputs: set[Changed] = set()  # what the predicate has read that changes in no step
        self._unsynced: dict[NodeId, bool] = {}  # when `durable` last read each node's memory
        self.memory: dict[Any, Any] = {}

    @property
    def nodes(self) -> tuple[NodeId, ...]:
        """The ids of all nodes, including those that are down."""
        return tuple(self._nodes)

    def durable(self, node: NodeId) -> dict[str, Any]:
        """Return a node's durable fields by name, including the changes that are not yet synced.

        While the node is down, read them from its disk.
        """
        host = self._nodes[node]
        self._received = self._has_read_durable = True
        if host.disk is not None and host.up:
            self._unsynced[node] = bool(host.disk.unsynced or host.disk.acknowledged)
        if host.up or host.disk is None or host.held is None:
            return durable_state(host.process)
        return self.stored(node)  # a fault may have changed the disk since the crash

    def stored(self, node: NodeId) -> dict[str, Any]:
        """Return the durable fields on a node's disk by name, without the unsynced changes."""
        host = self._nodes[node]
        self._received = self._has_read_durable = True
        self._inputs.add("disk")
        if host.disk is None:  # every write is durable at once
            return durable_state(host.process)
        return durable_state(recovered(host.process, host.disk.stored))

    @property
    def operations(self) -> Sequence[OperationRecord]:
        """The client history so far."""
        self._inputs.add("history")
        return self._hand_over(self._operations)

    @property
    def messages(self) -> list[Envelope]:
        """The messages that are sent, and neither handled nor lost, in no particular order."""
        self._inputs.add("messages")
        self._received = True  # even if there are none, as "the network is quiet" requires
        return [Envelope(one.src, one.dst, one.message) for one in self._list_messages()]

    def __getitem__(self, node: NodeId) -> Any:
        """Return a node's process, or None while the node is down."""
        host = self._nodes[node]
        if host.up:
            self._received = True
            return host.process
        self._missed = True
        return None

    @property
    def processes(self) -> list[Any]:
        """The processes of the nodes that are up, in the order of the nodes."""
        return self._hand_over([node.process for node in self._nodes.values() if node.up])

    def values(self) -> list[Any]:
        """Return ``processes``, like the ``values()`` of a dictionary."""
        return self.processes

    def of_kind(self, kind: str) -> AllNodes:
        """Return those of ``processes`` whose nodes are of one kind, such as ``"server"``."""
        nodes = (self._nodes.get(name) for name in nodes_of_kind(self._kinds, kind))
        up = {node.id: node.process for node in nodes if node is not None and node.up}
        return self._hand_over(AllNodes(up))

    def items(self) -> list[tuple[str, Any]]:
        """Return ``(node id, process)`` for the nodes that are up."""
        up = []
        for name, node in self._nodes.items():  # most invariants call this after every step
            if node.up:
                up.append((name, node.process))
        return self._hand_over(up)

    @property
    def all(self) -> AllNodes:
        """The processes of all nodes. One that is down is as it would recover, before it boots."""
        self._has_read_durable = True
        return self._hand_over(AllNodes({name: self._as_it_recovers(name) for name in self._nodes}))

    def _as_it_recovers(self, node: NodeId) -> Any:
        host = self._nodes[node]
        if host.up or host.disk is None:
            return host.process  # a crash has replaced it already
        return recovered(host.process, host.disk.stored)  # a fault may have changed the disk since

    def has_disk_lost(self, node: NodeId, field: str) -> bool:
        """Return whether a disk fault has ever made a node restart without a synced field."""
        disk = self._nodes[node].disk
        return disk is not None and any(field in lost for lost in disk.lost_by_restart)

    def local_time(self, node: NodeId) -> int:
        """Return the time on a node's own clock, in µs: what ``ctx.now()`` would return there."""
        self._received = True
        return self._nodes[node].local_time()

    def _hand_over(self, items: S) -> S:
        """Return the result of a read to the predicate, and note whether it was empty."""
        if items:
            self._received = True
        else:
            self._missed = True
        return items
