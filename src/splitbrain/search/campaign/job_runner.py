"""Runs the jobs of a campaign or a sweep on a pool, and survives hung and crashed workers."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from shutil import rmtree
from tempfile import TemporaryDirectory

from splitbrain._runtime.example_tally import record_simulation
from splitbrain.search.campaign.crash_report import hung_at, interrupted_at
from splitbrain.search.campaign.seed_rows import hung_row, worker_died_row
from splitbrain.search.campaign.stored_inputs import StoredInputs
from splitbrain.sim.campaign.pools import Job, Pool
from splitbrain.sim.campaign.result_store import Row
from splitbrain.sim.campaign.scheduler import ChunkScheduler

SEED_S = 600.0
"""The default wall-clock limit per seed, in seconds. Most seeds take milliseconds."""
_REPORTS = ".splitbrain-workers-"


def run_jobs(
    make_job: Callable[[str], Job],
    keys: Sequence[int],
    pool: Pool,
    keep: Callable[[int, Row], None],
    *,
    inputs: StoredInputs | None,
    seed_of: Callable[[int], int] = lambda key: key,
    chunk: int | None = None,
    stop: Callable[[int], bool] = lambda key: False,
    tick: Callable[[], None] = lambda: None,
) -> None:
    """Run a job for each key. KeyboardInterrupt gets notes that locate the running seeds.

    Args:
        make_job: Creates the job, given the folder for its crash reports.
        keys: The seeds of a campaign, or the run numbers of a sweep.
        pool: The workers.
        keep: Receives each key and its row, in any order.
        inputs: Receives the user's files that a row depends on, before the row is kept.
        seed_of: Returns a key's seed.
        chunk: Keys per batch; by default, half a second's worth.
        stop: Returns whether to start no more keys, given the next one.
        tick: Called periodically while no row arrives.
    """
    record_simulation()  # the runs may all be in other processes
    with _crash_report_folder(inputs) as notes:
        scheduler: ChunkScheduler = ChunkScheduler(
            make_job(notes),
            keys,
            pool,
            chunk=chunk,
            stop=lambda: stop(scheduler.next_key_to_submit),
            tick=tick,
            ended=lambda key: hung_row(seed_of(key), hung_at(notes, key)),
        )
        try:
            for outcome in scheduler.run_and_yield_outcomes():
                row = worker_died_row(seed_of(outcome.key)) if outcome.dead else outcome.value
                if (files := row.pop("inputs", None)) and inputs is not None:
                    inputs.add(files)
                keep(outcome.key, row)
        except KeyboardInterrupt as error:
            pool.close(kill=True)  # terminated workers report their source locations
            for where in interrupted_at(notes, seed_of):
                error.add_note(where)
            raise


def _crash_report_folder(inputs: StoredInputs | None) -> TemporaryDirectory[str]:
    """Create the folder for the workers' reports, among the results if those are stored.

    A process that is killed cannot remove it. There, resuming does; in TMPDIR, nothing would.
    """
    results = inputs.folder.absolute() if inputs and inputs.folder.is_dir() else None
    for stale in results.glob(f"{_REPORTS}*") if results else ():
        rmtree(stale, ignore_errors=True)
    return TemporaryDirectory(prefix=_REPORTS, dir=results, ignore_cleanup_errors=True)
