"""The event loop that a thread gets from ``asyncio.run``. It blocks only that thread."""

from __future__ import annotations

import selectors
from asyncio.selector_events import BaseSelectorEventLoop
from typing import Any

from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.host.loop import BUSY_TURNS, BUSY_US, Loop
from splitbrain.sim.programs.host.threads.scheduler import Killed

_Base: Any = BaseSelectorEventLoop  # its private members have no type stubs


class ThreadLoop(Loop):
    """A loop that the program starts, stops and closes itself, and that other threads can wake."""

    stop, _make_self_pipe, _write_to_self = _Base.stop, _Base._make_self_pipe, _Base._write_to_self
    _thread_id: Any

    def __init__(self, host: Host) -> None:
        super().__init__(host, selectors.SelectSelector())
        self.numbers, self._thread_id, self._busy_turns = host.loop.numbers, None, 0
        host.threads.event_loops[self] = None

    def close(self) -> None:
        if self.host.alive:  # after a crash, the host calls `discard_tasks` instead
            super().close()
            self.host.threads.event_loops.pop(self, None)

    def _run_once(self) -> None:
        if not self.host.alive:
            raise Killed
        self._busy_turns = self._busy_turns + 1 if self._ready else 0
        if self._busy_turns > BUSY_TURNS:
            self._busy_turns = 0
            self.host.threads.sleep(BUSY_US / 1e6)
        if not self._ready:
            self._tie_s = 0.0
        if not self._busy_turns:
            self.watch_failed_tasks(idle=not self._ready)
        super()._run_once()
