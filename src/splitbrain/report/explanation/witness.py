"""What a check knows about its violation, as the input from which an explanation is computed."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from splitbrain.report.client_operations import format_request, format_short
from splitbrain.report.explanation.model import WitnessOperation
from splitbrain.report.trace_index import LazyEvents
from splitbrain.report.violation_summary import _describe_property

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.check.result import Violated


@dataclass(frozen=True, kw_only=True)
class Witness:
    """A violation and what it is about.

    Attributes:
        check: The check that failed.
        kind: The failure kind.
        property: What should have held.
        happened: What happened instead.
        time_us: When the violation became certain.
        nodes: The nodes involved.
        events: The trace events that conflict, the most important last.
        operations: The client operations that conflict.
        fields: The state fields whose values are wrong.
        keys: The keys, transactions or log indexes concerned, as they appear in the trace.
        values: The values that were lost, duplicated or disputed, as they appear in the trace.
        liveness: Whether something failed to happen, so that no event is the violation itself.
        notes: Further sentences for the reader.
    """

    check: str
    kind: str
    property: str
    happened: str
    time_us: int
    nodes: tuple[str, ...] = ()
    events: tuple[int, ...] = ()
    operations: tuple[WitnessOperation, ...] = ()
    fields: tuple[str, ...] = ()
    keys: tuple[Any, ...] = ()
    values: tuple[Any, ...] = ()
    liveness: bool = False
    notes: tuple[str, ...] = ()


def witness_of(run: RunResult, kind: str, found: Violated, events: LazyEvents) -> Witness:
    """Describe one of a run's violations. ``events`` is empty if the run has no trace."""
    check = next(name for name, result in run.checks if result is found)
    shown, rule = found.counterexample, found.obligation
    own = rule is not None and rule.text
    completed = {
        effect["reply"]: event["id"]
        for event in (events.naming(("reply",)) if shown.operations else ())
        for effect in event.get("effects", ())
        if "reply" in effect
    }
    return Witness(
        check=check,
        kind=kind,
        property=own or _describe_property(check, run.attached.get(check)),
        happened=found.happened if own else found.message,
        time_us=shown.time_us,
        nodes=shown.nodes,
        events=shown.event_ids,
        operations=tuple(
            WitnessOperation(
                id=one.id,
                client=one.client,
                request=format_request(one),
                outcome=one.kind,
                result=format_short(one.result),
                start_us=one.start,
                end_us=one.end,
                offending=one is shown.operations[-1],
                completed=completed.get(one.id),
            )
            for one in shown.operations[-6:]
        ),
        keys=tuple(dict.fromkeys(one.key for one in shown.operations if one.key is not None)),
        liveness=rule is not None and rule.liveness,
    )


def stored_witness(result: Mapping[str, Any], events: LazyEvents) -> Witness | None:
    """Describe the earliest violation in a ``result.json`` that has no explanation."""
    violated = [one for one in result.get("checks", ()) if "counterexample" in one]
    if not violated:
        return None
    first = min(violated, key=lambda one: one["counterexample"]["time_us"])
    shown = first["counterexample"]
    return Witness(
        check=first["check"],
        kind=first["check"],
        property=_describe_property(first["check"], None),
        happened=first["why"],
        time_us=shown["time_us"],
        nodes=tuple(shown.get("nodes", ())),
        events=tuple(shown.get("event_ids", ())),
    )
