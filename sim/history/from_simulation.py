"""Builds a history from a simulated cluster's records of client operations."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Iterable, Mapping
from functools import lru_cache
from typing import Any, Protocol

from splitbrain.protocols.client import Outcome
from splitbrain.sim.history.errors import HistoryError, short_repr
from splitbrain.sim.history.operations import History, Operation

type CallDescription = tuple[str, Any, Any]
"""A call as ``(operation name, key, value)``."""
_KEY_FIELDS = ("key", "name", "account")


class Record(Protocol):
    """The fields of :class:`splitbrain.sim.cluster.OperationRecord` that a history needs."""

    id: int
    node: str
    call: object
    invoked_us: int
    completed_us: int | None
    outcome: Outcome | None


def call_to_op_key_value(call: object) -> CallDescription:
    """Split a call into name, key and value: ``Put(key="x", value=3)`` is ``("put", "x", 3)``.

    The name is the lower-case class name. The key is the field ``key``, ``name`` or ``account``.
    The value is the remaining field, or a tuple of several. Raises HistoryError if the call is not
    a dataclass instance.
    """
    if not dataclasses.is_dataclass(call) or isinstance(call, type):
        allowed = "an instance of an @operation class; describe others with `describe=`"
        raise HistoryError(
            f"cannot derive a name, key and value from the call {short_repr(call)}",
            allowed,
            field="call",
        )
    fields = {name: getattr(call, name) for name in _field_names(call.__class__)}
    return _fields_to_op_key_value(type(call).__name__, fields)


@lru_cache(maxsize=256)
def _field_names(cls: Any) -> tuple[str, ...]:
    return tuple(field.name for field in dataclasses.fields(cls))


def value_fields(cls: type) -> list[str]:
    """Return the fields of an operation that make up its value, which are all but its key."""
    names = _field_names(cls)
    key = next((name for name in _KEY_FIELDS if name in names), None)
    return [name for name in names if name != key]


def traced_call_to_op_key_value(call: object) -> CallDescription:
    """Return the name, key and value of a call in trace form, like ``{"$": "Get", "key": "x"}``."""
    if not isinstance(call, Mapping) or "$" not in call:
        raise HistoryError(
            f"cannot derive a name, key and value from the call {short_repr(call)}",
            "an object with its class name under '$'",
        )
    fields = {name: value for name, value in call.items() if name != "$"}
    return _fields_to_op_key_value(str(call["$"]), fields)


def _fields_to_op_key_value(name: str, fields: dict[str, Any]) -> CallDescription:
    if name == "RecordedCall":  # an asyncio program names its operations at run time
        name = fields.pop("op", name)
    key = None
    for key_field in _KEY_FIELDS:
        if key_field in fields:
            key = fields.pop(key_field)
            break
    arguments = tuple(fields.values())
    if not arguments:
        value = None
    elif len(arguments) == 1:
        value = arguments[0]
    else:
        value = arguments
    return name.lower(), key, value


def history_from_records(
    records: Iterable[Record],
    *,
    model: str = "",
    describe: Callable[[object], CallDescription] = call_to_op_key_value,
) -> History:
    """Build a client history from the operation records in ``cluster.history``.

    The node at which an operation was invoked counts as its client. An operation that never
    completed gets the kind ``info`` (unknown outcome). The function ``describe`` maps a call to its
    name, key and value.
    """
    return History.of((_to_operation(record, describe) for record in records), model=model)


def as_history(operations: object) -> History:
    """Convert operations, or the records in ``run.history``, to a history.

    Raises:
        TypeError: If ``operations`` is anything else.
    """
    if isinstance(operations, History):
        return operations
    items: list[Any] = [*operations] if isinstance(operations, Iterable) else [operations]
    for item in items:
        if not isinstance(item, Operation) and not hasattr(item, "invoked_us"):
            raise TypeError(
                f"expected a History, a list of Operation or run.history, got {short_repr(item)}"
            )
    return History.of(
        item if isinstance(item, Operation) else _to_operation(item, call_to_op_key_value)
        for item in items
    )


def _to_operation(record: Record, describe: Callable[[object], CallDescription]) -> Operation:
    op, key, value = describe(record.call)
    outcome = record.outcome
    return Operation(
        id=record.id,
        client=record.node,
        start=record.invoked_us,
        end=record.completed_us,
        kind="info" if outcome is None else outcome.kind,
        op=op,
        key=key,
        value=value,
        result=outcome.value if outcome is not None and outcome.kind == "ok" else None,
    )
