"""Checks that no two nodes are in the critical section at the same time.

This is condition I in Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System",
1978. The ``progress`` check covers condition III, that every request is granted.

Nodes must emit ``Entered`` and ``Left``. The model checker reads their ``inside`` attribute
instead.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from splitbrain.sim.check.result import Ok, Result, Unknown, build_violation

ObservationRecord = tuple[int, str, object, int]
"""An emitted observation: ``(time in µs, node, observation, trace event id or -1)``."""


def check_mutual_exclusion(
    observations: Iterable[ObservationRecord], lifecycle: Iterable[tuple[int, str, str]]
) -> Result:
    """Check that no node entered the critical section while another was in it.

    ``lifecycle`` holds ``(time in µs, node, kind)`` events; ``crash`` and ``leave`` count as exits.
    """
    events = [(at, node, type(seen).__name__, event) for at, node, seen, event in observations]
    events += [(at, node, "Left", -1) for at, node, kind in lifecycle if kind in ("crash", "leave")]
    inside: dict[str, int] = {}  # node → the event with which it entered
    entries = 0
    for at, node, kind, event in sorted(events, key=lambda one: one[0]):
        if kind == "Left":
            inside.pop(node, None)
        elif kind == "Entered":
            entries += 1
            if inside:
                other, since = next(iter(inside.items()))
                why = f"{node} entered the critical section while {other} was inside"
                return build_violation(why, (other, node), at, (since, event))
            inside[node] = event
    if not entries:
        return Unknown("no node entered its critical section, so mutual exclusion was not tested")
    return Ok(f"none of {entries:,} critical sections overlapped", {"entries": entries})


def at_most_one_in_critical_section(state: Any) -> str | None:
    """Check that at most one live node is in the critical section."""
    inside = [node for node, process in state.items() if process and process.inside]
    return f"{' and '.join(inside)} are in the critical section" if len(inside) > 1 else None


def any_in_critical_section(state: Any) -> bool:
    """Return whether any node is in the critical section."""
    return any(process and process.inside for _, process in state.items())
