"""Rejects history files in which the parser found no written or returned values.

This can happen if a file uses unexpected field names. Every value would then be null, and the
history would pass any check vacuously.

A field whose name marks it as metadata, such as ``node`` or ``latency``, never causes a rejection.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Sequence
from typing import Any

from splitbrain.sim.history.errors import HistoryError
from splitbrain.sim.history.operations import (
    QUERY_OPERATIONS,
    TRANSACTION,
    Operation,
    is_micro_operation,
    step_function,
)

_WRITES = frozenset({"write", "put", "append", "enqueue", "w"})
_READS = QUERY_OPERATIONS | {"r", "drain", "contains"}
_UPDATES_WITH_RESULTS = frozenset({"cas", "add", "remove", "delete", "acquire", "release"})
_ARGUMENT_NAME = re.compile(r":?(input|args?|argument|amount|by|delta|element)", re.IGNORECASE)
RESULT_NAME = re.compile(r":?(result|output|out|return|ret|response|val)", re.IGNORECASE)
_METADATA_NAME = re.compile(
    r":?(node|host|server|replica|thread|index|id|time|timestamp|latency|duration|error|exception"
    r"|debug|notes?|comment|final\?|unnamed: 0)([_-](id|name|[mun]?s))?",
    re.IGNORECASE,
)


def check_values_present(
    operations: Sequence[Operation],
    ignored: Collection[str] = (),
    result_field: str = "result",
    absent: Collection[str] = (),
    explicit_nil: bool = False,
) -> None:
    """Raise HistoryError if the history lacks the values that were written or returned.

    That is the case if no write has a value, or if the results seem to be in fields that the parser
    ignored (``ignored``). ``absent`` names the fields, "value" or "result", that may be missing
    from the file. ``explicit_nil`` is true if the file states explicitly when nil was written.
    """
    # A suspect is an ignored field that may hold the missing values.
    suspects = [name for name in ignored if not _METADATA_NAME.fullmatch(name)]

    def raise_if_missing(example: Operation | None, what: str, field: str) -> None:
        if example is not None:
            problem = f"no {example.op} has a {what}"
            allowed = f"{'arguments' if what == 'value' else 'results'} under {field!r}"
            if suspects:
                problem += f" (ignored: {', '.join(suspects)})"
                allowed += "; rename or remove the ignored fields"
            raise HistoryError(problem, allowed, line=example.line, field=field)

    attempted = [operation for operation in operations if operation.kind != "fail"]
    # First look for missing arguments: of writes, and then of transactions.
    if suspects or not explicit_nil:
        updates = _WRITES  # a counter's add needs no value, unless a suspect seems to hold it
        if (suspects and "value" in absent) or any(map(_ARGUMENT_NAME.fullmatch, suspects)):
            updates = _WRITES | {"add"}
        write = _first_op_if_field_always_nil(attempted, updates, "value", nested=bool(suspects))
        raise_if_missing(write, "value", "value")
    if suspects and all(
        operation.op == TRANSACTION and not operation.value for operation in attempted
    ):
        raise_if_missing(next(iter(attempted), None), "value", "value")

    # Then look for missing results: of reads, and then of updates that return something.
    succeeded = [operation for operation in attempted if operation.kind == "ok"]
    has_ignored_result = any(map(RESULT_NAME.fullmatch, suspects))
    if has_ignored_result or ("result" in absent and (suspects or "value" in absent)):
        read = _first_op_if_field_always_nil(succeeded, _READS, "result", nested=True)
        raise_if_missing(read, "result", result_field)
    if has_ignored_result and result_field in absent:
        unread = (operation for operation in succeeded if operation.op in _UPDATES_WITH_RESULTS)
        raise_if_missing(next(unread, None), "result", result_field)


def _first_op_if_field_always_nil(
    operations: Sequence[Operation], names: Collection[str], field: str, nested: bool
) -> Operation | None:
    """Detect that ``field`` is nil in every operation whose name is in ``names``.

    If so, return the first such operation as an example. Otherwise return None.
    """
    first = None
    for operation in operations:
        field_value = getattr(operation, field)
        steps = (
            _iter_op_names_and_values(operation, field_value)
            if nested
            else [(operation.op, field_value)]
        )
        for name, value in steps:
            if name in names:
                if value is not None:
                    return None
                first = first or operation
    return first


def _iter_op_names_and_values(operation: Operation, field_value: Any) -> Iterator[tuple[str, Any]]:
    """Yield the names and values of operations, unpacking transactions and ``[key nil]`` pairs."""
    if type(field_value) is tuple and field_value and all(map(is_micro_operation, field_value)):
        yield from ((step_function(name), value) for name, _, value in field_value)
    elif type(field_value) is tuple and field_value[1:] == (None,):
        yield operation.op, None
    else:
        yield operation.op, field_value
