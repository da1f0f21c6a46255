"""Replays steps that were recorded outside the simulator on a simulated cluster.

Processes re-execute each step with its original inputs, random choices and time. The cluster's
recorder, observers and checks see the steps as if they had been simulated:

    replayer = Replayer(cluster)
    replayer.boot_node("n1", process, at_us=0)  # with the state read from disk
    effects = replayer.replay_step("n1", RecordedStep(12, Start()))
    replayer.crash("n1", at_us=500_000)

No message is delivered and no timer fires by itself: the caller supplies all events in time order.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, TypeVar

from splitbrain.protocols.api import Delay
from splitbrain.protocols.client import Outcome
from splitbrain.protocols.step import (
    CancelTimer,
    Effect,
    Event,
    Fire,
    Observe,
    Receive,
    Reply,
    Send,
    SetTimer,
    Start,
    durable_state,
    validate_message,
)
from splitbrain.protocols.values import NodeId
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.clocks import NodeClock
from splitbrain.sim.cluster.disk import Disk
from splitbrain.sim.cluster.instrumented_step import InstrumentedContext
from splitbrain.sim.cluster.network_rules import Envelope
from splitbrain.sim.cluster.node import Node
from splitbrain.sim.cluster.recorder import Recorder
from splitbrain.sim.cluster.state_diff import has_changed
from splitbrain.sim.cluster.step_events import effect_to_trace_dict

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class RecordedStep:
    """A step to replay: global time, local clock time and nondeterministic inputs.

    Attributes:
        chosen: The index that each ``ctx.choose`` call selected, in order.
        drawn: The random timer delays, in order.
        cause: For a message, the event id of the step that sent it, or -1 if unknown.
        index: For a message, its position among the effects of that step.
        lost: Drop reasons of this step's undelivered messages, by effect index.
    """

    at_us: int
    event: Event
    now_us: int = 0
    chosen: Sequence[int] = ()
    drawn: Sequence[int] = ()
    cause: int = -1
    index: int = 0
    lost: Mapping[int, str] = field(default_factory=dict)


class Replayer:
    """Replays recorded steps on a cluster whose nodes have been added but not started."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self._contexts = {
            name: _ReplayContext(node, cluster.recorder) for name, node in cluster.nodes.items()
        }

    def advance_clock_to(self, at_us: int) -> None:
        """Advance the clock to ``at_us``, unless it is already later."""
        engine = self.cluster.engine
        engine.now = max(engine.now, at_us)

    def boot_node(
        self, node: NodeId, process: Any, at_us: int, cause: int = -1, *, baseline: Any = None
    ) -> None:
        """Boot or restart ``node`` with ``process``.

        The next step replayed on this node must be its ``Start`` event. If a reader of the trace
        would assume the state of another process, pass that as ``baseline``. The step's delta then
        includes the difference.
        """
        self.advance_clock_to(at_us)
        context = self._contexts[node]
        if context.incarnations:
            _record_lost_fields(context.node, process)
        context.node.process, context.node.up = process, True
        context.discard_pending()
        if baseline is not None:
            context.compare_with(baseline)
        if context.incarnations:
            cause = self.cluster.trace_event(node, "recover", cause)
        context.incarnations += 1
        context.boot_cause = cause

    def crash(self, node: NodeId, at_us: int, cause: int = -1, why: str = "fault") -> None:
        """Mark ``node`` as crashed at ``at_us``."""
        self.advance_clock_to(at_us)
        self.cluster.nodes[node].up = False
        self.cluster.trace_event(node, "crash", cause, why=why)

    def replay_step(self, node: NodeId, recorded: RecordedStep) -> tuple[Effect, ...]:
        """Re-execute a recorded step on ``node`` and return its effects."""
        self.advance_clock_to(recorded.at_us)
        return self._contexts[node].replay_step(recorded)


def _record_lost_fields(node: Node, restarted: Any) -> None:
    """Record which durable fields a real disk did not give back as the last step left them."""
    disk, on_disk = node.ensure_disk(), durable_state(restarted)
    for name, value in durable_state(node.process).items():
        if has_changed(value, on_disk.get(name)):
            disk.lost_fields.add(name)
    disk.record_restart()


class _ReplayContext(InstrumentedContext):
    """A handler context that records replayed effects without sending or setting timers."""

    __slots__ = ("_chosen", "_drawn", "_taken", "_timers", "boot_cause", "incarnations")

    def __init__(self, node: Node, recorder: Recorder | None) -> None:
        super().__init__(node, recorder)
        node.stepping = self
        node.disk = Disk()  # tells checks what a crash has lost
        self.incarnations = 0
        self.boot_cause = -1  # the event that brought the node up
        self._timers: dict[Any, int] = {}  # timer → id of the step that set it
        self._taken: list[Effect] = []  # the effects of the current step

    def replay_step(self, step: RecordedStep) -> tuple[Effect, ...]:
        """Re-execute a recorded step and return its effects."""
        node = self.node
        self._chosen, self._drawn = iter(step.chosen), iter(step.drawn)
        node.clock = NodeClock(step.now_us - self._network.engine.now)
        self._taken = []
        if isinstance(step.event, Start):
            node.cluster.boots.append((node.cluster.now, node.id))
        self.run(step.event, self._resolve_step_cause(step), step.index)
        node.ensure_disk().stored.update(durable_state(node.process))  # invariants may read it
        if node.watch is not None:
            node.watch(node)
        for index, effect in enumerate(self._taken):
            self._track_replayed_effect(effect, index, step.lost.get(index))
        return tuple(self._taken)

    def compare_with(self, process: Any) -> None:
        """Make the next step's delta relative to the state of ``process``."""
        self._values, _ = self._changed(process, None)  # with None, it only reads the fields

    def when_durable(self, hear: Callable[[], None]) -> None:
        """Run the callback ``hear`` now, since a replayed step need not wait for an fsync."""
        hear()

    def _resolve_step_cause(self, step: RecordedStep) -> int:
        if isinstance(step.event, Fire):
            return self._timers.pop(step.event.timer, -1)
        if isinstance(step.event, Start):
            self._timers.clear()
            return self.boot_cause
        if isinstance(step.event, Receive):
            self.node.delivered += 1
        return step.cause

    def _track_replayed_effect(self, effect: Effect, index: int, lost: str | None) -> None:
        """Do the bookkeeping for one effect of a replayed step.

        This counts sent messages, records which step set a timer, and passes observations to the
        cluster's observers.
        """
        cluster, number = self.node.cluster, self.node.step_cause
        if isinstance(effect, Send):
            cluster.network.sent += 1
            if cluster.network.on_send is not None:
                cluster.network.on_send(self.node.id, effect.dst, effect.message)
            if lost is not None:
                gone = Envelope(self.node.id, effect.dst, effect.message, number, index)
                cluster.network.drop(gone, lost)
        elif isinstance(effect, SetTimer):
            self._timers[effect.timer] = number
        elif isinstance(effect, CancelTimer):
            self._timers.pop(effect.timer, None)
        elif isinstance(effect, Observe):
            cluster.notify_observers(self.node.id, effect.observation)

    # -- handler context: returns the recorded choices, delays and time -------------------

    def choose(self, options: Sequence[T], /) -> T:
        return options[next(self._chosen)]

    def now(self) -> int:
        return self.node.local_time()

    def draw_delay(self, after: Delay) -> int:
        return after if type(after) is int else next(self._drawn)

    def send(self, dst: NodeId, message: object, /) -> None:
        self._record_effect(Send(dst, validate_message(message)))

    def reply(self, operation: int, outcome: Outcome, /) -> None:
        self._record_effect(Reply(operation, outcome))

    def set_timer(self, timer: object, /, after: Delay) -> None:
        self._record_effect(SetTimer(timer, self.draw_delay(after)))

    def cancel_timer(self, timer: object, /) -> None:
        self._record_effect(CancelTimer(timer))

    def observe(self, observation: object, /) -> None:
        self._record_effect(Observe(observation))

    def _record_effect(self, effect: Effect) -> None:
        self._taken.append(effect)
        self._effects.append(effect_to_trace_dict(effect) if self._writes else None)
