"""Histories of simulated clusters."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import pytest

from splitbrain.protocols.client import fail, info, ok
from splitbrain.sim.cluster import OperationRecord
from splitbrain.sim.history import HistoryError, Operation, history_from_records


@dataclass(frozen=True)
class Put:
    key: str
    value: int


@dataclass(frozen=True)
class Acquire:
    name: str
    owner: str
    lease_us: int = 0


@dataclass(frozen=True)
class Read:
    pass


def test_cluster_records_convert_to_a_history() -> None:
    records = [
        OperationRecord(0, "n1", Put("x", 3), 10, 20, ok()),
        OperationRecord(1, "n2", Read(), 12, 15, ok(7)),
        OperationRecord(2, "n1", Acquire("l", "me"), 30, 40, info("timed out")),
        OperationRecord(3, "n2", Put("x", 4), 31, 33, fail("not-leader")),
        OperationRecord(4, "n2", Put("x", 5), 50),
    ]
    history = history_from_records(records, model="kv")
    assert (history.model, history.unit) == ("kv", "us")
    assert history.operations == (
        Operation(0, "n1", 10, 20, "ok", "put", "x", 3),
        Operation(1, "n2", 12, 15, "ok", "read", None, None, 7),
        Operation(2, "n1", 30, 40, "info", "acquire", "l", ("me", 0)),
        Operation(3, "n2", 31, 33, "fail", "put", "x", 4),
        Operation(4, "n2", 50, None, "info", "put", "x", 5),
    )


def added(call: Any) -> tuple[str, Any, Any]:
    return "add", None, call[1]


def test_call_description_can_be_overridden() -> None:
    record = OperationRecord(0, "n1", ("inc", 2), 10, 20, ok(2))
    with pytest.raises(HistoryError, match="cannot derive a name, key and value from the call"):
        history_from_records([record])
    (operation,) = history_from_records([record], describe=added)
    assert (operation.op, operation.value, operation.result) == ("add", 2, 2)
