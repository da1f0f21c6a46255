"""Finds cycles of threads that wait, without a timeout, to take a lock or to join a thread."""

from __future__ import annotations

from collections.abc import Callable
from types import TracebackType
from typing import Any, Protocol, cast

from splitbrain.sim.programs.host.running import BaseHost, running
from splitbrain.sim.programs.host.threads.fiber import Fiber, Threads, Waiters

_GRACE_S = 5.0  # how long a cycle must last if a thread outside it could still break it


class _Host(BaseHost, Protocol):
    @property
    def threads(self) -> Threads: ...


class DeadlockError(RuntimeError):
    """Threads of one node wait for each other."""


def wait_for_owner(
    resource: Any, is_free: Callable[[], bool], waiters: Waiters, timeout: float | None, what: str
) -> bool:
    """Wait for a lock or a thread, and end the run if that closes a cycle.

    ``resource.owner`` is the thread that holds it. If ``resource.is_scoped``, no other thread will
    release it, so a cycle of such resources is reported at once. Any other cycle must last for
    `_GRACE_S`. A thread that waits for an unscoped lock which it holds itself may be using the lock
    as a signal from another thread; that case is left to `note_possible_deadlock`.
    """
    host = cast("_Host", running.host)
    fiber = host.threads.current
    if fiber is None or timeout is not None:
        return host.threads.wait_until(is_free, [waiters], timeout, what)
    fiber.wanted = resource

    # This runs each time before the thread blocks, since the last thread to block closes a cycle.
    def check() -> bool:
        if is_free():
            return True
        if (cycle := _cycle_through(fiber)) and (len(cycle) > 1 or resource.is_scoped):
            delay_s = 0 if all(one.wanted.is_scoped for one in cycle) else _GRACE_S
            waits = [one.waits for one in cycle if one is not fiber]
            host.loop.call_later(delay_s, _report, host, cycle, [fiber.waits, *waits])
        return False

    fiber.waits += 1
    try:
        return host.threads.wait_until(check, [waiters], None, what)
    finally:
        fiber.wanted = None


def note_possible_deadlock(host: _Host) -> None:
    """Make the run inconclusive if an incarnation ends with a cycle that has not been reported."""
    if cycle := next(filter(None, map(_cycle_through, host.threads.fibers)), None):
        waits = "; ".join(_describe(host, one) for one in cycle)
        host.cluster.inconclusive.setdefault(
            "possible-deadlock",
            f"{host.name} seems to be deadlocked: {waits}. Another thread could still release a "
            "lock that was taken with acquire(); use `with lock:` for a definite verdict",
        )


def _cycle_through(start: Fiber) -> list[Fiber]:
    chain = [start]
    while (wanted := chain[-1].wanted) is not None and (owner := wanted.owner) is not None:
        if owner is start:
            return chain if len(chain) > 1 or wanted.is_scoped or wanted.is_mutex else []
        if owner in chain:
            break
        chain.append(owner)
    return []


def _report(host: _Host, cycle: list[Fiber], waits: list[int]) -> None:
    """End the run if each thread of the cycle is still in the same wait as when it was found."""
    if _cycle_through(cycle[0]) != cycle or [one.waits for one in cycle] != waits:
        return
    error = DeadlockError("deadlock: " + "; ".join(_describe(host, one) for one in cycle))
    stack = None
    for frame, line in cycle[0].frames():
        stack = TracebackType(stack, frame, frame.f_lasti, line)
    host.fail_run(error.with_traceback(stack))


def _describe(host: _Host, fiber: Fiber) -> str:
    lines, owner = fiber.user_lines(host.process), fiber.wanted.owner
    place = f"at {lines[0].file}:{lines[0].line}" if lines else "in a library"
    holder = "it" if owner is fiber else owner.thread.name
    what = (
        f"{holder} to end" if fiber.waits_for == "Thread.join()" else f"a lock that {holder} holds"
    )
    return f"{fiber.thread.name} waits {place} for {what}"
