"""A simulation step: how a message, timer or operation reaches its handler.

`run_handler` is the general form of a step. An event gets there through `deliver_or_queue`: it
waits in the inbox while the node is busy or paused, and then for the step's service time. Messages
to a node that is down are dropped, unless the node runs a program whose kernel takes them.

Most messages and timers never reach `run_handler`. They find the node `Node.ready`, and take a
shortcut that gives the same results without allocating an event object:

* On the fast path (`Node.on_fast_path`), `deliver` and `on_timer_due` call the handler directly.
* A node whose steps are recorded does the same in its `StepRunner`
  (:mod:`splitbrain.sim.cluster.instrumented_step`).

Error reports find the current step by the local variables ``node``, ``event``, ``src``, ``message``
and ``timer`` of the functions marked `one_step`, so keep those names.
"""

from __future__ import annotations

from collections import deque

from splitbrain._runtime.watchdog import one_step
from splitbrain.protocols.client import Outcome
from splitbrain.protocols.step import (
    Event,
    Fire,
    Invoke,
    Receive,
    Start,
    check_attributes_declared,
    dispatch,
)
from splitbrain.protocols.values import NodeId
from splitbrain.sim.cluster.backlog import take_next
from splitbrain.sim.cluster.inbox_limit import INBOX_FULL
from splitbrain.sim.cluster.network_rules import Envelope
from splitbrain.sim.cluster.node_state import Kernel, NodeState, PendingStep, TimerState

DEFAULT_SERVICE_US = 1_000
_WARM_UP_EVENTS = 512
"""The fast path validates every step until the run has scheduled this many events."""
_VALIDATION_INTERVAL = 16
"""After the warm-up, the fast path validates process fields once per this many steps."""
FIRING = -2
"""The value of ``Timer.due`` while the timer's handler runs on the fast path."""


@one_step
def run_handler(
    node: NodeState, event: Event, cause: int, index: int, timer: TimerState | None
) -> None:
    """Run a step on the general path: call the handler, validate, check, and release the output.

    The shortcuts in the module's docstring bypass this function, so whatever must happen in every
    step belongs in them too.
    """
    if timer is not None and not _expire_timer(node, timer):
        return
    if type(event) is Receive:
        node.delivered += 1
    elif type(event) is Start:
        node.cluster.boots.append((node.cluster.now, node.id))
    try:
        if node.stepping is not None:
            node.stepping.run(event, cause, index)
        else:
            dispatch(node.process, event, node.ctx)
            validate_process_fields(node)
    except BaseException as error:
        node.raise_run_error(error, event)
    if node.watch is not None:
        node.watch(node)
    if node.stepping is not None:
        node.stepping.finish_step()


@one_step
def run_kernel_step(
    node: NodeState, kernel: Kernel, event: Event, cause: int, index: int, timer: TimerState | None
) -> None:
    """Let the kernel handle an event for a process that is paused or down."""
    if timer is not None and not _expire_timer(node, timer):
        return
    if type(event) is Receive:
        node.delivered += 1
    try:
        if node.stepping is not None:
            node.stepping.run_kernel_step(kernel, event, cause, index)
        else:
            kernel.handle(node.ctx, event)
    except BaseException as error:
        node.raise_run_error(error, event)


def validate_process_fields(node: NodeState) -> None:
    """Raise ProtocolError if the process has an undeclared attribute or a mutable field value.

    Normally this runs after every step. On the fast path, it runs for the run's first steps and
    then only once per `Node.validation_interval` messages or timers. It runs once more before a
    crash and at the end of the run. Values inside containers are checked in the first steps and on
    those two occasions.
    """
    spec, process, checks = node.spec, node.process, node.field_checks
    if spec.inner or not spec.is_attribute_count_as_declared(process):
        check_attributes_declared(process)
    if node.validation_interval == 1 and node.cluster.engine._key < _WARM_UP_EVENTS:
        checks.check_new_values(process)
        return
    checks.check_types(process)
    if not spec.validate_every_step:
        node.validation_interval = _VALIDATION_INTERVAL


def _expire_timer(node: NodeState, timer: TimerState) -> bool:
    """Unregister a timer that fires. Return False if it was cancelled or replaced meanwhile."""
    if timer.due < 0:
        return False
    timer.due = -1
    if node.timers.get(timer.value) is timer:
        del node.timers[timer.value]
    return True


# -- waiting for the node -----------------------------------------------------------------


def deliver_or_queue(
    node: NodeState, event: Event, cause: int = -1, index: int = 0, timer: TimerState | None = None
) -> None:
    """Start the step for an event, or queue the event if the node is paused or busy."""
    if node.kernel is not None and (node.paused or not node.up) and node.kernel.handles(event):
        run_kernel_step(node, node.kernel, event, cause, index, timer)
    elif node.paused or node.work or node.inbox:
        if node.inbox is None:
            node.inbox = deque()
        if timer is not None:
            timer.queued = True
        node.inbox.append((event, cause, index, timer))
        if node.inbox_limit and (excess := node.inbox_limit.pop_overflow_message(node.inbox)):
            shed, cause, index, _ = excess
            envelope = Envelope(shed.src, node.id, shed.message, cause, index)
            node.cluster.network.drop(envelope, INBOX_FULL)
        node.refresh_fast_path_flags()
    elif node.service is None and node.slowdown == 1:
        run_handler(node, event, cause, index, timer)
    else:
        _begin_step(node, event, cause, index, timer)


def _begin_step(
    node: NodeState, event: Event, cause: int, index: int, timer: TimerState | None
) -> None:
    if node.service is not None:
        takes_us = node.service() * node.slowdown
    else:
        takes_us = 0 if node.slowdown == 1 else DEFAULT_SERVICE_US * node.slowdown
    if takes_us:
        start_service_time(node, takes_us, (event, cause, index, timer))
        node.refresh_fast_path_flags()
    else:
        run_handler(node, event, cause, index, timer)


def start_service_time(node: NodeState, takes_us: int, work: PendingStep) -> None:
    """Simulate processing time: keep the node busy for ``takes_us``, then handle the event."""
    node.work = work
    node.work_done_us = node.cluster.engine.now + takes_us
    node.cluster.engine.call_later(takes_us, _end_service_time, (node, work))


def _end_service_time(scheduled: tuple[NodeState, PendingStep]) -> None:
    node, work = scheduled
    if work is not node.work or node.work_done_us != node.cluster.engine.now:
        return  # stale callback: the node crashed or its slowdown changed
    node.work = None
    if node.paused:  # paused mid-step: restart the step on resume
        if node.inbox is None:
            node.inbox = deque()
        node.inbox.appendleft(work)
        return
    run_handler(node, *work)
    drain_inbox(node)


def drain_inbox(node: NodeState) -> None:
    """Begin the queued steps, until the node is busy or paused."""
    while node.inbox and not node.paused and not node.work:
        if node.cluster.due_triggers:  # the fault goes first, and may crash or pause this node
            node.cluster.engine.call_later(0, drain_inbox, node)
            break
        _begin_step(node, *take_next(node))
    if not node.inbox:
        node.inbox = None
        node.left_in_round = 0
    node.refresh_fast_path_flags()


# -- arriving events, and the fast path ---------------------------------------------------


def receive_unless_down(node: NodeState, envelope: Envelope) -> None:
    """Accept a message that has passed the network rules, or drop it if the node is down."""
    if node.on_fast_path:
        deliver((node, envelope.src, envelope.message), True)  # the rules have allowed it
        return
    if node.ready and node.stepping and node.stepping.try_handle_envelope(envelope):
        return
    event = Receive(envelope.src, envelope.message)
    if node.up or (node.kernel is not None and node.kernel.handles(event)):
        deliver_or_queue(node, event, envelope.cause, envelope.index)
    else:
        node.cluster.network.drop(envelope, "destination down")


def invoke(node: NodeState, operation: int, call: object, cause: int = -1) -> None:
    """Invoke a client operation on this node. It fails immediately if the node is down."""
    if node.on_fast_path:
        run_handler(node, Invoke(operation, call), cause, 0, None)
    elif node.up:
        deliver_or_queue(node, Invoke(operation, call), cause)
    else:
        node.cluster.refused_operations.add(operation)
        node.cluster.complete_operation(operation, Outcome("fail", f"{node.id} is down"))
        node.cluster.notify_change(node.id, "history")


@one_step
def deliver(sent: tuple[NodeState, NodeId, object], judged: bool = False) -> None:
    """Deliver a message. This is the event queue's callback, and the hottest code in a run.

    Args:
        sent: The destination node, the sender and the message.
        judged: Whether the network rules have already allowed this delivery.
    """
    node, src, message = sent
    if not node.on_fast_path or (node.rules and not judged):
        if node.up and not node.rules:
            deliver_or_queue(node, Receive(src, message))
        else:
            node.cluster.network.try_deliver(Envelope(src, node.id, message))
        return
    node.delivered += 1
    try:
        handler = node.spec.handlers.get(type(message))
        if handler is None:
            dispatch(node.process, Receive(src, message), node.ctx)
        else:
            handler(node.process, node.ctx, src, message)
        if node.delivered % node.validation_interval == 0:
            validate_process_fields(node)
    except BaseException as error:
        node.raise_run_error(error, Receive(src, message))
    if node.watch is not None:
        node.watch(node)


@one_step
def on_timer_due(timer: TimerState) -> None:
    """Fire a timer at its scheduled time, unless it has since been cancelled or postponed."""
    if timer.due < 0 or timer.queued:
        return
    node = timer.node
    if timer.moved:  # postponed since this entry was queued: queue it again for its new time
        timer.entry_at = timer.due
        timer.moved = False
        node.cluster.engine.call_at_with_key(timer.due, timer.key, timer.ring, timer)
        return
    if not node.on_fast_path:
        if node.ready and node.stepping is not None:
            node.stepping.handle_timer(timer)
        else:
            deliver_or_queue(node, Fire(timer.value), timer.cause, timer=timer)
        return
    timer.due = FIRING  # stays registered, so that a periodic timer reuses this object
    value = timer.value
    node.fired += 1
    try:
        handler = node.spec.timers.get(type(value))
        if handler is None:
            dispatch(node.process, Fire(value), node.ctx)
        else:
            handler(node.process, node.ctx, value)
        if timer.due == FIRING:  # the handler neither set it again nor cancelled it
            timer.due = -1
            del node.timers[value]
        if node.fired % node.validation_interval == 0:
            validate_process_fields(node)
    except BaseException as error:
        node.raise_run_error(error, Fire(value))
    if node.watch is not None:
        node.watch(node)
