"""Starts a program under ptrace and schedules its threads."""

from __future__ import annotations

import ctypes
import os
import select
import signal
import subprocess
import threading
from contextlib import ExitStack, suppress
from math import inf
from pathlib import Path
from random import Random
from struct import unpack

from splitbrain._runtime.watchdog import Overrun, deferred_interrupt, start_watchdog
from splitbrain.sim.programs.external.children import CHUNK, process_cpu_s
from splitbrain.sim.programs.external.program import (
    Instance,
    Misbehaviour,
    Program,
    Unsupported,
    random_bytes,
    reproducible_env_vars,
)
from splitbrain.sim.programs.external.ptrace import kernel
from splitbrain.sim.programs.external.ptrace.kernel import (
    ORIG_RAX,
    R8,
    R10,
    RAX,
    RDI,
    RDX,
    RSI,
    ptrace,
)
from splitbrain.sim.programs.external.ptrace.memory import Memory
from splitbrain.sim.programs.external.ptrace.monitor import INTERVAL_S, MONITOR
from splitbrain.sim.programs.external.ptrace.syscalls import (
    ABSENT,
    EXIT,
    HANDLERS,
    SystemCalls,
    Thread,
)

_SLACK_NS = 50_000  # a shorter sleep ends within the same step
_BLOCKED_S = 1.0
_STOP_COST_S = 20e-6  # the tracer's share of a loop of system calls


class TracedInstance(Instance):
    """A child process in virtual time. Only the thread that started it may advance it."""

    def __init__(self, program: Program, seed: int) -> None:
        super().__init__(program)
        self._scheduler = Random(seed)
        self._calls = SystemCalls(Random(self._scheduler.getrandbits(64)))
        self._cleanup = ExitStack()
        self._newborn = 0  # a thread whose first stop was reported before its parent's clone
        # Shared with the monitor thread:
        self._lock = threading.RLock()
        self._running: Thread | None = None
        self._failure: Exception | None = None
        self._steps = self._stops = 0
        self._seen_step = self._seen_stop = -1
        self._step_start_s = self._blocked_s = 0.0

    # -- lifecycle ------------------------------------------------------------------------

    def start(self) -> None:
        pipe = subprocess.PIPE
        with deferred_interrupt():
            try:
                process = subprocess.Popen(
                    self.program.argv,
                    bufsize=0,
                    stdin=pipe,
                    stdout=pipe,
                    stderr=pipe,
                    env=_child_environment(),
                    start_new_session=True,  # no signals from the terminal
                    preexec_fn=kernel.child_setup(HANDLERS, ABSENT),
                )
            except subprocess.SubprocessError:
                why = "is denied ptrace, seccomp or personality by this system"
                raise Unsupported(why) from None
            self._process, self._pid = self._cleanup.enter_context(process), process.pid
            self._cleanup.callback(self._kill)
        start_watchdog()  # a fork stops it
        assert process.stdin and process.stdout and process.stderr
        self._input = process.stdin.fileno()
        self._outputs = {process.stdout.fileno(): self.stdout, process.stderr.fileno(): self.stderr}
        os.set_blocking(self._input, False)
        self._poller = select.poll()
        for descriptor in self._outputs:
            self._poller.register(descriptor, select.POLLIN)
        os.waitpid(self._pid, kernel.WALL)
        ptrace(kernel.SETOPTIONS, self._pid, kernel.OPTIONS)
        self._calls.threads.append(Thread(self._pid))
        self._calls.pidfd = kernel.open_pidfd(self._pid)
        self._cleanup.callback(os.close, self._calls.pidfd)
        self._set_up_after_exec(0)
        self._cleanup.enter_context(MONITOR.poll_in_background(self._check_for_hang))

    def _set_up_after_exec(self, wall_offset_ns: int) -> None:
        calls, executable = self._calls, Path(f"/proc/{self._pid}/exe")
        try:
            if executable.readlink().name == "java":
                raise Unsupported("runs on a JVM")
            is_go = b".go.buildinfo" in _read_elf_section_names(executable)
            calls.memory = Memory(self._pid)
            self._cleanup.callback(calls.memory.close)
            calls.memory.patch_vdso_and_entropy(random_bytes(calls.entropy, 16))
            calls.memory.set_clock(calls.now_ns, wall_offset_ns)
        except OSError as error:
            raise Unsupported(f"cannot be given a virtual clock ({error})") from None
        if is_go and (stdin := kernel.duplicate_child_fd(calls.pidfd, 0)) is not None:
            os.set_blocking(stdin, False)  # during a blocking read, Go's sysmon polls every 20 µs
            os.close(stdin)

    def cpu_time_s(self) -> float:
        return process_cpu_s(self._pid)

    def close(self) -> None:
        self._cleanup.close()

    def _kill(self) -> None:
        if self._process.returncode is None:
            os.kill(self._pid, signal.SIGKILL)
        with suppress(ChildProcessError):
            while True:  # the tracer must reap every thread
                os.waitpid(-self._pid, kernel.WALL)
        self._process.returncode = -signal.SIGKILL
        for thread in self._calls.threads:
            thread.wake(None)

    # -- scheduling -----------------------------------------------------------------------

    def run_until_blocked(self, now_ns: int, wall_offset_ns: int) -> int | None:
        self._steps += 1
        try:
            return self._run_until_idle(now_ns, wall_offset_ns)
        except Overrun:
            raise Unsupported("exceeds the time limit of a step") from None
        except (Misbehaviour, Unsupported, OSError) as error:
            with suppress(Misbehaviour):
                self._drain_output()
            if self._failure is None and isinstance(error, OSError):
                raise Unsupported(f"cannot be traced ({error})") from None
            raise self._failure or error from None
        finally:
            with self._lock:
                self._running = None

    def _run_until_idle(self, now_ns: int, wall_offset_ns: int) -> int | None:
        calls, threads = self._calls, self._calls.threads
        wake_ns: float = now_ns
        while wake_ns <= now_ns + _SLACK_NS:
            calls.now_ns = max(calls.now(), int(wake_ns))
            calls.memory.set_clock(calls.now_ns, wall_offset_ns)
            self._feed_stdin()
            while True:
                ready = [one for one in threads if one.deadline_ns <= calls.now_ns]
                ready = ready or [one for one in threads if one.poller and one.poller.poll(0)]
                if ready:
                    self._run_to_next_syscall(
                        self._scheduler.choice(ready) if len(ready) > 1 else ready[0]
                    )
                elif not (self._drain_output() or self._feed_stdin()):
                    break
            wake_ns = min(one.deadline_ns for one in threads)
        if self._failure is not None:
            raise self._failure
        return None if wake_ns == inf else int(wake_ns)

    def _run_to_next_syscall(self, thread: Thread) -> None:
        """Complete the thread's pending system call, and run it up to the next one."""
        calls, r, result = self._calls, thread.registers, thread.result
        if thread.poller is not None:
            if thread.poller.poll(0):
                result, thread.empty_polls = None, 0
            else:
                for address, size in thread.cleared:
                    calls.memory.write(address, bytes(size))
        thread.wake(None)
        if result is not None:
            r[ORIG_RAX], r[RAX] = -1, result  # the kernel skips call number -1
            ptrace(kernel.SETREGS, thread.id, r)
        self._stops += 1
        self._running = thread
        if self._resume_until_stop(thread):
            ptrace(kernel.GETREGS, thread.id, r)
            handler = HANDLERS[r[ORIG_RAX]]
            thread.result = handler(calls, thread, r[RDI], r[RSI], r[RDX], r[R10], r[R8])
        else:
            calls.remove_exited_thread(thread)

    def _resume_until_stop(self, thread: Thread) -> bool:
        """Run a thread until the filter stops it. Return False if it exits instead."""
        pending_signal = 0
        while True:
            ptrace(kernel.CONT, thread.id, pending_signal)
            status = self._wait_for_thread_status(thread.id, thread.registers[ORIG_RAX] == EXIT)
            event, pending_signal = status >> 16, 0
            if event == kernel.EVENT_SECCOMP:
                return True
            if os.WIFEXITED(status):
                return False
            if event == kernel.EVENT_CLONE:
                ptrace(kernel.GETEVENTMSG, thread.id, ctypes.byref(child := ctypes.c_long()))
                if self._newborn != child.value:
                    self._wait_for_thread_status(child.value)
                self._newborn = 0
                self._calls.threads.append(Thread(child.value))
            elif event == kernel.EVENT_EXEC:
                self._set_up_after_exec(self._calls.memory.wall_offset_ns)
            else:
                pending_signal = os.WSTOPSIG(status)

    def _wait_for_thread_status(self, thread_id: int, exiting: bool = False) -> int:
        # Waiting for one thread would hang when the process dies, because the main thread's death
        # is reported only once the others have been reaped.
        while True:
            found, status = os.waitpid(-self._pid, kernel.WALL)
            if os.WIFSTOPPED(status):
                if status >> 16 == kernel.EVENT_EXEC and len(self._calls.threads) > 1:
                    raise Unsupported("calls exec while it has several threads")
                if found == thread_id:
                    return status
                self._newborn = found
            elif found == self._pid:
                self._process.returncode = os.waitstatus_to_exitcode(status)
                raise Misbehaviour.from_exit_code(self._process.returncode)
            elif found == thread_id and exiting and os.WIFEXITED(status):
                return status

    # -- streams --------------------------------------------------------------------------

    def _feed_stdin(self) -> bool:
        if not self.stdin:
            return False
        try:
            del self.stdin[: os.write(self._input, self.stdin)]
        except (BlockingIOError, BrokenPipeError):
            return False
        return True

    def _drain_output(self, timeout_ms: int = 0) -> bool:
        with self._lock:
            ready = self._poller.poll(timeout_ms)
            for descriptor, _ in ready:
                if data := os.read(descriptor, CHUNK):
                    self._outputs[descriptor].add(data)
                else:
                    self._poller.unregister(descriptor)
            return bool(ready)

    # -- in the monitor thread ------------------------------------------------------------

    def _check_for_hang(self) -> None:
        with self._lock, suppress(OSError):  # the thread may just have exited
            if self._running is None or self._failure is not None:
                return
            try:
                self._check_cpu_spin()
                self._check_blocked_in_kernel(self._running)
            except (Misbehaviour, Unsupported) as failure:
                self._failure = failure
                if self._process.returncode is None:
                    os.kill(self._pid, signal.SIGKILL)

    def _check_cpu_spin(self) -> None:
        used_s, limit_s = self.cpu_time_s() + self._stops * _STOP_COST_S, self.program.spin_s
        if self._seen_step != self._steps:
            self._seen_step, self._step_start_s = self._steps, used_s
        elif used_s - self._step_start_s > limit_s:
            spin = Misbehaviour.from_busy_loop(limit_s)
            # With preemption, the other threads might keep the node working.
            if len(self._calls.threads) > 1 and self.program.runtime == "auto":
                raise Unsupported(f"has a thread that {spin}")
            raise spin

    def _check_blocked_in_kernel(self, thread: Thread) -> None:
        """Relieve a write to a full pipe, and reject any other wait in the real kernel.

        Pipes are otherwise drained only while all threads wait, so that the results of
        non-blocking writes do not depend on timing.
        """
        task, stop = Path(f"/proc/{self._pid}/task/{thread.id}"), self._stops
        if stop != self._seen_stop or b"\nState:\tS" not in (task / "status").read_bytes():
            self._seen_stop, self._blocked_s = stop, 0.0
        elif self._drain_output():
            self._blocked_s = 0.0
            while stop == self._stops and self._drain_output(timeout_ms=2):
                self._check_cpu_spin()
        else:
            self._blocked_s += INTERVAL_S
            if self._blocked_s > _BLOCKED_S:
                number = "?"
                with suppress(OSError):
                    number = (task / "syscall").read_text(encoding="ascii").split()[0]
                raise Unsupported(f"blocks in system call {number}, which is not simulated")


def _child_environment() -> dict[str, str]:
    variables = {"GOMAXPROCS": "1", **reproducible_env_vars()}
    # Go would preempt with signals, and Python's bytecode cache would make the first run special.
    variables["GODEBUG"] = f"{variables.get('GODEBUG', '')},asyncpreemptoff=1".lstrip(",")
    variables["PYTHONDONTWRITEBYTECODE"] = "1"
    return variables


def _read_elf_section_names(executable: Path) -> bytes:
    with executable.open("rb") as file:
        bits, table, entry_size, index = unpack("<4xB35xQ10xH2xH", file.read(64))
        if bits != 2:  # ELFCLASS64
            raise Unsupported("is a 32-bit executable")
        file.seek(table + entry_size * index)
        offset, size = unpack("<24xQQ", file.read(40).ljust(40, b"\0"))
        file.seek(offset)
        return file.read(min(size, CHUNK))
