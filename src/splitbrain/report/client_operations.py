"""Format client operations: times, client, request, result and responding server."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.commit.transactions import Transact
from splitbrain.report.number_format import NOTHING, format_timestamp
from splitbrain.report.table import columns
from splitbrain.report.trace_index import LazyEvents
from splitbrain.report.value_summary import truncate
from splitbrain.sim.history.from_simulation import history_from_records
from splitbrain.sim.history.operations import READS

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.history.operations import Operation
    from splitbrain.sim.trace.validate import Event

_MAX_LENGTH = 60
UNKNOWN = "no response; may still take effect"


def replies(run: RunResult) -> dict[int, Event]:
    """Map each operation id to the trace event that completed it; empty without a trace."""
    recorder = run.cluster.recorder
    return {
        effect["reply"]: event
        for event in (() if recorder is None else LazyEvents(recorder).naming(("reply",)))
        for effect in event.get("effects", ())
        if "reply" in effect
    }


def operation_lines(
    operations: Sequence[Operation], answered: Mapping[int, Event]
) -> Iterator[str]:
    """Yield one aligned line per operation; ``answered`` maps ids to their completion events."""
    rows = []
    for one in operations:
        server = answered.get(one.id, {}).get("src")
        # A transaction's coordinator hears from many nodes, so no single sender is meaningful.
        by = f"from {server}" if server and one.kind == "ok" and one.op != "transact" else ""
        end = format_timestamp(one.end) if one.end else NOTHING
        rows.append(
            [
                format_timestamp(one.start),
                end,
                one.client,
                format_request(one),
                _format_result(one),
                by,
            ]
        )
    yield from (f"  {line}" for line in columns(rows, right=(0, 1)))


def format_request(one: Operation) -> str:
    """Format an operation's request, such as ``get('k1')``."""
    if one.op == "transact":
        read, write, add = one.value
        steps = [f"read {', '.join(read)}"] if read else []
        steps += [f"{key}={value!r}" for key, value in write.items()]
        steps += [f"{key} {value:+}" for key, value in add.items()]
        return ", ".join(steps)
    given = (format_short(part) for part in (one.key, one.value) if part is not None)
    return f"{one.op}({', '.join(given)})"


def format_short(value: Any) -> str:
    """Format a result or argument briefly; a transaction's reads become ``key=value`` pairs."""
    if isinstance(value, frozenset):
        text = f"{{{', '.join(sorted(map(repr, value)))}}}"
    elif (
        found := dict(value) if isinstance(value, Mapping) else _transaction_reads(value)
    ) is not None:
        total = [*found.values()]
        text = ", ".join(f"{key}={one!r}" for key, one in found.items())
        if len(total) > 1 and all(type(one) is int for one in total):
            text += f" (sum {sum(total)})"
        return text
    else:
        text = repr(value)
        if isinstance(value, str) and len(text) > _MAX_LENGTH:
            return f"'…{text[1 - _MAX_LENGTH :]}"  # strings built by appends differ at the end
    return truncate(text, _MAX_LENGTH)


def _transaction_reads(value: Any) -> dict[str, Any] | None:
    """Return a transaction's reads as a dict, or None if ``value`` is not key-value pairs."""
    pairs = isinstance(value, tuple) and value and all(type(one) is tuple for one in value)
    if not pairs or any(len(one) != 2 or type(one[0]) is not str for one in value):
        return None
    return dict(value)


def operation_values(one: Operation) -> Iterator[str]:
    """Yield an operation's result values as strings, or its written values if it has no result."""
    value = one.value if one.result is None else one.result
    found = _transaction_reads(value)
    yield from map(str, [value] if found is None else found.values())


def transaction_requests(run: RunResult) -> dict[str, str]:
    """Map each transaction id, such as ``n1.1.2``, to its formatted client request."""
    from splitbrain.protocols.commit.messages import Began

    records = history_from_records(
        record for record in run.history if isinstance(record.call, Transact)
    )
    calls, recorder = {one.id: format_request(one) for one in records}, run.cluster.recorder
    return {
        ".".join(map(str, effect["observe"]["tx"])): calls[event["operation"]]
        for event in (() if recorder is None else LazyEvents(recorder).naming((Began.__name__,)))
        for effect in event.get("effects", ())
        if event.get("operation") in calls and effect.get("observe", {}).get("$") == Began.__name__
    }


def _format_result(one: Operation) -> str:
    if one.kind == "ok" and one.result in (None, ()) and one.op not in READS:
        return "ok"
    return {"ok": format_short(one.result), "fail": "failed", "info": UNKNOWN}[one.kind]
