"""Scripted operations and membership changes."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any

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
_OUTCOMES = {
    "ok": ("succeeded", "succeeds"),
    "fail": ("failed", "fails"),
    "info": ("unknown", "has an unknown outcome"),
}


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
        servers: dict[int, str] = {}
        answering: dict[int, str] = {}
        if is_detailed:
            servers, answering = _find_servers(record)
        fastest_us = min(
            (one.completed_us or 0) - one.invoked_us
            if one.outcome and one.outcome.kind == "ok"
            else record.end_us
            for one in operations
        )
        for one in operations:
            label, outcome = "unanswered", "gets no answer"
            if one.outcome is not None and one.completed_us is not None:
                label, outcome = _OUTCOMES[one.outcome.kind]
                took_us = one.completed_us - one.invoked_us
                faults = bisect_left(fault_times, one.completed_us) - bisect_right(
                    fault_times, one.invoked_us
                )
                is_slow = took_us > OUTAGE_LATENCY_FACTOR * fastest_us
                # Else it would seem that a server which is down or cut off had answered.
                is_redirected = one.id in answering and answering[one.id] != servers[one.id]
                if is_redirected:
                    outcome += f" at {answering[one.id]}"
                if took_us and (is_slow or is_redirected or faults > 0 or label != "succeeded"):
                    outcome += f" after {duration(took_us)}"
                if type(value := as_data(one.outcome.value)) in (int, str):
                    outcome += f": {value}"
            (name, call), where = format_call(one.call), f" at {one.node}"
            fits = len(f"{call}{where} {outcome}") <= TEXT_WIDTH
            subject = f"{call if fits else name}{where}"
            if one.id in servers:  # only on a page, where a line can wrap
                subject += f", first sent to {servers[one.id]},"
            fact = Fact(one.invoked_us, "operation", _describe_operations, (one.node,))
            fact.text, fact.ending = f"{subject} ", outcome
            fact.key, fact.label, fact.until_us = one.id, label, one.completed_us
            fact.is_minor = label == "succeeded" and not is_admin
            yield fact


def _find_servers(record: RunRecord) -> tuple[dict[int, str], dict[int, str]]:
    """Return, by operation, the one server that a client asked first, and the one that answered."""
    first: dict[int, str] = {}
    answering: dict[int, str] = {}
    for event in record.events_with(b'"kind":"operation"', b'"reply":'):
        effects = event.get("effects", ())
        sent = [effect["send"] for effect in effects if "send" in effect]
        if event["kind"] == "operation" and len(sent) == 1 and event["node"] not in record.group_of:
            first[event["operation"]] = sent[0]
        for effect in effects if event["kind"] == "message" else ():
            if effect.get("reply") in first:
                answering.setdefault(effect["reply"], event["src"])
    return first, answering


def format_call(call: object) -> tuple[str, str]:
    """Return a call's name, and the call with its arguments."""
    name, data = type(call).__name__, as_data(call)
    if not (isinstance(data, dict) and "$" in data):
        return name, name
    op, *arguments = traced_call_to_op_key_value(data)
    if op == name.lower():
        return name, format_data(data)
    given = [one for one in arguments if one is not None]  # a program names its own calls
    return op, f"{op}({format_data(given)})"


def _describe_operations(facts: Sequence[Fact]) -> str:
    labels = Counter("pending" if fact.is_ongoing else fact.label for fact in facts)
    total = f"{len(facts)} operations: {', '.join(f'{n} {label}' for label, n in labels.items())}"
    listed = "; ".join(f.text + ("is pending" if f.is_ongoing else f.ending) for f in facts)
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
    for number, (at, node, new) in enumerate(find_configurations(record)):
        if not field_of(new, "voters_outgoing"):
            text = f"the voters become {format_nodes(field_of(new, 'voters', ()))}"
            if learners := format_nodes(field_of(new, "learners", ())):
                text += f", and the learners {learners}"
            yield Fact(at, "membership", _describe_memberships, (node,), text, number)


def _describe_memberships(facts: Sequence[Fact]) -> str:
    last = facts[-1].text
    return f"{len(facts)} membership changes; {last}" if len(facts) > 1 else last
