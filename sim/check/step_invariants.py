"""Evaluates a predicate of ``(before, after, step)`` on the steps of a running cluster.

Processes change in place, so ``before`` and ``after`` are copies. The ``after`` of one step is the
``before`` of the next, and only the node that takes a step has another process in it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from copy import copy
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple, NoReturn

from splitbrain.protocols.api import ProtocolError
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.step import Event, Fire, Invoke, Receive
from splitbrain.protocols.values import NodeId
from splitbrain.sim.check.messages_in_flight import may_read_messages, refuse_unforeseen_read
from splitbrain.sim.check.predicates import Envelope, evaluate_predicate
from splitbrain.sim.cluster.disk import Disk

if TYPE_CHECKING:
    from splitbrain.sim.check.cluster_state import ClusterState
    from splitbrain.sim.cluster import OperationRecord

_KINDS: dict[type, str] = {Receive: "deliver", Fire: "timeout", Invoke: "call"}
FIRST_BOOT = "start"
"""The kind of a step that no predicate sees: the model checker begins after all first boots."""


@dataclass(frozen=True, slots=True)
class NodeStep:
    """What every search can tell a step invariant about a step.

    Attributes:
        kind: deliver, timeout, call, crash or recover.
        event: What the handler got; None for a crash or a recovery.
        before: The node's process before the step; None if the node was down.
        after: Likewise, after the step.
    """

    kind: str
    node: NodeId
    event: Event | None = None
    before: Any = None
    after: Any = None

    @classmethod
    def of_event(cls, node: NodeId, event: Event | None) -> NodeStep:
        """Describe the step in which a node handles an event. A `Start` is a recovery."""
        kind = _KINDS.get(type(event))
        return cls("recover", node) if kind is None else cls(kind, node, event)

    @property
    def runs_handler(self) -> bool:
        """Whether the protocol handles a message, a timer or an operation in this step."""
        return self.event is not None

    def __getattr__(self, name: str) -> NoReturn:
        raise AttributeError(
            f"the step of a class's or a scenario's property has no {name!r}; expected kind, node, "
            "event, before, after or runs_handler. For what a step sends, read after.messages"
        )


class _CopiedNode(NamedTuple):
    """What a `ClusterState` reads of a node."""

    id: NodeId
    process: Any
    up: bool
    disk: Disk | None
    held: Any
    clock_us: int

    def local_time(self) -> int:
        return self.clock_us


class StepInvariant:
    """A predicate of steps, and the state that the next step starts from.

    Attributes:
        latest: That state, which is never modified. To go back in time, assign an earlier one.
    """

    def __init__(self, predicate: Callable[..., Any]) -> None:
        self._predicate = predicate
        self._may_read_messages = may_read_messages(predicate)
        self.latest: ClusterState | None = None

    def skip_to(self, state: ClusterState, node: NodeId | None = None) -> ClusterState:
        """Copy the state after a step of ``node``, or of any nodes, without checking the step."""
        earlier = self.latest
        nodes: dict[NodeId, Any] = {}
        for name, host in state._nodes.items():
            disk, clock_us = _copy_of_disk(host.disk), host.local_time()
            if earlier is None or node in (name, None):
                held = None if disk is None else host.held
                process = copy_with_parts(host.process)
                nodes[name] = _CopiedNode(name, process, host.up, disk, held, clock_us)
            else:
                unchanged: Any = earlier._nodes[name]
                nodes[name] = unchanged._replace(disk=disk, clock_us=clock_us)
        copied = self.latest = copy(state)
        copied._nodes = nodes
        copied._operations = _copy_of_calls(state._operations, earlier)
        copied._list_messages = refuse_unforeseen_read
        if self._may_read_messages:
            copied._list_messages = partial(iter, _copy_of_messages(state._list_messages()))
        return copied

    def evaluate(
        self, state: ClusterState, step: NodeStep, warn: Callable[[str], None]
    ) -> str | None:
        """Return the complaint about the step that has led to ``state``, or None if it holds."""
        assert self.latest is not None
        before = copy(self.latest)
        before.memory = state.memory
        after = self.skip_to(state, step.node)
        if before[step.node] is None and after[step.node] is None:
            return None  # the node has crashed before it could boot, or has left while down
        shown = NodeStep(step.kind, step.node, step.event, before[step.node], after[step.node])
        return evaluate_predicate(self._predicate, before, after, shown, warn=warn)


def refuse_programs(processes: Iterable[Any]) -> None:
    """Raise ProtocolError if a node runs a program, whose state ``before`` could not keep."""
    if any(hasattr(type(process), "__guest__") for process in processes):
        raise ProtocolError(
            "a property of steps needs process classes, because the state of a program cannot be "
            "copied; write a function of the state, and keep earlier values in state.memory"
        )


def copy_with_parts(process: Any) -> Any:
    """Copy a process and its inner processes. Their fields hold immutable values."""
    twin = copy(process)
    for part in spec_of(type(process)).inner:
        setattr(twin, part, copy_with_parts(getattr(process, part)))
    return twin


def _copy_of_disk(disk: Disk | None) -> Disk | None:
    if disk is None:
        return None
    return Disk(stored=dict(disk.stored), lost_by_restart=disk.lost_by_restart[:])


def _copy_of_calls(
    calls: Sequence[OperationRecord], earlier: ClusterState | None
) -> list[OperationRecord]:
    known = () if earlier is None else earlier._operations
    copies = [  # a call that has an outcome changes no more
        copy(new) if old.outcome is None else old for old, new in zip(known, calls, strict=False)
    ]
    return [*copies, *map(copy, calls[len(copies) :])]


def _copy_of_messages(messages: Iterable[Any]) -> list[Envelope]:
    return [Envelope(one.src, one.dst, one.message) for one in messages]
