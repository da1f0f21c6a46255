"""Built-in sequential models of lists, queues, sets and counters."""

from __future__ import annotations

from typing import Any

from splitbrain.sim.check.linearizable.model import PENDING, Call, Model, key_of_call
from splitbrain.sim.check.linearizable.persistent_collections import Items, Table
from splitbrain.sim.check.linearizable.strict_booleans import StrictBool


def _list_model_step(state: Items, call: Call, result: Any) -> tuple[bool, Any]:
    if call.op == "append":
        return True, state.append(call.value)
    return result is PENDING or state.matches_read_result(result), state


def _list_model_expected_result(state: Items, call: Call) -> Any:
    return tuple(state) if call.op == "read" else None


def _apply_queue_call(state: Items, call: Call) -> tuple[Items, Any]:
    if call.op == "enqueue":
        return state.append(call.value), None
    return (state.without_first(), state.first()) if state else (state, None)


def _validate_queue_call(call: Call, result: Any) -> None:
    if call.op == "enqueue" and call.value is None:
        raise ValueError("cannot enqueue None, which dequeue returns when the queue is empty")


def _set_model_step(state: Table, call: Call, result: Any) -> tuple[bool, Any]:
    if call.op == "read":
        return result is PENDING or _read_has_each_member_once(state, result), state
    held = call.value in state
    if call.op == "add":
        after, answer = state.set(call.value), not held
    elif call.op == "remove":
        after, answer = state.delete(call.value), held
    else:
        after, answer = state, held
    has_no_result = result is PENDING or (result is None and call.op != "contains")
    return has_no_result or bool(result == answer), after


def _read_has_each_member_once(state: Table, result: Any) -> bool:
    """Return whether a read's ``result`` lists each member of the set exactly once.

    A result of None counts as the empty set.
    """
    members = () if result is None else result
    if len(members) != len(state) or any(member not in state for member in members):
        return False
    return len(frozenset(members)) == len(members)


def _set_model_expected_result(state: Table, call: Call) -> Any:
    if call.op == "read":
        return tuple(sorted(state, key=repr))
    is_member = call.value in state
    return not is_member if call.op == "add" else is_member


def _validate_set_call(call: Call, result: Any) -> None:
    if call.op == "read" and not isinstance(result, tuple | frozenset | None | type(PENDING)):
        raise ValueError(f"a read of a set must return a list, got {result!r}")


def _apply_counter_call(state: int, call: Call) -> tuple[int, Any]:
    if call.op == "read":
        return state, state
    by = 1 if call.value is None else call.value
    return state + by, state + by


def _counter_step(state: int, call: Call, result: Any) -> tuple[bool, Any]:
    after, answer = _apply_counter_call(state, call)
    has_no_result = result is PENDING or (result is None and call.op == "add")
    return has_no_result or bool(result == answer), after


def _counter_expected_result(state: int, call: Call) -> Any:
    return _apply_counter_call(state, call)[1]


def _validate_counter_call(call: Call, result: Any) -> None:
    by = 1 if call.value is None else call.value
    if call.op == "add" and not (isinstance(by, int | float) and by % 1 == 0):
        raise ValueError(f"add takes an integer, got {call.value!r}")
    if not isinstance(result, int | float | StrictBool | None | type(PENDING)):
        raise ValueError(f"a counter must return a number, got {result!r}")


APPEND = Model(
    "append",
    Items(),
    _list_model_step,
    _list_model_expected_result,
    ops=("read", "append"),
    reads=("read",),
    partition=key_of_call,
    about="lists: append one item, read the whole list",
    succeeds=(),
)
QUEUE = Model.machine(
    "queue",
    Items(),
    _apply_queue_call,
    silent=("enqueue",),
    ops=("enqueue", "dequeue"),
    partition=key_of_call,
    check=_validate_queue_call,
    about="a FIFO queue: enqueue, dequeue (returns None if empty)",
    succeeds=(),
)
SET = Model(
    "set",
    Table(),
    _set_model_step,
    _set_model_expected_result,
    ops=("add", "remove", "contains", "read"),
    reads=("contains", "read"),
    partition=key_of_call,
    check=_validate_set_call,
    about="a set: add, remove, contains, read the whole set",
    succeeds=("add", "remove", "contains"),
)
COUNTER = Model(
    "counter",
    0,
    _counter_step,
    _counter_expected_result,
    ops=("add", "read"),
    reads=("read",),
    partition=key_of_call,
    check=_validate_counter_call,
    about="a counter: add (1 by default), read",
    succeeds=(),
)
