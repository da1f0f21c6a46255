"""The event loop that a thread gets from ``asyncio.run``. It blocks only that thread."""

from __future__ import annotations

import asyncio
import selectors
from typing import Any

from splitbrain.sim.programs.aio.loop import BUSY_TURNS, BUSY_US, Loop
from splitbrain.sim.programs.aio.threads.scheduler import Killed, Waiters, wake_all


class _BlockingSelector(selectors._BaseSelectorImpl):
    _fd_to_key: dict[int, selectors.SelectorKey]

    def __init__(self, host: Any) -> None:
        super().__init__()
        self._host, self._is_interrupted = host, False
        self._waiters: Waiters = {}

    def register(self, fileobj: Any, events: int, data: Any = None) -> selectors.SelectorKey:
        key = super().register(fileobj, events, data)
        if key.fd not in self._host.net.sockets:
            what = "waiting for a pipe, a terminal or a real socket"
            self._host.raise_not_simulated(what, "use a socket that the node creates")
        return key

    def interrupt(self) -> None:
        self._is_interrupted = True
        wake_all(self._waiters)

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        find = self._host.net.sockets.get
        watched = [(key, sock) for fd, key in self._fd_to_key.items() if (sock := find(fd))]
        ready: list[tuple[selectors.SelectorKey, int]] = []

        def poll() -> bool:
            ready[:] = [(k, got) for k, sock in watched if (got := k.events & sock.ready_events())]
            return bool(ready) or self._is_interrupted

        queues = (self._waiters, *(sock.waiters for _, sock in watched))
        self._host.threads.wait_until(poll, queues, timeout, "an idle event loop")
        self._is_interrupted = False
        return ready


class ThreadLoop(Loop):
    """A loop that the program starts, stops and closes itself."""

    stop = asyncio.BaseEventLoop.stop
    _thread_id: Any

    def __init__(self, host: Any) -> None:
        super().__init__(host, _BlockingSelector(host))
        self.numbers, self._thread_id, self._busy_turns = host.loop.numbers, None, 0

    def _write_to_self(self) -> None:  # type: ignore[override]
        if self._selector is not None:
            self._selector.interrupt()

    def _close_self_pipe(self) -> None:
        """Do nothing: there is no pipe."""

    def _run_once(self) -> None:
        if not self.host.alive:
            raise Killed
        self._busy_turns = self._busy_turns + 1 if self._ready else 0
        if self._busy_turns > BUSY_TURNS:
            self._busy_turns = 0
            self.host.threads.sleep(BUSY_US / 1e6)
        if not self._ready:
            self._tie_s = 0.0
        if not self._ready or not self._busy_turns:
            self.watch_failed_tasks(idle=not self._ready)
        super()._run_once()
