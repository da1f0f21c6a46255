"""Starts a traced command in namespaces of its own, and connects its calls to their handlers."""

from __future__ import annotations

import errno
import os
import resource
import select
import signal
import subprocess
import sys
from collections import defaultdict
from collections.abc import Callable, Mapping
from contextlib import ExitStack, suppress
from functools import partial
from math import inf
from pathlib import Path

from splitbrain._runtime.slow_run_notice import slow_run_notice
from splitbrain._runtime.watchdog import progress
from splitbrain.sim.programs.command.missed_files import MissedFiles
from splitbrain.sim.programs.host.net.stack import Net
from splitbrain.sim.programs.linux.disk.file_mirror import Mirror
from splitbrain.sim.programs.linux.disk.file_storage import Storage
from splitbrain.sim.programs.linux.syscalls import calls, go_runtime, processes, table
from splitbrain.sim.programs.linux.syscalls.descriptors import Descriptors
from splitbrain.sim.programs.linux.syscalls.file_calls import FileCalls
from splitbrain.sim.programs.linux.syscalls.file_status import FileStatus
from splitbrain.sim.programs.linux.syscalls.fixed_files import (
    KERNEL_RELEASE,
    KERNEL_VERSION,
    fixed_files,
)
from splitbrain.sim.programs.linux.syscalls.lookups import FailedOpens, Lookups
from splitbrain.sim.programs.linux.syscalls.proc_files import ProcFiles
from splitbrain.sim.programs.linux.syscalls.proc_tree import ProcTree
from splitbrain.sim.programs.linux.syscalls.signals import Signals
from splitbrain.sim.programs.linux.syscalls.sockets import Sockets
from splitbrain.sim.programs.linux.syscalls.streams import Streams
from splitbrain.sim.programs.linux.syscalls.timers import Timers
from splitbrain.sim.programs.linux.tracer import bindings, namespaces
from splitbrain.sim.programs.linux.tracer.abi import Sigaction, SockFprog, Utsname
from splitbrain.sim.programs.linux.tracer.call_names import NUMBERS, name_of_call
from splitbrain.sim.programs.linux.tracer.child import ChildSetup
from splitbrain.sim.programs.linux.tracer.core_calls import Handler, SystemCalls, Thread
from splitbrain.sim.programs.linux.tracer.executable import Executable, is_built_by_go
from splitbrain.sim.programs.linux.tracer.monitor import MONITOR, HangDetector, Task
from splitbrain.sim.programs.linux.tracer.scheduler import LAST_CALLS, Tracer
from splitbrain.sim.programs.program import Unsupported

SPIN_S = 10.0
"""The CPU seconds that a program may use before all its threads wait again."""
_CLONE_PARENT, _PR_SET_TSC, _PR_TSC_SIGSEGV, _SET_MODE_FILTER = 0x8000, 26, 2, 1
_SYSTEM_ADVICE = (
    "A traced command needs Linux 5.12 or later with ptrace and unprivileged user namespaces. On "
    "Ubuntu, run `sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0`; start a Docker "
    "container with `--security-opt seccomp=unconfined --security-opt apparmor=unconfined`"
)


class Container:
    """The processes of one incarnation. Call its methods outside the simulated host.

    Args:
        executable: What to start.
        hostname: The name of its machine.
        hosts: The IP address of each host name.
        seed: Determines its randomness and the order of its threads.
        on_line: Called with ``stdout`` or ``stderr`` and each line of output.
        preemption: The probability that a thread stalls after a system call.

    Attributes:
        root: The path under which we see its root directory, once it has started.
        mounted: Real paths that the command needs, but that the node's own directories would hide,
            such as an executable under ``/run``. They are mounted back in, read-only.
        on_refusal: Called with the name of a system call or socket that fails as not simulated.
        exit_status: None while it runs. As in a shell, a fatal signal gives 128 plus its number.
    """

    def __init__(
        self,
        executable: Executable,
        hostname: str,
        hosts: Mapping[str, str],
        seed: int,
        on_line: Callable[[str, str], None],
        preemption: float = 0.0,
    ) -> None:
        self.executable, self.hostname, self.hosts = executable, hostname, hosts
        self._fixed_files = fixed_files(hostname, hosts, seed)
        self.on_refusal: Callable[[str], None] = lambda what: None
        self.root = ""
        self.mounted = namespaces.hidden_entries(_paths_in(executable))
        self.exit_status: int | None = None
        self.failed_opens = FailedOpens()
        self.missed_files = MissedFiles()
        self._cleanup = ExitStack()
        self._handlers: dict[int, Handler] = defaultdict(lambda: self._refuse_call)
        self.descriptors = Descriptors()
        self._cleanup.callback(self.descriptors.close)
        self.streams = Streams(self.descriptors, on_line, self._cleanup)
        self.tracer = tracer = Tracer(seed, self._handlers, preemption)
        tracer.exchange = self._deliver_pending_events  # called whenever all threads wait
        tracer.on_exec, tracer.on_exit = self._on_exec, self._on_exit
        tracer.after_handler = self.descriptors.after_handler
        tracer.hides_rdrand = True
        self._go = go_runtime.GoRuntime()
        tracer.on_wait = self._go.on_wait
        self.signals = Signals(tracer, self.descriptors)
        self._timers = Timers(self.signals, self.descriptors)
        self._hangs = HangDetector(tracer, SPIN_S, _spin_error)
        self._main: SystemCalls | None = None
        self._stopping: list[SystemCalls] = []  # the processes that `terminate` has signalled

    # -- lifecycle ------------------------------------------------------------------------

    def start(self, mirror: Mirror | None = None, net: Net | None = None) -> None:
        """Start the program, which stops before its first instruction. Call `close` in any case.

        Args:
            mirror: Supplies its files and records their changes. By default its disk is empty.
            net: Its network. A ``setup`` command has none, but can use Unix sockets.

        Raises:
            Unsupported: If it cannot be started.
        """
        if mirror is None:
            mirror = Mirror(Storage.from_templates({}))
            self._cleanup.callback(mirror.close)
        proc = self._connect_handlers(mirror, net)
        with suppress(ValueError, OSError):  # we hold a descriptor for each of its sockets
            hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
            resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        self._cleanup.callback(self.tracer.close)
        # Fork twice before the program's first instruction; only the third process, `main`, runs.
        # `spawned` will not do, because only its children enter the new pid namespace. Nor will
        # `init`, because it has pid 1 there, to which default signal actions do not apply.
        spawned = self._spawn(table.COMMAND)
        proc.writable = self._take_writable_proc(spawned)
        init = self.tracer.clone_at_start(spawned, _CLONE_PARENT | signal.SIGCHLD)
        self.root = f"/proc/{init.id}/root"
        self.descriptors.listen(init)
        self.tracer.execute(init, NUMBERS["prctl"], _PR_SET_TSC, _PR_TSC_SIGSEGV)  # traps rdtsc
        self._stop_before_exec_and_exit(init)
        main = self.tracer.clone_at_start(init, signal.SIGCHLD)
        self._main = main.process
        self._main.group = self._main.session = self._main.inner_pid
        with init.process.memory.borrow(Sigaction(handler=signal.SIG_IGN)) as ignore:
            # This makes the kernel reap orphans.
            self.tracer.execute(init, NUMBERS["rt_sigaction"], signal.SIGCHLD, ignore, 0, 8)
        self._cleanup.enter_context(MONITOR.poll_in_background(self._check_for_hang))
        mirror.populate(self.root, self.mounted)

    def _take_writable_proc(self, spawned: Thread) -> Path:
        """Return a path through which we can write the files of the program's ``/proc``.

        The program sees that directory read-only. The spawned process opened a writable view of
        it while it set up its namespaces. We take that descriptor, and close it in the process.
        """
        number = max(map(int, os.listdir(f"/proc/{spawned.id}/fd")))  # the rest are its streams
        ours = os.dup(spawned.process.copy_descriptor(spawned, number))
        self._cleanup.callback(os.close, ours)
        self.tracer.execute(spawned, NUMBERS["close"], number)
        spawned.wake(spawned.result)
        return Path(f"/proc/self/fd/{ours}")

    def _connect_handlers(self, mirror: Mirror, net: Net | None) -> ProcTree:
        sockets, status = Sockets(net, self), FileStatus(mirror, self.executable.directory)
        file_calls = FileCalls(mirror, sockets.bind)
        proc = ProcTree(
            ProcFiles(self.tracer, self.descriptors, status.number_of), status.number_of
        )
        lookups = Lookups(
            file_calls,
            status,
            proc,
            self.failed_opens,
            self.missed_files,
            self.executable.directory,
        )
        self.streams.write_file = file_calls.write_at_position
        mirror.storage.space.find_open_files = lambda: mirror.find_open_files(self.tracer.processes)
        self._handlers |= table.COMMAND.handlers(
            calls=calls,
            container=self,
            core_calls=SystemCalls,
            file_calls=file_calls,
            file_status=status,
            go_runtime=self._go,
            lookups=lookups,
            processes=processes,
            signals=self.signals,
            sockets=sockets,
            streams=self.streams,
            timers=self._timers,
        )
        for name in table.ASYNCHRONOUS_IO:
            self._handlers[NUMBERS[name]] = partial(self.failed_opens.fail_absent, name)
        return proc

    def _stop_before_exec_and_exit(self, init: Thread) -> None:
        """Add a second seccomp filter, which traces exec and exit.

        The filter of `_spawn` must let these calls through, because an exec starts the program.
        """
        code, memory = bindings.build_filter(LAST_CALLS), init.process.memory
        with memory.borrow(code) as at:
            program = at + len(code)
            memory.write(program, SockFprog(len(code) // 8, at))
            self.tracer.execute(init, NUMBERS["seccomp"], _SET_MODE_FILTER, 0, program)

    def _spawn(self, policy: table.Policy) -> Thread:
        executable, files = self.executable, self._fixed_files
        stdin, stdout, stderr = self.streams.standard
        # If the child cannot set up its namespaces, it writes the reason to this pipe.
        read_end, write_end = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
        traced = [number for number in self._handlers if number not in LAST_CALLS]
        absent = policy.calls(table.ABSENT)
        allowed = policy.calls(table.KERNEL) + LAST_CALLS
        conditions = policy.conditions
        if is_built_by_go(executable.outside_path(executable.path)):
            conditions = {**conditions, **go_runtime.CONDITIONS}
        setup = ChildSetup(
            executable, files, self.mounted, traced, absent, allowed, conditions, write_end
        )
        try:
            return self.tracer.start(
                executable.argv,
                executable=executable.path,
                env=executable.env,
                stdin=stdin,
                stdout=stdout,
                stderr=stderr,
                close_fds=False,  # `subprocess` may close them by calls that the filter refuses
                preexec_fn=setup.preexec_fn(),
            )
        except (subprocess.SubprocessError, OSError) as error:
            is_reported = bool(select.select([read_end], [], [], 0)[0])
            if is_reported or not isinstance(error, OSError):
                reason = "ptrace, seccomp or personality is denied"
                reason = os.fsdecode(os.read(read_end, 4096)) if is_reported else reason
                raise Unsupported(
                    f"cannot be started on this system ({reason}). {_SYSTEM_ADVICE}"
                ) from None
            raise Unsupported(
                f"cannot be executed ({error.strerror}); check that the interpreter or dynamic "
                f"loader that {executable.path} names exists"
            ) from None
        finally:
            os.close(read_end)
            os.close(write_end)

    def close(self) -> None:
        """Kill all processes. The kernel then frees their files and shared memory."""
        self._cleanup.close()

    def terminate(self) -> None:
        """Send SIGTERM to the main process. If it has exited, signal the daemons that it left."""
        assert self._main is not None
        alive = self.tracer.processes.values()
        children = {child for one in alive for child in one.children.values()}
        daemons = [one for one in alive if one not in children]
        self._stopping = [self._main] if self._main.threads else daemons
        for process in self._stopping:
            self.signals.send_from_outside(process, signal.SIGTERM)

    def _on_exec(self, process: SystemCalls) -> None:
        path = Path(f"/proc/{process.pid}/exe")
        name = path.readlink().name
        with path.open("rb") as file:
            if file.read(5) == b"\x7fELF\x01":
                raise Unsupported(f"starts {name}, a 32-bit executable; use a build for x86-64")
        self._timers.forget(process, keep_itimers=True)
        self._go.forget(process)

    def _on_exit(self, process: SystemCalls, code: int) -> None:
        self._timers.forget(process)
        self._go.forget(process)
        self.signals.note_possible_signals()
        processes.wake_waiting_parents(self.tracer)
        for other in self.tracer.processes.values():  # the kernel has released its robust mutexes
            other.wake_waiters_of_changed_futexes()
        has_stopped = self._stopping and not any(one.threads for one in self._stopping)
        # The command ends when no process is left, when those that got SIGTERM have exited, or when
        # its main process fails. A main process that exits with 0 may have left daemons running.
        if self.exit_status is None and (
            not self.tracer.processes or has_stopped or (code and process is self._main)
        ):
            self.exit_status = code if code >= 0 else 128 - code
            self.streams.flush_output()
            self.tracer.threads.clear()  # any remaining processes must not run again

    # -- running --------------------------------------------------------------------------

    def run_until_idle(self, now_ns: int, wall_offset_ns: int) -> int | None:
        """Run the program until all its threads wait, and return their earliest deadline.

        Args:
            now_ns: The monotonic clock, which the deadline also refers to.
            wall_offset_ns: Unix time minus the monotonic clock.

        Raises:
            Unsupported: If it does something that is not simulated.
        """
        if self._main is not None and not self.tracer.steps:
            self._main.started_ns = now_ns
        if jump_ns := wall_offset_ns - self.tracer.wall_offset_ns:
            self._timers.follow_clock_jump(self.tracer.threads, jump_ns)
        slow_run_notice.traced_command = self._running_command
        try:
            wake_ns = self._hangs.run_until_idle(now_ns, wall_offset_ns)
        finally:
            slow_run_notice.traced_command = None
        wake_ns = min(wake_ns, self._timers.next_deadline_ns())
        return None if wake_ns == inf or self.exit_status is not None else int(wake_ns)

    def _running_command(self) -> str:
        """Return the command line of the running process, or "". Any thread may call this."""
        with suppress(OSError):  # it has just exited
            if (thread := self.tracer.running) is not None:
                return Task.of(thread.id).command
        return ""

    def describe_culprit(self) -> tuple[str, str]:
        """Say what was running when a step failed, whether by a refused call or by a hang.

        Returns the program's name, and a line for the error that names the process and thread.
        """
        if (task := self._hangs.culprit) is None:
            return self.executable.argv[0], ""
        line = f"\n  That was thread {task.id} ({task.name}) of process {task.pid}: {task.command}"
        return task.program, line

    def uname(self, process: SystemCalls, thread: Thread, out: int, *_: int) -> int:
        names = "Linux", self.hostname, KERNEL_RELEASE, KERNEL_VERSION, "x86_64", "(none)"
        process.memory.write(out, Utsname(*(name.encode()[:64] for name in names)))
        return 0

    def _refuse_call(self, process: SystemCalls, thread: Thread, *_: int) -> int:
        self.on_refusal(f"system call {name_of_call(thread.registers[bindings.ORIG_RAX])}")
        return -errno.ENOSYS

    def _deliver_pending_events(self) -> bool:
        """Deliver timers, signals and input, and return whether a thread may have become ready."""
        self._timers.expire_due(self.tracer.now)
        has_interrupted = self.signals.interrupt_waits()
        self.descriptors.collect_closed()
        return self.descriptors.signal_changes() | self.streams.feed_stdin() | has_interrupted

    def _check_for_hang(self) -> None:
        if self.tracer.running is not None:
            # The watchdog limits a step's wall-clock time, and could fire because the machine is
            # busy. Report progress to it, and detect a hang by the program's CPU time instead.
            progress.has_stepped = True
            self._hangs.check()


def _spin_error() -> Unsupported:
    return Unsupported(
        f"used {SPIN_S:g} s of CPU without waiting. Only one of its threads runs at a time, and "
        "another only after a system call, so a thread that spins waits forever"
    )


def _paths_in(executable: Executable) -> list[str]:
    """Return the absolute paths that a command mentions, and those of its Python installation."""
    words = [executable.path, *executable.argv, *executable.env.values()]
    paths = [part for word in words for part in word.replace("=", ":").split(":")]
    if executable.path == sys.executable:
        paths += [sys.prefix, sys.base_prefix]
    return [path for path in map(executable.outside_path, paths) if path.startswith("/")]
