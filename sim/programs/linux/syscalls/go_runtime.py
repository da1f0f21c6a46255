"""Saves the stops that Go's runtime makes only because it expects computation to take time."""

from __future__ import annotations

from dataclasses import dataclass

from splitbrain.sim.programs.linux.tracer.bindings import ORIG_RAX, RDX, RIP, RSI, When
from splitbrain.sim.programs.linux.tracer.call_names import NUMBERS, numbers_of
from splitbrain.sim.programs.linux.tracer.core_calls import SystemCalls, Thread
from splitbrain.sim.programs.linux.tracer.executable import is_built_by_go

_NANOSLEEP, _EPOLL_PWAIT = NUMBERS["nanosleep"], NUMBERS["epoll_pwait"]
_INT = 0xFFFFFFFF  # the bits of a C int in a register
_FUTEX_WAIT_PRIVATE = 128
_NETPOLL_EVENTS = 128  # the size of the runtime's buffer for epoll
_TICK_NS = 20_000  # sysmon's shortest sleep, with which it starts
_PARKED_NS = 250_000_000
_BRIEF_NS = 500_000  # the real sysmon also misses most short calls, as it backs off to 10 ms
# A reply may overtake a sync however fast the disk is. A loop that reads the clock yields each ms.
_NEVER_BRIEF = numbers_of("fsync fdatasync sched_yield")

CONDITIONS = {_EPOLL_PWAIT: (When(3, any_bits=_INT), When(2, any_bits=_INT ^ _NETPOLL_EVENTS))}
"""When the calls of a Go executable stop.

The runtime polls with a timeout of 0 before each wait, but never in a loop, so that needs no stop.
The filter also binds the programs that it starts, which may poll in a loop, and then have to stop
so that time passes. The size of the buffer tells most of them from the runtime.
"""


@dataclass(slots=True)
class _Sysmon:
    """The monitor thread of one process.

    Attributes:
        ticks: How many of its next sleeps are short.
        held_ns: How long other threads have waited outside the runtime since it was last woken.
        futex_address: The instruction from which the runtime calls ``futex``, or 0 if not known.
    """

    thread: Thread
    ticks: int = 0
    held_ns: float = 0
    futex_address: int = 0


class GoRuntime:
    """Lets the monitor thread (sysmon) of each Go process sleep until it has something to do.

    Sysmon looks every 20 µs for goroutines that keep the processor for too long. Here, time passes
    only while they wait in a system call, which the tracer knows of. Sysmon must find a thread in
    the same call twice before it hands the processor on. Without these two looks, no other
    goroutine would run during an ``fsync``.
    """

    def __init__(self) -> None:
        self._sysmons: dict[SystemCalls, _Sysmon | None] = {}  # None if the program is not Go

    def forget(self, process: SystemCalls) -> None:
        """Forget the program of a process that has exited or called exec."""
        self._sysmons.pop(process, None)

    def nanosleep(self, process: SystemCalls, thread: Thread, duration: int, *rest: int) -> int:
        if process not in self._sysmons and process.read_duration(duration) == _TICK_NS:
            is_go = is_built_by_go(f"/proc/{thread.id}/exe")
            self._sysmons[process] = _Sysmon(thread) if is_go else None
        sysmon = self._sysmons.get(process)
        if sysmon is None or sysmon.thread is not thread:
            return process.nanosleep(thread, duration, *rest)
        if not sysmon.ticks:
            return process.sleep(thread, _PARKED_NS)
        sysmon.ticks -= 1
        return process.sleep(thread, _TICK_NS)

    def on_wait(self, thread: Thread) -> None:
        """Wake sysmon if a thread that has begun to wait may be holding the processor."""
        process = thread.process
        sysmon = self._sysmons.get(process)
        if sysmon is None or sysmon.thread is thread or _waits_for_work(thread, sysmon):
            return
        sysmon.held_ns += thread.deadline_ns - process.now_ns
        if sysmon.held_ns < _BRIEF_NS and thread.registers[ORIG_RAX] not in _NEVER_BRIEF:
            return
        sysmon.held_ns, sysmon.ticks = 0, 2
        sleeper = sysmon.thread
        if sleeper.deadline_ns and sleeper.registers[ORIG_RAX] == _NANOSLEEP:
            sleeper.deadline_ns = min(sleeper.deadline_ns, process.now_ns + _TICK_NS)
            sysmon.ticks = 1


def _waits_for_work(thread: Thread, sysmon: _Sysmon) -> bool:
    """Return whether a thread waits as the runtime's idle ones do, which hold no processor."""
    r = thread.registers
    if thread.futex:
        if r[RSI] & _INT != _FUTEX_WAIT_PRIVATE:
            return False
        # A mutex in C code makes the same call, but from elsewhere, and never with the value 0.
        if not sysmon.futex_address and not r[RDX] & _INT:
            sysmon.futex_address = r[RIP]
        return sysmon.futex_address in (0, r[RIP])
    is_netpoll = r[ORIG_RAX] == _EPOLL_PWAIT and r[RDX] & _INT == _NETPOLL_EVENTS
    return is_netpoll and thread.poller is not None
