"""Adds to an explanation the causes that the trace proves."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from msgspec.structs import replace

from splitbrain.report.diagnosis.violations import explain_refusals, find_causes
from splitbrain.scenarios.checks.violation_kinds import failures

if TYPE_CHECKING:
    from splitbrain.report.explanation.model import Explanation
    from splitbrain.report.trace_index import LazyEvents
    from splitbrain.scenarios.runs.result import RunResult


def ignored_messages(run: RunResult, kind: str, events: LazyEvents) -> tuple[int, ...]:
    """Return the ids of the deliveries that the violation's causes name.

    The receiver ignored such a message, so the ranking of steps would not select its delivery.
    """
    violation = next(found for name, found in failures(run) if name == kind)
    with suppress(Exception):  # `with_causes` meets the same error, and reports it
        causes = find_causes(run, violation, events)
        return tuple(one.event for one in causes if one.reason == "received" and one.event)
    return ()


def with_causes(known: Explanation, run: RunResult, events: LazyEvents) -> Explanation:
    """Add the check's causes, or else explain the last refusal among the steps."""
    violation = next(found for kind, found in failures(run) if kind == known.kind)
    if causes := find_causes(run, violation, events):
        stated = "; ".join(one.text for one in causes)
        if not any(one.is_circumstantial for one in causes):
            stated = f"Cause: {stated}"
        return replace(known, causes=causes, notes=(stated, *known.notes))
    # A refusal among the steps has a cause, but that need not be the violation's cause.
    last = explain_refusals(run, events, [step.event for step in known.steps])[-1:]
    causes = tuple(replace(one, is_circumstantial=True) for one in last)
    return replace(known, causes=causes, notes=(*(one.text for one in causes), *known.notes))
