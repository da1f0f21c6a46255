"""Handlers with a fixed answer, mostly for calls that would reveal or change the real machine."""

from __future__ import annotations

import errno

from splitbrain.sim.programs.linux.tracer.abi import Sysinfo
from splitbrain.sim.programs.linux.tracer.core_calls import SystemCalls, Thread
from splitbrain.sim.programs.linux.tracer.namespaces import MEMORY_BYTES

_YIELD_NS, _YIELD_STEP_NS, _MAX_YIELD_NS = 1000, 10, 100_000


def sched_yield(process: SystemCalls, thread: Thread, *_: int) -> int:
    """Let other threads run, and charge a little more time for each yield in a row.

    Short delays add up within one step, so a bounded back-off invents no timeout. If they stayed
    short, a thread that waits by yielding would cost too many stops for each simulated second.
    """
    thread.empty_polls += 1
    delay_ns = min(_MAX_YIELD_NS, _YIELD_NS + _YIELD_STEP_NS * thread.empty_polls)
    thread.deadline_ns, thread.is_interruptible = process.now() + delay_ns, False
    return 0


def return_zero(*_: object) -> int:
    return 0


def lack_support(*_: object) -> int:
    return -errno.ENOTSUP


def getpriority(*_: object) -> int:
    return 20  # the kernel returns 20 minus the nice value


def sysinfo(process: SystemCalls, thread: Thread, out: int, *_: int) -> int:
    info = Sysinfo(process.now() // 10**9, totalram=MEMORY_BYTES, freeram=MEMORY_BYTES, mem_unit=1)
    process.memory.write(out, info)
    return 0
