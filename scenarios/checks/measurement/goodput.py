"""The ``goodput`` metric: successful client operations per second, over time.

``offered_per_s`` counts invocations without retries, ``final_ok_per_s`` the successes in the last
quarter of the run, and ``shed_messages`` the messages that full inboxes dropped. ``over_time`` has
the success rate in each of 40 intervals of ``interval_us``.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.values import SECOND
from splitbrain.scenarios.checks.stores.histories import operations_of
from splitbrain.sim.cluster.inbox_limit import INBOX_FULL

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

_INTERVALS = 40


def goodput(run: RunResult) -> dict[str, Any]:
    """Measure successful operations per second: overall, in the last quarter and over time."""
    operations, end_us = operations_of(run), max(run.end_us, 1)
    succeeded = Counter(
        min(one.completed_us * _INTERVALS // end_us, _INTERVALS - 1)
        for one in operations
        if one.completed_us is not None and one.outcome is not None and one.outcome.kind == "ok"
    )

    def rate(first: int, count: int) -> float:
        total = sum(succeeded[index] for index in range(first, first + count))
        return round(total * SECOND * _INTERVALS / (count * end_us), 6)

    return {
        "offered_per_s": round(len(operations) * SECOND / end_us, 6),
        "ok_per_s": rate(0, _INTERVALS),
        "final_ok_per_s": rate(_INTERVALS * 3 // 4, _INTERVALS // 4),
        "shed_messages": run.cluster.network.drop_counts_by_reason().get(INBOX_FULL, 0),
        "interval_us": end_us // _INTERVALS,
        "over_time": [rate(index, 1) for index in range(_INTERVALS)],
    }
