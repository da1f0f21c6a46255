"""The read-only view of a global state that the model checker passes to predicates."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NoReturn

from splitbrain.protocols.step import durable_state
from splitbrain.protocols.values import NodeId
from splitbrain.sim.check.predicates import AllNodes, nodes_of_kind
from splitbrain.sim.explore.refusals import NotInModel, UntrackedCalls, UntrackedMemory
from splitbrain.sim.explore.steps import CRASH, Envelope

if TYPE_CHECKING:
    from splitbrain.sim.explore.calls import Call
    from splitbrain.sim.explore.fault_state import Environment
    from splitbrain.sim.explore.local_states import LocalState
    from splitbrain.sim.explore.state_space import EncodedState, StateSpace


NODES, WORLD, MESSAGES = 0, 1, 2
"""How much of a state a predicate has read: nodes only, also the environment, or also messages."""


class State:
    """A read-only view of one global state. Do not modify or retain the objects it returns.

    The model checker passes a ``State`` to each invariant. A simulated run passes a different
    object, but both support ``state["n1"]``, ``state.processes``, ``state.values()``,
    ``state.items()``, ``state.of_kind("server")``, ``state.all``, ``state.nodes``,
    ``state.messages``, ``state.durable("n1")``, ``state.operations`` and ``state.memory``. An
    invariant that uses only these can therefore be both model-checked and simulated.
    """

    __slots__ = (
        "_environment_id",
        "_local_ids",
        "_memory",
        "_message_ids",
        "_space",
        "hidden",
        "read",
    )

    def __init__(
        self, space: StateSpace, code: EncodedState, memory: dict[Any, Any] | None = None
    ) -> None:
        self._space, self._memory = space, memory
        _, self._local_ids, self._message_ids, self._environment_id = code
        self.hidden: tuple[NodeId, ...] = ()  # the nodes that the current predicate does not see
        self.read = NODES  # the parts read so far; the predicate's result depends only on these

    def __getitem__(self, node: NodeId) -> Any:
        """Return a node's process, or None while the node is down."""
        return self._space.locals.ghosts[self._local_id(node)]  # that local state's process object

    def _local_state(self, node: NodeId) -> LocalState:
        return self._space.locals.known[self._local_id(node)]

    def _local_id(self, node: NodeId) -> int:
        if node in self.hidden:
            raise KeyError(node)  # as in a simulated run, which has no such node
        return self._local_ids[self._space.names.index(node)]

    def _read_environment(self) -> Environment:
        """Return the state's environment, and note that the predicate depends on it."""
        self.read = max(self.read, WORLD)
        return self._space.worlds.known[self._environment_id]

    @property
    def processes(self) -> list[Any]:
        """The processes of the live, non-Byzantine nodes, in node order."""
        if self._space.model.twins or self.hidden:
            return [process for _, process in self.items()]
        by_id = self._space.locals.ghosts
        return [by_id[local_id] for local_id in self._local_ids if by_id[local_id] is not None]

    def values(self) -> list[Any]:
        """Return ``processes``, like the ``values()`` of a dictionary."""
        return self.processes

    def of_kind(self, kind: str) -> AllNodes:
        """Return those of ``processes`` whose nodes are of one kind."""
        nodes = nodes_of_kind(self._space.model.kinds, kind)
        return AllNodes({node: process for node, process in self.items() if node in nodes})

    def items(self) -> list[tuple[str, Any]]:
        """Return ``(node id, process)`` for the live, non-Byzantine nodes."""
        processes_by_id = self._space.locals.ghosts
        left_out = self._space.model.byzantine.union(self.hidden)
        return list(
            (node, processes_by_id[local_id])
            for node, local_id in zip(self._space.names, self._local_ids, strict=True)
            if processes_by_id[local_id] is not None and node not in left_out
        )

    @property
    def all(self) -> AllNodes:
        """The processes of all non-Byzantine nodes. One that is down is as it would recover."""
        return AllNodes({node: self._as_it_recovers(node) for node in self.nodes})

    def _as_it_recovers(self, node: NodeId) -> Any:
        local = self._local_state(node)
        return self._space.locals.recovered_process(local) if local.state is None else self[node]

    @property
    def nodes(self) -> tuple[NodeId, ...]:
        """The ids of all non-Byzantine nodes, including those that are down."""
        left_out = self._space.model.byzantine.union(self.hidden)
        return tuple(node for node in self._space.names if node not in left_out)

    def durable(self, node: NodeId) -> dict[str, Any]:
        """Return a node's durable fields, which are available even while it is down."""
        local = self._local_state(node)
        if local.state is None:
            return dict(local.images[0])
        return durable_state(self[node])

    def stored(self, node: NodeId) -> dict[str, Any]:
        """Return the same as `durable`, because a step of the model includes its fsync."""
        return self.durable(node)

    @property
    def messages(self) -> list[Envelope]:
        """The messages in flight, in the order they were sent."""
        self.read = MESSAGES
        return [self._space.known_envelopes[message_id] for message_id in self._message_ids]

    @property
    def history(self) -> Any:
        """The current value of the history variable, as computed by ``Model.record``."""
        return self._read_environment().history

    @property
    def operations(self) -> list[Call]:
        """The calls so far, as in a simulated run, but without their times."""
        if not any(self._space.model.operations.values()):  # it would pass for lack of calls
            raise NotInModel(
                "an invariant reads state.operations, but the model has no client operations; "
                "explore a scenario with a workload or traffic"
            )
        if not self._space.model.tracks_calls:
            raise UntrackedCalls
        return list(self._read_environment().calls)

    @property
    def memory(self) -> dict[Any, Any]:
        """What the property has remembered in the execution that has led to this state."""
        if self._memory is None:
            raise UntrackedMemory
        return self._memory

    def local_time(self, node: NodeId) -> NoReturn:
        """Raise ``ProtocolError``: local time can be read only in simulated runs."""
        raise NotInModel.of_reading(f"the time state.local_time({node!r})")

    def has_disk_lost(self, node: NodeId, field: str) -> NoReturn:
        """Raise ``ProtocolError``: a state does not record what its disks have lost."""
        raise NotInModel.of_reading("state.has_disk_lost")

    @property
    def crashes_left(self) -> int:
        """How many more crashes the model allows in this execution."""
        return self._read_environment().left[CRASH]

    @property
    def partition(self) -> tuple[NodeId, ...]:
        """The nodes on one side of the current partition, or () if there is none."""
        side = self._space.worlds.sides[self._read_environment().side]
        return tuple(self._space.names[slot] for slot in sorted(side))

    @property
    def over(self) -> bool:
        """Whether the state is terminal: no message, timer, call or recovery is pending."""
        known = self._space.locals.known
        return self.idle and not any(known[local_id].timers for local_id in self._local_ids)

    @property
    def idle(self) -> bool:
        """Whether only timers are pending: no message, call or recovery."""
        self.read = MESSAGES
        if self._message_ids:
            return False
        model, known = self._space.model, self._space.locals.known
        for node, local_id in zip(self._space.names, self._local_ids, strict=True):
            local = known[local_id]
            is_down = local.state is None
            if is_down and model.recovery:
                return False
            is_free = local.waiting < 0  # no call is awaiting its reply
            has_calls_left = local.called < len(model.operations.get(node, ()))
            if not is_down and is_free and has_calls_left:
                return False
        return True

    def waiting(self, node: NodeId) -> bool:
        """Return whether the node has a pending client operation."""
        return self._local_state(node).waiting >= 0

    def called(self, node: NodeId) -> int:
        """Return how many operations have been invoked at the node."""
        return self._local_state(node).called
