"""Scripted operations, membership changes, and the periods in which no request succeeded."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import is_dataclass
from typing import TYPE_CHECKING

from splitbrain.protocols.contract import field_of
from splitbrain.report.number_format import duration
from splitbrain.report.run_timeline.facts import (
    NOTICEABLE,
    Fact,
    first_fitting,
    format_lengths,
    format_nodes,
    format_value,
    group_by,
    joined,
)
from splitbrain.report.run_timeline.observations import documented_kind
from splitbrain.scenarios.checks.histories import operations_of
from splitbrain.scenarios.runs.failed_admin_operations import is_administrative
from splitbrain.sim.check.availability import find_outages, to_client_operations
from splitbrain.sim.history.from_simulation import call_to_op_key_value

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

_MAX_OPERATIONS = 8
_OUTCOMES = {
    "ok": ("succeeded", "succeeds"),
    "fail": ("failed", "fails"),
    "info": ("unknown", "has an unknown outcome"),
}


def operation_facts(run: RunResult, are_covered: bool) -> Iterator[Fact]:
    """Yield the administrative operations and the others, each with its outcome, if they are few.

    Args:
        run: The run.
        are_covered: Whether other facts, such as transactions, already describe the others.
    """
    for is_admin, records in group_by(run.history, is_administrative).items():
        if len(records) > _MAX_OPERATIONS or (are_covered and not is_admin):
            continue
        for one in records:
            label, outcome, took = "unanswered", "gets no answer", 0
            if one.outcome is not None and one.completed_us is not None:
                label, outcome = _OUTCOMES[one.outcome.kind]
                took = one.completed_us - one.invoked_us
                outcome += f" after {duration(took)}" * (took > run.end_us / NOTICEABLE)
                if type(value := one.outcome.value) in (int, str):
                    outcome += f": {value}"
            (name, call), rest = _format_call(one.call), f" at {one.node} {outcome}"
            text = first_fitting(call + rest, name + rest)
            fact = Fact(one.invoked_us, "operation", _describe_operations, (one.node,), text)
            fact.key, fact.label = one.id, label
            fact.is_minor = label == "succeeded" and not is_admin
            yield fact


def _format_call(call: object) -> tuple[str, str]:
    """Return a call's name, and the call with its arguments."""
    name = type(call).__name__
    if not is_dataclass(call):
        return name, name
    op, *arguments = call_to_op_key_value(call)
    if op == name.lower():
        return name, format_value(call)
    given = tuple(one for one in arguments if one is not None)  # a program names its own calls
    return op, f"{op}({format_value(given)})"


def _describe_operations(facts: Sequence[Fact]) -> str:
    counts = ", ".join(f"{n} {label}" for label, n in Counter(f.label for f in facts).items())
    total = f"{len(facts)} operations: {counts}"
    return joined(facts) if len(facts) == 1 else first_fitting(joined(facts), total)


def membership_facts(run: RunResult) -> Iterator[Fact]:
    """Yield each configuration that is not joint, when the first node commits it."""
    known = set()
    for at, node, seen, _ in run.honest(run.settled):
        if documented_kind(seen) != "ConfigurationChanged":
            continue
        index, new = field_of(seen, "index"), field_of(seen, "configuration")
        if index not in known and not field_of(new, "voters_outgoing"):
            known.add(index)
            text = f"the voters become {format_nodes(field_of(new, 'voters', ()))}"
            if learners := format_nodes(field_of(new, "learners", ())):
                text += f", and the learners {learners}"
            yield Fact(at, "membership", _describe_memberships, (node,), text, index)


def _describe_memberships(facts: Sequence[Fact]) -> str:
    return f"{len(facts)} membership changes; " * (len(facts) > 1) + facts[-1].text


def outage_facts(run: RunResult, fault_times: Sequence[int]) -> Iterator[Fact]:
    """Yield the periods in which requests were pending and none succeeded."""
    operations = to_client_operations(operations_of(run), run.cluster.lifecycle)
    last_us = max((one.completed_us or 0 for one in operations if one.kind == "ok"), default=-1)
    for gap in find_outages(operations, run.end_us, run.scenario.unavailable_after_us).windows:
        if gap.length_us > run.end_us / NOTICEABLE:
            until = gap.to_us if gap.to_us <= last_us else None
            # A gap begins at the last success, which is often just before the fault that caused it.
            soon = range(gap.from_us, gap.from_us + gap.length_us // 10)
            since = min((at for at in fault_times if at in soon), default=gap.from_us)
            yield Fact(since, "outage", _describe_outages, until_us=until)


def _describe_outages(facts: Sequence[Fact]) -> str:
    times = f" ({len(facts)} times)" * (len(facts) > 1)
    return f"no request succeeds {format_lengths(facts)}{times}"
