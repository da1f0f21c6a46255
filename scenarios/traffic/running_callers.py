"""Runs the callers that a workload starts, and passes each the outcomes of its calls.

A caller is outside the cluster, so it outlives a crash of its node. Nothing ever cuts it off, and
no call of it times out, because a caller that stopped while it held a lock would convict a correct
class.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import PurePath
from typing import Any, NamedTuple

from splitbrain._runtime.error_attribution import RunError, describe_error, error_location
from splitbrain._runtime.watchdog import one_step
from splitbrain.protocols.client import CallFailed, Outcome, info, ok
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.traffic.caller_steps import (
    close_generator,
    failed_assertion,
    resume_generator,
    start_generator,
    thinking_us,
)
from splitbrain.sim.check.predicates import describe_failed_assertion
from splitbrain.sim.cluster import Cluster, OperationRecord

_YIELDS = "an operation that a node handles, a pair (node, operation), or a pause in microseconds"


class FailedAssertion(NamedTuple):
    """An ``assert`` that failed in a caller, after the caller had made these ``calls``."""

    caller: str
    message: str
    time_us: int
    calls: Sequence[OperationRecord]


class Callers:
    """The callers of one run.

    Attributes:
        names: The caller of each call that one has made, such as ``customer 2``, by the call's id.
        busy_until_us: The end of the latest pause of any caller, which may lie in the future.
        last_end_us: When the latest caller came to its end.
        returned: The functions of the callers that have returned. A failed call ends one sooner.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.started: list[Caller] = []
        self.names: dict[int, str] = {}
        self.failed_assertions: list[FailedAssertion] = []
        self.returned: set[Callable[..., Any]] = set()
        self.busy_until_us = self.last_end_us = 0
        self._counts = Counter[str]()
        self._waiting: dict[int, Caller] = {}  # by the id of the call
        self._blocked: list[tuple[Caller, NodeId, object]] = []  # their node is down

    def start(self, home: NodeId, record: Any) -> None:
        """Start a caller, whose calls go to the node ``home`` unless they name another."""
        if not self.started:
            self.cluster.on_complete.append(self._on_complete)
            self.cluster.lifecycle_observers.append(self._on_node_event)
        function = type(record).__name__
        self._counts[function] += 1
        caller = Caller(self, f"{function} {self._counts[function]}", home, record)
        self.started.append(caller)
        caller.resume(ok())

    def invoke(self, due: tuple[Caller, NodeId, object]) -> None:
        """Make a caller's call, as soon as its node is up."""
        caller, node, operation = due
        if not self.cluster.nodes[node].up:
            self._blocked.append(due)
            return
        number = len(self.cluster.history)  # noted first, because the call may complete at once
        self._waiting[number], self.names[number] = caller, caller.name
        caller.calls.append(number)
        self.cluster.invoke(node, operation)

    def _on_complete(self, call: OperationRecord) -> None:
        if call.outcome is not None and (caller := self._waiting.pop(call.id, None)):
            caller.receive(call.outcome)

    def _on_node_event(self, node: NodeId, kind: str, _event: int) -> None:
        if kind == "recover":
            blocked, self._blocked = self._blocked, []
            for due in blocked:
                self.cluster.engine.call_later(due[0].think_us, self.invoke, due)
        elif kind == "crash":
            for number in [one for one in self._waiting if self.cluster.history[one].crashed]:
                self._waiting.pop(number).receive(info(f"{node} crashed"))


class Caller:
    """One run of a generator function.

    Attributes:
        calls: The ids of its calls so far.
        served_us: When it last had a successful call, or else when it started.
        pause_us: The start and the end of its latest pause.
    """

    def __init__(self, callers: Callers, name: str, home: NodeId, record: Any) -> None:
        self._callers, self._cluster, self._home = callers, callers.cluster, home
        self.name, self.served_us, self.pause_us = name, callers.cluster.now, (0, 0)
        self.calls: list[int] = []
        self._failing_since_us: int | None = None
        self.think_us: int = record.think_us
        self._function = record.__caller__
        self._generator = start_generator(record)
        self._cluster.cleanup.callback(close_generator, self._generator)

    def receive(self, outcome: Outcome) -> None:
        """Go on with the outcome of a call, after thinking."""
        now_us = self._cluster.now
        if outcome.kind == "ok":
            self.served_us, self._failing_since_us = now_us, None
        elif self._failing_since_us is None:
            self._failing_since_us = now_us
        failing_for_us = 0 if self._failing_since_us is None else now_us - self._failing_since_us
        self._pause(thinking_us(self.think_us, len(self.calls), failing_for_us), outcome)

    def _pause(self, pause_us: int, outcome: Outcome) -> None:
        self.pause_us = (self._cluster.now, self._cluster.now + pause_us)
        self._callers.busy_until_us = max(self._callers.busy_until_us, self.pause_us[1])
        self._cluster.engine.call_later(pause_us, self.resume, outcome)

    @one_step
    def resume(self, outcome: Outcome) -> None:
        """Run the function until its next ``yield``, and do what that asks for."""
        try:
            action = self._action_for(resume_generator(self._generator, outcome))
        except (StopIteration, CallFailed, AssertionError) as error:
            self._end(error)
        except Exception as error:
            run_error = RunError(f"in the caller {self.name}: {describe_error(error)}")
            run_error.place = error_location(error)
            raise run_error from error
        else:
            action()

    def _end(self, error: BaseException | None) -> None:
        now_us = self._callers.last_end_us = self._cluster.now
        if isinstance(error, StopIteration):
            self._callers.returned.add(self._function)
        if (error := failed_assertion(error)) is not None:
            calls = [self._cluster.history[number] for number in self.calls]
            failed = FailedAssertion(self.name, describe_failed_assertion(error), now_us, calls)
            self._callers.failed_assertions.append(failed)

    def _action_for(self, wanted: Any) -> Callable[[], None]:
        """Return the pause or the call that a yielded value stands for."""
        if type(wanted) is int and wanted >= 0:
            return partial(self._pause, wanted, ok())
        node, operation = wanted if type(wanted) is tuple and len(wanted) == 2 else (None, wanted)
        nodes = self._cluster.nodes
        able = [n for n in nodes if type(operation) in spec_of(type(nodes[n].process)).operations]
        if node is None and able:
            # The callers of different nodes spread over the nodes of another kind.
            spread = able[list(nodes).index(self._home) % len(able)]
            node = self._home if self._home in able else spread
        if node not in able:
            code, line = self._generator.gi_code, self._generator.gi_frame.f_lineno
            place = f"line {line} of {PurePath(code.co_filename).name}"
            raise TypeError(f"expected {place} to yield {_YIELDS}, got {wanted!r}")
        return partial(self._callers.invoke, (self, node, operation))
