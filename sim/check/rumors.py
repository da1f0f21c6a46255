"""Reads from a run's stream when each node learned each rumor."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, NamedTuple

from splitbrain.protocols.contract import field_of, kind_of
from splitbrain.sim.check.stream import Record


class Arrival(NamedTuple):
    """The first time that a node learned a rumor, at some ``position`` in a stream."""

    at_us: int
    node: str
    event: int
    position: int


class Rumor(NamedTuple):
    """A rumor, and its arrivals by node, in order. The first one is at its origin."""

    value: Any
    arrivals: dict[str, Arrival]


def collect_rumors(stream: Iterable[Record]) -> dict[str, Rumor]:
    """Return the rumors by the text of their value, in the order in which they started."""
    rumors: dict[str, Rumor] = {}
    for position, (at, node, seen, event) in enumerate(stream):
        if kind_of(seen) == "Learned":
            value = field_of(seen, "rumor")
            rumor = rumors.setdefault(str(value), Rumor(value, {}))
            rumor.arrivals.setdefault(node, Arrival(at, node, event, position))
    return rumors
