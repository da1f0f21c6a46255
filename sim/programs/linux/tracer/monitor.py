"""Detects a traced thread that hangs: one that spins, or blocks in the real kernel.

The tracer cannot notice that, as it is blocked in ``waitpid``. A background thread checks instead.
"""

from __future__ import annotations

import os
import threading
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

from splitbrain._runtime.text import truncate
from splitbrain.sim.programs.children import process_cpu_s
from splitbrain.sim.programs.linux.tracer.bindings import read_task_status
from splitbrain.sim.programs.linux.tracer.call_names import name_of_call
from splitbrain.sim.programs.linux.tracer.scheduler import Tracer
from splitbrain.sim.programs.program import Misbehaviour, Unsupported

INTERVAL_S = 0.02  # between checks
_BLOCKED_S = 1.0  # how long a thread may sleep in the kernel
_MAX_COMMAND = 200  # characters of a command line in an error
_STOP_COST_S = 20e-6  # the tracer's CPU time for one stop, which also counts as spinning


class _Monitor:
    """The one background thread that runs the checks of all tracers."""

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        self._checks: list[Callable[[], None]] = []
        self._lock = threading.Lock()

    @contextmanager
    def poll_in_background(self, check: Callable[[], None]) -> Iterator[None]:
        """Call ``check`` periodically. The thread ends with the last check, so forks stay safe."""
        with self._lock:
            if not self._checks:
                self._stop = threading.Event()
                self._thread = threading.Thread(
                    target=self._run_check_loop, args=(self._stop,), daemon=True
                )
                self._thread.start()
            self._checks.append(check)
        try:
            yield
        finally:
            with self._lock:
                self._checks.remove(check)
                if not self._checks:
                    self._stop.set()
                    self._thread.join()

    def _run_check_loop(self, stop: threading.Event) -> None:
        while not stop.wait(INTERVAL_S):
            for check in self._checks.copy():
                check()


MONITOR = _Monitor()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=MONITOR.reset)


class Task(NamedTuple):
    """A thread and its process, with the ids and names that the program knows them by."""

    id: int
    name: str
    pid: int
    program: str
    command: str

    @classmethod
    def of(cls, thread: int) -> Task:
        """Describe a live thread, given its real id."""
        status = read_task_status(thread)
        id, pid = (int(status[field].split()[-1]) for field in ("NSpid", "NStgid"))
        line = Path(f"/proc/{thread}/cmdline").read_bytes().decode(errors="backslashreplace")
        command = truncate(" ".join(line.replace("\0", " ").split()), _MAX_COMMAND)
        return cls(id, status["Name"], pid, read_task_status(int(status["Tgid"]))["Name"], command)


class HangDetector:
    """Ends a step in which a thread spins, or waits in the real kernel.

    Args:
        tracer: Its processes are killed in either case.
        spin_s: The CPU seconds that one step may take.
        spin_error: Returns the exception for a step that takes more.
        relieve: Drains the output pipes, waiting up to so many ms, and returns whether they had
            data. They are otherwise drained only while all threads wait, so that the results of
            non-blocking writes do not depend on timing.

    Attributes:
        culprit: The thread that was running when a step failed.
    """

    culprit: Task | None = None

    def __init__(
        self,
        tracer: Tracer,
        spin_s: float,
        spin_error: Callable[[], Exception],
        relieve: Callable[[int], bool] = lambda timeout_ms: False,
    ) -> None:
        self._tracer, self._spin_s = tracer, spin_s
        self._spin_error, self._relieve = spin_error, relieve
        self.lock = threading.RLock()
        self._failure: Exception | None = None
        self._seen_step = self._seen_stop = -1  # the tracer's counters at the last check
        self._step_start_s = 0.0  # the CPU time when the current step was first seen
        self._blocked_s = 0.0  # how long the running thread has slept in the kernel

    def watching(self) -> AbstractContextManager[None]:
        """Watch the tracer within this context."""
        return MONITOR.poll_in_background(self.check)

    def run_until_idle(self, now_ns: int, wall_offset_ns: int) -> float:
        """Run a step of the tracer. If that hangs, raise the reason rather than its effects."""
        try:
            wake_ns = self._tracer.run_until_idle(now_ns, wall_offset_ns)
        except (Misbehaviour, Unsupported) as error:
            self._record_culprit()
            raise self._failure or error from None
        except OSError as error:
            raise self._failure or Unsupported(f"cannot be traced ({error})") from None
        finally:
            with self.lock:
                self._tracer.running = None
        if self._failure is not None:
            raise self._failure
        return wake_ns

    def check(self) -> None:
        """Inspect the running thread. This is called in the monitor thread."""
        with self.lock, suppress(OSError):  # the thread may just have exited
            if (thread := self._tracer.running) is None or self._failure is not None:
                return
            try:
                self._check_cpu_spin()
                self._check_blocked_in_kernel(thread.id)
            except (Misbehaviour, Unsupported) as failure:
                self._failure = failure
                self._record_culprit()
                self._tracer.kill()

    def _record_culprit(self) -> None:
        if self.culprit is None and (thread := self._tracer.running) is not None:
            with suppress(OSError):  # it has died
                self.culprit = Task.of(thread.id)

    def _check_cpu_spin(self) -> None:
        tracer = self._tracer
        used_s = sum(map(process_cpu_s, list(tracer.processes))) + tracer.stops * _STOP_COST_S
        if self._seen_step != tracer.steps:
            self._seen_step, self._step_start_s = tracer.steps, used_s
        elif used_s - self._step_start_s > self._spin_s:
            raise self._spin_error()

    def _check_blocked_in_kernel(self, thread: int) -> None:
        task, stop = Path(f"/proc/{thread}"), self._tracer.stops
        if stop != self._seen_stop or b"\nState:\tS" not in (task / "status").read_bytes():
            self._seen_stop, self._blocked_s = stop, 0.0
        elif self._relieve(0):  # it may only have been waiting for room in an output pipe
            self._blocked_s = 0.0
            while stop == self._tracer.stops and self._relieve(2):
                self._check_cpu_spin()
        else:
            self._blocked_s += INTERVAL_S
            if self._blocked_s > _BLOCKED_S:
                call = "?"
                with suppress(OSError, ValueError):
                    call = name_of_call(int((task / "syscall").read_bytes().split()[0]))
                raise Unsupported(f"blocks in system call {call}, which is not simulated")
