"""A simulated thread: a greenlet, and the state that Python keeps for each thread."""

from __future__ import annotations

import sys
import traceback
from asyncio import _enter_task, _get_running_loop, _leave_task, _set_running_loop, current_task
from collections.abc import Callable
from contextlib import suppress
from contextvars import Context
from importlib import import_module
from types import FrameType
from typing import Any, Protocol

from splitbrain._runtime.error_attribution import SourceLine, is_user_frame
from splitbrain._runtime.watchdog import one_step

greenlet: Any = None
with suppress(ImportError):
    greenlet = import_module("greenlet")


class Fiber:
    """A thread of a host. A pool's worker runs one function after another.

    Without greenlet, a function runs on the caller's stack and so cannot be suspended.

    Attributes:
        thread: Its ``threading.Thread``.
        is_main: Whether its ``thread`` is the main thread.
        has_run: Whether its function has been called.
        waits_for: What it is blocked in, such as ``"socket.recv()"``; empty while it is runnable.
        wanted: The lock or thread for which it waits without a timeout.
        waits: How often `wanted` has been set.
        event_loop: The loop of ``asyncio.set_event_loop``.
        iterations: How often its ``while`` loops have iterated since it last blocked.
        is_poller: Whether it has ever looped for so long that it seems to poll, not to compute.
        timed_out: Whether its last wait ended by the timeout.
        kills: How often the scheduler has raised `Killed` in it.
    """

    def __init__(self, thread: Any, ident: int) -> None:
        self.thread, self.ident = thread, ident
        self.is_main = self.is_alive = self.has_run = self.timed_out = self.is_poller = False
        self.waits_for = ""
        self.wanted: Any = None
        self.event_loop: Any = None
        self.joiners: Waiters = {}
        self.waits = self.iterations = self.kills = 0
        self._body: Callable[[], None] | None = None
        self._context = Context()
        self._greenlet: Any = None
        self._base: FrameType | None = None  # the outermost frame of its stack

    def begin(self, body: Callable[[], None]) -> None:
        """Give the thread a function, which the next `resume` calls."""
        self._body, self.is_alive = body, True
        if greenlet is not None:
            self._greenlet = greenlet.greenlet(self._run)
            self._greenlet.gr_context = self._context

    def resume(self) -> None:
        """Run the thread until it is suspended or its function has returned."""
        if self._greenlet is None:
            _switch(lambda: self._context.run(self._run))
            return
        if self._base is not None:
            self._base.f_trace_lines = True  # tells the watchdog that this is a new step
        self._greenlet.parent = greenlet.getcurrent()
        _switch(self._greenlet.switch)

    def suspend(self) -> None:
        """Return to the caller of `resume`."""
        _switch(self._greenlet.parent.switch)

    @one_step
    def _run(self) -> None:
        self._base, self.has_run = sys._getframe(), True
        try:
            assert self._body is not None
            self._body()
        finally:
            self._body = self._base = None
            self.is_alive = False

    def free_thread_locals(self) -> None:
        """Drop the data of a thread that has ended. `Local` would keep it with the ``Thread``."""
        for key, reference in list(vars(self.thread).items()):
            if key.startswith("_threading_local.") and (local := reference()) is not None:
                local.dicts[id(self.thread)][1].clear()

    def frames(self) -> list[tuple[FrameType, int]]:
        """Return the frames of a suspended thread and their lines, innermost first."""
        frame = self._greenlet and self._greenlet.gr_frame
        return list(traceback.walk_stack(frame)) if frame else []

    def user_lines(self, process: object) -> list[SourceLine]:
        """Return the stack of a suspended thread without library code, innermost first."""
        return [SourceLine.of(*one) for one in self.frames() if is_user_frame(one[0], process)]


Waiters = dict[Fiber, None]
"""The threads that wait for some condition to change, as an ordered set."""


class Threads(Protocol):
    """The `Scheduler`, as the modules that it imports see it."""

    current: Fiber | None
    fibers: Waiters

    def block(self, fiber: Fiber, what: str, timeout_s: float | None) -> None: ...
    def wake(self, fiber: Fiber) -> None: ...
    def wait_until(
        self, ready: Callable[[], bool], queues: list[Waiters], timeout: float | None, what: str
    ) -> bool: ...


def _switch(transfer: Callable[[], object]) -> None:
    """Call ``transfer``, which runs another fiber, and then restore this fiber's asyncio state.

    asyncio keeps the running loop and task per real thread, and all fibers share one of those.
    """
    loop = _get_running_loop()
    if loop is None:
        try:
            transfer()
        finally:
            _set_running_loop(None)
        return
    task, hooks = current_task(loop), sys.get_asyncgen_hooks()
    if task is not None:
        _leave_task(loop, task)
    _set_running_loop(None)
    try:
        transfer()
    finally:
        _set_running_loop(loop)
        if sys.get_asyncgen_hooks() != hooks:  # setting them is slow, as it is audited
            sys.set_asyncgen_hooks(*hooks)
        if task is not None:
            _enter_task(loop, task)
