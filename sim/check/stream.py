"""One stream of a run's observations, crashes and recoveries, in the order of execution.

Timestamps cannot give this order: a node can crash, recover and act within one microsecond.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from enum import Enum
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster

Record = tuple[int, str, object, int]
"""``(time in µs, node, an observation or a NodeEvent, trace event id or -1)``."""


class NodeEvent(Enum):
    """A change of a node's status. It appears in a stream in the place of an observation."""

    CRASH = "crash"
    RECOVER = "recover"
    JOIN = "join"
    LEAVE = "leave"
    PAUSE = "pause"
    RESUME = "resume"


STOPS = (NodeEvent.CRASH, NodeEvent.LEAVE)
"""The events that end a node's incarnation."""
NODE_EVENTS = {event.value: event for event in NodeEvent}
"""The node events by their kind in a trace."""


class StreamOrder:
    """A cluster's node events, each with the number of observations that precede it."""

    def __init__(self, cluster: Cluster) -> None:
        self.events: list[tuple[int, Record]] = []

    def merge(self, observations: Sequence[Record], omit: Collection[int] = ()) -> list[Record]:
        """Insert the node events among ``observations``, leaving out the indexes in ``omit``."""
        stream: list[Record] = []
        start = 0
        # The last pair has no event: it adds the observations that follow the last node event.
        for end, event in (*self.events, (len(observations), None)):
            between = observations[start:end]
            if omit:
                between = [seen for index, seen in enumerate(between, start) if index not in omit]
            stream += between
            if event:
                stream.append(event)
            start = end
        return stream


def record_stream_order(cluster: Cluster, observations: Sequence[Record]) -> None:
    """Note where each node event falls in ``observations``, a list that grows during the run."""
    events = cluster.get_or_create_shared_state(StreamOrder).events

    def note(node: str, kind: str, event: int) -> None:
        if kind in NODE_EVENTS:
            events.append((len(observations), (cluster.now, node, NODE_EVENTS[kind], event)))

    cluster.lifecycle_observers.append(note)


def merge_by_time(
    observations: Iterable[Record], lifecycle: Iterable[tuple[int, str, str]]
) -> list[Record]:
    """Approximate a stream from two lists, for callers that do not have the order of execution.

    At equal times, observations come first. With an empty ``lifecycle``, a stream is unchanged.
    """
    events = [
        (at, node, NODE_EVENTS[kind], -1) for at, node, kind in lifecycle if kind in NODE_EVENTS
    ]
    return sorted([*observations, *events], key=lambda record: record[0])
