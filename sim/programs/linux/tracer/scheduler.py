"""Starts a program under ptrace, and schedules the threads of all its processes.

Every thread is stopped at a system call, except for the one that is running. A step repeatedly
chooses a thread that is ready, gives it the result of its call, runs it up to its next call, and
passes that to its handler. The step ends when all threads wait.
"""

from __future__ import annotations

import ctypes
import errno
import os
import posix
import signal
import subprocess
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from math import inf
from operator import attrgetter, itemgetter
from random import Random
from typing import Any

from splitbrain._runtime.watchdog import deferred_interrupt, start_watchdog
from splitbrain.sim.programs.linux.tracer import bindings
from splitbrain.sim.programs.linux.tracer.affinity import CorePin
from splitbrain.sim.programs.linux.tracer.bindings import ORIG_RAX, RAX, RIP, ptrace
from splitbrain.sim.programs.linux.tracer.call_names import NUMBERS, numbers_of
from splitbrain.sim.programs.linux.tracer.core_calls import (
    EXIT,
    Handler,
    Result,
    SystemCalls,
    Thread,
)
from splitbrain.sim.programs.linux.tracer.instructions import (
    emulate_trapped_instruction,
    trap_cpuid,
)
from splitbrain.sim.programs.linux.tracer.memory import Memory
from splitbrain.sim.programs.program import Unsupported, random_bytes

RESTART = -512
"""The result of a call that a signal interrupts: it starts again if the handler has SA_RESTART."""
LAST_CALLS = numbers_of("execve execveat exit_group")
"""The calls that end an address space."""
_SLACK_NS = 50_000  # a shorter sleep ends within the same step
_SYSCALL_STOP = signal.SIGTRAP | 0x80
_DEADLINE = attrgetter("deadline_ns")
_FIVE_ARGUMENTS = itemgetter(*bindings.ARGUMENTS[:5])
# Calls take no time, so a program that never waits would stop the clock. A thread therefore stalls
# for up to `_MAX_SLICE_MS` after `_SLICE_CALLS` calls without a wait, and also when its node has
# made `_STEP_STOPS` calls without being idle.
_SLICE_CALLS = 200
_STEP_STOPS = 2000
_MAX_SLICE_MS = 5
_MAX_TRAPS = 1000  # a thread yields after this many emulated instructions without a call
_YIELDED = -1  # in place of a ptrace event
_MAX_STALL_NS = 5_000_000  # of a random preemption


class _ThreadEnded(Exception):
    """The running thread has exited, or its whole process has."""


class Tracer:
    """A tree of processes in virtual time. Only the thread that started it may advance it.

    Args:
        seed: Determines the order of the threads, and the programs' randomness.
        handlers: The handler of each system call at which the filter stops.
        preemption: A thread runs until it waits, except that after a call it stalls with this
            probability. With None, the next thread is drawn anew at every call.

    Attributes:
        processes: The live processes, by their real pid.
        running: The thread that was resumed last, or None between steps.
        interrupted: Threads whose wait a signal has ended. They run first, because the kernel
            gives a process's signal to whichever of its threads is resumed next.
        stops: How often a thread has been resumed.
        exchange: Called when all threads wait. Returns whether one may have become ready.
        after_handler: Called with each thread and the result of its handler, which it may replace.
        on_wait: Called with a thread that has begun to wait or stall.
        on_exec: Called when a process has loaded a program.
        on_exit: Called with a process that has ended, and its exit code as in `subprocess`.
        hides_rdrand: Whether ``cpuid`` denies the processor's random numbers, where it can.
    """

    exchange: Callable[[], bool]
    after_handler: Callable[[Thread, Result], Result] | None = None
    on_wait: Callable[[Thread], None] | None = None
    on_exec: Callable[[SystemCalls], None]
    on_exit: Callable[[SystemCalls, int], None]
    hides_rdrand = False

    def __init__(
        self, seed: int, handlers: Mapping[int, Handler], preemption: float | None = None
    ) -> None:
        self._handlers, self._preemption, self._rng = handlers, preemption, Random(seed)
        self.processes: dict[int, SystemCalls] = {}
        self.threads: list[Thread] = []
        self.running: Thread | None = None
        self.interrupted: list[Thread] = []
        self.steps = self.stops = self._stops_at_pause = 0
        self._child: subprocess.Popen[bytes] | None = None
        self._pin = CorePin()
        self._dormant: list[SystemCalls] = []  # the parents of `clone_at_start`, which never run
        self._newborn: set[int] = set()  # their first stop was reported before their parent's clone
        # Each address space has its own copy of the clock. This process's copy is the current one.
        self._timekeeper: SystemCalls | None = None
        self._now_ns = self.wall_offset_ns = 0

    # -- processes ------------------------------------------------------------------------

    def start(self, argv: Sequence[str], **options: Any) -> Thread:
        """Start a process, which stops before its first instruction. Call `close` in any case.

        Args:
            argv: The command.
            options: For `subprocess.Popen`. Its ``preexec_fn`` comes from `bindings.child_setup`.

        Raises:
            OSError: If the file cannot be executed.
            subprocess.SubprocessError: If ``preexec_fn`` fails.
        """
        with deferred_interrupt():
            # In a session of its own, it gets no signals from the terminal.
            self._child = subprocess.Popen(argv, start_new_session=True, **options)
        start_watchdog()  # a fork stops it
        pid = self._child.pid
        # If it has not stopped, its exec has failed, and the filter has kept Popen from noticing.
        if not os.WIFSTOPPED(os.waitpid(pid, bindings.WALL)[1]):
            self._child.returncode = 255
            raise OSError(errno.ENOEXEC, os.strerror(errno.ENOEXEC))
        ptrace(bindings.SETOPTIONS, pid, bindings.OPTIONS)
        process = self._add_process(pid)
        self._load_program(process)
        thread = process.threads[0]
        ptrace(bindings.GETREGS, pid, thread.registers)
        thread.has_executed, thread.result = True, 0
        return thread

    def clone_at_start(self, parent: Thread, flags: int) -> Thread:
        """Fork a process that has not run yet. The child runs instead of the parent."""
        self.execute(parent, NUMBERS["clone"], flags, 0, 0, 0, 0)
        child = self.threads[-1]
        if child is parent:
            raise Unsupported("cannot be started, because the system refuses another process")
        child.registers, child.has_executed = bindings.Registers(*parent.registers), True
        child.result = 0
        self.threads.remove(parent)
        self._dormant.append(self.processes.pop(parent.id))
        return child

    def _add_process(self, pid: int) -> SystemCalls:
        process = SystemCalls(Random(self._rng.getrandbits(64)))
        process.tracer, process.pid, process.pidfd = self, pid, bindings.open_pidfd(pid)
        self.processes[pid] = process
        self._add_thread(process, pid)
        return process

    def _add_thread(self, process: SystemCalls, id: int) -> None:
        thread = Thread(id)
        thread.process = process
        process.threads.append(thread)
        self.threads.append(thread)

    def _add_child(self, parent: Thread, event: int) -> None:
        ptrace(bindings.GETEVENTMSG, parent.id, ctypes.byref(message := ctypes.c_long()))
        id, old = message.value, parent.process
        while id not in self._newborn:
            self._wait_for_any(parent)
        self._newborn.remove(id)
        status = bindings.read_task_status(id)
        if int(status["Tgid"]) != id:  # a thread, and not a process
            self._add_thread(old, id)
            return
        new = self._add_process(id)
        new.memory, new.group, new.session = old.memory.copy_for_child(id), old.group, old.session
        new.inner_pid = int(status["NSpid"].split()[-1])
        old.children[new.inner_pid], new.started_ns = new, old.memory.now_ns()
        if event == bindings.EVENT_VFORK:
            new.vfork_parent = parent
            parent.deadline_ns, parent.is_interruptible = inf, False

    def _load_program(self, process: SystemCalls) -> None:
        if hasattr(process, "memory"):
            process.memory.close()
            del process.memory
        try:
            self.on_exec(process)
            process.memory = Memory(process.pid)
            entropy = random_bytes(process.entropy, 16)
            process.memory.patch_vdso_and_entropy(entropy, yields=self._preemption is not None)
            process.memory.set_clock(process.now_ns, self.wall_offset_ns)
            if self.hides_rdrand:
                trap_cpuid(process)
        except OSError as error:
            raise Unsupported(f"cannot be given a virtual clock ({error})") from None
        _release_vfork_parent(process)

    def _remove_process(self, process: SystemCalls) -> None:
        if process is self._timekeeper:
            self._timekeeper, self._now_ns = None, process.now_ns
        del self.processes[process.pid]
        self.threads[:] = [one for one in self.threads if one.process is not process]
        while process.threads:
            process.threads.pop().wake(None)
        _release_vfork_parent(process)
        _close_descriptors(process)

    def wait_for_death(self, process: SystemCalls) -> None:
        """Reap a process that has been sent SIGKILL. It dies without being resumed."""
        while process.pid in self.processes:
            self._wait_for_any(None)

    def kill(self) -> None:
        """Kill all processes. Any thread may call this."""
        if self._child is not None and self._child.returncode is None:
            with suppress(ProcessLookupError):
                os.killpg(self._child.pid, signal.SIGKILL)

    def close(self) -> None:
        """Kill all processes, and release their resources."""
        self.kill()
        self._pin.release()  # an interrupt may have cut short the end of a step
        if self._child is not None and self._child.returncode is None:
            with suppress(ChildProcessError):
                while True:  # the tracer must reap every thread
                    os.waitpid(-self._child.pid, bindings.WALL)
            self._child.returncode = -signal.SIGKILL
        for process in list(self.processes.values()):
            self._remove_process(process)
        while self._dormant:
            _close_descriptors(self._dormant.pop())

    # -- scheduling -----------------------------------------------------------------------

    def now(self) -> int:
        """Read the monotonic clock."""
        return self._timekeeper.now() if self._timekeeper else self._now_ns

    def _set_clock(self, process: SystemCalls, now_ns: int) -> None:
        self._timekeeper, process.now_ns = process, now_ns
        process.memory.set_clock(now_ns, self.wall_offset_ns)

    def run_until_idle(self, now_ns: int, wall_offset_ns: int) -> float:
        """Run until all threads wait, and return their earliest deadline, which may be inf."""
        self.wall_offset_ns = wall_offset_ns
        self.steps += 1
        self._stops_at_pause = self.stops
        try:
            self._pin.acquire()
            return self._run_ready_threads(now_ns)
        finally:
            self._pin.release()

    def _run_ready_threads(self, now_ns: int) -> float:
        threads = self.threads
        wake_ns: float = now_ns
        while threads and wake_ns <= now_ns + _SLACK_NS:
            self._set_clock(self._timekeeper or threads[0].process, max(self.now(), int(wake_ns)))
            self.exchange()
            while threads:
                if thread := self._choose_thread():
                    self._run_to_next_syscall(thread)
                elif not self.exchange():
                    break
            wake_ns = min(map(_DEADLINE, threads)) if threads else inf
        return wake_ns if threads else inf

    def _choose_thread(self) -> Thread | None:
        last, threads = self.running, self.threads
        if self._preemption is None or not last or last.deadline_ns or last not in threads:
            last = None  # otherwise, the last thread keeps running
        # A call that is left to the kernel must follow its handler at once, or it may block.
        if last and last.result is None:
            return last
        while self.interrupted:
            if (first := self.interrupted.pop(0)) in threads and not first.deadline_ns:
                return first
        if last:
            return last
        now_ns = self._timekeeper.now_ns if self._timekeeper else self._now_ns
        ready = [one for one in threads if one.deadline_ns <= now_ns]
        if not ready:
            ready = [one for one in threads if one.poller and one.poller.poll(0)]
        if len(ready) > 1:
            return self._rng.choice(ready)
        return ready[0] if ready else None

    def _preempt_if_due(self, thread: Thread, probability: float) -> None:
        """Decide whether a thread loses time after the call that has just been handled."""
        if thread.deadline_ns:
            thread.calls_since_wait = 0
            return
        thread.calls_since_wait += 1
        slices, rest = divmod(thread.calls_since_wait, _SLICE_CALLS)
        if self.stops - self._stops_at_pause >= _STEP_STOPS:
            # Threads that wake each other all wait often, and would still stop the clock.
            slices, rest = _MAX_SLICE_MS, 0  # forces the longest stall below
            self._stops_at_pause = self.stops
        if slices and not rest:  # a long series of calls may be a polling loop
            self._stall(thread, busy_ns := min(slices, _MAX_SLICE_MS) * 1_000_000)
            thread.use_cpu(busy_ns)
        elif len(self.threads) > 1 and self._rng.random() < probability:
            # Merely switching threads would expose few races, because the request that races with
            # this thread is usually still on its way. The fourth power makes most stalls short.
            self._stall(thread, 1 + int(_MAX_STALL_NS * self._rng.random() ** 4))

    def _stall(self, thread: Thread, duration_ns: int) -> None:
        """Let the thread's call take effect now, but delay its return."""
        if thread.registers[ORIG_RAX] in (EXIT, *LAST_CALLS):
            return
        if thread.result is None:
            thread.wake(self.execute(thread))
        thread.deadline_ns, thread.is_interruptible = self.now() + duration_ns, False

    def _run_to_next_syscall(self, thread: Thread) -> None:
        """Complete the thread's pending system call, and run it up to the next one."""
        process, r, result = thread.process, thread.registers, thread.result
        if process is not self._timekeeper:
            self._set_clock(process, self.now())
        if thread.core != self._pin.core:
            self._pin.move_here(thread)
        self.stops += 1
        self.running = thread
        try:
            if callable(result):
                thread.deadline_ns, thread.poller, thread.is_interruptible = 0, None, True
                self._call_handler(thread, result)
            elif self._complete_call(thread, result):
                ptrace(bindings.GETREGS, thread.id, r)
                handler = self._handlers[r[ORIG_RAX]]
                self._call_handler(thread, handler, process, thread, *_FIVE_ARGUMENTS(r))
            if self._preemption is not None:
                self._preempt_if_due(thread, self._preemption)
            if thread.deadline_ns and self.on_wait:
                self.on_wait(thread)
        except _ThreadEnded:
            if process.threads:
                self.threads.remove(thread)
                process.remove_exited_thread(thread)
            else:
                self.exchange()  # its death may have killed a child, which must not be resumed

    def _call_handler(self, thread: Thread, handler: Handler, *arguments: object) -> None:
        try:
            result = handler(*arguments)
        except OSError as error:
            if not error.errno:
                raise
            result = -error.errno
        thread.result = self.after_handler(thread, result) if self.after_handler else result

    def _complete_call(self, thread: Thread, result: int | None) -> bool:
        """Resume the thread with a result. Return whether it has stopped at another call."""
        if thread.poller is not None:
            if thread.poller.poll(0):  # the call no longer blocks, so the kernel can execute it
                result, thread.empty_polls = None, 0
                thread.write_time_left()
            else:
                for address, size in thread.cleared:
                    if address:
                        thread.process.memory.write(address, bytes(size))
        thread.wake(None)
        if result is None and thread.has_executed:
            result = self.execute(thread)
        if result is not None:
            r = thread.registers
            if result != RESTART:
                r[ORIG_RAX] = -1  # the kernel skips this call number
            elif not thread.has_executed:  # only a call that has not been skipped can restart
                self.execute(thread, NUMBERS["getpid"])
            r[RAX] = result
            ptrace(bindings.SETREGS, thread.id, r)
        thread.has_executed = False
        return self._resume(thread, bindings.CONT) not in (bindings.EVENT_VFORK, _YIELDED)

    def execute(self, thread: Thread, number: int = -1, *arguments: int) -> int:
        """Make a stopped thread execute a system call, and return the result.

        The call must not block. Without a ``number``, it is the one at which the thread stopped.
        """
        r = bindings.Registers.from_buffer_copy(thread.registers)
        if number >= 0:
            r[ORIG_RAX] = number
            for index, value in zip(bindings.ARGUMENTS, arguments, strict=False):
                r[index] = value
        if not thread.has_executed:
            if number >= 0:
                ptrace(bindings.SETREGS, thread.id, r)
            thread.has_executed = True
        else:
            self._enter_injected_call(thread, r)
        while self._resume(thread, bindings.SYSCALL):  # the filter may stop an injected call
            pass
        ptrace(bindings.GETREGS, thread.id, r)
        return int(r[RAX])

    def _enter_injected_call(self, thread: Thread, r: ctypes.Array[ctypes.c_long]) -> None:
        """Send a thread that is past its own call to a ``syscall`` instruction, to make another."""
        r[RAX], r[ORIG_RAX], r[RIP] = r[ORIG_RAX], -1, thread.process.memory.syscall_address
        ptrace(bindings.SETREGS, thread.id, r)
        # Block all signals meanwhile, or a signal handler would run with these registers.
        mask = ctypes.c_long()
        ptrace(bindings.GETSIGMASK, thread.id, ctypes.byref(mask), 8)
        ptrace(bindings.SETSIGMASK, thread.id, ctypes.byref(ctypes.c_long(-1)), 8)
        self._resume(thread, bindings.SYSCALL)
        ptrace(bindings.SETSIGMASK, thread.id, ctypes.byref(mask), 8)

    def _resume(self, thread: Thread, request: int) -> int:
        """Run a thread until it stops at a call, has called vfork or yields. Return the event."""
        pending_signal = traps = 0
        while True:
            ptrace(request, thread.id, pending_signal)
            while not (status := self._wait_for_any(thread)):
                pass
            event, pending_signal = status >> 16, status >> 8 & 255
            if event == bindings.EVENT_SECCOMP or pending_signal == _SYSCALL_STOP:
                return event
            if event == bindings.EVENT_EXEC:
                self._load_program(thread.process)
            elif event:
                self._add_child(thread, event)
                if event == bindings.EVENT_VFORK:
                    return event
            if event:
                pending_signal = 0
            elif pending_signal == signal.SIGSEGV and emulate_trapped_instruction(thread):
                pending_signal, traps = 0, traps + 1
                may_yield = request == bindings.CONT and self._preemption is not None
                if traps == _MAX_TRAPS and may_yield:
                    thread.process.sched_yield(thread)  # it may be a loop that polls with rdtsc
                    return _YIELDED

    def _wait_for_any(self, thread: Thread | None) -> int:
        """Wait for any thread to stop or die. Return the status if ``thread`` stopped, else 0."""
        # Waiting for one thread would hang when the process dies, because the main thread's death
        # is reported only once the others have been reaped.
        assert self._child is not None
        found, status = posix.waitpid(-self._child.pid, bindings.WALL)
        if status & 255 == 127:  # stopped
            if status >> 16 == bindings.EVENT_EXEC and len(self.processes[found].threads) > 1:
                raise Unsupported("calls exec while it has several threads")
            if thread is not None and found == thread.id:
                return status
            self._newborn.add(found)
        elif process := self.processes.get(found):
            code = os.waitstatus_to_exitcode(status)
            if found == self._child.pid:
                self._child.returncode = code
            self._remove_process(process)
            self.on_exit(process, code)
            if thread is not None and process is thread.process:
                raise _ThreadEnded
        elif thread is not None and found == thread.id and _has_called_exit(thread, status):
            raise _ThreadEnded
        return 0


def _has_called_exit(thread: Thread, status: int) -> bool:
    """Return whether a thread has ended by itself, rather than with its whole process."""
    return thread.registers[ORIG_RAX] == EXIT and not thread.has_executed and os.WIFEXITED(status)


def _release_vfork_parent(process: SystemCalls) -> None:
    if process.vfork_parent is not None:
        process.vfork_parent.wake(None)
        process.vfork_parent = None


def _close_descriptors(process: SystemCalls) -> None:
    os.close(process.pidfd)
    if hasattr(process, "memory"):
        process.memory.close()
