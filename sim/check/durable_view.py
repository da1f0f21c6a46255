"""Checks an invariant on a run without the steps that its crashes undo.

Suppose that a node with a slow disk installs view 5, crashes before the fsync, and restarts in view
1. Nobody has heard of view 5, so "views only grow" holds, but an invariant that remembers every
state in ``state.memory`` would say that it does not.

When a step is taken, we do not know yet whether it will count. So we queue the cluster's states,
and evaluate each once the fate of all its steps is known. A node whose steps were undone appears
as it was before them, until it crashes: what they received is still in flight, and what they sent
is not. The order of the steps stays the real one: showing each step when its own fsync ends would
let a node with a slow disk seem to hold a lease for too long.

Most steps write nothing, or to a disk that takes no time, so their fate is known at once. Unless an
earlier step is still pending, we then evaluate the present state, and queue nothing.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping, Sequence
from copy import copy
from dataclasses import replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any

from msgspec import Struct

from splitbrain.protocols.step import Event, Receive, Snapshot, restore, snapshot
from splitbrain.protocols.values import NodeId
from splitbrain.sim.check.half_updates import copy_containers
from splitbrain.sim.check.invariants import Always, Predicate
from splitbrain.sim.check.messages_in_flight import (
    may_read_messages,
    refuse_unforeseen_read,
    watch_messages,
)
from splitbrain.sim.check.result import Result
from splitbrain.sim.check.step_invariants import NodeStep, copy_with_parts
from splitbrain.sim.cluster.disk import Disk
from splitbrain.sim.cluster.early_messages import EarlySends
from splitbrain.sim.cluster.network_rules import Envelope

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Changed, Cluster, OperationRecord
    from splitbrain.sim.cluster.node import Node


# These are structs because a step with a slow disk creates one for every node.
class _Version(Struct, eq=False):
    """A node as a step, a crash or a recovery has left it.

    Attributes:
        state: The snapshot of ``process``, which later steps change.
        is_pending: Whether a crash could still undo the step.
        is_undone: Whether one has.
        before: The version that it has replaced, unless the step counts.
        step: The step's number at its node.
        writes_before: How many writes the disk had been given before the step.
        copy: A process with that ``state``, once one was needed.
        event: What the step handled.
        sent: The step's messages.
    """

    process: Any
    state: Snapshot
    up: bool
    is_pending: bool = False
    is_undone: bool = False
    before: _Version | None = None
    step: int = 0
    writes_before: int = 0
    copy: Any = None
    event: Event | None = None
    sent: Sequence[Envelope] = ()


class _NodeState(Struct):
    """A node at a past moment. ``stored`` is None if it had no disk, and ``restarts`` then 0."""

    version: _Version
    clock_us: int
    stored: dict[str, Any] | None
    restarts: int


class _Moment(Struct):
    """The cluster after a step or crash of ``nodes``.

    Attributes:
        calls: The length of the history.
        unanswered: For each call without an outcome, by its id, whether its node had crashed.
        changed: What has changed, if it was neither a step nor a crash.
        messages: Those in flight, each with the content that it had then. They are costly to list,
            so this is None if the predicate does not seem to read them.
        step: The step or crash, if the predicate is one of steps.
    """

    at_us: int
    nodes: tuple[NodeId, ...]
    events: tuple[int, ...]
    states: Mapping[NodeId, _NodeState]
    calls: int
    unanswered: Mapping[int, bool]
    changed: Changed | None
    messages: Sequence[tuple[Envelope, object]] | None
    step: NodeStep | None


class _PastNode:
    """Stands in for a node of a `ClusterState`. What never changes is read from the real one."""

    def __init__(self, node: Node, state: _NodeState, up: bool, process: Any) -> None:
        self._node, self._state = node, state
        self.id, self.up, self.process = node.id, up, process

    def __getattr__(self, name: str) -> Any:
        return getattr(self._node, name)

    @property
    def disk(self) -> Disk | None:
        if self._state.stored is None or self._node.disk is None:
            return None
        lost = self._node.disk.lost_by_restart[: self._state.restarts]
        return Disk(stored=self._state.stored, lost_by_restart=lost)

    def local_time(self) -> int:
        return self._state.clock_us


class DurableAlways(Always):
    """An `Always` that skips each step which a crash undoes before any of its output has left."""

    def __init__(self, cluster: Cluster, predicate: Predicate, from_us: int = 0) -> None:
        super().__init__(cluster, predicate, from_us)
        self._nodes = self.present._nodes
        self._latest = {name: _version_of(node) for name, node in self._nodes.items()}
        self._pending: dict[_Version, NodeId] = {}
        self._moments: deque[_Moment] = deque()
        self._unanswered: list[OperationRecord] = []
        self._calls = 0  # how much of the history `_unanswered` covers

    @cached_property
    def _may_read_messages(self) -> bool:
        return may_read_messages(self.predicate)

    def _on_step(self, node: Node) -> None:
        if self._is_stopped or self.broken is not None:
            return
        before = self._latest[node.id]
        version = self._latest[node.id] = _version_of(node)
        stepping = node.stepping
        if node.disk is not None and stepping is not None and not stepping.is_durable_at_once():
            version.is_pending, version.before = True, before
            version.step, _ = stepping.output_position()
            version.writes_before = node.disk.writes
            version.event, version.sent = stepping.event, stepping.messages_of_step()
            self._pending[version] = node.id
            node.when_durable(partial(self._on_durable, version))
        super()._on_step(node)

    def _on_durable(self, version: _Version) -> None:
        version.is_pending, version.before = False, None
        del self._pending[version]
        self._evaluate_settled()

    def _on_node_event(self, node: NodeId, kind: str, event: int) -> None:
        if kind in ("crash", "leave") and node in self._nodes and not self._is_stopped:
            self._settle_after_crash(self._nodes[node])
            self._latest[node] = _version_of(self._nodes[node])
            self._evaluate_settled()
        super()._on_node_event(node, kind, event)

    def _settle_after_crash(self, node: Node) -> None:
        """Undo a node's pending steps, but for those that have left a trace."""
        last_revealed = self.cluster.get_or_create_shared_state(EarlySends).last_steps.get(node.id)
        for version in [one for one, name in self._pending.items() if name == node.id]:
            assert node.disk is not None
            is_revealed = last_revealed is not None and version.step <= last_revealed
            is_written = version.writes_before < node.disk.last_torn_write
            version.is_pending = False
            version.is_undone = not (is_revealed or is_written)
            del self._pending[version]

    def _after_change(self, nodes: tuple[NodeId, ...], events: tuple[int, ...]) -> None:
        if self.broken is not None or not self._pending:
            super()._after_change(nodes, events)
        else:
            self._queue_moment(nodes, events, None)

    def _between_steps(
        self, changed: Changed, nodes: tuple[NodeId, ...], events: tuple[int, ...]
    ) -> None:
        if self.broken is not None or not self._pending:
            super()._between_steps(changed, nodes, events)
        else:  # whether the predicate reads it is known only after the moments before
            self._queue_moment(nodes, events, changed)

    def _queue_moment(
        self, nodes: tuple[NodeId, ...], events: tuple[int, ...], changed: Changed | None
    ) -> None:
        history = self.cluster.history
        calls = (*self._unanswered, *history[self._calls :])
        self._unanswered = [call for call in calls if call.outcome is None]
        self._calls = len(history)
        states = {name: self._state_of(node) for name, node in self._nodes.items()}
        unanswered = {call.id: call.crashed for call in self._unanswered}
        messages = None
        if self._may_read_messages or "messages" in self.present._inputs:
            messages = [(one, one.message) for one in watch_messages(self.cluster)]
        now, step = self.cluster.now, self._step if changed is None else None
        self._moments.append(
            _Moment(now, nodes, events, states, self._calls, unanswered, changed, messages, step)
        )

    def _state_of(self, node: Node) -> _NodeState:
        version = self._latest[node.id]
        if version.process is not node.process or version.up != node.up:  # it has yet to boot
            version = self._latest[node.id] = _version_of(node)
        if node.disk is None:
            return _NodeState(version, node.local_time(), None, 0)
        restarts = len(node.disk.lost_by_restart)
        return _NodeState(version, node.local_time(), dict(node.disk.stored), restarts)

    def _evaluate_settled(self) -> None:
        while self._moments:
            for state in self._moments[0].states.values():
                if state.version.is_pending:
                    return
            self._evaluate_at(self._moments.popleft())

    def _evaluate_at(self, moment: _Moment) -> None:
        if moment.changed is not None and moment.changed not in self.present._inputs:
            return
        # No crash undoes an outcome or an fsync, whatever becomes of the node's latest step.
        stepped = moment.nodes if moment.changed is None else ()
        versions = [moment.states[name].version for name in stepped]
        if self.broken is not None or any(version.is_undone for version in versions):
            return
        past: Any = {name: self._past_node(name, one) for name, one in moment.states.items()}
        history = self.cluster.history[: moment.calls]
        for number, crashed in moment.unanswered.items():
            call = history[number]
            if call.outcome is not None or call.crashed != crashed:
                history[number] = replace(call, completed_us=None, outcome=None, crashed=crashed)
        state = self.present
        state._nodes, state._operations = past, history
        list_messages, state._list_messages = state._list_messages, partial(_messages_at, moment)
        step, self._step = self._step, moment.step
        try:
            if moment.changed is not None:
                with self._extra_evaluation():
                    self._check(moment.nodes, moment.events, moment.at_us)
            else:
                self._check(moment.nodes, moment.events, moment.at_us)
        finally:
            state._nodes, state._operations = self._nodes, self.cluster.history
            state._list_messages, self._step = list_messages, step

    def _past_node(self, name: NodeId, state: _NodeState) -> _PastNode:
        version = state.version
        while version.is_undone and version.before is not None:
            version = version.before
        if version is self._latest[name]:
            return _PastNode(self._nodes[name], state, version.up, version.process)
        if version.copy is None:
            version.copy = copy_with_parts(version.process)
            restore(version.copy, version.state)
        return _PastNode(self._nodes[name], state, version.up, version.copy)

    def result(self) -> Result:
        """Return the verdict. No crash has undone the steps that are still pending, so they count.

        The run may yet go on and undo them, so the predicate must not remember them.
        """
        if self.from_us:
            self._after_change((), ())  # there may have been no step since
        if self.broken is not None or not self._moments:
            return super().result()
        memory, evaluations = self.present.memory, len(self._evaluations)
        self.present.memory = copy_containers(memory)
        of_steps = copy(self._of_steps)
        try:
            for moment in self._moments:
                self._evaluate_at(moment)
            return super().result()
        finally:
            self.present.memory, self._of_steps, self.broken = memory, of_steps, None
            del self._evaluations[evaluations:]


def monitor_always(cluster: Cluster, predicate: Predicate, from_us: int, view: str) -> Always:
    """Return the monitor of ``always`` for a view. The state of a program cannot be copied."""
    has_programs = any(hasattr(type(node.process), "__guest__") for node in cluster.nodes.values())
    monitor = DurableAlways if view == "durable" and not has_programs else Always
    return monitor(cluster, predicate, from_us)


def _messages_at(moment: _Moment) -> list[Envelope]:
    """Return the messages that would have been in flight without the undone steps."""
    if moment.messages is None:
        refuse_unforeseen_read()
    unhandled = []
    unsent: set[int] = set()
    for name, state in moment.states.items():
        version = state.version
        while version.is_undone and version.before is not None:
            unsent.update(map(id, version.sent))
            if type(version.event) is Receive:
                unhandled.append(Envelope(version.event.src, name, version.event.message))
            version = version.before
    sent = (replace(one, message=was) for one, was in moment.messages if id(one) not in unsent)
    return [*sent, *unhandled]


def _version_of(node: Node) -> _Version:
    return _Version(node.process, snapshot(node.process), node.up)
