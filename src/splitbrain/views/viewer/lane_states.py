"""Finds the periods in which a node suspects a peer, is in doubt, knows a rumor or leads.

They come from the documented observations, so a user's protocol gets them too. A trace holds only
the names of a user's classes and fields; ``contracts`` says which documented ones they stand for.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from heapq import merge
from typing import Any, NamedTuple

from splitbrain._runtime.text import truncate
from splitbrain.report.run_timeline.facts import format_nodes
from splitbrain.sim.check.commit import parse_vote_or_decision
from splitbrain.views.plots.trace_observations import TraceObservation

_MAX_NAMED = 4
_MAX_NAME_LENGTH = 24
_PLURALS = {"suspicion": "nodes", "doubt": "transactions", "rumor": "rumors"}
_ENDED_BY_A_CRASH = ("suspicion", "leader")  # a participant's locks outlast a crash


class _Change(NamedTuple):
    """An item, such as a suspected peer, that enters or leaves one row of a node's lane."""

    kind: str
    item: str
    holds: bool
    detector: str = ""


def lane_states(
    observations: Iterable[TraceObservation],
    lifecycle: Iterable[tuple[int, str, str]],
    contracts: Mapping[str, Any],
    end_us: int,
) -> list[dict[str, Any]]:
    """Return the rows of the lanes: a ``kind``, a ``detector``, and ``periods`` by node.

    A period is ``[from µs, until µs, text]``.
    """
    rows: dict[tuple[str, str], dict[str, list[list[Any]]]] = {}
    held: dict[tuple[str, str, str], dict[str, None]] = {}
    reader = _ChangeReader()

    def record(t: int, node: str, kind: str, detector: str) -> None:
        periods = rows[kind, detector].setdefault(node, [])
        if periods and periods[-1][1] == end_us:
            periods[-1][1] = t
            if periods[-1][0] == t:
                periods.pop()
        if items := held[node, kind, detector]:
            text = f"{len(items)} {_PLURALS.get(kind)}" if len(items) > _MAX_NAMED else ""
            periods.append([t, end_us, text or _name(kind, [*items])])

    stops = (TraceObservation(t, n, "", {}) for t, n, how in lifecycle if how in ("crash", "leave"))
    named = (_documented(one, contracts) for one in observations if one.kind)
    for seen in merge(named, stops, key=lambda one: one.t):
        if not seen.kind:
            for row in rows:
                if row[0] in _ENDED_BY_A_CRASH and held.get((seen.node, *row)):
                    held[seen.node, row[0], row[1]].clear()
                    record(seen.t, seen.node, *row)
        elif change := reader.read(seen):
            kind, item, holds, detector = change
            items = held.setdefault((seen.node, kind, detector), {})
            if kind == "leader":  # one term at a time
                items.clear()
            elif holds == (item in items):
                continue
            items.pop(item, None)
            items.update({item: None} if holds else {})
            rows.setdefault((kind, detector), {})
            record(seen.t, seen.node, kind, detector)
    return [{"kind": k, "detector": d, "periods": rows[k, d]} for k, d in sorted(rows)]


def _name(kind: str, items: Sequence[str]) -> str:
    short = [truncate(item, _MAX_NAME_LENGTH) for item in items]
    return format_nodes(short) if kind == "suspicion" else ", ".join(short)


def _documented(seen: TraceObservation, contracts: Mapping[str, Any]) -> TraceObservation:
    """Give an observation the names that its class declared with ``@contract``."""
    if (declared := contracts.get(seen.kind)) is None:
        return seen
    fields = dict(seen.fields)
    for role, path in declared["fields"].items():
        value: Any = seen.fields if path else None
        for name in (path or "").split("."):
            value = value.get(name) if isinstance(value, Mapping) else None
        fields[role] = value
    return seen._replace(kind=declared["kind"], fields=fields)


class _ChangeReader:
    """Reads observations in time order. As in the timeline, T1 is the first transaction."""

    def __init__(self) -> None:
        self._names: dict[str, str] = {}
        self._decided: set[tuple[str, str]] = set()

    def read(self, seen: TraceObservation) -> _Change | None:
        kind, get = seen.kind, seen.fields.get
        if kind in ("Suspect", "Trust") and isinstance(get("peer"), str):
            return _Change("suspicion", str(get("peer")), kind == "Suspect", str(get("detector")))
        if kind in ("BecameLeader", "SteppedDown"):
            return _Change("leader", str(get("term") or ""), kind == "BecameLeader")
        if kind == "Learned" and get("rumor") is not None:
            return _Change("rumor", str(get("rumor")), True)
        if kind not in ("Began", "Voted", "InDoubt", "Decided") or get("tx") is None:
            return None
        tx = self._names.setdefault(repr(get("tx")), f"T{len(self._names) + 1}")
        if kind == "Decided":
            self._decided.add((seen.node, tx))
            return _Change("doubt", tx, False)
        is_new_yes = parse_vote_or_decision(get("yes")) and (seen.node, tx) not in self._decided
        return _Change("doubt", tx, True) if kind == "InDoubt" or is_new_yes else None
