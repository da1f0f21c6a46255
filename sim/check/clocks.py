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
    seen: Any  # the Stamped observation
    id: int  # in the trace, or -1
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
    by_node_and_number: dict[tuple[str, int], CausalEvent] = {}
    last_of_node: dict[str, CausalEvent] = {}
    for at_us, node, stamp, trace_id in observations:
        if kind_of(stamp) != "Stamped":
            continue
        previous = last_of_node.get(node)
        send = by_node_and_number.get(stamp.heard) if stamp.heard else None
        predecessors = tuple(cause for cause in (previous, send) if cause is not None)
        past = _merge_causal_pasts(predecessors)
        past[node] = past.get(node, 0) + 1
        physical_us = field_of(stamp, "physical_us", 0)
        latest_us = max(0, physical_us, *(cause.latest_us for cause in predecessors))
        event = CausalEvent(at_us, node, seen=stamp, id=trace_id, past=past, latest_us=latest_us)
        yield event, predecessors
        by_node_and_number[node, stamp.event] = event
        last_of_node[node] = event


def _merge_causal_pasts(events: Iterable[CausalEvent]) -> dict[str, int]:
    past: dict[str, int] = {}
    for event in events:
        for node, count in event.past.items():
            past[node] = max(count, past.get(node, 0))
    return past


def check_clock_condition(observations: Iterable[ObservationRecord]) -> Result:
    """Check the logical clocks of every event against the happened-before relation."""
    evidence = Evidence(*OBLIGATIONS)
    event_count = 0
    for event, predecessors in events_with_predecessors(observations):
        event_count += 1
        clocks = [clock for clock in _CLOCKS if field_of(event.seen, clock.id) is not None]
        if not clocks:
            why = "a Stamped observation has no clock; add `lamport`, `vector` or `hybrid`"
            evidence.undecided(MESSAGES, why)
        heard = event.seen.heard
        if heard and heard not in {(cause.node, cause.seen.event) for cause in predecessors}:
            sender = heard[0]
            number = heard[1]
            why = f"{event} heard event {number} of {sender}, which no earlier Stamped reports"
            evidence.undecided(MESSAGES, why)
        for clock in clocks:
            evidence.count(clock)
        if any(cause.node != event.node for cause in predecessors):
            evidence.count(MESSAGES)
        violation = next(_clock_violations(event, predecessors), None)
        if violation is not None:
            clock, why = violation
            witnesses = (*predecessors, event)
            nodes = dict.fromkeys(witness.node for witness in witnesses)
            trace_ids = [witness.id for witness in witnesses]
            return evidence.violate(clock, why, nodes, event.at_us, trace_ids)
    facts = {"events": event_count, "messages": evidence[MESSAGES]}
    return evidence.verdict(f"all clocks are correct at each of {event_count:,} events", facts)


def clock_metrics(observations: Iterable[ObservationRecord]) -> dict[str, Any]:
    """Compute logical clock metrics from a run's observations.

    ``events`` is the number of events. ``concurrent`` is the fraction of event pairs at different
    nodes that are concurrent. ``ahead_us`` is the furthest that a hybrid clock ran ahead of its
    node's physical clock.
    """
    events = [event for event, _ in events_with_predecessors(observations)]
    pairs = [
        (earlier, later) for earlier, later in combinations(events, 2) if earlier.node != later.node
    ]
    # The event that was emitted later cannot precede the other, so one direction suffices.
    concurrent = sum(not later.causally_follows(earlier) for earlier, later in pairs)
    stamps = [event.seen for event in events]
    leads_us = [stamp.hybrid.l - stamp.physical_us for stamp in stamps if field_of(stamp, "hybrid")]
    return {
        "events": len(events),
        "concurrent": round(concurrent / len(pairs), 4) if pairs else None,
        "ahead_us": max(leads_us, default=None),
    }


def _clock_violations(
    event: CausalEvent, predecessors: tuple[CausalEvent, ...]
) -> Iterator[tuple[Obligation, str]]:
    """Yield each clock of an event that contradicts its causal predecessors, with a message."""
    lamport = field_of(event.seen, "lamport")
    if lamport is not None:
        for predecessor in predecessors:
            earlier = field_of(predecessor.seen, "lamport")
            if earlier is not None and earlier >= lamport:
                cause = f"{predecessor}, which happened before it, has {earlier}"
                yield LAMPORT, f"{event} has Lamport time {lamport}, but {cause}"

    vector = field_of(event.seen, "vector")
    if vector is not None:
        counts = dict(getattr(vector, "counts", vector))
        nonzero_counts = {node: count for node, count in counts.items() if count}
        if nonzero_counts != event.past:
            expected = _format_vector(event.past)
            yield VECTOR, f"{event} has the vector clock {_format_vector(counts)}, not {expected}"

    hybrid = field_of(event.seen, "hybrid")
    if hybrid is not None:
        for predecessor in predecessors:
            earlier = field_of(predecessor.seen, "hybrid")
            if earlier is not None and (earlier.l, earlier.c) >= (hybrid.l, hybrid.c):
                cause = f"{predecessor}, which happened before it, has {earlier.l}.{earlier.c}"
                yield HYBRID, f"{event} has the hybrid time {hybrid.l}.{hybrid.c}, but {cause}"
        if hybrid.l != event.latest_us:
            highest = f"the highest physical time in its causal past is {event.latest_us}"
            yield HYBRID, f"{event} has the hybrid time {hybrid.l}, but {highest}"


def _format_vector(counts: Mapping[str, int]) -> str:
    return "(" + ", ".join(f"{node}: {counts[node]}" for node in sorted(counts)) + ")"
