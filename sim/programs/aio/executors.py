"""Executors without threads: a job runs atomically on the loop, after a random delay."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from concurrent.futures import Future
from contextvars import Context
from functools import partial
from typing import Any

_DEFAULT_WORKERS = 32


class Executors:
    """The jobs of one host. A pool runs at most ``max_workers`` at a time, in submission order."""

    def __init__(self, host: Any) -> None:
        self._host = host
        self._busy: dict[object, int] = {}
        self._waiting: dict[object, deque[tuple[Future[Any], Callable[[], Any]]]] = {}
        self._slept_s: float | None = None  # None outside a job

    def submit(self, pool: Any, function: Any, /, *args: Any, **kwargs: Any) -> Future[Any]:
        """Queue a job for ``pool``, which is None for the loop's default executor."""
        if getattr(pool, "_shutdown", False):
            raise RuntimeError("cannot schedule new futures after shutdown")
        if getattr(pool, "_initializer", None):
            self._host.report_unmodelled_option("the initializer of an executor")
        future: Future[Any] = Future()
        job = future, partial(function, *args, **kwargs)
        self._waiting.setdefault(pool, deque()).append(job)
        self._start_waiting_jobs(pool)
        return future

    def simulate_sleep_in_job(self, seconds: float) -> None:
        """Simulate ``time.sleep``, which in a job delays the result."""
        if self._slept_s is not None:
            self._slept_s += seconds
        elif seconds:
            self._host.raise_not_simulated(
                "time.sleep() on the event loop", "use await asyncio.sleep()"
            )

    def _draw_delay_s(self) -> float:
        return float(self._host.rng.randrange(50, 500) / 1e6)

    def _start_waiting_jobs(self, pool: Any) -> None:
        waiting, busy = self._waiting[pool], self._busy.pop(pool, 0)
        while waiting and busy < getattr(pool, "_max_workers", _DEFAULT_WORKERS):
            future, job = waiting.popleft()
            if future.set_running_or_notify_cancel():
                busy += 1
                run = partial(self._run_job, pool, future, job)
                self._host.loop.call_later(self._draw_delay_s(), run, context=Context())
        if busy:
            self._busy[pool] = busy
        else:
            del self._waiting[pool]

    def _run_job(self, pool: Any, future: Future[Any], job: Callable[[], Any]) -> None:
        self._slept_s = 0.0
        try:
            complete = partial(future.set_result, job())
        except Exception as error:
            complete = partial(future.set_exception, error)
        finally:
            slept_s, self._slept_s = self._slept_s, None
        self._host.loop.call_later(slept_s + self._draw_delay_s(), self._finish_job, pool, complete)

    def _finish_job(self, pool: Any, complete: Callable[[], None]) -> None:
        self._busy[pool] -= 1
        self._start_waiting_jobs(pool)
        complete()
