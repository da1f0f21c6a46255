"""A node's timers: setting, postponing, cancelling and listing them."""

from __future__ import annotations

from collections.abc import Callable

from splitbrain.protocols.step import validate_value
from splitbrain.sim.cluster.node_state import NodeState, TimerState
from splitbrain.sim.cluster.step import FIRING, on_timer_due

_CANCELLED = -1  # as a timer's `due`: its entry stays in the event queue, but does nothing


class Timer(TimerState):
    """A timer as an entry of the event queue."""

    __slots__ = ()
    ring = staticmethod(on_timer_due)


def set_timer(node: NodeState, value: object, after_us: int) -> None:
    """Set a timer that fires with ``value`` after ``after_us`` on the node's local clock.

    A pending timer with an equal value is replaced.
    """
    engine = node.cluster.engine
    if node.clock is not None:
        after_us = node.clock.to_global_delay(after_us)
        node.clock.late_timers.cancel(value, engine.now)
    due = engine.now + after_us
    timer = node.timers.get(value)
    if timer is not None and timer.due != FIRING:
        if due > timer.entry_at and not timer.queued:
            # Postponed: reuse the queue entry, which `on_timer_due` reschedules when it comes up.
            timer.key = engine.reserve_ordering_key()
            timer.due = due
            timer.cause = node.step_cause
            timer.moved = True
            return
        timer.due = _CANCELLED
        timer = None
    if timer is None:
        validate_value(value)
        timer = node.timers[value] = Timer(node, value)
    timer.cause = node.step_cause
    engine.schedule_alarm(timer, after_us)


def cancel_timer(node: NodeState, value: object) -> None:
    """Cancel the timer equal to ``value``, if it is set."""
    timer = node.timers.pop(value, None)
    if timer is not None:
        timer.due = _CANCELLED
        if node.clock is not None:
            node.clock.late_timers.cancel(value, node.cluster.engine.now)


def timers_by_deadline(node: NodeState, kind: str = "") -> list[TimerState]:
    """List pending timers by deadline, optionally only those whose class name is ``kind``."""
    matching = (timer for timer in node.timers.values() if kind in ("", type(timer.value).__name__))
    waiting = (timer for timer in matching if timer.due >= 0 and not timer.queued)
    return sorted(waiting, key=lambda timer: (timer.due, timer.key))


def fire_timer_early(node: NodeState, is_meant: Callable[[object], bool], skip: int = 0) -> bool:
    """Fire a pending timer early, and return False if no timer matches.

    The pending timers are sorted by deadline and filtered by ``is_meant``, which gets a value.
    The first ``skip`` timers are passed over, and the next one fires.
    """
    meant = [timer for timer in timers_by_deadline(node) if is_meant(timer.value)]
    selected = meant[skip : skip + 1]
    if not selected:
        return False
    timer = selected[0]
    timer.due = _CANCELLED
    if node.clock is not None:
        node.clock.late_timers.cancel(timer.value, node.cluster.engine.now)
    replacement = node.timers[timer.value] = Timer(node, timer.value)
    replacement.cause = timer.cause
    node.cluster.engine.schedule_alarm(replacement, 0)
    return True
