"""The calls that wait for a child or a file lock, end a thread, or manage process groups."""

from __future__ import annotations

import errno
import fcntl
import os
from collections.abc import Callable
from functools import partial
from math import inf

from splitbrain.sim.programs.linux.tracer import abi
from splitbrain.sim.programs.linux.tracer.bindings import ORIG_RAX, signed
from splitbrain.sim.programs.linux.tracer.call_names import NUMBERS
from splitbrain.sim.programs.linux.tracer.core_calls import EXIT, Result, SystemCalls, Thread
from splitbrain.sim.programs.linux.tracer.scheduler import Tracer

_WAIT4, _WAITID = NUMBERS["wait4"], NUMBERS["waitid"]
_LOCK_RETRY_NS = 1_000_000
_LOCKS_WITHOUT_WAITING = {abi.F_SETLKW: abi.F_SETLK, abi.F_OFD_SETLKW: abi.F_OFD_SETLK}


def wake_waiting_parents(tracer: Tracer) -> None:
    """Let the threads that wait for a child look again, since a process has ended."""
    for thread in tracer.threads:
        if thread.registers[ORIG_RAX] in (_WAIT4, _WAITID) and callable(thread.result):
            thread.deadline_ns = 0  # ready at once; its continuation then tries again


def wait4(process: SystemCalls, thread: Thread, pid: int, status: int, *rest: int) -> Result:
    options, usage = rest[:2]
    pid = signed(pid)

    def attempt(child: int = pid) -> int | None:  # None if no child has ended yet
        found = process.tracer.execute(thread, _WAIT4, child, status, options | os.WNOHANG, 0)
        process.children.pop(found, None)
        return found or None

    if pid == 0 or pid < -1:  # any child in a process group
        each = partial(_try_each_in_group, process, -pid, attempt)
        return _wait_for_child(process, thread, each, options, usage)
    return _wait_for_child(process, thread, attempt, options, usage)


def waitid(process: SystemCalls, thread: Thread, kind: int, id: int, *rest: int) -> Result:
    info, options, usage = rest[:3]
    is_group = signed(kind) == os.P_PGID
    kind = os.P_PID if is_group else kind

    def attempt(child: int = id) -> int | None:
        with process.memory.borrow(abi.Siginfo()) as out:
            result = process.tracer.execute(
                thread, _WAITID, kind, child, out, options | os.WNOHANG, 0
            )
            found = process.memory.read(out, 28)  # up to si_status, without the real CPU times
        if info and not result:
            process.memory.write(info, found)
        return result if result or any(found) else None

    each = partial(_try_each_in_group, process, signed(id), attempt)
    return _wait_for_child(process, thread, each if is_group else attempt, options, usage)


def _try_each_in_group(
    process: SystemCalls, group: int, attempt: Callable[[int], int | None]
) -> int | None:
    """Ask for the children one by one, because their process groups exist only in the tracer."""
    result: int | None = -errno.ECHILD
    for pid, child in list(process.children.items()):
        if child.group == (group or process.group):
            if (found := attempt(pid)) is None:
                result = None
            elif found != -errno.ECHILD:
                return found
    return result


def _wait_for_child(
    process: SystemCalls,
    thread: Thread,
    attempt: Callable[[], int | None],
    options: int,
    usage: int,
) -> Result:
    if (result := attempt()) is not None:
        if usage and result >= 0:
            process.memory.write(usage, abi.Rusage())
        return result
    if options & os.WNOHANG:
        return process.sleep(thread, 0)
    process.sleep(thread, inf)
    return partial(_wait_for_child, process, thread, attempt, options, usage)


def save_clock(process: SystemCalls, *_: object) -> None:
    """Read the clock before exec or exit frees its memory, or the latest ticks would be lost."""
    process.now()


def exit_thread(process: SystemCalls, thread: Thread, code: int, *_: int) -> Result:
    main = process.threads[0]
    if thread is main and len(process.threads) > 1:
        # The kernel would not report the main thread's exit before that of all others.
        # Suspend it for good instead.
        thread.deadline_ns, thread.is_interruptible = inf, False
    elif len(process.threads) == 2 and main.registers[ORIG_RAX] == EXIT:
        # This is the last thread besides that suspended main thread, so end the process.
        process.tracer.execute(thread, NUMBERS["exit_group"], 0)
    return None


# All processes stay in the one real group that the tracer waits for. So the groups and sessions
# that the program sees are simulated.


def _find_process(process: SystemCalls, pid: int) -> SystemCalls:
    for one in process.tracer.processes.values():
        if one.inner_pid == (signed(pid) or process.inner_pid):
            return one
    raise OSError(errno.ESRCH, os.strerror(errno.ESRCH))


def setpgid(process: SystemCalls, thread: Thread, pid: int, group: int, *_: int) -> int:
    target = _find_process(process, pid)
    target.group = signed(group) or target.inner_pid
    return 0


def getpgid(process: SystemCalls, thread: Thread, pid: int, *_: int) -> int:
    return _find_process(process, pid).group


def getpgrp(process: SystemCalls, *_: object) -> int:
    return process.group


def getsid(process: SystemCalls, thread: Thread, pid: int, *_: int) -> int:
    return _find_process(process, pid).session


def setsid(process: SystemCalls, *_: object) -> int:
    process.group = process.session = process.inner_pid
    return process.session


def _retry_lock(process: SystemCalls, thread: Thread, *call: int) -> Result:
    """Wait for a lock by polling. A thread that blocked in the kernel would stop all others."""
    result = process.tracer.execute(thread, *call)
    if result != -errno.EAGAIN:
        return result
    process.sleep(thread, _LOCK_RETRY_NS)
    return partial(_retry_lock, process, thread, *call)


def flock(process: SystemCalls, thread: Thread, descriptor: int, how: int, *_: int) -> Result:
    if how & fcntl.LOCK_NB:
        return None
    return _retry_lock(process, thread, NUMBERS["flock"], descriptor, how | fcntl.LOCK_NB)


def lock_range(process: SystemCalls, thread: Thread, descriptor: int, *rest: int) -> Result:
    command = _LOCKS_WITHOUT_WAITING[signed(rest[0])]
    return _retry_lock(process, thread, NUMBERS["fcntl"], descriptor, command, rest[1])
