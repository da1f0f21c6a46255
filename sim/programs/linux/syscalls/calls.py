"""Handlers with a fixed answer, mostly for calls that would reveal or change the real machine."""

from __future__ import annotations

import errno
from typing import NoReturn

from splitbrain.sim.programs.linux.tracer.abi import Sysinfo
from splitbrain.sim.programs.linux.tracer.bindings import ORIG_RAX
from splitbrain.sim.programs.linux.tracer.call_names import name_of_call
from splitbrain.sim.programs.linux.tracer.core_calls import SystemCalls, Thread
from splitbrain.sim.programs.linux.tracer.namespaces import MEMORY_BYTES
from splitbrain.sim.programs.program import Unsupported


def refuse_call(process: SystemCalls, thread: Thread, *_: int) -> NoReturn:
    """End the run, because the thread's call is not simulated."""
    call = name_of_call(thread.registers[ORIG_RAX])
    raise Unsupported(f"uses system call {call}, which is not simulated")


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
