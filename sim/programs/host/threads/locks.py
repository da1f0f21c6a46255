"""``threading.Lock`` and ``threading.RLock`` for simulated threads.

A library may keep a lock in a global variable, where several hosts find it. Each host therefore
locks and unlocks its own copy, as each process would. Code outside the hosts uses a real lock. So
do probes and invariants, so that a getter can take the lock even while a suspended thread holds it.
"""

from __future__ import annotations

import _thread
from typing import Any, Self

from splitbrain.sim.programs.host.threads.deadlock import wait_for_owner
from splitbrain.sim.programs.host.threads.scheduler import (
    Fiber,
    Waiters,
    running,
)

LOCK_WAIT = "waiting for a lock"


class Lock:
    """A lock that any waiting thread may get next, as in CPython.

    Any thread may release a ``Lock``, so a cycle of waiting threads need not be a deadlock.
    `wait_for_owner` uses these attributes to decide whether it is.

    Attributes:
        owner: The thread that has taken it.
        is_scoped: Whether only the owner will release it: it was taken by ``with``, or is an RLock.
        is_mutex: Whether its owner released it last time. If not, it may be used as a signal.
    """

    _create_real: Any = staticmethod(_thread.allocate_lock)
    _host_token: object = None  # the first host to use it, which needs no copy
    _depth = 0
    owner: Fiber | None = None
    is_scoped = is_mutex = False

    def __init__(self, real: Any = None) -> None:
        self._real = real or self._create_real()
        self._waiters: Waiters = {}

    def __repr__(self) -> str:
        return f"<{'locked' if self.locked() else 'unlocked'} {type(self).__name__}>"

    def __reduce_ex__(self, protocol: object) -> Any:
        return self._real.__reduce_ex__(protocol)  # raises, as for a real lock

    def _in_running_host(self) -> Self | None:
        """Return the object that has the running host's state of this lock."""
        if (host := running.host) is None or (threads := host.threads).is_observing:
            return None
        if self._host_token is None:
            self._host_token = threads.token
        if self._host_token is threads.token:
            return self
        if self not in threads.shared_locks:
            threads.shared_locks[self] = type(self)(self._real)
        return threads.shared_locks[self]  # type: ignore[no-any-return]

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        if (lock := self._in_running_host()) is None:
            return bool(self._real.acquire(blocking, timeout))
        if timeout != -1 and not blocking:
            raise ValueError("can't specify a timeout for a non-blocking call")
        if timeout != -1 and timeout < 0:
            raise ValueError("timeout value must be a non-negative number")
        return lock._take(None if blocking and timeout < 0 else max(timeout, 0), scoped=False)

    def __enter__(self) -> bool:
        if (lock := self._in_running_host()) is None:
            return bool(self._real.acquire())
        return lock._take(None, scoped=True)

    def release(self) -> None:
        if (lock := self._in_running_host()) is None:
            self._real.release()
        elif (host := running.host) and host.alive:  # an unwound thread may not hold it any more
            lock._give_up()

    def __exit__(self, *exception: object) -> None:
        self.release()

    def locked(self) -> bool:
        if (lock := self._in_running_host()) is not None:
            return lock._depth > 0
        return self._depth > 0 or bool(getattr(self._real, "locked", bool)())

    def _at_fork_reinit(self) -> None:
        self._real._at_fork_reinit()

    def _take(self, timeout: float | None, *, scoped: bool) -> bool:
        host = running.host
        assert host is not None
        if self._depth and host.alive:
            is_free = lambda: not self._depth  # noqa: E731
            if not wait_for_owner(self, is_free, self._waiters, timeout, LOCK_WAIT):
                return False
        self._depth, self.owner, self.is_scoped = 1, host.threads.current, scoped
        return True

    def _give_up(self) -> None:
        if not self._depth:
            raise RuntimeError("release unlocked lock")
        host = running.host
        assert host is not None
        self.is_mutex = self.owner is host.threads.current
        self._depth, self.owner = 0, None
        if self._waiters:
            host.threads.wake_one(self._waiters)


class RLock(Lock):
    """A lock that its owner may take again. It has the methods that ``Condition`` looks for."""

    _create_real: Any = staticmethod(_thread.RLock)

    def _take(self, timeout: float | None, *, scoped: bool) -> bool:
        if self._is_held_by_current_thread():
            self._depth += 1
            return True
        return super()._take(timeout, scoped=True)  # only its owner can release an RLock

    def _give_up(self) -> None:
        if not self._is_held_by_current_thread():
            raise RuntimeError("cannot release un-acquired lock")
        if self._depth > 1:
            self._depth -= 1
        else:
            super()._give_up()

    def _is_held_by_current_thread(self) -> bool:
        host = running.host
        return self._depth > 0 and host is not None and self.owner is host.threads.current

    def _is_owned(self) -> bool:
        lock = self._in_running_host()
        return bool(self._real._is_owned()) if lock is None else lock._is_held_by_current_thread()

    def _recursion_count(self) -> int:
        if (lock := self._in_running_host()) is None:
            return int(self._real._recursion_count())
        return lock._depth if lock._is_held_by_current_thread() else 0

    def _release_save(self) -> Any:
        if (lock := self._in_running_host()) is None:
            return self._real._release_save()
        depth, lock._depth = lock._depth, 1
        lock._give_up()
        return depth

    def _acquire_restore(self, saved: Any) -> None:
        if (lock := self._in_running_host()) is None:
            self._real._acquire_restore(saved)
        else:
            lock._take(None, scoped=True)
            lock._depth = saved
