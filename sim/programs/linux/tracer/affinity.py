"""Keeps the tracer and its tracees on one core during a step.

They never run at the same time, yet the kernel wakes each of them on an idle core if it can. Every
stop would then wait twice for a core to leave its sleep state.

The core is whichever one the tracer is on when the step begins. Between steps the tracer is not
pinned, so the kernel still spreads a campaign's workers over the machine, and their tracees follow.
A tracee does not notice, because ``sched_getaffinity`` and ``getcpu`` are simulated.
"""

from __future__ import annotations

import os
from contextlib import suppress

from splitbrain.sim.programs.linux.tracer.bindings import libc
from splitbrain.sim.programs.linux.tracer.core_calls import Thread


class CorePin:
    """The core of the tracer's thread. If the system refuses to pin it, runs are only slower.

    Attributes:
        core: The core of the current step. None between steps, or if there is no choice of cores.
    """

    def __init__(self) -> None:
        self.core: int | None = None
        self._allowed: set[int] = set()

    def acquire(self) -> None:
        """Keep the calling thread on its current core. Call `release` even if interrupted."""
        self._allowed = os.sched_getaffinity(0)
        if len(self._allowed) > 1 and (core := libc().sched_getcpu()) >= 0:
            self.core = core
            _set_affinity(0, {core})

    def release(self) -> None:
        """Give the calling thread its other cores back, if it is pinned."""
        if self.core is not None:
            _set_affinity(0, self._allowed)
            self.core = None

    def move_here(self, thread: Thread) -> None:
        """Pin a stopped thread to the core of the current step."""
        thread.core = self.core
        if self.core is not None:
            _set_affinity(thread.id, {self.core})


def _set_affinity(thread_id: int, cores: set[int]) -> None:
    with suppress(OSError):
        os.sched_setaffinity(thread_id, cores)
