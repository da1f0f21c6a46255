"""Scripted operations, membership changes, and the periods in which no request succeeded."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.contract import field_of
from splitbrain.report.number_format import duration
from splitbrain.report.run_timeline.facts import (
    Fact,
    first_fitting,
    format_lengths,
    format_nodes,
    group_by,
    nodes_of,
)
from splitbrain.report.run_timeline.observations import documented_kind
from splitbrain.report.run_timeline.values import as_data, format_data
from splitbrain.sim.check.availability import (
    OUTAGE_LATENCY_FACTOR,
    ClientOperation,
    Gap,
    discount_client_pauses,
    find_outages,
    to_client_operations,
)
from splitbrain.sim.cluster import OperationRecord
from splitbrain.sim.history.from_simulation import traced_call_to_op_key_value

if TYPE_CHECKING:
    from splitbrain.report.run_timeline.record import RunRecord

_ADMINISTRATIVE = ("ChangeMembership", "TakeSnapshot", "TransferLeadership")
_MAX_DETAILED_OPERATIONS = 100
_MAX_OPERATIONS = 8
_OUTCOMES = {
    "ok": ("succeeded", "succeeds"),
    "fail": ("failed", "fails"),
    "info": ("unknown", "has an unknown outcome"),
}


def _is_administrative(operation: OperationRecord) -> bool:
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
    limit = _MAX_DETAILED_OPERATIONS if is_detailed else _MAX_OPERATIONS
    for is_admin, operations in group_by(record.history, _is_administrative).items():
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
            text = first_fitting(f"{call}{where} {outcome}", f"{name}{where} {outcome}")
            subject = text.removesuffix(f" {outcome}")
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
        if documented_kind(seen) == "ConfigurationChanged":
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


def outage_facts(
    record: RunRecord, fault_times: Sequence[int], has_aborts: bool, is_detailed: bool
) -> Iterator[Fact]:
    """Yield the periods in which no request succeeded: of one type, at some nodes, or at all.

    If the protocol ``has_aborts``, failures amid successes are routine, and are no outage.
    """
    requests = [one for one in record.history if not _is_administrative(one)]
    if is_detailed and len(requests) <= _MAX_DETAILED_OPERATIONS:
        return  # each has its own line
    requests = discount_client_pauses(requests, record.lifecycle, {*record.nodes})
    end_us, operations = record.end_us, to_client_operations(requests, record.lifecycle)
    threshold_us = find_outages(operations, end_us, record.unavailable_after_us).threshold_us
    successes = sorted(one.completed_us or 0 for one in operations if one.kind == "ok")
    by_node = group_by(operations, lambda one: one.client)
    explained: set[ClientOperation] = set()

    def outages(own: Sequence[ClientOperation]) -> Iterator[tuple[Gap, bool]]:
        """Yield the gaps among some operations, and whether a success ends each."""
        rest = [one for one in own if one not in explained]
        last_us = max((one.completed_us or 0 for one in rest if one.kind == "ok"), default=-1)
        for gap in find_outages(rest, end_us, threshold_us).windows:
            # The light load that extends a run leaves gaps of its own.
            if gap.from_us < (record.untraced.extended_us or end_us + 1):
                yield gap, gap.to_us <= last_us

    def fact(gap: Gap, has_ended: bool, subject: str, nodes: Sequence[str] = ()) -> Fact:
        # A gap begins at the last success, which is often just before the fault that caused it.
        soon = range(gap.from_us, gap.from_us + gap.length_us // 10)
        since = next((at for at in fault_times if at in soon), gap.from_us)
        until = gap.to_us if has_ended else None
        return Fact(
            since, "outage", _describe_outages, (*nodes,), subject, None, until, is_period=True
        )

    def partial_outages(
        own: Sequence[ClientOperation], by_type: bool
    ) -> Iterator[tuple[Gap, bool]]:
        """Yield the gaps in which some operations kept failing while others succeeded."""
        failures = [one for one in own if one.kind != "ok" and one not in explained]
        starts = [one.invoked_us for one in failures]
        for gap, has_ended in [*outages(own)]:
            failed = failures[bisect_left(starts, gap.from_us) : bisect_right(starts, gap.to_us)]
            if not failed or (by_type and (has_ended or len(failed) < 3)):
                continue
            last_us = min(gap.to_us, max(one.end_us(end_us) for one in failed))
            if bisect_left(successes, last_us) - bisect_right(successes, failed[0].invoked_us) > 1:
                explained.update(failed)
                yield gap, has_ended

    if len(successes) < len(operations) and not has_aborts:
        named = zip(requests, operations, strict=True)
        for name, pairs in group_by(named, lambda pair: format_call(pair[0].call)[0]).items():
            for gap, has_ended in partial_outages([one for _, one in pairs], by_type=True):
                yield fact(gap, has_ended, name)
        for node, own in by_node.items():
            for gap, has_ended in partial_outages(own, by_type=False):
                yield fact(gap, has_ended, "request", [node])
    gaps = [*outages(operations)]
    if successes and successes[0] < min(fault_times, default=end_us):
        gaps = [one for one in gaps if one[0].to_us > successes[0]]  # not the wait for start-up
    starts, ends = [gap.from_us for gap, _ in gaps], [gap.to_us for gap, _ in gaps]
    waiting: list[dict[str, None]] = [{} for _ in gaps]
    for one in operations:
        first = bisect_right(ends, one.invoked_us - 1)
        for nodes in waiting[first : bisect_right(starts, one.end_us(end_us))]:
            nodes[one.client] = None
    for (gap, has_ended), nodes in zip(gaps, waiting, strict=True):
        yield fact(gap, has_ended, "request", [*nodes] if len(nodes) < len(by_node) else ())


def _describe_outages(facts: Sequence[Fact]) -> str:
    clauses = []
    for (subject, nodes), same in group_by(facts, lambda f: (f.text, frozenset(f.nodes))).items():
        where = f" at {format_nodes(nodes)}" if nodes else ""
        times = f" ({len(same)} times)" if len(same) > 1 else ""
        clauses.append(f"no {subject}{where} succeeds{format_lengths(same)}{times}")
    where = f" at {format_nodes(nodes_of(facts))}" if all(fact.nodes for fact in facts) else ""
    return first_fitting("; ".join(clauses), f"{len(facts)} outages{where}{format_lengths(facts)}")
