"""Checks user-defined predicates on the state of a simulated cluster.

A predicate can be required to hold after every step, from some deadline onwards, or at the end of
the run. For example:

    def one_holder(state):
        holders = [node for node, process in state.items() if process.holding]
        return len(holders) <= 1 or f"{' and '.join(holders)} hold the lock"

The same function works as an invariant in the model checker, which checks every reachable state.
"""

from __future__ import annotations

import warnings
from collections.abc import AsyncIterator, Callable, Collection, Coroutine, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from splitbrain._runtime.watchdog import one_step
from splitbrain.protocols.api import ProtocolError
from splitbrain.protocols.values import NodeId
from splitbrain.sim.check.result import Ok, Result, Unknown, Violated, build_violation
from splitbrain.sim.check.step_watchers import add_after_step_callback
from splitbrain.sim.units import format_duration as shown

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster, OperationRecord
    from splitbrain.sim.cluster.node import Node


def failure_message_or_none(answer: Any) -> str | None:
    """Convert a predicate's return value to a failure message, or to None if it holds.

    Raises:
        ProtocolError: If the value is lazy, and so true whatever it would evaluate to.
    """
    if answer is None or answer is True:
        return None
    if isinstance(answer, str):
        return answer or None
    if not answer:
        return "the predicate is false"
    match answer:
        case (True, str() | None):
            pass
        case tuple((False, why)):
            return str(why) if why else failure_message_or_none(False)
        case tuple((holds, str(why))) if not holds:  # such as `leaders and unique, "message"`
            return why or failure_message_or_none(False)
        case Coroutine():
            answer.close()
            raise ProtocolError(f"{_describe_bad_return_value(answer)}: define it without async")
        case Iterator() | AsyncIterator():
            raise ProtocolError(
                f"{_describe_bad_return_value(answer)}: combine the values with all() or any()"
            )
        case Collection():
            # Only a warning: a list of leaders means "true", although a list of errors does not.
            warnings.warn(
                f"{_describe_bad_return_value(answer)}. It counts as true unless empty",
                stacklevel=1,
            )
    return None


def _describe_bad_return_value(answer: object) -> str:
    given = f"{type(answer).__name__} {getattr(answer, '__qualname__', '')}".strip()
    return f"expected a predicate to return True, False, None or a message, got {given}"


class ClusterState:
    """A read-only view of the nodes' current state. Do not modify or retain the processes.

    ``operations`` is the client history so far. The model checker's states do not have it.
    """

    def __init__(self, nodes: tuple[Node, ...], operations: Sequence[OperationRecord] = ()) -> None:
        self.operations = operations
        self._nodes = {node.id: node for node in nodes}

    def __getitem__(self, node: NodeId) -> Any:
        """Return a node's process, or None while the node is down."""
        now = self._nodes[node]
        return now.process if now.up else None

    @property
    def processes(self) -> list[Any]:
        """The processes of the nodes that are up, in the order of the nodes."""
        return [node.process for node in self._nodes.values() if node.up]

    def values(self) -> list[Any]:
        """Return ``processes``, like the ``values()`` of a dictionary."""
        return self.processes

    def items(self) -> Iterator[tuple[NodeId, Any]]:
        """Iterate over ``(node id, process)`` for the nodes that are up."""
        return ((name, node.process) for name, node in self._nodes.items() if node.up)


Predicate = Callable[[ClusterState], Any]
"""A property of a `ClusterState`: returns True or None if it holds, else False or a message."""


class _PredicateCheck:
    """Base class of checks that evaluate a user's predicate on the cluster's state.

    The predicate sees the nodes that existed when the check was created.
    """

    def __init__(self, cluster: Cluster, predicate: Predicate) -> None:
        self.cluster = cluster
        self.predicate = predicate
        self.present = ClusterState(tuple(cluster.non_byzantine_nodes.values()), cluster.history)

    @one_step
    def evaluate_predicate(self) -> str | None:
        """Evaluate the predicate now; return a failure message, or None if it holds."""
        return failure_message_or_none(self.predicate(self.present))


class Always(_PredicateCheck):
    """Checks an invariant after every step from ``from_us`` on, and keeps the first violation.

    Only the nodes that ``cluster`` has at construction are monitored.
    """

    def __init__(self, cluster: Cluster, predicate: Predicate, from_us: int = 0) -> None:
        super().__init__(cluster, predicate)
        self.from_us = from_us
        self.steps = 0
        self.broken: Violated | None = None
        for node in cluster.non_byzantine_nodes.values():
            add_after_step_callback(node, self._after_step)

    def _after_step(self, node: Node) -> None:
        if self.broken is None and node.cluster.now >= self.from_us:
            self.steps += 1
            self._record_violation_if_false((node.id,), (node.step_cause,))

    def _record_violation_if_false(
        self, nodes: tuple[NodeId, ...], events: tuple[int, ...]
    ) -> None:
        why = self.evaluate_predicate()
        if why is not None:
            self.broken = build_violation(why, nodes, self.cluster.now, events)

    def result(self) -> Result:
        """Return the verdict after the run has ended."""
        if self.cluster.now < self.from_us:
            return Unknown(
                f"the run ended before {shown(self.from_us)}: nothing was checked, because "
                "the invariant applies only from that time on"
            )
        if self.from_us and self.broken is None:
            self._record_violation_if_false((), ())  # there may have been no step since
        if self.broken is not None:
            return self.broken
        if not (self.steps or self.from_us):
            return Unknown("no node took a step: nothing was checked")
        since = f" from {shown(self.from_us)} on" if self.from_us else ""
        return Ok(
            f"the invariant held after each of {self.steps:,} steps{since}", {"steps": self.steps}
        )


@dataclass(slots=True)
class _ViolationPeriod:
    """A period during which a predicate was false; ``until_us`` is None while it lasts.

    ``found`` is the initial violation and ``why`` the most recent failure message.
    """

    found: Violated
    why: str
    until_us: int | None = None


class EventuallyAlways(_PredicateCheck):
    """Checks that a predicate eventually becomes true and stays true (◇□ in temporal logic).

    The predicate is evaluated after every step. Because a run is finite, `result` takes a deadline
    from which the predicate must hold.
    """

    def __init__(self, cluster: Cluster, predicate: Predicate) -> None:
        super().__init__(cluster, predicate)
        self.breaches: list[_ViolationPeriod] = []
        for node in cluster.non_byzantine_nodes.values():
            add_after_step_callback(
                node, lambda node: self._update_breaches((node.id,), (node.step_cause,))
            )

    def _update_breaches(self, nodes: tuple[NodeId, ...], events: tuple[int, ...]) -> None:
        why, now = self.evaluate_predicate(), self.cluster.now
        lasting = bool(self.breaches) and self.breaches[-1].until_us is None
        if why is None and lasting:
            self.breaches[-1].until_us = now
        elif why is not None and lasting:
            self.breaches[-1].why = why
        elif why is not None:
            self.breaches.append(_ViolationPeriod(build_violation(why, nodes, now, events), why))

    def result(self, due_us: int) -> Result:
        """Check that the predicate held from ``due_us`` until now, the end of the run."""
        if self.cluster.now < due_us:
            return Unknown(
                f"the run ended before {shown(due_us)}, when the property must start to "
                "hold; use a longer run or an earlier deadline"
            )
        self._update_breaches((), ())  # a crash changes the state without a step
        for one in self.breaches:
            if one.until_us is None or one.until_us > due_us:
                return _missed_deadline_violation(one, due_us)
        since_us = max((one.until_us or 0 for one in self.breaches), default=0)
        return Ok(f"the property held from {shown(since_us)} until the end", {"since_us": since_us})


def _missed_deadline_violation(breach: _ViolationPeriod, due_us: int) -> Violated:
    """Build the violation for a predicate that was still false after the deadline."""
    at = breach.found.counterexample
    until = "the end" if breach.until_us is None else shown(breach.until_us)
    times = (
        f"the property must hold from {shown(due_us)} on, and did not from "
        f"{shown(at.time_us)} to {until}"
    )
    return replace(breach.found, why=breach.why, counterexample=replace(at, explanation=times))


class Finally(_PredicateCheck):
    """Checks a predicate once, at the end of the run."""

    def result(self) -> Result:
        """Evaluate the predicate on the current state and return the verdict."""
        why = self.evaluate_predicate()
        return (
            Ok("the property held at the end")
            if why is None
            else build_violation(why, (), self.cluster.now)
        )
