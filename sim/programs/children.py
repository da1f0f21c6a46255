"""Child processes with non-blocking streams, which die with this process even if it is killed.

A child's descendants die with it, except for a daemon that leaves its process group.
"""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from io import RawIOBase
from typing import Any, cast

CHUNK = 1 << 16  # bytes per read
_SELECTABLE_PIPES = os.name != "nt"

if sys.platform == "win32":
    import ctypes

    class ProcessGroup:
        """A job object. Windows kills its processes when its last handle is closed."""

        def __init__(self) -> None:
            self._api = ctypes.WinDLL("kernel32", use_last_error=True)
            self._api.CreateJobObjectW.restype = ctypes.c_void_p
            self._job = ctypes.c_void_p(self._api.CreateJobObjectW(None, None))
            # JOBOBJECT_EXTENDED_LIMIT_INFORMATION, which is information class 9.
            limits = (ctypes.c_uint32 * (36 if sys.maxsize > 2**32 else 28))()
            limits[4] = 0x2000  # LimitFlags = JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE
            if not self._api.SetInformationJobObject(self._job, 9, limits, ctypes.sizeof(limits)):
                raise ctypes.WinError(ctypes.get_last_error())
            self.options: dict[str, Any] = {"creationflags": subprocess.CREATE_NEW_PROCESS_GROUP}

        def add_process(self, process: subprocess.Popen[bytes]) -> None:
            """Add a process that was started with `options`."""
            handle = ctypes.c_void_p(int(cast(Any, process)._handle))
            if not self._api.AssignProcessToJobObject(self._job, handle) and process.poll() is None:
                raise ctypes.WinError(ctypes.get_last_error())

        def set_paused(self, paused: bool) -> None:
            """Do nothing: Windows has no documented way to suspend a process."""

        def close(self) -> None:
            """Kill all members."""
            self._api.CloseHandle(self._job)

else:

    class ProcessGroup:
        """A process group whose leader, a shell, kills it when our end of a pipe is closed."""

        def __init__(self) -> None:
            # `read` returns when we die, and the shell then kills its group. It must survive until
            # then, although an orphaned group with a stopped member gets SIGHUP.
            script = "trap '' HUP INT TERM; read line; kill -s KILL -- -$$"
            self._leader = subprocess.Popen(
                ("/bin/sh", "-c", script), stdin=subprocess.PIPE, process_group=0
            )
            self.options: dict[str, Any] = {"process_group": self._leader.pid}

        def add_process(self, process: subprocess.Popen[bytes]) -> None:
            """Do nothing: a process started with `options` is already a member."""

        def set_paused(self, paused: bool) -> None:
            """Stop or continue all members but the leader."""
            os.killpg(self._leader.pid, signal.SIGSTOP if paused else signal.SIGCONT)
            os.kill(self._leader.pid, signal.SIGCONT)

        def close(self) -> None:
            """Kill all members."""
            with self._leader, suppress(ProcessLookupError, PermissionError):
                os.killpg(self._leader.pid, signal.SIGKILL)


class Child:
    """A process and its descendants, which are killed when ``cleanup`` is closed."""

    def __init__(self, argv: Sequence[str], cleanup: ExitStack) -> None:
        # `cleanup` runs in reverse order, so the waits in this inner stack come after the kills.
        after_kill = cleanup.enter_context(ExitStack())
        self.group = ProcessGroup()
        cleanup.callback(self.group.close)
        pipe = subprocess.PIPE
        self.process: subprocess.Popen[bytes] = subprocess.Popen(
            argv, bufsize=0, stdin=pipe, stdout=pipe, stderr=pipe, **self.group.options
        )
        after_kill.enter_context(self.process)
        cleanup.callback(self.process.kill)
        self.group.add_process(self.process)
        pipes = self.process.stdin, self.process.stdout, self.process.stderr
        self.stdin, self.stdout, self.stderr = (
            _make_pipe_selectable(cast(RawIOBase, one), after_kill) for one in pipes
        )

    def has_unread_input(self) -> bool:
        """Return whether the stdin pipe is known to hold data. Only Linux reports it."""
        count = bytes(4)  # a C int
        if sys.platform == "linux":
            import fcntl
            import termios

            count = fcntl.ioctl(self.stdin, termios.FIONREAD, count)
        return any(count)


def process_cpu_s(pid: int) -> float:
    """Return the CPU time of a process on Linux, and 0 elsewhere or once it is gone."""
    if sys.platform == "linux":
        with suppress(OSError):
            return time.clock_gettime(~pid << 3 | 2)  # the id that clock_getcpuclockid(3) returns
    return 0.0


def _make_pipe_selectable(pipe: RawIOBase, cleanup: ExitStack) -> RawIOBase:
    """Make a pipe non-blocking. Windows selects only on sockets, so a thread copies to one."""
    if _SELECTABLE_PIPES:
        os.set_blocking(pipe.fileno(), False)
        return pipe
    ours, theirs = socket.socketpair()
    if ours.family in (socket.AF_INET, socket.AF_INET6):
        for end in (ours, theirs):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    ends = (pipe.read, theirs.send) if pipe.readable() else (theirs.recv, pipe.write)
    thread = threading.Thread(target=_copy_stream, args=(*ends, theirs), daemon=True)
    thread.start()
    cleanup.callback(thread.join, 1)
    with ours:  # stays open until its file is closed
        ours.setblocking(False)
        return cleanup.enter_context(ours.makefile("rwb", 0))


def _copy_stream(
    read: Callable[[int], bytes], write: Callable[[bytes], int], end: socket.socket
) -> None:
    with end, suppress(OSError, ValueError):
        while data := read(CHUNK):
            while data:
                data = data[write(data) :]
