"""The event loop that a thread gets from ``asyncio.run``. It blocks only that thread."""

from __future__ import annotations

import selectors
from asyncio.selector_events import BaseSelectorEventLoop
from typing import Any

from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.host.loop import BUSY_TURNS, BUSY_US, Loop
from splitbrain.sim.programs.host.threads.scheduler import Killed
from splitbrain.sim.programs.lifecycle import Checkpoint

_Base: Any = BaseSelectorEventLoop  # its private members have no type stubs


class ThreadLoop(Loop):
    """A loop that the program starts, stops and closes itself, and that other threads can wake."""

    # `Loop` disables these three. Restore asyncio's own, which let a loop stop and be woken.
    stop, _make_self_pipe, _write_to_self = _Base.stop, _Base._make_self_pipe, _Base._write_to_self
    _thread_id: Any

    def __init__(self, host: Host) -> None:
        super().__init__(host, selectors.SelectSelector())
        self.numbers = host.loop.numbers  # all loops of a host number their objects together
        self._thread_id = None  # to asyncio, this means that the loop is not running
        self._busy_turns = 0  # consecutive turns that began with callbacks ready
        host.threads.event_loops[self] = None

    def close(self) -> None:
        if self.host.alive:  # after a crash, the host calls `discard_tasks` instead
            super().close()
            self.host.threads.event_loops.pop(self, None)

    def _run_once(self) -> None:
        if not self.host.alive:
            raise Killed
        self.host.threads.reach(Checkpoint.WAITING)
        self._busy_turns = self._busy_turns + 1 if self._ready else 0
        if self._busy_turns > BUSY_TURNS:  # without a sleep, a busy loop would stop simulated time
            self._busy_turns = 0
            self.host.threads.sleep(BUSY_US / 1e6)
        if not self._ready:
            self._tie_s = 0.0  # reset the offset by which `Loop.call_later` orders equal delays
        if not self._busy_turns:  # the loop is idle, or has just slept
            self.watch_failed_tasks(idle=not self._ready)
        super()._run_once()
