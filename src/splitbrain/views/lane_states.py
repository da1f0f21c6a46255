"""Lays out the periods in which a node suspects a peer, is in doubt, knows a rumor or leads."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Any, NamedTuple

from splitbrain._runtime.text import truncate
from splitbrain.report.run_timeline.facts import format_nodes, group_by
from splitbrain.views.shown_facts import Period, ShownFacts, spans_until

_MAX_NAMED = 4
_MAX_NAME_LENGTH = 24
_PLURALS = {"suspicion": "nodes", "doubt": "transactions", "rumor": "rumors"}


class _Item(NamedTuple):
    """Something that a row of a node's lane shows for a period, such as a suspected peer."""

    kind: str
    node: str
    name: str
    period: Period
    detector: str = ""


def lane_states(facts: ShownFacts, end_us: int) -> list[dict[str, Any]]:
    """Return the rows of the lanes: a ``kind``, a ``detector``, and ``periods`` by node.

    A period is ``[from µs, until µs, text]``.
    """
    begun = (item for item in _items(facts, end_us) if item.period[0] <= end_us)
    rows = group_by(begun, lambda item: (item.kind, item.detector))
    return [
        {
            "kind": kind,
            "detector": detector,
            "periods": {
                node: _periods(kind, own, end_us)
                for node, own in group_by(rows[kind, detector], lambda item: item.node).items()
            },
        }
        for kind, detector in sorted(rows)
    ]


def _items(facts: ShownFacts, end_us: int) -> Iterator[_Item]:
    for (detector, monitor, peer), suspicions in facts.suspicions.items():
        for period in suspicions.periods:
            yield _Item("suspicion", monitor, peer, period, detector)
    for name, _, doubts in facts.transactions:
        for doubt in doubts:
            yield _Item("doubt", doubt.start.node, name, (doubt.start.at_us, doubt.until_us))
    for name, arrivals, _ in facts.rumors:
        for arrival in arrivals:
            yield _Item("rumor", arrival.node, name, (arrival.at_us, None))
    for tenure in facts.tenures_until(end_us):
        yield _Item("leader", tenure.node, str(tenure.term or ""), (tenure.from_us, tenure.to_us))


def _periods(kind: str, items: Sequence[_Item], end_us: int) -> list[list[Any]]:
    """Divide one node's row wherever an item begins or ends, and name the items of each part."""
    edges = sorted(
        (at_us, number)
        for number, item in enumerate(items)
        for span in spans_until([item.period], end_us)
        for at_us in span
    )
    held: dict[int, str] = {}
    periods: list[list[Any]] = []
    for at_us, same_time in groupby(edges, key=lambda edge: edge[0]):
        if held:
            periods[-1][1] = at_us
        for _, number in same_time:
            if held.pop(number, None) is None:  # an item's first edge is its start
                held[number] = items[number].name
        if len(held) > _MAX_NAMED:
            periods.append([at_us, end_us, f"{len(held)} {_PLURALS.get(kind)}"])
        elif held:
            periods.append([at_us, end_us, _name(kind, [*held.values()])])
    return periods


def _name(kind: str, items: Sequence[str]) -> str:
    short = [truncate(item, _MAX_NAME_LENGTH) for item in items]
    return format_nodes(short) if kind == "suspicion" else ", ".join(short)
