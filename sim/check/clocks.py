"""Checks Lamport, vector and hybrid clocks against the true happened-before relation.

Sources: Lamport 1978, the Clock Condition: if a happened before b, then C(a) < C(b). Mattern 1989:
a vector clock counts the events in an event's causal past. Kulkarni et al. 2014: a hybrid clock
exceeds that of all predecessors, and its l is the highest physical time in the causal past.

Nodes must emit ``Stamped(event, heard, physical_us, …)`` at each event. ``event`` is the local
event number; ``heard`` is the sender's node and event number if a message was received. The clocks
are any of ``lamport``, ``vector`` (counts by node) and ``hybrid`` (with ``l`` and ``c``).
Happened-before is computed from local order and send-receive edges, without using those clocks.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from itertools import combinations
from typing import Any

from splitbrain.protocols.contract import field_of, kind_of
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation, Result

ObservationRecord = tuple[int, str, Any, int]
"""An emitted observation: ``(time in µs, node, observation, trace event id or -1)``."""

MESSAGES = Obligation(
    "messages", "messages", "no node received a message from another, so no clocks were compared"
)
LAMPORT = Obligation(
    "lamport", "Lamport timestamps", text="an event's Lamport time exceeds that of its causes"
)
VECTOR = Obligation(
    "vector", "vector timestamps", text="a vector clock counts the events in the causal past"
)
HYBRID = Obligation(
    "hybrid",
    "hybrid timestamps",
    text="a hybrid time exceeds that of its causes, and follows their highest physical time",
)
_CLOCKS = (LAMPORT, VECTOR, HYBRID)  # each id is the name of the clock's field
OBLIGATIONS = (MESSAGES, *_CLOCKS)


@dataclass(frozen=True, slots=True)
class CausalEvent:
    """An event with its true causal past, which includes the event itself.

    ``past`` counts each node's events in the causal past; ``latest_us`` is the highest physical
    time among them.
    """

    at_us: int
    node: str
    seen: Any
    id: int
    past: Mapping[str, int]
    latest_us: int

    def causally_follows(self, other: CausalEvent) -> bool:
        """Return whether ``other`` is in this event's causal past."""
        return self.past.get(other.node, 0) >= other.past[other.node]

    def __str__(self) -> str:
        return f"event {self.seen.event} of {self.node}"


def events_with_predecessors(
    observations: Iterable[ObservationRecord],
) -> Iterator[tuple[CausalEvent, tuple[CausalEvent, ...]]]:
    """Yield each event with its immediate causal predecessors, in emission order.

    The predecessors are the node's previous event and, for a receive, the matching send.
    """
    known: dict[tuple[str, int], CausalEvent] = {}
    last: dict[str, CausalEvent] = {}
    for at, node, seen, event in observations:
        if kind_of(seen) == "Stamped":
            sent = known.get(seen.heard) if seen.heard else None
            before = tuple(one for one in (last.get(node), sent) if one is not None)
            past: dict[str, int] = {}
            for one in before:
                past |= {name: max(n, past.get(name, 0)) for name, n in one.past.items()}
            past[node] = past.get(node, 0) + 1
            latest_us = max(0, field_of(seen, "physical_us", 0), *(one.latest_us for one in before))
            now = CausalEvent(at, node, seen, event, past, latest_us)
            yield now, before
            known[node, seen.event] = last[node] = now


def check_clock_condition(observations: Iterable[ObservationRecord]) -> Result:
    """Check the logical clocks of every event against the happened-before relation."""
    evidence, events = Evidence(*OBLIGATIONS), 0
    for now, before in events_with_predecessors(observations):
        events += 1
        clocks = [clock for clock in _CLOCKS if field_of(now.seen, clock.id) is not None]
        if not clocks:
            why = "a Stamped observation has no clock; add `lamport`, `vector` or `hybrid`"
            evidence.undecided(MESSAGES, why)
        if (heard := now.seen.heard) and heard not in {
            (one.node, one.seen.event) for one in before
        }:
            why = f"{now} heard event {heard[1]} of {heard[0]}, which no earlier Stamped reports"
            evidence.undecided(MESSAGES, why)
        for clock in clocks:
            evidence.count(clock)
        evidence.count(MESSAGES, int(any(one.node != now.node for one in before)))
        for clock, why in _clock_violations(now, before):
            nodes = dict.fromkeys(one.node for one in (*before, now))
            return evidence.violate(clock, why, nodes, now.at_us, (e.id for e in (*before, now)))
    facts = {"events": events, "messages": evidence[MESSAGES]}
    return evidence.verdict(f"all clocks are correct at each of {events:,} events", facts)


def clock_metrics(observations: Iterable[ObservationRecord]) -> dict[str, Any]:
    """Compute logical clock metrics from a run's observations.

    ``events`` is the number of events. ``concurrent`` is the fraction of event pairs at different
    nodes that are concurrent. ``ahead_us`` is the furthest that a hybrid clock ran ahead of its
    node's physical clock.
    """
    events = [now for now, _ in events_with_predecessors(observations)]
    apart = [(a, b) for a, b in combinations(events, 2) if a.node != b.node]
    # a was emitted first, so b cannot precede it
    concurrent = sum(not b.causally_follows(a) for a, b in apart)
    hybrid = [
        one.seen.hybrid.l - one.seen.physical_us for one in events if field_of(one.seen, "hybrid")
    ]
    return {
        "events": len(events),
        "concurrent": round(concurrent / len(apart), 4) if apart else None,
        "ahead_us": max(hybrid, default=None),
    }


def _clock_violations(
    now: CausalEvent, before: tuple[CausalEvent, ...]
) -> Iterator[tuple[Obligation, str]]:
    """Yield each clock of an event that contradicts its causal predecessors, with a message."""
    lamport, vector, hybrid = (field_of(now.seen, clock.id) for clock in _CLOCKS)
    for one in before if lamport is not None else ():
        if (earlier := field_of(one.seen, "lamport")) is not None and earlier >= lamport:
            cause = f"{one}, which happened before it, has {earlier}"
            yield LAMPORT, f"{now} has Lamport time {lamport}, but {cause}"
    counts = {} if vector is None else dict(getattr(vector, "counts", vector))
    if vector is not None and {node: n for node, n in counts.items() if n} != now.past:
        expected = _format_vector(now.past)
        yield VECTOR, f"{now} has the vector clock {_format_vector(counts)}, not {expected}"
    if hybrid is None:
        return
    for one in before:
        earlier = field_of(one.seen, "hybrid")
        if earlier is not None and (earlier.l, earlier.c) >= (hybrid.l, hybrid.c):
            cause = f"{one}, which happened before it, has {earlier.l}.{earlier.c}"
            yield HYBRID, f"{now} has the hybrid time {hybrid.l}.{hybrid.c}, but {cause}"
    if hybrid.l != now.latest_us:
        highest = f"the highest physical time in its causal past is {now.latest_us}"
        yield HYBRID, f"{now} has the hybrid time {hybrid.l}, but {highest}"


def _format_vector(counts: Mapping[str, int]) -> str:
    return "(" + ", ".join(f"{node}: {counts[node]}" for node in sorted(counts)) + ")"
