"""Logs what a state machine does to its cluster, so that a failure can be repeated with a trace.

Tracing the example itself could change its outcome: a trace rejects values, such as lists, that an
untraced run accepts, and Hypothesis would report that other error.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import closing, suppress
from typing import Any, TypeVar

from splitbrain._runtime.error_attribution import RunError
from splitbrain.protocols.step import snapshot
from splitbrain.sim.check.step_watchers import add_after_step_callback
from splitbrain.sim.cluster import Cluster

T = TypeVar("T")


class InputLog:
    """The inputs of one cluster, each with the time at which it was applied."""

    def __init__(self) -> None:
        self._inputs: list[tuple[int, Callable[[Cluster], object]]] = []

    def apply(self, cluster: Cluster, action: Callable[[Cluster], T]) -> T:
        """Log an action and apply it to ``cluster``."""
        self._inputs.append((cluster.now, action))
        return action(cluster)

    def replay(self, original: Cluster, copy: Cluster) -> list[int] | None:
        """Apply the inputs to the new cluster ``copy``, and return the event ids of its steps.

        Returns None if it ends in another state than ``original``, which then had other inputs too.
        """
        steps: list[int] = []
        with closing(copy), suppress(RunError):
            for time_us, action in self._inputs:
                if copy.now < time_us:
                    copy.run_until(time_us)
                known = set(copy.nodes)
                action(copy)
                for node in (node for name, node in copy.nodes.items() if name not in known):
                    add_after_step_callback(node, lambda stepped: steps.append(stepped.step_cause))
            if copy.now < original.now:
                copy.run_until(original.now)
        return steps if _end_state(copy) == _end_state(original) else None


def _end_state(cluster: Cluster) -> Any:
    states = {name: snapshot(node.process) for name, node in cluster.nodes.items()}
    return cluster.now, cluster.delivered_count, cluster.history, cluster.lifecycle, states
