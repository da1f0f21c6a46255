"""Runs of two-phase commit to compare."""

from typing import Any

from splitbrain.scenarios.loader import from_value, read_raw
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.result import RunResult


def commit(**changes: Any) -> RunResult:
    raw = read_raw("two-phase-partition")
    return run_scenario(from_value({**raw, **changes}), 1)
