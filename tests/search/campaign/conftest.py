"""A small campaign."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import pytest

from splitbrain.search.campaign.campaign import Campaign, plan_campaign, run_campaign
from splitbrain.search.campaign.campaign_directory import Folder
from splitbrain.sim.campaign.pools import InlinePool, Pool
from splitbrain.sim.campaign.result_store import Row, decode_row

# The small time_scale makes `converged` impatient, so that a few seeds fail.
TINY = """\
name: tiny
title: Three sites for 200 ms
protocol: anti-entropy
parameters: {period: 50ms}
nodes: 3
link: {latency: 1ms..5ms, loss: 20%}
workload:
  - {at: 10ms, node: n1, invoke: Put, with: {key: color, value: red}}
nemesis: {budget: 2}
checks:
  - converged: {field: store}
duration: 200ms
time_scale: 1ms
seeds: [1, 2, 3]
"""


FIRST_BAD = 175  # a violated seed of TINY; the sixty before it pass


@pytest.fixture
def tiny(tmp_path: Path) -> Path:
    path = tmp_path / "tiny.yaml"
    path.write_text(TINY)
    return path


@pytest.fixture
def campaign(tiny: Path) -> Campaign:
    return plan_campaign(tiny)


def run(
    campaign: Campaign, path: Path, seeds: Sequence[int], pool: Pool | None = None, **options: Any
) -> tuple[bytes, bytes, dict[str, Any]]:
    """Run a campaign; return the bytes of its row and summary files, and the parsed summary."""
    resume = options.pop("resume", False)
    pool = pool or InlinePool()
    with Folder(path, campaign, resume=resume) as folder:
        run_campaign(campaign, seeds, folder, pool, **options)
        summary = folder.finish()
    pool.close()
    return (path / "seeds.jsonl").read_bytes(), (path / "summary.json").read_bytes(), summary


def rows_of(lines: bytes) -> list[Row]:
    return [decode_row(line) for line in lines.splitlines()]


def interrupted_after(number: int) -> Callable[[Row | None], None]:
    heard: list[Row | None] = []

    def hear(row: Row | None) -> None:
        heard.append(row)
        if len(heard) == number:
            raise KeyboardInterrupt

    return hear
