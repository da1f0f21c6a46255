"""Timers that send a signal or make a descriptor readable: alarm, setitimer, POSIX and timerfd.

All four are a `_Timer` with a deadline in virtual time, and differ in what they do when it expires.
A method that has the name of a system call is its handler. ``new``, ``old`` and ``out`` are
addresses in the program's memory.

A wait until a time of the wall clock follows clock faults. If the clock jumps ahead, the thread
notices that only when its node next runs, because a message arrives or a timer fires.
"""

from __future__ import annotations

import errno
import os
import select
import signal
from collections.abc import Callable, Iterable
from functools import partial
from itertools import count
from math import inf

from splitbrain.sim.programs.linux.syscalls.descriptors import Descriptors, Emulated, Transfer
from splitbrain.sim.programs.linux.syscalls.signals import Signals
from splitbrain.sim.programs.linux.tracer.abi import INT, ULONG, Itimerspec, Sigevent, timespec
from splitbrain.sim.programs.linux.tracer.bindings import read_task_status, signed
from splitbrain.sim.programs.linux.tracer.core_calls import Result, SystemCalls, Thread
from splitbrain.sim.programs.linux.tracer.memory import WALL_CLOCKS

_NS = 10**9
_MONOTONIC, _PROCESS_CPU_TIME, _MONOTONIC_RAW, _MONOTONIC_COARSE, _BOOTTIME = 1, 2, 4, 6, 7
# Timers on other clocks, such as those of CPU time, never fire.
_ELAPSED_CLOCKS = (*WALL_CLOCKS, _MONOTONIC, _MONOTONIC_RAW, _MONOTONIC_COARSE, _BOOTTIME)
_TIMER_ABSTIME = 1
_SIGEV_NONE, _SIGEV_THREAD_ID = 1, 4


class _Timer:
    def __init__(self, clock: int, expire: Callable[[int], None]) -> None:
        self.clock = clock
        self.expire = expire  # called with the number of expirations
        self.deadline_ns: float = inf  # on the monotonic clock; inf while it is disarmed
        self.interval_ns = 0  # 0 if it fires only once
        self.has_wall_deadline = False  # whether a jump of the wall clock moves the deadline


class Timers:
    """The timers of an incarnation."""

    def __init__(self, signals: Signals, descriptors: Descriptors) -> None:
        self._signals, self._descriptors = signals, descriptors
        self._armed: dict[_Timer, None] = {}
        # Each process's timers by id. Those of setitimer and alarm have negative ids.
        self._of_process: dict[SystemCalls, dict[int, _Timer]] = {}

    def next_deadline_ns(self) -> float:
        """Return the time of the next expiration, which may be inf."""
        return min([timer.deadline_ns for timer in self._armed]) if self._armed else inf

    def expire_due(self, now: Callable[[], int]) -> None:
        """Expire the timers whose deadline the clock has reached."""
        if not self._armed:
            return
        now_ns = now()
        for timer in [one for one in self._armed if one.deadline_ns <= now_ns]:
            times, next_ns = 1, inf
            if timer.interval_ns:  # count the periods that it has missed, too
                times += int(now_ns - timer.deadline_ns) // timer.interval_ns
                next_ns = timer.deadline_ns + times * timer.interval_ns
            self._arm(timer, next_ns)
            timer.expire(times)

    def follow_clock_jump(self, threads: Iterable[Thread], jump_ns: int) -> None:
        """Move the deadlines of the timers and threads that wait for a time of the wall clock."""
        waiting: list[_Timer | Thread] = [*self._armed, *threads]
        for one in waiting:
            if one.has_wall_deadline:
                # Stay above 0, which would mean that a thread is not waiting at all.
                one.deadline_ns = max(1, one.deadline_ns - jump_ns)

    def forget(self, process: SystemCalls, *, keep_itimers: bool = False) -> None:
        """Delete the timers of a process that has ended, or has called exec."""
        timers = self._of_process.pop(process, {})
        for timer_id, timer in timers.items():
            if timer_id < 0 and keep_itimers:
                self._of_process.setdefault(process, {})[timer_id] = timer
            else:
                self._arm(timer, inf)

    def _arm(self, timer: _Timer, deadline_ns: float) -> None:
        """Set a timer's deadline. A deadline of inf disarms it."""
        timer.deadline_ns = deadline_ns
        self._armed.pop(timer, None)
        if deadline_ns < inf and timer.clock in _ELAPSED_CLOCKS:
            self._armed[timer] = None

    def _set(
        self, process: SystemCalls, timer: _Timer, flags: int, new: int, old: int, unit_ns: int = 1
    ) -> int:
        """Write the timer's setting to ``old``, and replace it with the one at ``new``.

        Either address may be null. A setting is an interval and the time until the next expiration,
        or with ``TIMER_ABSTIME`` the time of it. Its fractions of a second count in ``unit_ns``.
        """
        now_ns = process.now()
        # Read first: an invalid setting must change nothing, and ``old`` may be the same memory.
        addresses = (new, new + Itimerspec.value.offset) if new else ()
        setting = [process.read_duration(address, unit_ns) for address in addresses]
        if old:
            left_ns = 0 if timer.deadline_ns == inf else max(unit_ns, timer.deadline_ns - now_ns)
            durations = (timespec(int(one), unit_ns) for one in (timer.interval_ns, left_ns))
            process.memory.write(old, Itimerspec(*durations))
        if setting:
            timer.interval_ns, value_ns = int(setting[0]), setting[1]
            is_absolute = bool(flags & _TIMER_ABSTIME)
            timer.has_wall_deadline = is_absolute and timer.clock in WALL_CLOCKS
            start_ns = now_ns  # the monotonic time from which the value counts
            if is_absolute:
                start_ns = -process.memory.wall_offset_ns if timer.has_wall_deadline else 0
            self._arm(timer, start_ns + value_ns if value_ns else inf)
        return 0

    def _itimer(self, process: SystemCalls, kind: int) -> _Timer:
        """Return a process's timer of a kind such as ``ITIMER_REAL``, creating it at first use."""
        clock = _MONOTONIC if kind == signal.ITIMER_REAL else _PROCESS_CPU_TIME
        timer = _Timer(clock, lambda _: self._signals.send_timer_signal(process, signal.SIGALRM))
        timer_id = -1 - kind  # the ids from 0 on belong to POSIX timers
        return self._of_process.setdefault(process, {}).setdefault(timer_id, timer)

    def alarm(self, process: SystemCalls, thread: Thread, seconds: int, *_: int) -> int:
        timer, now_ns = self._itimer(process, signal.ITIMER_REAL), process.now()
        left_s = (
            0 if timer.deadline_ns == inf else max(1, round((timer.deadline_ns - now_ns) / _NS))
        )
        timer.interval_ns = 0
        seconds &= 0xFFFFFFFF  # an unsigned int
        self._arm(timer, now_ns + seconds * _NS if seconds else inf)
        return left_s

    def setitimer(self, process: SystemCalls, thread: Thread, kind: int, *rest: int) -> int:
        new, old = rest[:2]
        return self._set(process, self._itimer(process, signed(kind)), 0, new, old, unit_ns=1000)

    def getitimer(self, process: SystemCalls, thread: Thread, kind: int, out: int, *_: int) -> int:
        return self.setitimer(process, thread, kind, 0, out)

    def timer_create(self, process: SystemCalls, thread: Thread, clock: int, *rest: int) -> int:
        address, out = rest[:2]
        event = process.memory.load(Sigevent, address) if address else Sigevent(0, signal.SIGALRM)

        def expire(times: int) -> None:
            if event.notify == _SIGEV_THREAD_ID:
                for one in process.threads:
                    if read_task_status(one.id)["NSpid"].split()[-1] == str(event.thread_id):
                        self._signals.send_timer_signal(process, event.signo, event.value, one)
            elif event.notify != _SIGEV_NONE:
                self._signals.send_timer_signal(process, event.signo, event.value)

        timers = self._of_process.setdefault(process, {})
        timer_id = next(one for one in count() if one not in timers)
        timers[timer_id] = _Timer(signed(clock), expire)
        process.memory.write(out, INT.pack(timer_id))
        return 0

    def _posix_timer(self, process: SystemCalls, timer_id: int) -> _Timer:
        timer = self._of_process.get(process, {}).get(signed(timer_id))
        if timer is None or signed(timer_id) < 0:
            raise OSError(errno.EINVAL, os.strerror(errno.EINVAL))
        return timer

    def timer_delete(self, process: SystemCalls, thread: Thread, timer_id: int, *_: int) -> int:
        self._arm(self._posix_timer(process, timer_id), inf)
        del self._of_process[process][signed(timer_id)]
        return 0

    def timer_settime(self, process: SystemCalls, thread: Thread, timer_id: int, *rest: int) -> int:
        flags, new, old = rest[:3]
        return self._set(process, self._posix_timer(process, timer_id), flags, new, old)

    def timer_gettime(self, process: SystemCalls, thread: Thread, timer_id: int, *rest: int) -> int:
        out = rest[0]
        return self.timer_settime(process, thread, timer_id, 0, 0, out)  # sets nothing

    def timerfd_gettime(self, process: SystemCalls, thread: Thread, fd: int, *rest: int) -> int:
        out = rest[0]
        return self.timerfd_settime(process, thread, fd, 0, 0, out)  # sets nothing

    def timerfd_create(self, process: SystemCalls, thread: Thread, clock: int, *rest: int) -> int:
        flags, disarm = rest[0], partial(self._arm, deadline_ns=inf)
        timer_fd = _TimerFd(signed(clock), self._descriptors, disarm)
        return self._descriptors.open(process, thread, timer_fd, flags)

    def timerfd_settime(self, process: SystemCalls, thread: Thread, fd: int, *rest: int) -> int:
        if not isinstance(found := self._descriptors.find(process, thread, fd), _TimerFd):
            return -errno.EINVAL
        flags, new, old = rest[:3]
        self._set(process, found.timer, flags, new, old)
        if new:
            found.expirations = 0
        return 0


class _TimerFd(Emulated):
    def __init__(
        self, clock: int, descriptors: Descriptors, stop: Callable[[_Timer], None]
    ) -> None:
        self.timer = _Timer(clock, self._expire)
        self.expirations = 0  # since the last read
        self._descriptors, self._stop = descriptors, stop

    def _expire(self, times: int) -> None:
        self.expirations += times
        self._descriptors.mark_changed(self)

    def poll_events(self) -> int:
        return select.POLLIN if self.expirations else 0

    def read(self, transfer: Transfer) -> Result:
        if transfer.size < 8:
            return -errno.EINVAL
        if self.expirations:
            times, self.expirations = self.expirations, 0
            return transfer.scatter(ULONG.pack(times))
        if not self._descriptors.is_blocking(transfer.thread):
            transfer.process.sleep(transfer.thread, 0)  # time must pass if it polls in a loop
            return -errno.EAGAIN
        self._descriptors.wait(transfer.process, transfer.thread, select.POLLIN)
        return partial(self.read, transfer)

    def close(self) -> None:
        self._stop(self.timer)
