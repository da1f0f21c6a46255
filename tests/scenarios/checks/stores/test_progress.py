"""Tests for which operations the ``progress`` check covers."""

from __future__ import annotations

import pytest

from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.runner import run_scenario


@pytest.mark.parametrize(
    ("at", "bound", "verdict"),
    [
        ("3s", {}, "unknown"),  # when n1 comes back: it may be asked just before
        ("3000001us", {}, "ok"),
        ("4s", {"from": "4s"}, "ok"),
        ("2s", {"from": "1s"}, "violated"),
        ("2s", {"from": "0s"}, "violated"),
        ("0.5s", {"from": "0s"}, "ok"),
    ],
)
def test_progress_covers_operations_after_the_last_fault_or_a_given_time(
    at: str, bound: dict[str, str], verdict: str
) -> None:
    raw = {
        "name": "x",
        "title": "X",
        "protocol": "paxos",
        "nodes": 3,
        "workload": [{"at": at, "node": "n1", "invoke": "Propose", "with": {"value": 1}}],
        "faults": [{"at": "1s", "until": "3s", "crash": "n1"}],
        "checks": [{"progress": {"bound": "1s", **bound}}],
        "duration": "9s",
    }
    ((_, result),) = run_scenario(from_value(raw), 1, trace=False).checks
    assert result.verdict == verdict


@pytest.mark.parametrize(
    ("crashed", "called", "verdict"),
    [
        (["n1"], ["n1", "n2"], "ok"),
        (["n1"], ["n1"], "unknown"),
        (["n1", "n3"], ["n1", "n2"], "violated"),  # n2 is up, and has no majority
    ],
)
def test_progress_ignores_calls_at_a_permanently_crashed_node(
    crashed: list[str], called: list[str], verdict: str
) -> None:
    raw = {
        "name": "x",
        "title": "X",
        "protocol": "paxos",
        "nodes": 3,
        "workload": [
            {"at": "2s", "node": node, "invoke": "Propose", "with": {"value": 1}} for node in called
        ],
        "faults": [{"at": "1s", "crash": crashed}],
        "checks": [{"progress": {"bound": "1s"}}],
        "duration": "4s",
    }
    ((_, result),) = run_scenario(from_value(raw), 1, trace=False).checks
    assert result.verdict == verdict
