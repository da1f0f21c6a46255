"""Adds to an explanation the causes that the trace proves."""

from __future__ import annotations

from collections.abc import Collection
from contextlib import suppress
from typing import TYPE_CHECKING

from msgspec.structs import replace

from splitbrain.report.diagnosis.majorities import blocks_messages
from splitbrain.report.diagnosis.violations import explain_refusals, find_causes
from splitbrain.report.explanation.faults import FaultIndex
from splitbrain.scenarios.checks.violation_kinds import failures

if TYPE_CHECKING:
    from splitbrain.report.diagnosis.model import Cause
    from splitbrain.report.explanation.model import Explanation
    from splitbrain.report.trace_index import LazyEvents
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.faults.records import FaultRecord


def ignored_messages(run: RunResult, kind: str, events: LazyEvents) -> tuple[int, ...]:
    """Return the ids of the deliveries that the violation's causes name.

    The receiver ignored such a message, so the ranking of steps would not select its delivery.
    """
    violation = next(found for name, found in failures(run) if name == kind)
    with suppress(Exception):  # `with_causes` meets the same error, and reports it
        causes = find_causes(run, violation, events)
        return tuple(one.event for one in causes if one.reason == "received" and one.event)
    return ()


def with_causes(
    known: Explanation, run: RunResult, events: LazyEvents, needless: Collection[int]
) -> Explanation:
    """Add the check's causes, or else explain the last refusal among the steps.

    ``needless`` has the indexes of the faults without which the seed fails too. What they did is a
    fact, but not the cause.
    """
    violation = next(found for kind, found in failures(run) if kind == known.kind)
    if causes := find_causes(run, violation, events):
        records = [one for one in run.fault_records if one.index in needless and one.acted]
        causes = tuple(
            replace(one, is_circumstantial=True)
            if _rests_on_any(one, records, events, known.time_us)
            else one
            for one in causes
        )
        stated = "; ".join(one.text for one in causes)
        if not any(one.is_circumstantial for one in causes):
            stated = f"Cause: {stated}"
        return replace(known, causes=causes, notes=(stated, *known.notes))
    # A refusal among the steps has a cause, but that need not be the violation's cause.
    last = explain_refusals(run, events, [step.event for step in known.steps])[-1:]
    causes = tuple(replace(one, is_circumstantial=True) for one in last)
    return replace(known, causes=causes, notes=(*(one.text for one in causes), *known.notes))


def _rests_on_any(
    cause: Cause, records: Collection[FaultRecord], events: LazyEvents, at_us: int
) -> bool:
    """Return whether a cause names, or may name, the effect of one of these faults."""
    if records and cause.event is not None:
        index, event = FaultIndex(events, cause.event), events[cause.event]
        fault = index.behind(event) or index.behind_restart(event)
        return fault is not None and any(one.index == fault["fault"] for one in records)
    # These causes have no single event, so any fault of the right kind may have a part in them.
    in_force = [one for one in records if one.is_in_force(at_us)]
    if cause.reason == "slow":
        return any(one.fault.affects == "speed" for one in in_force)
    if cause.reason == "disk" and any(one.fault.affects == "disk" for one in in_force):
        return True
    if cause.kind == "no-majority":
        return any(one.fault.stops or blocks_messages(one, at_us) for one in in_force)
    return False
