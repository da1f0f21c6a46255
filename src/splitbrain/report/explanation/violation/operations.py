"""Selects and formats the client operations that conflict in a history violation."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from operator import itemgetter
from typing import Any, NamedTuple

from splitbrain._runtime.text import truncate
from splitbrain.report.explanation.parts import WitnessOperation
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


class _Transact(NamedTuple):
    """The argument of the bundled operation ``Transact``."""

    read: tuple[Any, ...]
    write: Mapping[Any, Any]
    add: Mapping[Any, Any]


def narrow(
    counterexample: Counterexample, failure: Failure, history: Iterable[Operation]
) -> Counterexample:
    """Replace the operations of a linearizability violation by those that conflict.

    An update conflicts with the offending operation if its value is in the expected result but not
    in the actual one, or the other way around.
    """
    conflict = _Conflict(failure)
    offending = failure.operation
    earlier = [op for op in history if op.start <= (offending.end or 0) and op.id != offending.id]
    # The sources are the updates whose values the result has more often than expected.
    sources = [op for op in earlier if conflict.surplus(op) > 0]

    # `roles` has the operations to show, each with the words for its part in the violation.
    roles = conflict.missed_write_roles()
    if roles:
        # The result lacks a write. If it also has an element whose add was never acknowledged,
        # that is allowed, unless the element occurs twice.
        optional = [op for op in sources if op.op == "add" and op.kind == "info"]
        sources = [op for op in sources if op not in optional or conflict.surplus(op) > 1]
    else:
        optional = []
        updates = conflict.earlier_transactions()[-2:] or counterexample.operations[:-1]
        roles = dict.fromkeys(updates, "an earlier update")
    if sources:
        source = sources[-1]
        is_also_expected = _occurrences(source, conflict.expected, conflict.keys) > 0
        roles[source] = "took effect twice" if is_also_expected else _source_role(source)
    if not any(conflict.surplus(op) for op in roles):
        concurrent = [op for op in failure.concurrent if conflict.may_involve(op)]
        without_role = [op for op in concurrent if op not in roles]
        roles |= dict.fromkeys(without_role[-2:], "concurrent")
    roles[offending] = conflict.offending_role(optional)

    disputed = [op for op in roles if conflict.surplus(op)]
    written = [_writes(op).get(key) for op in disputed for key in conflict.keys]
    return replace(
        counterexample,
        operations=tuple(roles),
        roles=tuple(roles.values()),
        keys=tuple(to_trace_form(key) for key in conflict.keys if key is not None),
        values=tuple(to_trace_form(value) for value in written if value is not None),
    )


class _Conflict:
    """The difference between what the offending operation returned and what it should have.

    Attributes:
        expected: The first result that would have been valid, or else the model's state.
        keys: The keys on which the actual result differs from that.
    """

    def __init__(self, failure: Failure) -> None:
        self._failure = failure
        self._offending = failure.operation
        self._prefix = failure.prefix or ()  # the operations linearized before the offending one
        self.expected = failure.possible[0] if failure.possible else failure.state
        self.keys = _differing_keys(self._offending, self.expected)

    def surplus(self, update: Operation) -> int:
        """Count how much more often than expected the result contains what an update wrote."""
        actual = _occurrences(update, self._offending.result, self.keys)
        return actual - _occurrences(update, self.expected, self.keys)

    def may_involve(self, op: Operation) -> bool:
        """Return whether an operation writes to one of the keys."""
        return op.op not in READS and any(key in self.keys for key in _writes(op))

    def earlier_transactions(self) -> list[Operation]:
        """Return the updates of the keys before the offending operation, if it is a transaction."""
        if not _is_transact(self._offending):
            return []
        return [op for op in self._prefix if self.may_involve(op)]

    def missed_write_roles(self) -> dict[Operation, str]:
        """Return the last write that the result lacks, and a read that saw it if one is needed."""
        missed_writes = [op for op in self._prefix if self.surplus(op) < 0]
        if not missed_writes:
            return {}
        missed = missed_writes[-1]
        roles = {missed: "the missed write"}
        # A write that had not been acknowledged yet is binding only because somebody saw it.
        if missed.kind != "ok" or (missed.end or 0) >= self._offending.start:
            later = self._prefix[self._prefix.index(missed) + 1 :]
            readers = [op for op in later if _occurrences(missed, op.result, self.keys)]
            if readers:
                roles[readers[0]] = "saw the missed write"
        return roles

    def offending_role(self, optional: Iterable[Operation]) -> str:
        """Say what was expected. The result may contain what the ``optional`` operations added."""
        possible = self._failure.possible[:2]
        valid = " or ".join(format_data(result, self._offending) for result in possible)
        if valid:
            difference = _hidden_difference(self._offending, self.expected, optional)
            role = difference or f"expected {valid}"
        else:
            role = "no order of the operations explains this"
        if not self._failure.certain:
            role += " (or a later result is wrong: the search was cut off)"
        return role


def _hidden_difference(offending: Operation, expected: Any, optional: Iterable[Operation]) -> str:
    """Name the elements in which two collections differ, if they are too long to be shown whole."""
    results = (offending.result, expected)
    are_collections = all(isinstance(result, tuple | frozenset) for result in results)
    if _is_transact(offending) or not are_collections:
        return ""
    if all(len(format_trace_value(result)) <= _MAX_LENGTH for result in results):
        return ""
    returned = Counter(map(format_trace_value, offending.result))
    required = Counter(map(format_trace_value, expected))
    allowed = Counter(format_trace_value(op.value) for op in optional)
    parts = []
    if missing := required - returned:
        parts.append(f"with {_format_elements(missing)}")
    if extra := returned - required - allowed:
        parts.append(f"without {_format_elements(extra)}")
    return f"expected a result {' and '.join(parts)}" if parts else ""


def _format_elements(elements: Iterable[str]) -> str:
    return truncate(", ".join(sorted(elements)), _MAX_LENGTH)


def add_sources(counterexample: Counterexample, history: Iterable[Operation]) -> Counterexample:
    """Add the write whose value each of the last two reads returned, unless it is there already."""
    cited = counterexample.operations
    # Among several writes of the value, prefer one that is cited already, and else the last.
    source_by_last_write: dict[int, Operation] = {}
    for read in cited[-2:]:
        if writes := _possible_sources(read, history):
            last = writes[-1]
            source_by_last_write[last.id] = next((op for op in writes if op in cited), last)
    sources = list(source_by_last_write.values())

    added = [op for op in sources if op not in cited]
    roles = [_source_role(op) for op in added]
    given_roles = dict(enumerate(counterexample.roles))
    for index, op in enumerate(cited):
        role = given_roles.get(index, "")
        if not role and op in sources:
            role = _source_role(op)
        roles.append(role)
    written = [to_trace_form(_writes(op)[op.key]) for op in sources]
    return replace(
        counterexample,
        operations=(*added, *cited),
        roles=tuple(roles),
        values=(*counterexample.values, *written),
    )


def _possible_sources(read: Operation, history: Iterable[Operation]) -> list[Operation]:
    """Return the writes of the value that a read returned, or nothing for another operation."""
    if read.op not in READS or read.kind != "ok" or read.result is None:
        return []
    earlier = (op for op in history if op.start <= (read.end or 0))
    return [op for op in earlier if _writes(op) == {read.key: read.result} and op.op != "add"]


def _source_role(write: Operation) -> str:
    role = "wrote the value that was read"
    return f"{role}, but was reported as failed" if write.kind == "fail" else role


def _is_transact(op: Operation) -> bool:
    """Recognize the bundled ``Transact``. A user's operation may have only its name."""
    match op.op, op.value:
        case "transact", (tuple(), Mapping(), Mapping()):
            return True
    return False


def _is_micro_transaction(op: Operation) -> bool:
    is_list = op.op == TRANSACTION and isinstance(op.value, tuple)
    return is_list and all(map(is_micro_operation, op.value))


def _differing_keys(offending: Operation, expected: Any) -> list[Any]:
    if not _is_transact(offending) or not isinstance(expected, tuple):
        return _keys(offending) or [None]
    # A transaction returns (key, value) pairs.
    actual = offending.result or ()
    unexpected = [pair for pair in actual if pair not in expected]
    missing = [pair for pair in expected if pair not in actual]
    return list(dict.fromkeys(key for key, _ in unexpected + missing))


def _writes(op: Operation) -> dict[Any, Any]:
    """Return the value that an operation writes to each key; None if it adds to a number."""
    if _is_transact(op):
        transaction = _Transact(*op.value)
        return {**dict.fromkeys(transaction.add), **transaction.write}
    if op.result is False:  # such as a compare-and-set that did not match
        return {}
    if op.op == "cas" and isinstance(op.value, tuple):
        return {op.key: op.value[-1]}
    return {op.key: op.value}


def _occurrences(update: Operation, result: Any, keys: Sequence[Any]) -> int:
    """Count how often a result contains what ``update`` wrote to one of ``keys``."""
    count = 0
    for key, value in _writes(update).items():
        if key not in keys or value is None:
            continue
        if isinstance(result, tuple | frozenset) and result != value:
            element = (key, value) if _is_transact(update) else value
            count += list(result).count(element)
        elif isinstance(result, str) and isinstance(value, str) and value:
            if update.op == "append":
                count += result.count(value)
            elif result == value:
                count += 1
        elif update.op == "add":
            continue  # a counter that equals an increment does not contain it
        elif type(result) is type(value) and result == value:
            count += 1
    return count


def shared_keys(operations: Sequence[Operation]) -> list[Any]:
    """Return the keys that several of the operations access, or else all their keys."""
    counts = Counter(key for op in operations for key in dict.fromkeys(_keys(op)))
    shared = [key for key, count in counts.items() if count > 1]
    return shared or list(counts)


def _keys(op: Operation) -> list[Any]:
    """Return an operation's key, or all keys that a transaction reads and writes."""
    if _is_transact(op):
        transaction = _Transact(*op.value)
        return [*transaction.read, *transaction.write, *transaction.add]
    if _is_micro_transaction(op):
        return [key for _, key, _ in op.value]
    return [] if op.key is None else [op.key]


def witness_operations(
    counterexample: Counterexample, events: Sequence[Event]
) -> tuple[WitnessOperation, ...]:
    """Format a violation's operations in order of invocation, and find their trace events."""
    operations = counterexample.operations
    roles = dict(enumerate(counterexample.roles))
    # An operation that is cited twice is shown once, with its last role.
    by_invocation: dict[tuple[int, int], WitnessOperation] = {}
    for index, op in list(enumerate(operations))[-MAX_OPERATIONS:]:
        invoked = _invocation(op, events)
        completed = None if invoked is None else _response(op, events, invoked)
        by_invocation[op.start, op.id] = WitnessOperation(
            id=op.id,
            client=op.client,
            request=format_request(op),
            outcome=op.kind,
            result=format_result(op),
            start_us=op.start,
            end_us=op.end,
            offending=op is operations[-1],
            note=roles.get(index, ""),
            invoked=invoked,
            completed=completed,
        )
    return tuple(by_invocation[key] for key in sorted(by_invocation))


def _invocation(op: Operation, events: Sequence[Event]) -> int | None:
    first = bisect_left(events, op.start, key=itemgetter("t"))
    for event_id in range(first, len(events)):
        event = events[event_id]
        if event.get("operation") == op.id and event["node"] == op.client:
            return event_id
        if op.end is not None and event["t"] > op.end:
            break
    return None


def _response(op: Operation, events: Sequence[Event], invoked: int) -> int | None:
    if op.end is None:
        return None
    after_end = bisect_right(events, op.end, key=itemgetter("t"))
    for event_id in reversed(range(invoked, after_end)):
        effects = events[event_id].get("effects", ())
        if any(effect.get("reply") == op.id for effect in effects):
            return event_id
    return None


def format_request(op: Operation) -> str:
    """Format a call, such as ``put(k1, c1.72)`` or ``transact(read a, b=2, c-5)``."""
    if _is_transact(op):
        transaction = _Transact(*op.value)
        parts = [f"read {key}" for key in transaction.read]
        parts += [f"{key}={format_data(value)}" for key, value in transaction.write.items()]
        parts += [f"{key}{amount:+}" for key, amount in transaction.add.items()]
    elif _is_micro_transaction(op):
        parts = [_format_micro_operation(step) for step in op.value]
    else:
        parts = [format_data(argument) for argument in _arguments(op)]
    return f"{op.op}({', '.join(parts)})"


def _arguments(op: Operation) -> list[Any]:
    arguments = [] if op.key is None else [op.key]
    if op.op in ("cas", "transfer") and type(op.value) is tuple and op.value:
        arguments.extend(op.value)
    elif op.value is not None:
        arguments.append(op.value)
    return arguments


def format_result(op: Operation) -> str:
    """Format what an operation returned: a value, ``ok``, ``failed`` or ``unknown``."""
    if op.kind != "ok":
        return "failed" if op.kind == "fail" else "unknown"
    if _is_micro_transaction(op):
        reads = [
            f"{key}={format_data(value)}"
            for name, key, value in op.result or ()
            if step_function(name) == "r"
        ]
        return ", ".join(reads) or "ok"
    reads_keys = op.op in READS or (_is_transact(op) and _Transact(*op.value).read)
    if op.result in (None, ()) and not reads_keys:
        return "ok"
    return format_data(op.result, op)


def _format_micro_operation(step: tuple[str, Any, Any]) -> str:
    name, key, value = step
    if value is None:
        return f"{name} {format_data(key)}"
    return f"{name} {format_data(key)} {format_data(value)}"


def format_data(value: Any, of: Operation | None = None) -> str:
    """Format an argument, or a result ``of`` an operation, as a trace shows it."""
    if of is not None and _is_transact(of) and isinstance(value, tuple):
        return ", ".join(f"{key}={format_data(read)}" for key, read in value) or "nothing"
    text = format_trace_value(value)
    if len(text) <= _MAX_LENGTH:
        return text
    if isinstance(value, Mapping):
        return f"{text[:_MAX_LENGTH]}…"
    # Strings and lists that are built by appending differ at the end.
    return f"…{text[-_MAX_LENGTH:]}"
