"""Finds the timers that a state machine's examples never let expire.

Suppose that a failure detector has a timeout of 10 s, and that no example lets more than 6 s pass.
The detector then never suspects anyone, and the test passes whatever that handler does.
"""

from __future__ import annotations

from splitbrain.sim.check.step_watchers import add_after_step_callback
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.node import Node


def note_reached_timers(cluster: Cluster, reached: dict[str, bool]) -> None:
    """Keep ``reached`` up to date: for each class of timer that is set, whether one has expired."""
    for node in cluster.nodes.values():
        add_after_step_callback(node, _TimerWatch(reached).after_step)


class _TimerWatch:
    """Compares the time of each step of one node with the deadlines that it had before."""

    def __init__(self, reached: dict[str, bool]) -> None:
        self._reached = reached
        self._deadlines: list[tuple[str, int]] = []

    def after_step(self, node: Node) -> None:
        if node.guest is not None:  # the timers of a program belong to its runtime
            return
        for name, due_us in self._deadlines:
            if due_us == node.cluster.now:
                self._reached[name] = True
        self._deadlines = []
        for value, timer in node.timers.items():
            name = type(value).__name__
            if not self._reached.setdefault(name, False):
                self._deadlines.append((name, timer.due))
