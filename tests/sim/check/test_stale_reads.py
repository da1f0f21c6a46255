"""A read counts as stale only if no order of concurrent operations explains it."""

from __future__ import annotations

import pytest

from splitbrain.protocols.client import fail, info, ok
from splitbrain.protocols.machines.kv import Delete, Get, Put
from splitbrain.sim.check.stale_reads import failed_and_stale_fractions
from splitbrain.sim.cluster import OperationRecord


def history(*calls):
    return [
        OperationRecord(number, "c1", call, begin, end, outcome)
        for number, (begin, end, call, outcome) in enumerate(calls)
    ]


OLD, NEW = (0, 1, Put("x", "old"), ok()), (2, 3, Put("x", "new"), ok())


@pytest.mark.parametrize(
    ("calls", "stale"),
    [
        ([OLD, NEW, (4, 5, Get("x"), ok("old"))], 1),
        ([OLD, NEW, (4, 5, Get("x"), ok("new"))], 0),
        ([OLD, NEW, (3, 5, Get("x"), ok("old"))], 0),  # may have read before the write ended
        ([OLD, NEW, (4, 5, Get("y"), ok(None))], 0),  # another key
        ([OLD, (4, 5, Get("x"), ok(None))], 1),
        ([OLD, (2, 3, Delete("x"), ok()), (4, 5, Get("x"), ok(None))], 0),
        ([(0, 9, Put("x", "old"), info("lost")), NEW, (4, 5, Get("x"), ok("old"))], 0),
        ([OLD, (2, 3, Put("x", "new"), fail("no")), (4, 5, Get("x"), ok("old"))], 0),
    ],
)
def test_a_read_is_stale_if_its_value_had_surely_been_replaced(calls, stale) -> None:
    assert failed_and_stale_fractions(history(*calls))["stale"] == stale


def test_rates_are_fractions_of_operations_and_reads() -> None:
    calls = (OLD, NEW, (4, 5, Get("x"), ok("new")), (4, 5, Get("x"), fail("no-quorum")))
    found = failed_and_stale_fractions(history(*calls), siblings=1)
    assert found == {"operations": 4, "refused": 0.25, "reads": 1, "stale": 0.0, "siblings": 1.0}
    assert failed_and_stale_fractions([]) == {
        **{"operations": 0, "refused": None, "reads": 0},
        **{"stale": None, "siblings": None},
    }
