"""CPython's selector event loop, driven by the simulator one step at a time."""

from __future__ import annotations

import asyncio
import threading
import weakref
from asyncio.selector_events import BaseSelectorEventLoop
from collections.abc import Callable
from contextlib import suppress
from heapq import heappop
from itertools import count
from typing import Any

from splitbrain._runtime.watchdog import Overrun, TimeUp
from splitbrain.sim.programs.aio.executors import Executors
from splitbrain.sim.programs.aio.polling import Selector

BUSY_TURNS, BUSY_US = 200, 1000  # a loop that is never idle takes this long for so many turns
_GRACE_S = 1.0
_FOREVER_S = 1e9
_Base: Any = BaseSelectorEventLoop  # its private members have no type stubs


def _hash_by_creation_order(future: Any) -> int:
    """Hash without the address, so that the sets of ``asyncio.wait`` have a reproducible order."""
    if not future._number:
        future._number = next(future.get_loop().numbers)
    return int(future._number)


class Task(asyncio.Task[Any]):
    """A task with a reproducible hash."""

    _number = 0
    __hash__ = _hash_by_creation_order


class Future(asyncio.Future[Any]):
    """A future with a reproducible hash."""

    _number = 0
    __hash__ = _hash_by_creation_order


def is_programming_error(error: BaseException) -> bool:
    """Return whether the exception is an assertion, or a built-in one that no fault explains."""
    if isinstance(error, AssertionError):
        return True
    if isinstance(error, BaseExceptionGroup):
        return any(map(is_programming_error, error.exceptions))
    return type(error).__module__ == "builtins" and not isinstance(error, OSError | EOFError)


def _remove_from_weak_containers(key: object) -> None:
    """Call the weak references' callbacks for a loop or task of a dead host, as if it were freed.

    anyio keeps state in a ``WeakKeyDictionary`` whose values refer to their keys. Its own cleanup
    never runs after a crash, so one entry would keep the whole run in memory.
    """
    for reference in weakref.getweakrefs(key):
        if type(reference) is weakref.ref and reference.__callback__ is not None:
            reference.__callback__(reference)


class Loop(_Base):  # type: ignore[misc]
    """An event loop that is always running and never waits."""

    _debug = False

    def __init__(self, host: Any, selector: Any = None) -> None:
        self.host, self.numbers = host, count(1)
        self.tasks: dict[int, Any] = {}  # strong references: the collector must not end a task
        self.failed: list[weakref.ref[Any]] = []  # the tasks that raised in this step
        self._watched: dict[int, Any] = {}  # earlier ones, which the program may still await
        self._clock, self._tie_s, self._names = host.clock, 0.0, count(1)
        super().__init__(selector or Selector(host.net))
        self._clock_resolution, self._thread_id = 5e-7, threading.get_ident()

    def _do_nothing(self, *args: object) -> None:
        """Do nothing: no other thread wakes this loop, and it receives no signals."""

    _make_self_pipe = _write_to_self = __del__ = set_debug = _do_nothing
    add_signal_handler = remove_signal_handler = _do_nothing

    def run_until_idle(self) -> int | None:
        """Run all ready callbacks. Return the monotonic time in µs of the next one, if any."""
        ready, select = self._ready, self._selector.select
        for _ in range(BUSY_TURNS):
            self._run_once()
            if idle := not ready and not select():
                break
        if self.failed:
            self.watch_failed_tasks(idle=idle)
        if not idle:
            return int(self._clock.now_us + BUSY_US)
        timers, self._tie_s = self._scheduled, 0.0
        while timers and timers[0]._cancelled:
            heappop(timers)._scheduled = False
            self._timer_cancelled_count -= 1
        return int(timers[0]._when * 1e6) if timers and timers[0]._when < _FOREVER_S else None

    def time(self) -> float:
        return self._clock.monotonic_us() / 1e6  # type: ignore[no-any-return]

    def call_later(self, delay: float, callback: Any, *args: Any, context: Any = None) -> Any:
        self._tie_s += 1e-10  # a real clock advances, so equal delays expire in order
        when = self._clock.now_us / 1e6 + delay + self._tie_s
        return self.call_at(when, callback, *args, context=context)

    def stop(self) -> None:
        self.host.raise_not_simulated(
            "loop.stop()", "return from the node's function, or use a crash fault"
        )

    def create_future(self) -> Future:
        return Future(loop=self)

    def create_task(self, coro: Any, *, name: str | None = None, **options: Any) -> Any:
        name = name or f"Task-{next(self._names)}"
        if self._task_factory is None:
            task = Task(coro, loop=self, name=name, **options)
        else:
            task = super().create_task(coro, name=name, **options)
        self.tasks[id(task)] = task
        task.add_done_callback(self._on_task_done)
        return task

    def run_in_executor(self, executor: Any, func: Any, *args: Any) -> Any:
        job = self.host.get_or_create_component(Executors).submit(
            executor or self._default_executor, func, *args
        )
        future = asyncio.wrap_future(job, loop=self)
        future.add_done_callback(self.track_future_failure)
        return future

    def has_jobs(self) -> bool:
        """Return whether any executor of the host has unfinished jobs."""
        return bool(self.host.get_or_create_component(Executors).active)

    async def _ensure_resolved(self, address: Any, *, loop: Any, **hints: int) -> Any:
        return self.host.net.getaddrinfo(*address[:2], **hints)

    # -- unhandled exceptions -------------------------------------------------------------

    def _on_task_done(self, task: Any) -> None:
        self.tasks.pop(id(task), None)
        if isinstance(task._exception, Overrun | TimeUp):
            self.host.fail_run(task._exception)
        elif task._exception is not None:
            self.failed.append(weakref.ref(task))

    def track_future_failure(self, future: Any) -> None:
        """Treat the future of an executor job or of ``gather`` like a task."""
        if future._exception is not None and is_programming_error(future._exception):
            self.failed.append(weakref.ref(future))

    def watch_failed_tasks(self, *, idle: bool) -> None:
        """Follow the tasks that have failed since the last call."""
        while self.failed and self.host.alive:
            self._watch_unawaited_failure(self.failed.pop(0)(), idle)

    def _watch_unawaited_failure(self, task: Any, idle: bool) -> None:
        """Report a failed task that the program holds but does not await; asyncio never would."""
        if task is None or not task._log_traceback:
            return
        if idle and isinstance(task._exception, AssertionError):  # no waiter is about to wake
            self._report_failure(task)
        else:
            self._watched[id(task)] = task
            self.call_later(_GRACE_S, self._report_failure, task)

    def _report_failure(self, task: Any) -> None:
        if task._log_traceback and self.host.alive:
            task._log_traceback = False
            self.host.report_unhandled_error(
                task._exception, fatal=is_programming_error(task._exception)
            )
        self._watched.pop(id(task), None)

    def oldest_unretrieved_error(self) -> BaseException | None:
        """Return the oldest programming error of a task that has not been awaited."""
        tasks = *self._watched.values(), *(reference() for reference in self.failed)
        errors = (task._exception for task in tasks if task is not None and task._log_traceback)
        return next(filter(is_programming_error, errors), None)

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        if isinstance(error := context.get("exception"), Overrun | TimeUp):
            self.host.fail_run(error)
        elif self.host.ctx is not None:
            super().call_exception_handler(context)

    def default_exception_handler(self, context: dict[str, Any]) -> None:
        error = context.get("exception")
        if error is None or isinstance(error, asyncio.CancelledError):
            self.host.write_trace_line("log", f"ERROR asyncio: {context.get('message')}")
        else:
            # A handler that dies with its connection is routine, and so is an abandoned future.
            routine = isinstance(error, ConnectionError | TimeoutError | EOFError) or (
                type(context.get("future")) in (Future, asyncio.Future)
                and not is_programming_error(error)
            )
            self.host.report_unhandled_error(error, fatal=not routine)

    def run_finalizers(self, action: Callable[[], object]) -> None:
        """Run finalizers as if in a task, and drop whatever they schedule.

        Outside a task ``asyncio.timeout`` raises, so a retry loop with a bare except would spin.
        """
        idle = asyncio.sleep(0)
        task = Task(idle, loop=self)
        idle.close()
        asyncio._enter_task(self, task)
        try:
            action()
        finally:
            self.tasks.clear()
            self._ready.clear()
            self._scheduled.clear()
            asyncio._leave_task(self, task)
            _remove_from_weak_containers(task)

    def discard_tasks(self) -> None:
        """Free the tasks of a dead host. Python runs their ``finally`` blocks; let it be now."""
        for _ in range(3):  # cleanup code may start further tasks
            tasks, self.tasks = self.tasks, {}
            for task in tasks.values():
                task._log_destroy_pending = False
                for _ in range(8):  # each await in a cleanup block suspends the coroutine again
                    with suppress(Exception, asyncio.CancelledError, SystemExit):
                        task.get_coro().close()
                        break
                _remove_from_weak_containers(task)
        for transport in list(self._transports.values()):  # a traceback may keep it past the run
            transport._sock, transport._closing = None, True
        self._watched.clear()
        self._selector._fd_to_key.clear()
        self._exception_handler = None
        _remove_from_weak_containers(self)
