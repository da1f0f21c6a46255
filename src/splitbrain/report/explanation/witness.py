"""What a check knows about its violation, as the input from which an explanation is computed."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

import msgspec

from splitbrain._runtime.text import is_repetition
from splitbrain.protocols.contract import declaration_of
from splitbrain.protocols.step import Fire, Invoke, Receive, field_names
from splitbrain.report.explanation.model import WitnessOperation
from splitbrain.report.explanation.needed_faults import FaultTrials
from splitbrain.report.explanation.operations import (
    add_sources,
    narrow,
    shared_keys,
    witness_operations,
)
from splitbrain.report.explanation.properties import describe_property, fields_read
from splitbrain.report.explanation.stored_violations import StoredCheck, recover_violation
from splitbrain.report.trace_index import LazyEvents
from splitbrain.scenarios.checks.check_names import CheckName
from splitbrain.scenarios.checks.histories import operations_of
from splitbrain.scenarios.checks.transaction_names import TransactionNames, name_transactions
from splitbrain.scenarios.checks.violation_kinds import HUNG, failure_kind
from splitbrain.sim.check.evidence import format_trace_value, to_trace_form
from splitbrain.sim.cluster.outbox import DiskWait, DiskWaits
from splitbrain.sim.faults.faults import Slow
from splitbrain.sim.history.from_simulation import history_from_records
from splitbrain.sim.programs.lifecycle import ProgramNode
from splitbrain.sim.programs.output import UntracedDetails

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.check.result import Violated
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.history.operations import Operation
    from splitbrain.sim.trace.validate import Event

_IDENTIFIER = re.compile(r"[^\W\d][\w.-]{0,80}\d\w*")  # unbounded, it would take quadratic time
_NUMBERS = re.compile(r"[\[{(]\d+(?:, \d+)*,?[\]})]")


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
        trials: What reruns have shown about the faults that the violation needs.
        clocks: The clock errors that hold from the start, as text, if the violation needs them.
        queueing: The nodes whose steps may take time, so that their messages may queue.
        details: What the trace omits about programs.
        disk_waits: The outputs that waited for an fsync, by the id of their step.
        ignored: The deliveries that, by the check's cause, should have ended a wait and did not.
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
    trials: FaultTrials = field(default_factory=FaultTrials, compare=False)
    clocks: tuple[str, ...] = ()
    queueing: tuple[str, ...] = ()
    details: UntracedDetails = field(default_factory=UntracedDetails, compare=False)
    disk_waits: Mapping[int, DiskWait] = field(default_factory=dict, compare=False)
    ignored: tuple[int, ...] = ()


def witness_of(run: RunResult, kind: str, found: Violated, events: LazyEvents) -> Witness:
    """Describe one of a run's violations. ``events`` is empty if the run has no trace."""
    check = next(name for name, result in run.checks if result is found)
    shown, monitor = found.counterexample, run.attached.get(check)
    history = history_from_records(operations_of(run) if shown.operations else ())
    failure = getattr(monitor, "failure", None)
    if failure is not None and failure.operation in shown.operations:
        found = replace(found, counterexample=narrow(shown, failure, history))
    is_transactional = CheckName.parse(check).id in ("atomic-commit", "atomic-transactions")
    names = name_transactions(run) if is_transactional else None
    is_slowed = any(isinstance(fault, Slow) and not fault.threads for fault in run.plan)
    witness = replace(
        _describe(check, kind, found, history, events, monitor, names),
        queueing=tuple(name for name, one in run.cluster.nodes.items() if one.service or is_slowed),
        details=run.cluster.get_or_create_shared_state(UntracedDetails),
        disk_waits=run.cluster.get_or_create_shared_state(DiskWaits).by_step,
    )
    if run.error is not None:
        return _with_failed_step(witness, run, events)
    processes = {name: node.process for name, node in run.cluster.non_byzantine_nodes.items()}
    if (predicate := getattr(monitor, "predicate", None)) is not None:
        fields = fields_read(predicate, processes.values())
        # The check names only the node that took the last step, but the invariant reads them all.
        holders = [n for n, one in processes.items() if any(hasattr(one, f) for f in fields)]
        nodes = _distinct([*shown.nodes, *(holders or run.scenario.nodes)])
        values = witness.values or _quoted_values(witness.happened, run.cluster)
        witness = replace(witness, nodes=nodes, fields=fields, values=values)
    else:
        named = [one for name, one in processes.items() if name in shown.nodes]
        witness = replace(witness, fields=_stored_names(shown.fields, named or processes.values()))
    return _with_last_change(witness, events)


def stored_witness(result: Mapping[str, Any], events: LazyEvents) -> Witness | None:
    """Describe the earliest violation in a ``result.json`` that has no explanation."""
    try:
        checks = msgspec.convert(result.get("checks"), list[StoredCheck])
    except msgspec.ValidationError:
        return None
    violated = [(at.time_us, n) for n, one in enumerate(checks) if (at := one.counterexample)]
    if not violated:
        return None
    first = checks[min(violated)[1]]
    found, history = recover_violation(first, events)
    return _describe(first.check, failure_kind(first.check, found), found, history, events)


def _describe(
    check: str,
    kind: str,
    found: Violated,
    history: Iterable[Operation],
    events: LazyEvents,
    monitor: Any = None,
    names: TransactionNames | None = None,
) -> Witness:
    shown, rule = add_sources(found.counterexample, history), found.obligation
    operations = witness_operations(shown, events)
    happened, notes = shown.summary or found.happened, []
    wrong = next((one for one in operations if one.offending), None)
    if wrong is not None and not shown.summary:
        call = f"{wrong.client}'s {_transaction_of(wrong, names) or wrong.request}"
        if wrong.note:
            returned = f" returned {wrong.result};" if wrong.outcome == "ok" else ""
            happened = f"{call}{returned} {wrong.note}"
        else:
            happened = f"{found.message} ({call} → {wrong.result})"
    elif wrong is None and not is_repetition(more := shown.explanation, found.why):
        is_name = more.partition(" ")[0] in shown.nodes
        notes.append(more if is_name else f"{more[0].upper()}{more[1:]}")
    keys = _distinct(shown.keys or map(to_trace_form, shared_keys(shown.operations)))
    if names is not None:
        notes += _notes_on_ids(keys, names)
    return Witness(
        check=check,
        kind=kind,
        property=(rule and rule.text) or describe_property(check, monitor),
        happened=happened,
        time_us=shown.time_us,
        nodes=shown.nodes,
        events=_distinct(shown.event_ids[::-1])[::-1],
        operations=operations,
        keys=keys,
        values=_distinct(value for value in shown.values if value is not None),
        liveness=rule is not None and rule.liveness,
        notes=tuple(notes),
    )


def _transaction_of(operation: WitnessOperation, names: TransactionNames | None) -> str:
    """Name the transaction that an operation began, or return "" if it began none."""
    if names is None:
        return ""
    begun = (tx for tx, call in names.invocations.items() if call.id == operation.id)
    return next((f"transaction {names.by_id[tx]}" for tx in begun), "")


def _notes_on_ids(keys: Sequence[Any], names: TransactionNames) -> list[str]:
    """Link the names of the transactions among ``keys`` to the ids that their steps show."""
    return [
        f"In messages and state, {name} has the id {format_trace_value(tx)}"
        for tx, name in names.by_id.items()
        if name != str(tx) and to_trace_form(tx) in keys
    ]


def _quoted_values(message: str, cluster: Cluster) -> tuple[Any, ...]:
    """Return what an invariant's message seems to name, as in ``lost job-7`` or ``lost [7, 9]``."""
    names = [name for name in _IDENTIFIER.findall(message) if name not in cluster.nodes]
    numbers = [int(n) for some in _NUMBERS.findall(message) for n in re.findall(r"\d{1,18}", some)]
    # A number on its own is often a count, so it must be one that an operation returned.
    results = (one.outcome.value for one in cluster.history if one.outcome)
    words = {*re.findall(r"[\w.]*\w", message)}
    returned = [one for one in results if type(one) is int and str(one) in words]
    return _distinct(names or numbers or returned)[:3]


def _stored_names(roles: Iterable[str], processes: Iterable[Any]) -> tuple[str, ...]:
    """Return the state fields that play the given roles, as ``@sb.contract`` declares them."""
    names = []
    for process in {type(one): one for one in processes}.values():
        stored = {name.partition(".")[0] for name in field_names(process)}
        declared = declaration_of(type(process)).fields
        names += [name for role in roles if (name := declared.get(role, role)) in stored]
    return _distinct(names)


def _with_last_change(witness: Witness, events: LazyEvents) -> Witness:
    """If a node's step contradicts its own state, add the step that last set those fields."""
    if witness.liveness or not witness.fields or not len(witness.events) == len(witness.nodes) == 1:
        return witness
    change = _last(
        events,
        lambda one: (
            one["node"] in witness.nodes
            and any(name in one.get("delta", ()) for name in witness.fields)
        ),
        *witness.events,
    )
    return replace(witness, events=(*change, *witness.events))


def _with_failed_step(witness: Witness, run: RunResult, events: LazyEvents) -> Witness:
    """Add the node and input of an exception or a hang. The trace ends before that step."""
    node = run.cluster.nodes.get(getattr(run.error, "node", ""))
    if node is None:
        return replace(witness, events=_last(events, lambda one: True))
    anchors = _last(events, lambda one: one["node"] == node.id)
    if node.failure is None:
        # An external program's error quotes its output, whose stack traces have absolute paths.
        logged = getattr(run.error, "stderr", ())[-1:]
        notes = tuple(f"Its last line on stderr: {line}" for line in logged)
        happened = witness.happened.partition("\n")[0]
        return replace(witness, happened=happened, nodes=(node.id,), events=anchors, notes=notes)
    (what, trigger), step = node.failure, ""
    match trigger:
        case Receive(src, message):
            step = f" on {format_trace_value(message)} from {src}"
            sent = {"send": node.id, "value": to_trace_form(message)}
            anchors += _last(
                events, lambda one: one["node"] == src and sent in one.get("effects", ())
            )
        case Fire() if isinstance(node.process, ProgramNode):  # the timer is its host's
            pass
        case Fire(timer=value) | Invoke(operation=value):
            step = f" on {format_trace_value(value)}"
    happened = f"{node.id} {'hung' if witness.kind == HUNG else 'failed'}{step}: {what}"
    return replace(witness, happened=happened, nodes=(node.id,), events=tuple(sorted({*anchors})))


def _last(
    events: LazyEvents, matches: Callable[[Event], bool], before: int | None = None
) -> tuple[int, ...]:
    earlier = reversed(range(len(events))[:before])
    return next(((n,) for n in earlier if matches(events[n])), ())


def _distinct(items: Iterable[Any]) -> tuple[Any, ...]:
    """Remove repetitions from JSON data, which may be unhashable."""
    return tuple({repr(one): one for one in items}.values())
