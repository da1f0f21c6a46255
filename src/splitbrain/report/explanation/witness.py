"""What a check knows about its violation, as the input from which an explanation is computed."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, replace
from itertools import islice
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.step import Receive
from splitbrain.report.explanation.model import WitnessOperation
from splitbrain.report.explanation.operations import keys_of, narrow, witness_operations
from splitbrain.report.explanation.properties import describe_property, fields_read
from splitbrain.report.trace_index import LazyEvents
from splitbrain.scenarios.checks.histories import operations_of
from splitbrain.scenarios.checks.violation_kinds import HUNG
from splitbrain.sim.check.evidence import to_trace_form
from splitbrain.sim.cluster.step_events import build_step_event
from splitbrain.sim.history.from_simulation import history_from_records
from splitbrain.sim.trace.format_events import format_value

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.check.linearizable import Failure
    from splitbrain.sim.check.result import Counterexample, Violated
    from splitbrain.sim.history.operations import Operation
    from splitbrain.sim.trace.validate import Event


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
    if run.error is not None:
        return _error_witness(run, kind, found, events)
    shown, rule, monitor = found.counterexample, found.obligation, run.attached.get(check)
    own_text = rule.text if rule is not None else ""
    witness = Witness(
        check=check,
        kind=kind,
        property=own_text or describe_property(check, monitor),
        happened=found.happened if own_text else found.message,
        time_us=shown.time_us,
        nodes=shown.nodes,
        events=shown.event_ids,
        fields=shown.fields,
        liveness=rule is not None and rule.liveness,
    )
    if (predicate := getattr(monitor, "predicate", None)) is not None:
        processes = {name: node.process for name, node in run.cluster.non_byzantine_nodes.items()}
        fields = fields_read(predicate, processes.values())
        # The check names only the node that took the last step, but the invariant reads them all.
        holders = [n for n, one in processes.items() if any(hasattr(one, f) for f in fields)]
        witness = replace(witness, nodes=_distinct([*shown.nodes, *holders]), fields=fields)
    failure = getattr(monitor, "failure", None)
    if failure is not None and failure.operation in shown.operations:
        return _nonlinearizable(
            witness, shown, failure, history_from_records(operations_of(run)), events
        )
    if shown.explanation and shown.explanation not in found.why and not shown.operations:
        witness = replace(
            witness, notes=(f"{shown.explanation[0].upper()}{shown.explanation[1:]}",)
        )
    return _with_operations(witness, shown, events)


def _with_operations(witness: Witness, shown: Counterexample, events: LazyEvents) -> Witness:
    keys = [to_trace_form(key) for one in shown.operations for key in keys_of(one)]
    return replace(
        witness,
        operations=witness_operations(shown, events),
        keys=_distinct(shown.keys or keys),
        values=_distinct(shown.values),
    )


def _nonlinearizable(
    witness: Witness,
    shown: Counterexample,
    failure: Failure,
    history: Iterable[Operation],
    events: LazyEvents,
) -> Witness:
    witness = _with_operations(witness, narrow(shown, failure, history), events)
    wrong = next(one for one in witness.operations if one.offending)
    doubt = "The search ran out of steps, so the offending operation may be a later one"
    return replace(
        witness,
        happened=f"{wrong.client}'s {wrong.request} returned {wrong.result}; {wrong.note}",
        notes=() if failure.certain else (doubt,),
    )


def _error_witness(run: RunResult, kind: str, found: Violated, events: LazyEvents) -> Witness:
    """Describe an exception or a hang. The trace ends before the step that failed."""
    node = run.cluster.nodes.get(getattr(run.error, "node", ""))
    happened, anchors, nodes = found.happened, [], () if node is None else (node.id,)
    if node is not None and node.failure is not None:
        what, trigger = node.failure
        happened = f"{node.id} failed: {what}"
        if trigger is not None:
            step = build_step_event(trigger, 0, 0, node.id, -1, 0)
            given = format_value(step.value) if step.kind != "start" else "its start"
            sender = f" from {trigger.src}" if isinstance(trigger, Receive) else ""
            verb = "hung" if kind == HUNG else "failed"
            happened = f"{node.id} {verb} while handling {given}{sender}: {what}"
        if isinstance(trigger, Receive):
            sent = {"send": node.id, "value": step.value}
            anchors = _last(
                events, lambda one: one["node"] == trigger.src and sent in one.get("effects", ())
            )
    anchors += _last(events, lambda one: not nodes or one["node"] in nodes)
    return Witness(
        check=kind,
        kind=kind,
        property="every handler returns, and time advances"
        if kind == HUNG
        else "no handler raises an exception",
        happened=happened,
        time_us=found.counterexample.time_us,
        nodes=nodes,
        events=tuple(sorted({*anchors})),
    )


def _last(events: LazyEvents, matches: Callable[[Event], bool]) -> list[int]:
    return [*islice((event["id"] for event in reversed(events) if matches(event)), 1)]


def _distinct(items: Iterable[Any]) -> tuple[Any, ...]:
    """Remove repetitions from JSON data, which may be unhashable."""
    return tuple({repr(one): one for one in items}.values())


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
        property=describe_property(first["check"]),
        happened=first["why"],
        time_us=shown["time_us"],
        nodes=tuple(shown.get("nodes", ())),
        events=tuple(shown.get("event_ids", ())),
    )
