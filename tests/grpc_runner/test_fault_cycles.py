"""Many faults in a row, with clients that write: simulated quickly, and on real processes."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

import pytest

from splitbrain.grpc_runner.fault_cycles import KINDS, cycles
from splitbrain.grpc_runner.runner import run_real
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.runner import run_scenario
from tests.tiers import long_except

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("kind", long_except(["crashes"], KINDS))
def test_the_cycles_hold_in_the_simulator(kind: str) -> None:
    """A simulated baseline, so that a real failure can be attributed to the runtime."""
    run = run_scenario(from_value(cycles(kind, 3, 1)), 1, trace=False)
    assert run.verdict.verdict == "ok", run.verdict.why
    assert run.metrics["operations"]["ok"] > 500


def children() -> list[str]:
    """Return the child processes that have not been reaped."""
    shown = subprocess.run(
        ["ps", "-o", "args=", "--ppid", str(os.getpid())], capture_output=True, text=True
    )
    return [line for line in shown.stdout.splitlines() if not line.startswith("ps ")]


@pytest.mark.long
@pytest.mark.timeout(400)
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.realtime
def test_no_acknowledged_write_is_lost_and_no_process_left(
    kind: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SPLITBRAIN_RUNS", str(tmp_path))
    before = children()
    run = run_real(from_value(cycles(kind, 8, 2)), 2, trace=False)
    assert {name: found.verdict for name, found in run.checks if found.verdict != "ok"} == {}
    assert sum(usage.touched > 0 for usage in run.usage) >= len(run.usage) - 1
    assert run.metrics["operations"]["ok"] > 200
    assert children() == before
