"""The calls read and write on any kind of descriptor, and the program's standard streams."""

from __future__ import annotations

import errno
import fcntl
import os
import posix
import select
import socket
import stat
from collections.abc import Callable
from contextlib import ExitStack, suppress
from functools import partial
from math import inf

from splitbrain.sim.programs.linux.syscalls.descriptors import Descriptors, Transfer
from splitbrain.sim.programs.linux.tracer.abi import timeval_ns
from splitbrain.sim.programs.linux.tracer.bindings import R9, get_socket_option
from splitbrain.sim.programs.linux.tracer.core_calls import (
    RANDOM_DEVICES,
    Result,
    SystemCalls,
    Thread,
)
from splitbrain.sim.programs.program import Unsupported, random_bytes

_MAX_TRANSFER = 1 << 20  # bytes per attempt to write to a pipe or a Unix socket
_MAX_LINE = 1 << 16  # longer output is reported without waiting for its newline
_RWF_NOWAIT = 8
# A program may print this many lines and bytes within each window of simulated time.
_FLOOD_LINES, _FLOOD_BYTES, _FLOOD_WINDOW_S = 200_000, 64 << 20, 5


class Streams:
    """Dispatches reads and writes by the kind of their descriptor.

    Attributes:
        write_file: Handles a write to a regular file, given the transfer, the descriptor, our copy
            of it and its status.
        stdin: The input that the program has yet to be given.
        standard: The program's ends of stdin, stdout and stderr.
    """

    def __init__(
        self, descriptors: Descriptors, on_line: Callable[[str, str], None], cleanup: ExitStack
    ) -> None:
        self._descriptors, self._on_line = descriptors, on_line
        self.write_file: Callable[[Transfer, int, int, os.stat_result], Result] = lambda *_: None
        self.stdin = bytearray()
        pipes = [os.pipe() for _ in range(3)]
        for end in (end for pipe in pipes for end in pipe):
            cleanup.callback(os.close, end)
        (stdin, self._input), (_, stdout), (_, stderr) = pipes
        os.set_blocking(self._input, False)
        self.standard = stdin, stdout, stderr
        # Nothing passes through these two pipes. They only identify the streams, across dup.
        self._outputs = {os.fstat(stdout).st_ino: "stdout", os.fstat(stderr).st_ino: "stderr"}
        self._unfinished = dict.fromkeys(self._outputs.values(), b"")  # each stream's partial line
        self._window_end_ns = self._lines_left = self._bytes_left = 0

    def read(self, process: SystemCalls, thread: Thread, fd: int, *rest: int) -> Result:
        return self._read(Transfer(process, thread, [(rest[0], rest[1])]), fd)

    def readv(self, process: SystemCalls, thread: Thread, fd: int, *rest: int) -> Result:
        return self._read(Transfer.of_vectors(process, thread, rest[0], rest[1]), fd)

    def preadv(self, process: SystemCalls, thread: Thread, fd: int, *rest: int) -> Result:
        if posix.fstat(process.copy_descriptor(thread, fd)).st_rdev in RANDOM_DEVICES:
            return self.readv(process, thread, fd, *rest)
        return None  # the kernel reads a file, and refuses an offset for a pipe or socket

    def preadv2(self, process: SystemCalls, thread: Thread, fd: int, *rest: int) -> Result:
        if rest[2] != -1:  # with the offset -1, the call is a readv with flags
            return self.preadv(process, thread, fd, *rest)
        if thread.registers[R9] & _RWF_NOWAIT and not self._is_readable(process, thread, fd):
            return process.sleep(thread, 0) or -errno.EAGAIN
        return self.readv(process, thread, fd, *rest)

    def _is_readable(self, process: SystemCalls, thread: Thread, fd: int) -> bool:
        if emulated := self._descriptors.find(process, thread, fd):
            return bool(emulated.poll_events() & select.POLLIN)
        poller = select.poll()
        poller.register(thread.descriptors[0], select.POLLIN)
        return bool(poller.poll(0))

    def write(self, process: SystemCalls, thread: Thread, fd: int, *rest: int) -> Result:
        return self._write(Transfer(process, thread, [(rest[0], rest[1])]), fd)

    def writev(self, process: SystemCalls, thread: Thread, fd: int, *rest: int) -> Result:
        return self._write(Transfer.of_vectors(process, thread, rest[0], rest[1]), fd)

    def feed_stdin(self) -> bool:
        """Pass on as much input as the pipe takes, and return whether that was any."""
        if self.stdin:
            with suppress(BlockingIOError):
                del self.stdin[: os.write(self._input, self.stdin)]
                return True
        return False

    def flush_output(self) -> None:
        """Report the last lines, which lack their newline."""
        for stream, rest in self._unfinished.items():
            if rest:
                self._emit(stream, b"\n")

    def _read(self, transfer: Transfer, descriptor: int) -> Result:
        process, thread = transfer.process, transfer.thread
        status = posix.fstat(copy := process.copy_descriptor(thread, descriptor))
        if emulated := self._descriptors.find_by_status(copy, status):
            return emulated.read(transfer)
        if status.st_rdev in RANDOM_DEVICES:
            return transfer.scatter(random_bytes(process.entropy, min(transfer.size, 1 << 25)))
        if stat.S_ISREG(status.st_mode) or not transfer.size:
            return None
        if fcntl.fcntl(copy, fcntl.F_GETFL) & os.O_WRONLY:  # it would never become readable
            return -errno.EBADF
        timeout_ns = inf
        if stat.S_ISSOCK(status.st_mode):
            timeout_ns = timeval_ns(get_socket_option(copy, socket.SO_RCVTIMEO)) or inf
        thread.wake(None)  # closes `copy`, since the next call makes its own
        return process.block_unless_readable(thread, descriptor, timeout_ns=timeout_ns)

    def _write(self, transfer: Transfer, descriptor: int) -> Result:
        status = posix.fstat(copy := transfer.process.copy_descriptor(transfer.thread, descriptor))
        if emulated := self._descriptors.find_by_status(copy, status):
            return emulated.write(transfer)
        kind = stat.S_IFMT(status.st_mode)
        if kind == stat.S_IFREG:
            return self.write_file(transfer, descriptor, copy, status)
        if kind == stat.S_IFIFO and status.st_ino in self._outputs:
            data = transfer.gather(0, _FLOOD_BYTES + 1)
            self._check_for_flood(data, transfer.process.now_ns)
            self._emit(self._outputs[status.st_ino], data)
            return len(data)
        if kind in (stat.S_IFIFO, stat.S_IFSOCK) and os.get_blocking(copy):
            return _write_without_blocking(transfer, copy, 0)
        return None

    def _check_for_flood(self, data: bytes, now_ns: int) -> None:
        """Refuse a flood. Printing takes no simulated time, so it would exhaust our memory."""
        if now_ns >= self._window_end_ns:
            self._window_end_ns = now_ns + _FLOOD_WINDOW_S * 10**9
            self._lines_left, self._bytes_left = _FLOOD_LINES, _FLOOD_BYTES
        self._lines_left -= data.count(b"\n")
        self._bytes_left -= len(data)
        if self._lines_left < 0 or self._bytes_left < 0:
            limit = (
                f"{_FLOOD_LINES:,} lines" if self._lines_left < 0 else f"{_FLOOD_BYTES >> 20} MiB"
            )
            example = data[:100].decode(errors="replace").strip().partition("\n")[0]
            raise Unsupported(
                f"flooded its output with over {limit} within {_FLOOD_WINDOW_S} s, such as "
                f"{example!r}; look for a loop that never waits, or lower its log level"
            )

    def _emit(self, stream: str, data: bytes) -> None:
        *lines, rest = (self._unfinished[stream] + data).split(b"\n")
        if len(rest) > _MAX_LINE:
            lines, rest = [*lines, rest], b""
        self._unfinished[stream] = rest
        for line in lines:
            self._on_line(stream, line.decode(errors="backslashreplace").removesuffix("\r"))


def _write_without_blocking(transfer: Transfer, copy: int, done: int) -> Result:
    """Continue a blocking write to a pipe or Unix socket, whose reader cannot run meanwhile."""
    os.set_blocking(copy, False)
    try:
        while True:
            done += os.write(copy, transfer.gather(done, _MAX_TRANSFER))
            if done >= transfer.size:
                return done
    except BlockingIOError:
        transfer.process.wait_for(transfer.thread, copy, select.POLLOUT)
        transfer.thread.is_interruptible = not done  # a restart would write the first part again
        return partial(_write_without_blocking, transfer, copy, done)
    except OSError as error:
        if error.errno != errno.EPIPE:
            raise
        return done or None  # None leaves it to the kernel, which fails at once and sends SIGPIPE
    finally:
        os.set_blocking(copy, True)
