"""Adds to an explanation the causes that the trace proves."""

from __future__ import annotations

from collections.abc import Collection
from contextlib import suppress
from typing import TYPE_CHECKING

from msgspec.structs import replace

from splitbrain.report.diagnosis.majorities import blocks_messages
from splitbrain.report.diagnosis.violations import explain_refusals, find_causes
from splitbrain.report.explanation.events.faults import FaultIndex
from splitbrain.report.explanation.model import with_diagnoses
from splitbrain.scenarios.checks.inputs.checker_inputs import is_bundled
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
    violation = next(result for name, result in failures(run) if name == kind)
    with suppress(Exception):  # `with_causes` meets the same error, and reports it
        causes = find_causes(run, violation, events)
        return tuple(cause.event for cause in causes if cause.reason == "received" and cause.event)
    return ()


def with_causes(
    explanation: Explanation, run: RunResult, events: LazyEvents, needless: Collection[int]
) -> Explanation:
    """Add the check's causes, or else explain the last refusal among the steps.

    ``needless`` has the indexes of the faults without which the seed fails too. What they did is a
    fact, but not the cause.
    """
    violation = next(result for kind, result in failures(run) if kind == explanation.kind)
    proven = find_causes(run, violation, events)
    if not proven:
        return _with_last_refusal(explanation, run, events)
    needless_faults = [
        record for record in run.fault_records if record.index in needless and record.acted
    ]
    causes = []
    for cause in proven:
        if _rests_on_any(cause, needless_faults, events, explanation.time_us):
            cause = replace(cause, is_circumstantial=True)
        causes.append(cause)
    note = "; ".join(cause.text for cause in causes)
    # What the trace proves is only a symptom, if the user's code is known to be the reason for it.
    departure = explanation.departure
    is_in_code = departure is not None and (departure.is_cause or bool(departure.feature))
    if not is_in_code and not any(cause.is_circumstantial for cause in causes):
        note = f"Cause: {note}"
        scenario = run.scenario
        is_correct_code = is_bundled(scenario) and not scenario.mistake
        if is_correct_code and explanation.is_missed_deadline:  # its steps are all routine
            steps = tuple(replace(step, is_aside=True) for step in explanation.steps)
            explanation = replace(explanation, steps=steps)
    return with_diagnoses(replace(explanation, causes=tuple(causes)), note, first=True)


def _with_last_refusal(explanation: Explanation, run: RunResult, events: LazyEvents) -> Explanation:
    refusals = explain_refusals(run, events, [step.event for step in explanation.steps])
    if not refusals:
        return replace(explanation, causes=())
    # A refusal among the steps has a cause, but that need not be the violation's cause.
    cause = replace(refusals[-1], is_circumstantial=True)
    explanation = replace(explanation, causes=(cause,))
    is_in_story = any(step.event == cause.event and not step.is_aside for step in explanation.steps)
    if (is_in_story and explanation.departure is None) or explanation.is_missed_deadline:
        return with_diagnoses(explanation, cause.text, first=True)
    return replace(explanation, notes=(cause.text, *explanation.notes))


def _rests_on_any(
    cause: Cause, records: Collection[FaultRecord], events: LazyEvents, at_us: int
) -> bool:
    """Return whether a cause names, or may name, the effect of one of these faults."""
    if records and cause.event is not None:
        faults = FaultIndex(events, cause.event)
        event = events[cause.event]
        fault = faults.behind(event) or faults.behind_restart(event)
        return fault is not None and any(record.index == fault["fault"] for record in records)
    # These causes have no single event, so any fault of the right kind may have a part in them.
    in_force = [record for record in records if record.is_in_force(at_us)]
    if cause.reason == "slow":
        return any(record.fault.affects == "speed" for record in in_force)
    if cause.reason == "disk" and any(record.fault.affects == "disk" for record in in_force):
        return True
    if cause.kind == "no-majority":
        return any(record.fault.stops or blocks_messages(record, at_us) for record in in_force)
    return False
