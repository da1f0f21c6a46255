"""``Budget.defer_after`` abandons a search or leaves its result unchanged."""

from __future__ import annotations

from random import Random

import pytest

from splitbrain.sim.check.consistency import check_consistency
from splitbrain.sim.check.linearizable import Budget, SearchDeferred
from tests.sim.check.consistency.histories import litmus, small
from tests.sim.check.transactions.histories import txns

REGISTERS = litmus("Wx1 Wx1 Wy1 Rx1", "Wy1 Wy1 Ry1 Rx1")


@pytest.mark.parametrize(
    ("history", "model", "consistency"),
    [
        (REGISTERS, "kv", "linearizable"),
        (litmus("Wx1 Wx2 Rx2", "Rx0 Rx0 Rx0 Rx1 Rx2"), "kv", "sequential"),
        (txns("wx1 wy1", "wx2 wy2", "rx1 ry2", "rx2 ry1"), "txn", "serializable"),
    ],
)
def test_each_kind_of_search_is_deferred(history, model, consistency):
    with pytest.raises(SearchDeferred):
        check_consistency(history, model, [consistency], Budget(defer_after=1))
    exhausted = check_consistency(history, model, [consistency], Budget(1, defer_after=1))
    assert exhausted[consistency].verdict == "unknown"


@pytest.mark.moderate
def test_search_that_is_not_deferred_has_the_result_of_the_full_budget():
    deferred = 0
    for seed in range(40):
        history = small(Random(seed))
        try:
            results = check_consistency(history, "kv", budget=Budget(defer_after=2))
        except SearchDeferred:
            deferred += 1
        else:
            assert results == check_consistency(history, "kv")
    assert 0 < deferred < 40
