"""A crash that discarded writes ranks above the crashes that lost nothing."""

import asyncio
import os
from pathlib import Path

import pytest

import splitbrain as sb

pytestmark = pytest.mark.moderate


async def journal(node):
    """Write once without syncing, and miss the write only after several restarts."""
    path = Path("/data/journal")
    if not path.exists():
        path.touch()
        os.sync()
        path.write_text("entry")
    await asyncio.sleep(1.5)
    assert path.read_text() == "entry"


@pytest.mark.slow
def test_early_power_loss_that_discarded_a_write_is_shown_despite_later_crashes():
    faults = [{"at": f"{second}s", "crash": "n1", "for": "10ms"} for second in range(1, 9)]
    scenario = {
        "name": "journal",
        "protocol": f"{__name__}:journal",
        "nodes": 1,
        "parameters": {"crash": "power"},
        "faults": faults,
        "duration": "10s",
    }
    explanation = sb.explain(sb.run(scenario, seed=1, raises=False))
    first = next(step for step in explanation.steps if step.kind == "crash")
    assert first.time_us == 1_000_000
    assert "power loss" in first.effects[-1]
    assert explanation.faults[0] == "n1 crashes at 1s and recovers at 1.01s"


async def rename(node):
    """Replace a file without syncing its directory, and lose much state in the crash."""
    path = Path("/data/a-snapshot-with-a-long-name")
    if Path("/data/booted").exists():
        assert path.exists()
    Path("/data/booted").touch()
    os.sync()
    path.touch()
    node.app = {"applied_index": 123456, "commit_index": 123456, "current_leader": "nobody"}
    await asyncio.sleep(9)


def test_the_short_form_keeps_what_a_power_loss_rolled_back():
    scenario = {
        "protocol": f"{__name__}:rename",
        "nodes": 1,
        "parameters": {"crash": "power-discard"},
        "faults": [{"at": "1s", "for": "10ms", "crash": "n1"}],
        "duration": "2s",
    }
    lines = [*sb.explain(sb.run(scenario, raises=False)).brief_lines()]
    text = " ".join(" ".join(lines).split())
    assert "power loss: directory rolled back to before" in text
    assert "/data/a-snapshot-with-a-long-name" in text
    assert max(map(len, lines)) <= 100
