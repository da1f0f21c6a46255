"""Selects and formats the client operations that conflict in a history violation."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from operator import itemgetter
from typing import Any

from splitbrain._runtime.text import truncate
from splitbrain.report.explanation.model import WitnessOperation
from splitbrain.sim.check.evidence import format_trace_value, to_trace_form
from splitbrain.sim.check.linearizable import Failure
from splitbrain.sim.check.result import Counterexample
from splitbrain.sim.history.operations import (
    READS,
    TRANSACTION,
    Operation,
    is_micro_operation,
    step_function,
)
from splitbrain.sim.trace.validate import Event

MAX_OPERATIONS = 6
_MAX_LENGTH = 60


def narrow(shown: Counterexample, failure: Failure, history: Iterable[Operation]) -> Counterexample:
    """Replace the operations of a linearizability violation by those that conflict.

    An update conflicts with the offending operation if its value is in the expected result but not
    in the actual one, or the other way around.
    """
    wrong, prefix = failure.operation, failure.prefix or ()
    expected = failure.possible[0] if failure.possible else failure.state
    keys = _differing_keys(wrong, expected)
    earlier = [one for one in history if one.start <= (wrong.end or 0) and one.id != wrong.id]

    def surplus(one: Operation) -> int:
        return _occurrences(one, wrong.result, keys) - _occurrences(one, expected, keys)

    def may_conflict(one: Operation) -> bool:
        return one.op not in READS and any(key in keys for key in _writes(one))

    roles: dict[Operation, str] = {}
    for missed in [one for one in prefix if surplus(one) < 0][-1:]:
        roles[missed] = "the write that it missed"
        # A write that had not been acknowledged yet is binding only because somebody saw it.
        if missed.kind != "ok" or (missed.end or 0) >= wrong.start:
            after = prefix[prefix.index(missed) + 1 :]
            for reader in [one for one in after if _occurrences(missed, one.result, keys)][:1]:
                roles[reader] = "saw the missed write"
    sources = [one for one in earlier if surplus(one) > 0]
    if roles:  # beside a lost element, one that was added without an acknowledgement is not wrong
        optional = [one for one in sources if one.op == "add" and one.kind == "info"]
        sources = [one for one in sources if one not in optional or surplus(one) > 1]
    else:
        optional = []
        updates = [one for one in prefix if _is_transact(wrong) and may_conflict(one)]
        roles = dict.fromkeys(updates[-2:] or shown.operations[:-1], "an earlier update")
    for source in sources[-1:]:
        twice = _occurrences(source, expected, keys) > 0
        roles[source] = "took effect twice" if twice else _source_role(source)
    if not any(map(surplus, roles)):
        updates = [one for one in failure.concurrent if may_conflict(one) and one not in roles]
        roles |= dict.fromkeys(updates[-2:], "concurrent")
    valid = " or ".join(format_data(one, wrong) for one in failure.possible[:2])
    roles[wrong] = f"expected {valid}" if valid else "no order of the operations explains this"
    if valid and (difference := _hidden_difference(wrong, expected, optional)):
        roles[wrong] = difference
    roles[wrong] += (
        "" if failure.certain else " (or a later result is wrong: the search was cut off)"
    )
    written = [_writes(one).get(key) for one in roles if surplus(one) for key in keys]
    return replace(
        shown,
        operations=tuple(roles),
        roles=tuple(roles.values()),
        keys=tuple(to_trace_form(key) for key in keys if key is not None),
        values=tuple(to_trace_form(value) for value in written if value is not None),
    )


def _hidden_difference(wrong: Operation, expected: Any, optional: Iterable[Operation]) -> str:
    """Name the elements in which two collections differ, if they are too long to be shown whole."""
    both = wrong.result, expected
    if _is_transact(wrong) or not all(isinstance(one, tuple | frozenset) for one in both):
        return ""
    if all(len(format_trace_value(one)) <= _MAX_LENGTH for one in both):
        return ""
    has, needs = (Counter(map(format_trace_value, one)) for one in both)
    allowed = Counter(format_trace_value(one.value) for one in optional)
    parts = [
        f"{how} {truncate(', '.join(sorted(elements)), _MAX_LENGTH)}"
        for how, elements in (("with", needs - has), ("without", has - needs - allowed))
        if elements
    ]
    return f"expected a result {' and '.join(parts)}" if parts else ""


def add_sources(shown: Counterexample, history: Iterable[Operation]) -> Counterexample:
    """Add the write whose value each of the last two reads returned, unless it is there already."""
    roles = dict(enumerate(shown.roles))
    sources: dict[int, Operation] = {}
    for read in shown.operations[-2:]:
        if read.op in READS and read.kind == "ok" and read.result is not None:
            earlier = (one for one in history if one.start <= (read.end or 0))
            writes = [one for one in earlier if _writes(one) == {read.key: read.result}]
            if writes := [one for one in writes if one.op != "add"]:
                sources[writes[-1].id] = next(
                    (w for w in writes if w in shown.operations), writes[-1]
                )
    added = [one for one in sources.values() if one not in shown.operations]
    notes = [
        roles.get(n) or (_source_role(one) if one in sources.values() else "")
        for n, one in enumerate(shown.operations)
    ]
    return replace(
        shown,
        operations=(*added, *shown.operations),
        roles=(*map(_source_role, added), *notes),
        values=(*shown.values, *(to_trace_form(_writes(one)[one.key]) for one in sources.values())),
    )


def _source_role(write: Operation) -> str:
    role = "wrote the value that was read"
    return f"{role}, but was reported as failed" if write.kind == "fail" else role


def _is_transact(one: Operation) -> bool:
    """Recognize the bundled ``Transact``. A user's operation may have only its name."""
    match one.op, one.value:
        case "transact", (tuple(), Mapping(), Mapping()):
            return True
    return False


def _is_micro_transaction(one: Operation) -> bool:
    is_list = one.op == TRANSACTION and isinstance(one.value, tuple)
    return is_list and all(map(is_micro_operation, one.value))


def _differing_keys(wrong: Operation, expected: Any) -> list[Any]:
    if not _is_transact(wrong) or not isinstance(expected, tuple):
        return _keys(wrong) or [None]
    actual = wrong.result or ()
    pairs = (pair for pair in (*actual, *expected) if (pair in actual) != (pair in expected))
    return [*dict.fromkeys(key for key, _ in pairs)]


def _writes(one: Operation) -> dict[Any, Any]:
    """Return the value that an operation writes to each key; None if it adds to a number."""
    if _is_transact(one):
        return {**dict.fromkeys(one.value[2]), **one.value[1]}
    swaps = one.op == "cas" and isinstance(one.value, tuple)
    return {} if one.result is False else {one.key: one.value[-1] if swaps else one.value}


def _occurrences(update: Operation, result: Any, keys: Sequence[Any]) -> int:
    """Count how often a result contains what ``update`` wrote to one of ``keys``."""
    count = 0
    for key, value in _writes(update).items():
        if key not in keys or value is None:
            continue
        if isinstance(result, tuple | frozenset) and result != value:
            count += [*result].count((key, value) if _is_transact(update) else value)
        elif isinstance(result, str) and isinstance(value, str) and value:
            count += result.count(value) if update.op == "append" else result == value
        elif update.op != "add":  # a counter that equals an increment does not contain it
            count += type(result) is type(value) and result == value
    return count


def shared_keys(operations: Sequence[Operation]) -> list[Any]:
    """Return the keys that several of the operations access, or else all their keys."""
    counts = Counter(key for one in operations for key in dict.fromkeys(_keys(one)))
    return [key for key, count in counts.items() if count > 1] or [*counts]


def _keys(one: Operation) -> list[Any]:
    """Return an operation's key, or all keys that a transaction reads and writes."""
    if _is_transact(one):
        return [key for part in one.value for key in part]
    if _is_micro_transaction(one):
        return [key for _, key, _ in one.value]
    return [] if one.key is None else [one.key]


def witness_operations(
    shown: Counterexample, events: Sequence[Event]
) -> tuple[WitnessOperation, ...]:
    """Format a violation's operations in order of invocation, and find their trace events."""
    roles = dict(enumerate(shown.roles))
    described = {
        (one.start, one.id): WitnessOperation(
            id=one.id,
            client=one.client,
            request=format_request(one),
            outcome=one.kind,
            result=format_result(one),
            start_us=one.start,
            end_us=one.end,
            offending=one is shown.operations[-1],
            note=roles.get(n, ""),
            invoked=(invoked := _invocation(one, events)),
            completed=None if invoked is None else _response(one, events, invoked),
        )
        for n, one in [*enumerate(shown.operations)][-MAX_OPERATIONS:]
    }
    return tuple(described[key] for key in sorted(described))


def _invocation(one: Operation, events: Sequence[Event]) -> int | None:
    for n in range(bisect_left(events, one.start, key=itemgetter("t")), len(events)):
        event = events[n]
        if event.get("operation") == one.id and event["node"] == one.client:
            return n
        if one.end is not None and event["t"] > one.end:
            break
    return None


def _response(one: Operation, events: Sequence[Event], invoked: int) -> int | None:
    last = -1 if one.end is None else bisect_right(events, one.end, key=itemgetter("t")) - 1
    for n in range(last, invoked - 1, -1):
        if any(effect.get("reply") == one.id for effect in events[n].get("effects", ())):
            return n
    return None


def format_request(one: Operation) -> str:
    """Format a call, such as ``put(k1, c1.72)`` or ``transact(read a, b=2, c-5)``."""
    if _is_transact(one):
        read, write, add = one.value
        parts = [f"read {key}" for key in read]
        parts += [f"{key}={format_data(value)}" for key, value in write.items()]
        parts += [f"{key}{value:+}" for key, value in add.items()]
    elif _is_micro_transaction(one):
        parts = [_format_micro_operation(step) for step in one.value]
    else:
        values = one.value if one.op in ("cas", "transfer") and type(one.value) is tuple else ()
        given = [part for part in (one.key, None if values else one.value) if part is not None]
        parts = [*map(format_data, (*given, *values))]
    return f"{one.op}({', '.join(parts)})"


def format_result(one: Operation) -> str:
    """Format what an operation returned: a value, ``ok``, ``failed`` or ``unknown``."""
    if one.kind != "ok":
        return "failed" if one.kind == "fail" else "unknown"
    if _is_micro_transaction(one):
        reads = [
            (key, value) for name, key, value in one.result or () if step_function(name) == "r"
        ]
        return ", ".join(f"{key}={format_data(value)}" for key, value in reads) or "ok"
    reads_keys = one.op in READS or (_is_transact(one) and one.value[0])
    if one.result in (None, ()) and not reads_keys:
        return "ok"
    return format_data(one.result, one)


def _format_micro_operation(step: tuple[str, Any, Any]) -> str:
    name, key, value = step
    return f"{name} {format_data(key)}{'' if value is None else f' {format_data(value)}'}"


def format_data(value: Any, of: Operation | None = None) -> str:
    """Format an argument, or a result ``of`` an operation, as a trace shows it."""
    if of is not None and _is_transact(of) and isinstance(value, tuple):
        return ", ".join(f"{key}={format_data(one)}" for key, one in value) or "nothing"
    text = format_trace_value(value)
    if len(text) <= _MAX_LENGTH:
        return text
    # Strings and lists that are built by appending differ at the end.
    return f"{text[:_MAX_LENGTH]}…" if isinstance(value, Mapping) else f"…{text[-_MAX_LENGTH:]}"
