"""What the first process of a container does between its fork and the program's exec."""

from __future__ import annotations

import os
import pickle
import sys
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import NoReturn

from splitbrain.sim.programs.linux.tracer import bindings, namespaces
from splitbrain.sim.programs.linux.tracer.executable import Executable

# The program of the new interpreter in `_continue_in_new_interpreter`.
_CONTINUE = (
    "import pickle, sys; file = open(int(sys.argv[1]), 'rb');"
    "sys.path[:] = pickle.load(file); pickle.load(file).start_program()"
)


@dataclass(frozen=True, slots=True)
class ChildSetup:
    """How to turn a forked process into a traced one in namespaces of its own.

    Attributes:
        executable: The program.
        files: Read-only files to create, by their path.
        mounted: Real entries of the writable directories that stay visible.
        traced: The system calls at which it stops.
        absent: The system calls that fail with ENOSYS.
        allowed: The system calls that the kernel executes without a stop.
        conditions: When some of the traced calls stop.
        report: A descriptor that gets the reason if the system refuses a step.
    """

    executable: Executable
    files: Mapping[str, str]
    mounted: Sequence[str]
    traced: Collection[int]
    absent: Collection[int]
    allowed: Collection[int]
    conditions: bindings.Conditions
    report: int

    def preexec_fn(self) -> Callable[[], None]:
        """Return the function for `subprocess.Popen` to call in the child."""
        trace = bindings.child_setup(self.traced, self.absent, self.allowed, self.conditions)
        return partial(self._prepare, trace)

    def _prepare(self, trace: Callable[[], None]) -> None:
        # A library such as gRPC restarts its threads in every forked child, but only a process
        # with one thread can enter a user namespace. An exec is the one safe way to end them.
        if len(os.listdir("/proc/self/task")) > 1:
            self._continue_in_new_interpreter()
        directory = os.path.realpath(self.executable.directory)
        try:
            proc = namespaces.enter_namespaces(directory, self.files, self.mounted)
            namespaces.reset_process_settings()
            os.set_inheritable(proc, True)  # the container takes it before the program starts
        except OSError as error:  # subprocess would not pass it on
            os.write(self.report, os.fsencode(f"{error.filename}: {error.strerror}"))
            raise
        trace()

    def _continue_in_new_interpreter(self) -> NoReturn:
        state = bindings.create_memory_file(b"setup")
        os.pwrite(state, pickle.dumps(sys.path) + pickle.dumps(self), 0)
        os.set_inheritable(self.report, True)
        os.execv(
            sys.executable, (sys.executable, "-I", "-W", "ignore", "-c", _CONTINUE, str(state))
        )

    def start_program(self) -> NoReturn:
        """Prepare this process and execute the program, as `subprocess.Popen` would have."""
        try:
            self.preexec_fn()()
            os.execve(self.executable.path, self.executable.argv, self.executable.env)
        finally:
            os._exit(1)
