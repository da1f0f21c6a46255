"""Fuzzing campaigns: run one scenario with many seeds.

    campaign = plan_campaign("raft-split-brain", metrics=False)
    with Folder(Path("campaign"), campaign) as folder:
        run_campaign(campaign, range(1, 1001), folder, Processes(4))
    print(folder.summary()["verdict"])

A seed's result depends only on the scenario, the seed and the code. The result rows and the summary
are therefore byte-identical in one process, in a process pool and on a Dask cluster.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING

from splitbrain.search.campaign.errors import CampaignError
from splitbrain.search.campaign.job_runner import SEED_S, run_jobs
from splitbrain.search.campaign.seed_job import Campaign, SeedJob, digest_of
from splitbrain.search.campaign.tally import FAILING_VERDICTS
from splitbrain.sim.campaign.pools import Pool
from splitbrain.sim.campaign.result_store import Row

if TYPE_CHECKING:
    from splitbrain.search.campaign.campaign_directory import Folder

__all__ = [
    "FAILING_VERDICTS",
    "SEED_S",
    "Campaign",
    "CampaignError",
    "SeedJob",
    "Stop",
    "digest_of",
    "plan_campaign",
    "run_campaign",
]


def plan_campaign(
    name: str | Path, changes: Sequence[str] = (), *, metrics: bool = True
) -> Campaign:
    """Load a scenario and create a campaign for it.

    Args:
        name: The name of a bundled scenario, or the path of a scenario file.
        changes: Scenario overrides, in the ``PATH=VALUE`` form of ``--set``.
        metrics: Whether to compute the scenario's metrics for each seed.

    Raises:
        ScenarioError: If the scenario is invalid. It lists every validation error.
    """
    from splitbrain.scenarios.loader import load_scenario
    from splitbrain.scenarios.runner import validate_coverage_conditions

    scenario = load_scenario(str(name), changes)
    validate_coverage_conditions(scenario)
    words = [str(name), *(word for change in changes for word in ("--set", change))]
    return Campaign(scenario, tuple(words), metrics)


# -- many seeds ---------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Stop:
    """Limits that end a campaign early: a number of failing seeds, or elapsed seconds."""

    failures: int | None = None
    after_s: float | None = None


def run_campaign(
    campaign: Campaign,
    seeds: Sequence[int],
    folder: Folder,
    pool: Pool,
    *,
    stop: Stop = Stop(),
    chunk: int | None = None,
    seed_s: float = SEED_S,
    resumable: bool = True,
    progress: Callable[[Row | None], None] = lambda row: None,
    clock: Callable[[], float] = time.monotonic,
) -> bool:
    """Run the seeds that have no result in ``folder`` yet, and return whether all are now done.

    Each result is written as soon as it arrives. With ``stop.failures`` = N, results after the Nth
    failing seed are discarded, so the output does not depend on the number of workers.

    A seed that exceeds ``seed_s`` seconds (0 for no limit) is recorded as hung, and the others
    continue. ``progress`` is called with each new result row, and periodically with None.
    KeyboardInterrupt propagates, with notes giving the source location of each running seed.

    Unless ``resumable`` is false, the folder also records the data files that the seeds read.
    """
    began, before = clock(), len(folder)
    pending = [seed for seed in seeds if seed not in folder] if before else seeds

    def enough(next_seed: int) -> bool:
        if stop.after_s is not None and clock() - began >= stop.after_s:
            return True
        if stop.failures is None or len(folder.bad) < stop.failures:
            return False
        before_this = [seed for seed in folder.bad if seed < next_seed]
        return len(before_this) >= stop.failures  # higher seeds are from an earlier campaign

    new: list[int] = []

    def keep(seed: int, row: Row) -> None:
        folder.keep(row)
        new.append(seed)
        progress(row)

    job = replace(campaign.job(), limit_s=seed_s, watches_data=resumable)
    try:
        run_jobs(
            lambda notes: replace(job, notes=notes), pending, pool, keep,
            inputs=folder.inputs, chunk=chunk, stop=enough, tick=lambda: progress(None),
        )  # fmt: skip
    finally:
        if stop.failures is not None:
            last = _last_seed_to_keep(pending, folder, stop.failures)
            folder.forget(seed for seed in new if seed > last)
    return all(seed in folder for seed in seeds)


def _last_seed_to_keep(pending: Sequence[int], folder: Folder, failures: int) -> float:
    """Return the highest seed to keep when a campaign stops after ``failures`` failing seeds.

    If an interrupt left a seed unfinished, all higher seeds are discarded, because the unfinished
    seed might have failed and ended the campaign before them.
    """
    gap = next((seed - 1 for seed in pending if seed not in folder), math.inf)
    return min(gap, sorted(folder.bad)[failures - 1] if len(folder.bad) >= failures else gap)
