"""Scripted operations and membership changes."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.protocols.contract import field_of
from splitbrain.report.number_format import duration
from splitbrain.report.run_timeline.facts import (
    TEXT_WIDTH,
    Fact,
    first_fitting,
    format_nodes,
    group_by,
)
from splitbrain.report.run_timeline.values import as_data, format_data
from splitbrain.sim.check.availability import (
    OUTAGE_LATENCY_FACTOR,
)
from splitbrain.sim.check.observation_kinds import documented_kind
from splitbrain.sim.cluster import OperationRecord
from splitbrain.sim.history.from_simulation import traced_call_to_op_key_value

if TYPE_CHECKING:
    from splitbrain.report.run_timeline.record import RunRecord

_ADMINISTRATIVE = ("ChangeMembership", "TakeSnapshot", "TransferLeadership")
MAX_DETAILED_OPERATIONS = 100
_MAX_OPERATIONS = 8
# For each kind of outcome, the label under which it is counted, and the verb for one operation.
_OUTCOMES = {
    "ok": ("succeeded", "succeeds"),
    "fail": ("failed", "fails"),
    "info": ("unknown", "has an unknown outcome"),
}


class _Servers(NamedTuple):
    """By operation id, the one server that a client asked first, and the one that answered."""

    asked_first: dict[int, str]
    answering: dict[int, str]


def is_administrative(operation: OperationRecord) -> bool:
    """Return whether an operation manages the cluster. A trace has only its class's name."""
    return type(operation.call).__name__ in _ADMINISTRATIVE


def operation_facts(
    record: RunRecord, fault_times: Sequence[int], are_covered: bool, is_detailed: bool
) -> Iterator[Fact]:
    """Yield the administrative operations and the others, each with its outcome, if they are few.

    Args:
        record: The run.
        fault_times: When faults began and ended, in order.
        are_covered: Whether other facts, such as transactions, already describe the others.
        is_detailed: Whether to list more operations, and the server that a client asks first.
    """
    limit = MAX_DETAILED_OPERATIONS if is_detailed else _MAX_OPERATIONS
    for is_admin, operations in group_by(record.history, is_administrative).items():
        if len(operations) > limit or (are_covered and not is_admin):
            continue
        servers = _find_servers(record) if is_detailed else _Servers({}, {})
        fastest_us = min(_success_latency_us(operation, record.end_us) for operation in operations)
        for operation in operations:
            label, outcome = _describe_outcome(operation, servers, fastest_us, fault_times)
            yield Fact(
                operation.invoked_us,
                "operation",
                _describe_operations,
                (operation.node,),
                f"{_describe_subject(operation, servers, outcome)} ",
                key=operation.id,
                until_us=operation.completed_us,
                label=label,
                is_minor=label == "succeeded" and not is_admin,
                ending=outcome,
            )


def _success_latency_us(operation: OperationRecord, default_us: int) -> int:
    if operation.outcome and operation.outcome.kind == "ok":
        return (operation.completed_us or 0) - operation.invoked_us
    return default_us


def _describe_outcome(
    operation: OperationRecord, servers: _Servers, fastest_us: int, fault_times: Sequence[int]
) -> tuple[str, str]:
    """Return the label under which an operation is counted, and its outcome in words."""
    if operation.outcome is None or operation.completed_us is None:
        return "unanswered", "gets no answer"
    label, text = _OUTCOMES[operation.outcome.kind]
    answering = servers.answering.get(operation.id)
    is_redirected = answering is not None and answering != servers.asked_first[operation.id]
    if is_redirected:  # else it would seem that a server which is down or cut off had answered
        text += f" at {answering}"
    took_us = operation.completed_us - operation.invoked_us
    is_slow = took_us > OUTAGE_LATENCY_FACTOR * fastest_us
    faults_at_start = bisect_right(fault_times, operation.invoked_us)
    faults_at_end = bisect_left(fault_times, operation.completed_us)
    spans_fault = faults_at_end > faults_at_start
    if took_us and (is_slow or is_redirected or spans_fault or label != "succeeded"):
        text += f" after {duration(took_us)}"
    value = as_data(operation.outcome.value)
    if type(value) in (int, str):
        text += f": {value}"
    return label, text


def _describe_subject(operation: OperationRecord, servers: _Servers, outcome: str) -> str:
    """Name an operation, with its arguments if they fit on a line with the ``outcome``."""
    name, call = format_call(operation.call)
    subject = f"{call} at {operation.node}"
    if len(f"{subject} {outcome}") > TEXT_WIDTH:
        subject = f"{name} at {operation.node}"
    if operation.id in servers.asked_first:  # only on a page, where a line can wrap
        subject += f", first sent to {servers.asked_first[operation.id]},"
    return subject


def _find_servers(record: RunRecord) -> _Servers:
    servers = _Servers({}, {})
    for event in record.events_with(b'"kind":"operation"', b'"reply":'):
        effects = event.get("effects", ())
        if event["kind"] == "operation":
            recipients = [effect["send"] for effect in effects if "send" in effect]
            if len(recipients) == 1 and event["node"] not in record.group_of:
                servers.asked_first[event["operation"]] = recipients[0]
        elif event["kind"] == "message":
            for effect in effects:
                if effect.get("reply") in servers.asked_first:
                    servers.answering.setdefault(effect["reply"], event["src"])
    return servers


def format_call(call: object) -> tuple[str, str]:
    """Return a call's name, and the call with its arguments."""
    name = type(call).__name__
    data = as_data(call)
    if not (isinstance(data, dict) and "$" in data):
        return name, name
    op, *arguments = traced_call_to_op_key_value(data)
    if op == name.lower():  # the class itself names the operation
        return name, format_data(data)
    # A program names its own calls.
    given = [argument for argument in arguments if argument is not None]
    return op, f"{op}({format_data(given)})"


def _describe_operations(facts: Sequence[Fact]) -> str:
    labels = Counter("pending" if fact.is_ongoing else fact.label for fact in facts)
    counts = ", ".join(f"{count} {label}" for label, count in labels.items())
    total = f"{len(facts)} operations: {counts}"
    listed = "; ".join(
        fact.text + ("is pending" if fact.is_ongoing else fact.ending) for fact in facts
    )
    return listed if len(facts) == 1 else first_fitting(listed, total)


def find_configurations(record: RunRecord) -> list[tuple[int, str, Any]]:
    """Return when and where each configuration was first committed, and the configuration."""
    first: dict[object, tuple[int, str, Any]] = {}
    for at, node, seen, _ in record.honest:
        if documented_kind(seen, ["ConfigurationChanged"]):
            first.setdefault(field_of(seen, "index"), (at, node, field_of(seen, "configuration")))
    return [*first.values()]


def membership_facts(record: RunRecord) -> Iterator[Fact]:
    """Yield each configuration that is not joint, when the first node commits it."""
    for number, (at, node, configuration) in enumerate(find_configurations(record)):
        if not field_of(configuration, "voters_outgoing"):
            text = f"the voters become {format_nodes(field_of(configuration, 'voters', ()))}"
            if learners := format_nodes(field_of(configuration, "learners", ())):
                text += f", and the learners {learners}"
            yield Fact(at, "membership", _describe_memberships, (node,), text=text, key=number)


def _describe_memberships(facts: Sequence[Fact]) -> str:
    last = facts[-1].text
    return f"{len(facts)} membership changes; {last}" if len(facts) > 1 else last
