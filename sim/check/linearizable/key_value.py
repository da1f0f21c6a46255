"""The built-in key-value model, and the compare-and-set step that it shares with registers."""

from __future__ import annotations

from typing import Any

from splitbrain.sim.check.linearizable.model import PENDING, Call, Model, key_of_call
from splitbrain.sim.check.linearizable.persistent_collections import Text


def cas_model_step(state: Any, call: Call, result: Any) -> tuple[bool, Any]:
    """Apply a compare-and-set; return whether ``result`` is legal, and the next state."""
    expected, new = call.value
    as_expected = bool(state == expected)
    after = new if as_expected else state
    claims_success = result is not False
    return result is PENDING or as_expected == claims_success, after


def validate_cas_call(call: Call, result: Any) -> None:
    """Raise ValueError if the argument of a cas is not an ``(expected, new)`` pair."""
    if call.op == "cas" and not (isinstance(call.value, tuple) and len(call.value) == 2):
        is_triple = len(_tuple_or_empty(call.value)) == 3
        hint = "; --keyed reads [key, expected, new]" if is_triple else ""
        raise ValueError(f"cas takes [expected, new], got {call.value!r}{hint}")


def _tuple_or_empty(value: Any) -> tuple[Any, ...]:
    return value if isinstance(value, tuple) else ()


class _KeyValueSemantics:
    """The sequential semantics of one key; ``absent`` is the result of reading an unset key.

    Strings are stored as :class:`Text`, so that appends do not get slower as the value grows.
    """

    def __init__(self, absent: Any) -> None:
        self._absent = absent

    def step(self, state: Any, call: Call, result: Any) -> tuple[bool, Any]:
        """Return whether ``call`` may return ``result`` in ``state``, and the next state."""
        if call.op == "cas":
            possible, after = cas_model_step(state, call, result)
            return possible, self._to_stored_value(after)
        after, answer = self._apply_call(state, call)
        if result is PENDING or call.op == "put" or (result is None and call.op != "get"):
            return True, after
        return bool(answer == result), after

    def expected_result(self, state: Any, call: Call) -> Any:
        """Return the result that ``call`` has in ``state``."""
        if call.op == "cas":
            return bool(state == call.value[0])
        answer = self._apply_call(state, call)[1]
        return str(answer) if isinstance(answer, Text) else answer

    def _to_stored_value(self, value: Any) -> Any:
        return Text(value) if isinstance(value, str) and value != self._absent else value

    def _apply_call(self, state: Any, call: Call) -> tuple[Any, Any]:
        if call.op == "get":
            return state, state
        if call.op == "put":
            return self._to_stored_value(call.value), None
        if call.op == "delete":
            return self._absent, bool(state != self._absent)
        # The call is an append. It has no effect on a value that is not a string.
        held = Text("") if state == self._absent else state
        if not isinstance(held, Text):
            return state, None
        after: Any = held.append(call.value)
        return (self._absent if after == self._absent else after), after


def _validate_kv_call(call: Call, result: Any) -> None:
    validate_cas_call(call, result)
    if call.op == "append" and not isinstance(call.value, str):
        raise ValueError(f"append to a key takes a string, got {call.value!r}")


def kv_model(absent: Any) -> Model:
    """Build a key-value model in which an unset key reads as ``absent``."""
    keys = _KeyValueSemantics(absent)
    return Model(
        "kv",
        absent,
        keys.step,
        keys.expected_result,
        ops=("get", "put", "delete", "append", "cas"),
        reads=("get",),
        register=("get", "put"),
        partition=key_of_call,
        check=_validate_kv_call,
        about="a key-value store: get, put, delete, append (strings), cas [expected, new]",
        succeeds=("delete", "cas"),
    )


KV = kv_model(None)
