"""The object through which ``Thread.join`` and ``Thread.is_alive`` reach a fiber."""

from __future__ import annotations

import sys
import weakref

from splitbrain.sim.programs.host.running import running
from splitbrain.sim.programs.host.threads.deadlock import wait_for_owner
from splitbrain.sim.programs.host.threads.fiber import Fiber

# The attribute in which a `Thread` keeps its handle, by the minor version of Python.
HANDLE_ATTRIBUTE = {11: "_tstate_lock", 12: "_tstate_lock", 13: "_handle"}.get(
    sys.version_info.minor, "_os_thread_handle"
)


class ThreadHandle:
    """Has the interface of a thread's handle, and of the lock that preceded it in Python 3.12."""

    is_scoped = is_mutex = True  # for `wait_for_owner`: only the thread itself can end a join

    def __init__(self, fiber: Fiber) -> None:
        # The fiber refers to its Thread, and that to this handle. A strong reference would close a
        # cycle, and keep a finished thread's objects, such as sockets, alive.
        self._fiber = weakref.ref(fiber)

    @property
    def owner(self) -> Fiber | None:
        """The thread's fiber, until it has ended."""
        fiber = self._fiber()
        return fiber if fiber is not None and fiber.is_alive else None

    def is_done(self) -> bool:
        return self.owner is None

    def join(self, timeout: float | None = None) -> None:
        if (fiber := self.owner) is not None and running.host is not None:
            wait_for_owner(self, self.is_done, fiber.joiners, timeout, "Thread.join()")

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        if blocking:
            self.join(None if timeout < 0 else timeout)
        return self.is_done()

    def locked(self) -> bool:
        return False

    def release(self) -> None:
        """Do nothing: `acquire` has taken nothing."""
