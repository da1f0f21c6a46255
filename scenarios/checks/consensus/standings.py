"""Records the roles, terms and leaders that the front ends cannot read from a trace.

A trace has only the fields of a state. Suppose that a protocol computes ``role`` from its field
``view``, in a property. The viewer then gets each node's role from this record instead.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.protocols.standing import (
    Standing,
    computed_fields,
    peek,
    read_standing,
    read_term,
    term_word,
)
from splitbrain.sim.check.step_watchers import add_after_step_callback
from splitbrain.sim.check.stream import NODE_EVENTS, STOPS

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.cluster.node import Node

STANDING_MONITOR = "standings"
"""The key of a run's `StandingMonitor` in ``RunResult.attached``."""
_DOWN = Standing()


class StandingChange(NamedTuple):
    """A node's new `Standing`, and the trace event that gave it."""

    event: int
    node: str
    role: str | None
    term: int | None
    leader: str | None


class StandingMonitor:
    """Follows the nodes whose role, term or leader is a property.

    Attributes:
        changes: Their changes in order, including those of steps that a crash undid.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.changes: list[StandingChange] = []
        self._latest: dict[str, Standing] = {}
        for node in cluster.non_byzantine_nodes.values():
            if computed_fields(type(node.process)):
                self._latest[node.id] = _DOWN
                add_after_step_callback(node, self._after_step)
        cluster.lifecycle_observers.append(self._note_stop)

    def _after_step(self, node: Node) -> None:
        standing = read_standing(partial(peek, node.process))
        if standing != self._latest[node.id]:
            self._record(node.step_cause, node.id, standing)

    def _note_stop(self, node: str, kind: str, event: int) -> None:
        if node in self._latest and NODE_EVENTS.get(kind) in STOPS:
            self._record(event, node, _DOWN)

    def _record(self, event: int, node: str, standing: Standing) -> None:
        self._latest[node] = standing
        self.changes.append(StandingChange(event, node, *standing))


def term_word_of(cluster: Cluster) -> str:
    """Return the `term_word` of the first node with a role and a term, or "" if there is none."""
    for node in cluster.nodes.values():
        read = partial(peek, node.process)
        if read_standing(read).role and (term := read_term(read)):
            return term_word(type(node.process), term)
    return ""
