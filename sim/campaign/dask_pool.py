"""A worker pool backed by a local or remote Dask cluster.

Requires the ``dask`` extra. Every worker needs the same version of splitbrain, and so does the
scheduler, which unpickles each task. They need not share a disk with the campaign.

Start workers with ``--nworkers -1 --nthreads 1``. Otherwise Dask uses threads, which contend for
the GIL.
"""

from __future__ import annotations

import logging
import multiprocessing
import time
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import CancelledError
from contextlib import suppress
from importlib import import_module
from typing import Any

from splitbrain._runtime import hash_seed
from splitbrain._runtime.extras import how_to_install
from splitbrain._version import __version__
from splitbrain.sim.campaign.pools import (
    ChunkFuture,
    ChunkResult,
    Job,
    PoolError,
    run_chunk,
    terminate_children_except,
)
from splitbrain.sim.programs.program_files import are_all_commands_trusted, trust_all_commands_scope

_POLL_S = 2.0
_CONNECT_S = 15
_CLOSE_S = 20
_STANDSTILL_S = 10.0
"""Seconds to wait for a paused worker, which resumes if a garbage collection frees enough."""
_RESUME = "results are kept, use --resume to continue"
_HASH_SEED_KEY = "distributed.nanny.pre-spawn-environ.PYTHONHASHSEED"


class DaskPool:
    """A worker pool that runs batches of seeds on a Dask cluster.

    ``address`` is the address of the Dask scheduler. If it is None, a local cluster is started.

    Raises PoolError if Dask is not installed, if the scheduler is unreachable, or if it or a worker
    lacks this version of splitbrain.
    """

    max_chunk_size = 1024

    def __init__(self, address: str | None = None, *, workers: int = 1) -> None:
        try:
            distributed: Any = import_module("distributed")
        except ImportError:
            raise PoolError(
                "Dask is not installed; omit --on to run on this machine without it, or "
                + how_to_install("dask")
            ) from None
        _silence_loggers()
        self._others = multiprocessing.active_children()  # not ours, so `close` spares them
        self._cluster = None if address is not None else _start_local_cluster(workers)
        try:
            self.client: Any = distributed.Client(
                self._cluster or address, timeout=_CONNECT_S, set_as_default=False
            )
        except (OSError, TimeoutError, ValueError) as error:
            raise PoolError(
                f"no Dask scheduler answers at {address} ({error}); start one with "
                "`dask scheduler`, and workers with `dask worker HOST:8786`"
            ) from None
        self._died = (distributed.scheduler.KilledWorker,)
        self._slots, self._polled_at = 0, 0.0
        self._standstill_since: float | None = None
        self._checked_workers: set[str] = set()
        if address is not None:
            try:
                self._check_scheduler(address)
                self._check_new_workers(self._workers())
            except BaseException:
                self.close()
                raise

    @property
    def slots(self) -> int:
        """The number of seed batches to run or queue at once: two per connected worker thread.

        Raises PoolError if a new worker lacks splitbrain, or if paused workers hold up the seeds.
        """
        now = time.monotonic()
        if not self._slots or now - self._polled_at > _POLL_S:
            self._polled_at = now
            workers = self._workers()
            self._check_new_workers(workers)
            self._check_progress(workers, now)
            self._slots = max(2, 2 * sum(worker["nthreads"] for worker in workers.values()))
        return self._slots

    def configuration_warning(self) -> str:
        """Return a warning if the workers are missing or configured inefficiently, else ""."""
        threads = [worker["nthreads"] for worker in self._workers().values()]
        where = self.client.scheduler.address.removeprefix("tcp://")
        start = f"`dask worker {where} --nworkers -1 --nthreads 1` starts one for each core"
        if not threads:
            return f"no worker is connected yet; {start}"
        if max(threads) > 1:
            return f"a Dask worker runs only one of its threads at a time (GIL); {start}"
        return ""

    def submit(self, job: Job, keys: Sequence[int]) -> ChunkFuture:
        """Submit a batch of seeds to Dask, which retries the batch if its worker dies."""
        self._standstill_since = None
        trust = are_all_commands_trusted()
        future: ChunkFuture = self.client.submit(_run_chunk, job, keys, trust, pure=False)
        return future

    def lost(self, error: BaseException) -> bool:
        """Return whether ``error`` means that the workers running a batch of seeds died.

        Raises PoolError if the connection to the Dask scheduler was lost.
        """
        if isinstance(error, CancelledError) or self.client.status != "running":
            raise self._scheduler_gone_error() from error
        return isinstance(error, self._died)

    def close(self, *, kill: bool = False) -> None:
        """Disconnect, and shut down a local cluster, killing workers that do not exit in time."""
        with suppress(TimeoutError, OSError):
            self.client.close(timeout=_CLOSE_S)
        if self._cluster is None:
            return
        with suppress(TimeoutError, OSError):
            self._cluster.close(timeout=_CLOSE_S)
        terminate_children_except(self._others)

    def _workers(self) -> dict[str, Any]:
        """Return what the scheduler knows about each worker, by its address."""
        if self.client.status != "running":
            raise self._scheduler_gone_error()
        try:
            # `scheduler_info` would answer from its cache if the scheduler is gone.
            identity = self.client.sync(self.client.scheduler.identity, n_workers=-1)
        except (OSError, ValueError) as error:
            raise self._scheduler_gone_error() from error
        return dict(identity["workers"])

    def _check_scheduler(self, address: str) -> None:
        try:
            version = self.client.run_on_scheduler(_version_probe())
        except OSError, ValueError:  # it has blocked such calls, or `_workers` will find it gone
            return
        _require_same_version(version, "scheduler", address)

    def _check_new_workers(self, workers: Mapping[str, Any]) -> None:
        """Check each worker's version once. Without splitbrain, it would die of its first task."""
        new = [address for address in workers if address not in self._checked_workers]
        if self._cluster is not None or not new:
            return
        self._checked_workers.update(new)
        # An error says nothing about the installation: the worker may just have left.
        versions = self.client.run(_version_probe(), workers=new, on_error="ignore")
        for address, version in sorted(versions.items()):
            _require_same_version(version, "worker", address)

    def _check_progress(self, workers: Mapping[str, Any], now: float) -> None:
        """Raise PoolError if workers are paused, and nothing has run for `_STANDSTILL_S`.

        One paused worker is enough, because Dask may leave it a chunk that it had been given.
        """
        paused = {name: worker for name, worker in workers.items() if worker["status"] == "paused"}
        counts = (worker["metrics"].get("task_counts", {}) for worker in workers.values())
        if not paused or any(count.get("executing") for count in counts):
            self._standstill_since = None
        elif self._standstill_since is None:
            self._standstill_since = now
        elif now - self._standstill_since >= _STANDSTILL_S:
            raise _paused_error(paused, len(workers))

    def _scheduler_gone_error(self) -> PoolError:
        return PoolError(f"the Dask scheduler is gone; {_RESUME}")


def _version_probe() -> Callable[[], str | None]:
    """Return a function that asks a process for its version of splitbrain.

    It is local, so Dask sends its code instead of its name. A worker that fails to unpickle a name
    shuts down.
    """

    def installed_version() -> str | None:
        try:
            return str(import_module("splitbrain").__version__)
        except ImportError:
            return None

    return installed_version


def _require_same_version(version: str | None, role: str, address: str) -> None:
    if version == __version__:
        return
    problem = f"has splitbrain {version}" if version else "cannot import splitbrain"
    raise PoolError(
        f"the Dask {role} at {address} {problem}; install splitbrain {__version__} on the {role} "
        "too, and restart it"
    )


def _paused_error(paused: Mapping[str, Any], worker_count: int) -> PoolError:
    address, worker = min(paused.items())
    used, limit = worker["metrics"]["memory"], worker["memory_limit"]
    if len(paused) == worker_count:
        which = "every Dask worker is paused"
    else:
        which = f"Dask has paused {len(paused)} of its {worker_count} workers"
    share = f", {used / limit:.0%} of its limit of {limit / 2**20:,.0f} MiB" if limit else ""
    return PoolError(
        f"{which} for lack of memory, and no seed has run for {_STANDSTILL_S:g} s: the worker at "
        f"{address} uses {used / 2**20:,.0f} MiB{share}. Restart the workers with a higher "
        f"--memory-limit, or with 0 for none; {_RESUME}"
    )


def _run_chunk(job: Job, keys: Sequence[int], trust: bool) -> ChunkResult:
    """Run a chunk with the client's ``--trust``. A remote worker has its own environment."""
    with trust_all_commands_scope(trust):
        return run_chunk(job, keys)


def _silence_loggers() -> None:
    """Silence all Dask loggers. Relevant failures are reported through PoolError."""
    names = [name for name in logging.Logger.manager.loggerDict if name.startswith("distributed.")]
    for name in ("distributed", *names):
        logging.getLogger(name).setLevel(logging.CRITICAL)


def _start_local_cluster(workers: int) -> Any:
    distributed: Any = import_module("distributed")
    # Dask would give its workers a hash seed of its own. It always replaces 0.
    pinned = {} if hash_seed.CURRENT is None else {_HASH_SEED_KEY: hash_seed.CURRENT}
    with import_module("dask.config").set(pinned):
        return distributed.LocalCluster(
            n_workers=workers,
            threads_per_worker=1,
            processes=True,
            memory_limit=0,  # none, as without Dask; --on has no option that could raise it
            dashboard_address=None,
            silence_logs=logging.CRITICAL,
        )
