"""The settings and errors of a program that is a child process or a WebAssembly module.

`Instance` is the interface of a runtime, which executes such a program.
"""

from __future__ import annotations

import os
import re
from abc import ABC, abstractmethod
from dataclasses import dataclass
from random import Random
from typing import Literal, get_args

from splitbrain._runtime.error_attribution import RunError

RuntimeName = Literal["auto", "ptrace", "wasm", "real"]
RUNTIMES = get_args(RuntimeName)
MAX_BUFFERED = 16 << 20
"""Bytes that a program may print on one stream in one step, or in one line."""
CLOCK_TICK_NS = 100
"""Each reading advances a virtual clock, so that a loop that waits for it to move ends."""
_SESSION_VARIABLES = re.compile(
    "_|(OLD)?PWD|SHLVL|COLUMNS|LINES|WINDOWID|PYTHONHASHSEED"
    "|(SPLITBRAIN_|PYTEST_|SSH_|TERM|TMUX|XDG_SESSION_|VSCODE_|GITHUB_).*"
)


@dataclass(frozen=True, slots=True)
class Program:
    """A command to run as a node.

    Attributes:
        argv: The executable or ``.wasm`` file, and its arguments.
        runtime: One of `RUNTIMES`.
        cpu_s: CPU seconds that all programs of a run may use together.
        spin_s: CPU seconds that the program may use without waiting for input or a timer.
    """

    argv: tuple[str, ...]
    runtime: str = "auto"
    cpu_s: float = 600
    spin_s: float = 3


@dataclass(frozen=True, slots=True)
class Runtime:
    """The runtime that was chosen and, for real time, the reason."""

    name: str
    reason: str = ""

    @property
    def is_replayable(self) -> bool:
        """Whether the seed determines the run."""
        return self.name != "real"

    def __str__(self) -> str:
        if self.is_replayable:
            return f"virtual time ({self.name})"
        return f"real time, not replayable ({self.reason})"


class ProgramError(RunError):
    """A program misbehaved.

    Attributes:
        kind: Such as ``exit``, ``spin``, ``flood``, ``silent`` or ``budget``.
        node: The node that ran the program.
        stderr: The lines that the program logged since its last complete step.
        output: Its last lines on both streams as the message quotes them, such as ``stderr: …``.
    """

    kind = ""
    output: tuple[str, ...] = ()
    stderr: tuple[str, ...] = ()


class Misbehaviour(Exception):
    """Raised by a runtime. The node's guest adds context, and turns it into a `ProgramError`."""

    def __init__(self, kind: str, what: str) -> None:
        super().__init__(what)
        self.kind = kind

    @classmethod
    def from_exit_code(cls, code: int) -> Misbehaviour:
        """Report an early exit. A negative code is a signal, as in `subprocess`."""
        how = f"exited with status {code}" if code >= 0 else f"was killed by signal {-code}"
        return cls("exit", f"{how}; a node must keep reading stdin until the run ends")

    @classmethod
    def from_busy_loop(cls, limit_s: float) -> Misbehaviour:
        """Report a busy loop."""
        what = f"used {limit_s:g} s of CPU without waiting for input; look for an endless loop"
        return cls("spin", what)


class Unsupported(Exception):
    """Virtual time cannot continue. The message completes the sentence "the program …"."""


class LineBuffer:
    """Collects an output stream and splits it into lines."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.data = bytearray()
        self._complete = 0  # bytes up to and including the last newline

    def add(self, data: bytes) -> None:
        """Append output. Raises Misbehaviour beyond `MAX_BUFFERED`."""
        if end := data.rfind(b"\n") + 1:
            self._complete = len(self.data) + end
        self.data += data
        if len(self.data) > MAX_BUFFERED:
            how = "at once" if self._complete else "without a newline"
            raise Misbehaviour("flood", f"flooded {self.name}: over {MAX_BUFFERED >> 20} MiB {how}")

    def take_lines(self) -> list[str]:
        """Remove and return the complete lines, without line endings or byte order marks."""
        if not self._complete:
            return []
        text = self.data[: self._complete - 1].decode(errors="replace")
        del self.data[: self._complete]
        self._complete = 0
        return [line.removesuffix("\r").removeprefix("\ufeff") for line in text.split("\n")]


class Instance(ABC):
    """One incarnation of a program in some runtime. Its streams are buffered here."""

    def __init__(self, program: Program) -> None:
        self.program = program
        self.stdin = bytearray()
        self.stdout, self.stderr = LineBuffer("stdout"), LineBuffer("stderr")

    @abstractmethod
    def start(self) -> None:
        """Start the program. Call `close` even if this fails."""

    @abstractmethod
    def run_until_blocked(self, now_ns: int, wall_offset_ns: int) -> int | None:
        """Run the program until it waits, and return its next deadline, if any.

        Args:
            now_ns: The monotonic clock, which the deadline also refers to.
            wall_offset_ns: Unix time minus the monotonic clock.

        Raises:
            Misbehaviour: If the program exits, spins or floods.
            Unsupported: If it does something that this runtime cannot simulate.
        """

    @abstractmethod
    def cpu_time_s(self) -> float:
        """Return the CPU time used so far, or 0 if the platform does not report it."""

    @abstractmethod
    def close(self) -> None:
        """Kill the program and release its resources."""


def polling_delay_ns(empty_polls: int) -> int:
    """Return the virtual time that a poll takes after so many in a row found nothing.

    Computation is free, so a program that polls without ever waiting would stop time. After 32
    empty polls, each therefore takes 50 µs longer than the last, up to 10 ms.
    """
    return min(10_000_000, max(0, empty_polls - 32) * 50_000)


def random_bytes(rng: Random, size: int) -> bytes:
    """Draw bytes that are the same on every Python version."""
    return rng.getrandbits(8 * size).to_bytes(size, "little")


def reproducible_env_vars() -> dict[str, str]:
    """Return our environment without the variables that differ between terminals and workers."""
    variables = sorted(os.environ.items())
    return {name: value for name, value in variables if not _SESSION_VARIABLES.fullmatch(name)}
