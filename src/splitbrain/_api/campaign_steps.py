"""The steps that `campaign`, `fixed` and their commands share: plan, open a folder, and run.

The results that Python callers get are in `campaigns`. They need the plots, whose import would
delay every ``splitbrain fuzz``.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from splitbrain._api.argument_validation import Workers, worker_count
from splitbrain._api.errors import ArgumentError
from splitbrain._api.importable_names import require_importable_by_workers
from splitbrain._api.loading import assignments
from splitbrain._runtime import shell
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.runner import validate_coverage_conditions
from splitbrain.scenarios.runs.run_directory import check_writable
from splitbrain.search.campaign.campaign import Campaign, run_campaign
from splitbrain.search.campaign.campaign_directory import Folder
from splitbrain.search.campaign.fix_confidence import new_seeds
from splitbrain.sim.campaign import pools


def plan_for(
    scenario: Scenario,
    command: Sequence[str],
    overrides: Mapping[str, Any],
    *,
    metrics: bool = True,
) -> Campaign:
    """Create the campaign definition for ``scenario``.

    ``command`` and ``overrides`` are stored with the campaign, so that reports can print a command
    line that runs the same scenario.
    """
    validate_coverage_conditions(scenario)
    options = shell.set_options(assignments(overrides))
    return Campaign(scenario, (*command, *options), metrics)


def open_campaign(
    plan: Campaign, path: Path, seeds: Sequence[int], *, resume: bool, new: int | None = None
) -> tuple[Folder, Sequence[int]]:
    """Open a campaign folder, and return it with the seeds to run in ascending order.

    If the count ``new`` is given, ``seeds`` is ignored, and that many untried seeds are chosen.
    """
    check_writable(path)
    folder = Folder(path, plan, resume=resume or new is not None)
    if new is not None:
        seeds = new_seeds(new, folder)
    return folder, seeds if isinstance(seeds, range) and seeds.step > 0 else sorted(seeds)


def pool_for(scenario: Scenario, workers: Workers, on: str | None = None) -> pools.Pool:
    """Create the worker pool for a campaign started from Python.

    With one worker, the seeds run in the calling process.
    """
    if on is None and worker_count(workers) == 1:
        return pools.InlinePool()
    require_importable_by_workers(scenario.raw)
    return worker_pool(workers, on)


def worker_pool(
    workers: Workers, on: str | None, advise: Callable[[str], None] = lambda text: None
) -> pools.Pool:
    """Create a pool of local processes or Dask workers. ``advise`` receives Dask tuning hints."""
    if on is None:
        return pools.ProcessPool(worker_count(workers))
    address = re.fullmatch(r"dask(?:://([^/\s]+:[0-9]+))?", on)
    if address is None:
        raise ArgumentError(f"cannot run on {on!r}: expected dask or dask://HOST:PORT")
    from splitbrain.sim.campaign.dask_pool import DaskPool

    pool = DaskPool(address[1] and f"tcp://{address[1]}", workers=worker_count(workers))
    if advice := pool.configuration_warning():
        advise(advice)
    return pool


def run_on_pool(
    plan: Campaign,
    seeds: Sequence[int],
    folder: Folder,
    pool: pools.Pool,
    *,
    keeps_pool: bool = False,
    **options: Any,
) -> bool:
    """Run the seeds on the worker pool, store their results in ``folder`` and close the pool.

    Return whether all seeds were completed. With ``keeps_pool``, only an exception closes the pool.
    """
    ended = False
    try:
        with folder:
            complete = run_campaign(plan, seeds, folder, pool, **options)
        ended = True
    finally:
        if not (ended and keeps_pool):
            pool.close(kill=not ended)
    return complete
