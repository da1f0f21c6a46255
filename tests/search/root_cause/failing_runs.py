"""Failing runs whose root cause is known."""

from __future__ import annotations

from typing import Any

from splitbrain.scenarios.loader import from_value
from splitbrain.search.root_cause.branched_runs import FailingRun, failures_of, reproduce_failure

HERE = "tests.search.root_cause.tossing"
TOSSED = {
    "name": "tossed",
    "title": "One in twelve has bad luck",
    "protocol": f"{HERE}:Tosser",
    "nodes": 3,
    "link": "1ms..5ms",
    "checks": [{"always": {"that": f"{HERE}:lucky"}}],
    "duration": "3s",
}


def failure(raw: dict[str, Any]) -> FailingRun:
    """Return the run of the first failing seed."""
    scenario = from_value(raw)
    for number in range(1, 99):
        times, plan = failures_of(scenario, number, None)
        for kind, time_us in times.items():
            return reproduce_failure(scenario, number, plan, kind, time_us)
    raise AssertionError("no seed fails")
