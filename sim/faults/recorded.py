"""Recovers the fault behind a trace's ``fault`` or ``heal`` event, to describe it from fields."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from splitbrain.sim.faults.describe import describe, describe_for_trace
from splitbrain.sim.faults.faults import Fault
from splitbrain.sim.faults.plan import parse_fault
from splitbrain.sim.faults.targets import PlanScope
from splitbrain.sim.faults.usage import postponed
from splitbrain.sim.validation import FieldError


class _RecordedScope(PlanScope):
    """Accepts any rack, zone or region, since a trace's header does not list them."""

    def has_failure_domain(self, kind: str, name: str) -> bool:
        return True


def recorded_entry(header: Mapping[str, Any], event: Mapping[str, Any]) -> Any:
    """Return an event's fault in the syntax of a plan, or an empty mapping if it has none."""
    plan, index = header.get("plan"), event["fault"]
    return plan[index] if isinstance(plan, list) and index < len(plan) else event.get("entry", {})


def recorded_fault(header: Mapping[str, Any], event: Mapping[str, Any]) -> Fault | None:
    """Return the fault of a ``fault`` or ``heal`` event, with the times of the run.

    Returns None if the trace has only the fault's text, as that of a stateful test does.
    """
    entry = recorded_entry(header, event)
    clients = tuple(re.findall(r"\bc\d+\b", str(entry)))  # the header does not list them
    try:
        fault = parse_fault(
            entry, _RecordedScope(tuple(header.get("nodes") or ()), clients=clients)
        )
    except FieldError:
        return None
    # A plan's times count from the end of start-up, and a trace's from the start of the run.
    planned_us = fault.at_us if event["kind"] == "fault" else fault.until_us or event["t"]
    candidates = fault, postponed(fault, event["t"] - planned_us)
    return next((one for one in candidates if describe_for_trace(one) == event["text"]), None)


def describe_recorded(
    header: Mapping[str, Any], event: Mapping[str, Any], *, times: bool = True
) -> str:
    """Describe the fault of a ``fault`` or ``heal`` event as `describe` does, in seconds."""
    fault = recorded_fault(header, event)
    return str(event["text"]) if fault is None else describe(fault, times=times, seconds=True)
