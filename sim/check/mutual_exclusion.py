"""Checks that no two nodes are in the critical section at the same time.

This is condition I in Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System",
1978. The ``progress`` check covers condition III, that every request is granted.

Nodes must emit ``Entered`` and ``Left``. The model checker reads their ``inside`` attribute
instead.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from typing import Any

from splitbrain.protocols.contract import has_role, kind_of
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation, Result
from splitbrain.sim.check.stream import STOPS, NodeEvent, merge_by_time

ObservationRecord = tuple[int, str, object, int]
"""An emitted observation: ``(time in µs, node, observation, trace event id or -1)``."""

EXCLUSION = Obligation(
    "mutual-exclusion",
    "entries after another node's",
    "fewer than two nodes entered their critical section, so mutual exclusion was not tested",
)
OBLIGATIONS = (EXCLUSION,)


def check_mutual_exclusion(
    observations: Iterable[ObservationRecord], lifecycle: Iterable[tuple[int, str, str]]
) -> Result:
    """Check that no node entered the critical section while another was in it.

    A crash or departure counts as an exit. Pass a run's stream as ``observations``, or else its
    ``(time in µs, node, kind)`` events as ``lifecycle``.
    """
    evidence, stream = Evidence(EXCLUSION), merge_by_time(observations, lifecycle)
    inside: dict[str, int] = {}  # node → the event with which it entered
    entries: Counter[str] = Counter()
    for at, node, seen, event in stream:
        if isinstance(seen, NodeEvent):
            if seen in STOPS:
                inside.pop(node, None)
        elif kind_of(seen) == "Left":
            inside.pop(node, None)
        elif kind_of(seen) == "Entered":
            entries[node] += 1
            evidence.count(EXCLUSION, int(len(entries) > 1))
            for other, since in inside.items():
                why = f"{node} entered the critical section while {other} was inside"
                left = any(kind_of(record[2]) == "Left" for record in stream)
                hint = "" if left else f"{why}; no node ever emitted Left()"
                nodes, events = (other, node), (since, event)
                return evidence.violate(EXCLUSION, why, nodes, at, events, explanation=hint)
            inside[node] = event
    total = entries.total()
    return evidence.verdict(f"none of {total:,} critical sections overlapped", {"entries": total})


def at_most_one_in_critical_section(state: Any) -> str | None:
    """Check that at most one live node is in the critical section."""
    inside = [node for node, process in state.items() if _is_inside(process)]
    return f"{' and '.join(inside)} are in the critical section" if len(inside) > 1 else None


def any_in_critical_section(state: Any) -> bool:
    """Return whether any node is in the critical section."""
    return any(_is_inside(process) for _, process in state.items())


def _is_inside(process: Any) -> bool:
    return has_role(process, "inside") and bool(process.inside)
