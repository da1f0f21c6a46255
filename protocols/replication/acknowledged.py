"""Helpers for checking replicas' final values against the client history.

They work out which updates a replica must contain, and which may have been lost in a crash.
"""

from __future__ import annotations

from collections.abc import Container, Iterable
from typing import Any, NamedTuple

from splitbrain.protocols.values import NodeId


class ClientCall(NamedTuple):
    """A client operation that either succeeded or has an unknown outcome.

    ``required`` is true if a replica that is still up acknowledged the operation, so its effect
    must survive. Other operations may have been lost when their replica crashed.
    """

    id: int
    node: NodeId
    operation: Any
    invoked_us: int
    acknowledged_us: int | None
    required: bool

    def precedes(self, other: ClientCall) -> bool:
        """Return whether this call was acknowledged before ``other`` was invoked."""
        if self.acknowledged_us == other.invoked_us:
            return self.node == other.node and self.id < other.id
        return self.acknowledged_us is not None and self.acknowledged_us < other.invoked_us

    def is_superseded(self, others: Iterable[ClientCall]) -> bool:
        """Return whether a later call in ``others`` overrides this call at the same replica.

        Only ``required`` calls count: those acknowledged by a replica that is still up.
        """
        return any(one.required and one.node == self.node and self.precedes(one) for one in others)


def select_non_failed_calls(
    history: Iterable[Any], live: Container[NodeId], *types: type
) -> list[ClientCall]:
    """Select the operation records of the given types that did not fail."""
    calls = []
    for one in history:
        outcome = "info" if one.outcome is None else one.outcome.kind
        if isinstance(one.call, types) and outcome != "fail":
            done_us = one.completed_us if outcome == "ok" else None
            required = outcome == "ok" and one.node in live
            calls.append(ClientCall(one.id, one.node, one.call, one.invoked_us, done_us, required))
    return calls


def describe_sum_mismatch(total: int, amounts: Iterable[tuple[Any, bool]]) -> str | None:
    """Check a counter's ``total`` against the increments that clients submitted.

    Each increment is an (amount, required) pair; those not required may or may not have been
    applied. If ``total`` is outside the possible range, return a description of the expected sum.
    """
    low = high = 0
    for amount, required in amounts:
        if isinstance(amount, int):  # replicas reject other amounts
            low += amount if required else min(amount, 0)
            high += amount if required else max(amount, 0)
    if low <= total <= high:
        return None
    return f"clients added {low}" if low == high else f"clients added {low} to {high}"
