"""The isolation of a run's transactions."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.scenarios.loader import scenario_of
from splitbrain.scenarios.runner import run_scenario

LEVELS = ("serializable", "snapshot-isolation", "read-committed")
TRANSFER = {
    "name": "transfer",
    "title": "A few transactions",
    "protocol": "two-phase-commit",
    "nodes": 3,
    "duration": "2s",
    "checks": ["serializable"],
}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mistake", "verdicts"),
    [
        (None, ("ok", "ok", "ok")),
        ("reads-without-locks", ("violated", "ok", "ok")),
        ("releases-locks-early", ("violated", "violated", "ok")),
    ],
)
def test_locking_bugs_violate_the_expected_isolation_levels(
    mistake: str | None, verdicts: tuple[str, ...]
) -> None:
    """Missing read locks allow write skew; having no locks at all allows lost updates."""
    changes = {"checks": list(LEVELS)} | ({"mistake": mistake} if mistake else {})
    scenario = scenario_of("two-phase-isolation", changes)
    found = dict(run_scenario(scenario, 2, trace=False).checks)
    assert tuple(found[level].verdict for level in LEVELS) == verdicts


@pytest.mark.parametrize(
    ("transact", "verdict", "why"),
    [
        ({"read": ["n2/y"], "write": {"n2/y": "{i}"}}, "ok", "no anomaly"),
        ({"read": ["n1/x"], "write": {"n2/y": "{i}"}}, "unknown", "lost write would go unnoticed"),
        ({"add": {"n2/y": 1}}, "unknown", "`add`, which does not return the value that it writes"),
        (None, "unknown", "no transaction committed"),
    ],
)
def test_isolation_verdict_depends_on_the_transaction_shape(
    transact: Any, verdict: str, why: str
) -> None:
    item = {"at": "100ms", "every": "100ms", "times": 5, "node": "n1", "invoke": "Transact"}
    workload = [] if transact is None else [{**item, "with": transact}]
    run = run_scenario(scenario_of({**TRANSFER, "workload": workload}), 1, trace=False)
    ((_, result),) = run.checks
    assert result.verdict == verdict and why in result.why
