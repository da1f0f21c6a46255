"""The periods in which nodes were down, paused or absent."""

from __future__ import annotations

from collections.abc import Container, Iterable
from typing import NamedTuple

from splitbrain.sim.check.suspicion_timeline import Span

DOWN = ("crash", "leave")
"""The kinds of stop in which a node has no running process."""

_ENDED_BY = {
    "recover": DOWN,
    "join": DOWN,
    "resume": ("pause",),
    "crash": ("pause",),
    "leave": ("pause",),
}


class NodeStop(NamedTuple):
    """A period that began with a node's ``crash``, ``pause`` or ``leave``, which is its ``kind``.

    ``ended_by`` is the kind of the event at ``until_us``. If the stop lasts until the end of the
    run, they are "" and None. A restart within one microsecond gives an empty period.
    """

    node: str
    kind: str
    from_us: int
    until_us: int | None = None
    ended_by: str = ""


def collect_stops(lifecycle: Iterable[tuple[int, str, str]]) -> list[NodeStop]:
    """Return the stops in the order in which they began, given (time in µs, node, kind) events."""
    stops: list[NodeStop] = []
    ongoing: dict[tuple[str, str], int] = {}  # by node and kind: the index in `stops`
    for at, node, kind in lifecycle:
        for ended in _ENDED_BY.get(kind, ()):
            if (index := ongoing.pop((node, ended), None)) is not None:
                stops[index] = stops[index]._replace(until_us=at, ended_by=kind)
        if kind in (*DOWN, "pause") and (node, kind) not in ongoing:
            ongoing[node, kind] = len(stops)
            stops.append(NodeStop(node, kind, at))
    return stops


def spans_by_node(
    stops: Iterable[NodeStop], kinds: Container[str], open_until_us: int
) -> dict[str, list[Span]]:
    """Return each node's stops of some kinds. One that never ends lasts until ``open_until_us``."""
    spans: dict[str, list[Span]] = {}
    for stop in stops:
        if stop.kind in kinds:
            until_us = open_until_us if stop.until_us is None else stop.until_us
            spans.setdefault(stop.node, []).append((stop.from_us, until_us))
    return spans
