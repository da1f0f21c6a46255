"""Reads from a run's stream when each node learned each rumor, and stopped spreading it."""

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


def collect_removals(stream: Iterable[Record]) -> dict[str, dict[str, int]]:
    """Return when each node stopped spreading each rumor for good, by the text of its value."""
    removals: dict[str, dict[str, int]] = {}
    for at, node, seen, _ in stream:
        kind = kind_of(seen)
        if kind not in ("Learned", "Removed"):
            continue
        removed = removals.setdefault(str(field_of(seen, "rumor")), {})
        if kind == "Removed":
            removed.setdefault(node, at)
        else:  # a node that has forgotten a rumor can be infected again
            removed.pop(node, None)
    return removals
