"""Thread pools. A job starts after a random delay, and so does the delivery of its result.

This replaces the standard library's workers, whose scheduling differs between Python versions.
"""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future
from concurrent.futures.thread import BrokenThreadPool
from contextvars import Context
from dataclasses import dataclass, field
from functools import partial
from typing import Any
from weakref import WeakKeyDictionary

from splitbrain.sim.programs.host.running import Halt
from splitbrain.sim.programs.host.threads.fiber import Fiber
from splitbrain.sim.programs.host.threads.scheduler import ThreadHost

_DEFAULT_WORKERS = 32


@dataclass(slots=True)
class _Pool:
    executor: Any
    waiting: deque[tuple[Future[Any], Callable[[], Any]]] = field(default_factory=deque)
    busy: int = 0


@dataclass(slots=True)
class _Workers:
    idle: list[Fiber] = field(default_factory=list)
    created: int = 0


class Executors:
    """The jobs of one host. A pool runs at most ``max_workers`` at a time, in submission order."""

    def __init__(self, host: ThreadHost) -> None:
        self._host = host
        self.active: dict[object, _Pool] = {}  # the pools that have jobs
        self._workers: WeakKeyDictionary[object, _Workers] = WeakKeyDictionary()

    def submit(self, executor: Any, function: Any, /, *args: Any, **kwargs: Any) -> Future[Any]:
        """Queue a job for ``executor``, which is None for the loop's default executor."""
        if getattr(executor, "_shutdown", False):
            raise RuntimeError("cannot schedule new futures after shutdown")
        future: Future[Any] = Future()
        pool = self.active.setdefault(executor, _Pool(executor))
        pool.waiting.append((future, partial(function, *args, **kwargs)))
        self._start_waiting_jobs(pool)
        return future

    def shutdown(self, executor: Any, wait: bool = True, *, cancel_futures: bool = False) -> None:
        """Simulate ``ThreadPoolExecutor.shutdown``. The host's own loop does not wait."""
        executor._shutdown, threads = True, self._host.threads
        if cancel_futures and executor in self.active:
            for future, _ in list(self.active[executor].waiting):
                future.cancel()
        if wait and threads.current is not None:
            is_idle = lambda: executor not in self.active  # noqa: E731
            threads.wait_until(is_idle, [threads.exit_waiters], None, "Executor.shutdown()")

    def simulate_sleep_in_job(self, seconds: float) -> None:
        """Sleep in the running job, as ``time.sleep`` does."""
        self._host.threads.sleep(seconds)

    def _after_delay(self, worker: Fiber, body: Callable[[], None]) -> None:
        host = self._host
        delay_s = host.rng.randrange(50, 500) / 1e6
        host.loop.call_later(delay_s, host.threads.run_now, worker, body, context=Context())

    def _start_waiting_jobs(self, pool: _Pool) -> None:
        limit = getattr(pool.executor, "_max_workers", _DEFAULT_WORKERS)
        while pool.waiting and pool.busy < limit:
            future, job = pool.waiting.popleft()
            if future.set_running_or_notify_cancel():
                pool.busy += 1
                workers = self._workers.setdefault(pool.executor or self, _Workers())
                if workers.idle:
                    worker = workers.idle.pop()
                else:
                    worker = self._create_worker(pool.executor, workers)
                    job = partial(_initialize_and_run, pool.executor, job)
                self._after_delay(worker, partial(self._run_job, pool, worker, future, job))
        if not pool.busy:
            del self.active[pool.executor]

    def _create_worker(self, executor: Any, workers: _Workers) -> Fiber:
        name = f"{getattr(executor, '_thread_name_prefix', 'asyncio')}_{workers.created}"
        workers.created += 1
        return self._host.threads.create_fiber(threading.Thread(name=name, daemon=False))

    def _run_job(
        self, pool: _Pool, worker: Fiber, future: Future[Any], job: Callable[[], Any]
    ) -> None:
        try:
            complete = partial(future.set_result, job())
        except Halt:
            raise
        except (Exception, SystemExit) as error:
            complete = partial(future.set_exception, error)
        if self._host.alive:
            self._after_delay(worker, partial(self._finish_job, pool, worker, complete))

    def _finish_job(self, pool: _Pool, worker: Fiber, complete: Callable[[], None]) -> None:
        try:
            complete()  # the future's callbacks run in the worker, and may block it
        finally:
            if self._host.alive:
                pool.busy -= 1
                self._workers[pool.executor or self].idle.append(worker)
                self._start_waiting_jobs(pool)


def _initialize_and_run(executor: Any, job: Callable[[], Any]) -> Any:
    """Call the pool's initializer before a worker's first job."""
    create = getattr(executor, "_create_worker_context", None)  # since Python 3.14
    try:
        if create is not None:
            create().initialize()
        elif getattr(executor, "_initializer", None):
            executor._initializer(*executor._initargs)
    except Exception as error:
        raise BrokenThreadPool("A thread initializer failed") from error
    return job()
