"""Handlers with a fixed answer, mostly for calls that would reveal or change the real machine."""

from __future__ import annotations

import errno
import os
from typing import NoReturn

from splitbrain.sim.programs.linux.tracer.abi import Sysinfo
from splitbrain.sim.programs.linux.tracer.bindings import ORIG_RAX
from splitbrain.sim.programs.linux.tracer.call_names import name_of_call
from splitbrain.sim.programs.linux.tracer.core_calls import SystemCalls, Thread
from splitbrain.sim.programs.linux.tracer.namespaces import MEMORY_BYTES
from splitbrain.sim.programs.program import Unsupported

_PROCESS_LINKS = (b"/proc/self/cwd", b"/proc/self/exe")


def refuse_call(process: SystemCalls, thread: Thread, *_: int) -> NoReturn:
    """End the run, because the thread's call is not simulated."""
    call = name_of_call(thread.registers[ORIG_RAX])
    raise Unsupported(f"uses system call {call}, which is not simulated")


def return_zero(*_: object) -> int:
    return 0


def lack_support(*_: object) -> int:
    return -errno.ENOTSUP


def lack_network(*_: object) -> int:
    return -errno.EAFNOSUPPORT


def getpriority(*_: object) -> int:
    return 20  # a nice value of 0


def sysinfo(process: SystemCalls, thread: Thread, out: int, *_: int) -> int:
    info = Sysinfo(process.now() // 10**9, totalram=MEMORY_BYTES, freeram=MEMORY_BYTES, mem_unit=1)
    process.memory.write(out, info)
    return 0


def readlink(
    process: SystemCalls, thread: Thread, path: int, out: int, size: int, *_: int
) -> int | None:
    """Resolve `_PROCESS_LINKS`. In the node's /proc, they only point to the real /proc's links."""
    if (name := process.memory.read_string(path)) not in _PROCESS_LINKS:
        return None
    target = os.readlink(name.replace(b"self", b"%d" % process.pid))[:size]
    process.memory.write(out, target)
    return len(target)


def readlinkat(process: SystemCalls, thread: Thread, directory: int, *rest: int) -> int | None:
    return readlink(process, thread, *rest)
