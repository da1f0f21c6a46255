"""Builds the violations and errors of the workload checkers."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from splitbrain.sim.check.linearizable import ModelError
from splitbrain.sim.check.result import Counterexample, Violated
from splitbrain.sim.history.operations import Operation, stable_repr

_MAX_LISTED = 8
_MAX_WIDTH = 160


def build_violation(why: str, *operations: Operation) -> Violated:
    """Build a violation whose counterexample lists ``operations``."""
    clients = tuple(dict.fromkeys(o.client for o in operations))
    text = "\n  ".join([why, *map(_describe_operation, operations)])
    return Violated(
        why, Counterexample(clients, max(map(end_time_or_start, operations)), (), text, operations)
    )


def invalid_operation_error(operation: Operation, expected: str) -> ModelError:
    """Build the error for an operation that does not fit the workload."""
    return ModelError(f"expected {expected}, got {_describe_operation(operation)}")


def format_elements(elements: Iterable[Any]) -> str:
    """Format the first few elements in a deterministic order."""
    texts = sorted(map(stable_repr, elements), key=lambda text: (len(text), text))
    more = len(texts) - _MAX_LISTED
    return ", ".join(texts[:_MAX_LISTED]) + (f" and {more:,} more" if more > 0 else "")


def end_time_or_start(operation: Operation) -> int:
    """Return when the operation completed, or its start if it never did."""
    return operation.start if operation.end is None else operation.end


def _describe_operation(operation: Operation) -> str:
    text = str(operation)
    text = text if len(text) <= _MAX_WIDTH else f"{text[:_MAX_WIDTH]}..."
    return f"{text} (line {operation.line})" if operation.line else text
