"""A worker pool backed by a local or remote Dask cluster.

Requires the ``dask`` extra. Every worker needs the same version of splitbrain and of the protocols.

Start workers with ``--nworkers -1 --nthreads 1``. Otherwise Dask uses threads, which contend for
the GIL.
"""

from __future__ import annotations

import logging
import multiprocessing
import time
from collections.abc import Sequence
from concurrent.futures import CancelledError
from contextlib import suppress
from importlib import import_module
from typing import Any

from splitbrain._runtime import hash_seed
from splitbrain._runtime.extras import how_to_install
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
_HASH_SEED_KEY = "distributed.nanny.pre-spawn-environ.PYTHONHASHSEED"


class DaskPool:
    """A worker pool that runs batches of seeds on a Dask cluster.

    ``address`` is the address of the Dask scheduler. If it is None, a local cluster is started.

    Raises PoolError if Dask is not installed or the scheduler is unreachable.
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

    @property
    def slots(self) -> int:
        """The number of seed batches to run or queue at once: two per connected worker thread."""
        now = time.monotonic()
        if not self._slots or now - self._polled_at > _POLL_S:
            self._polled_at = now
            self._slots = max(2, 2 * sum(self._threads_by_worker().values()))
        return self._slots

    def configuration_warning(self) -> str:
        """Return a warning if the workers are missing or configured inefficiently, else ""."""
        threads = self._threads_by_worker()
        where = self.client.scheduler.address.removeprefix("tcp://")
        start = f"`dask worker {where} --nworkers -1 --nthreads 1` starts one for each core"
        if not threads:
            return f"no worker is connected yet; {start}"
        if max(threads.values()) > 1:
            return f"a Dask worker runs only one of its threads at a time (GIL); {start}"
        return ""

    def submit(self, job: Job, keys: Sequence[int]) -> ChunkFuture:
        """Submit a batch of seeds to Dask, which retries the batch if its worker dies."""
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

    def _threads_by_worker(self) -> dict[str, int]:
        try:
            threads: dict[str, int] = self.client.nthreads()
        except (OSError, ValueError) as error:
            raise self._scheduler_gone_error() from error
        return threads

    def _scheduler_gone_error(self) -> PoolError:
        return PoolError("the Dask scheduler is gone; results are kept, use --resume to continue")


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
            dashboard_address=None,
            silence_logs=logging.CRITICAL,
        )
