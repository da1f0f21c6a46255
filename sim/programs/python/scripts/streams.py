"""The standard streams of a command. A debugger runs outside the host, and gets the real ones."""

from __future__ import annotations

import io
import sys
from collections import deque
from collections.abc import Iterable
from selectors import EVENT_READ
from typing import Any
from weakref import proxy, ref

from splitbrain.sim.programs.command.console import Console
from splitbrain.sim.programs.command.keys import is_in_process_by_default
from splitbrain.sim.programs.command.supervisor import Supervisor
from splitbrain.sim.programs.host.host import MAX_LINE, Host, running
from splitbrain.sim.programs.host.net.polling import STDIN_FD
from splitbrain.sim.programs.host.threads.scheduler import Waiters, wake_all
from splitbrain.sim.programs.lifecycle import POLLING_STDIN, why_no_tracer


class OutputSink(io.BufferedIOBase):
    """Writes each line to the trace. Closing it has no effect, since wrappers may share it."""

    mode = "wb"

    def __init__(self, host: Host, supervisor: Supervisor, stream: str) -> None:
        # click caches every stream for the life of the real process. The references are weak, so
        # that this cache does not keep the whole run in memory.
        self._host, self._supervisor = ref(host), proxy(supervisor)
        self._stream = stream  # "stdout" or "stderr"
        self._real = getattr(sys, stream)
        self._unfinished = b""  # the output since the last newline
        self.name = f"<{stream}>"

    def writable(self) -> bool:
        return True

    def fileno(self) -> int:
        return 1 if self._stream == "stdout" else 2

    def write(self, data: Any) -> int:
        data = bytes(data)
        if running.host is None:
            self._real.write(data.decode(errors="replace"))
            self._real.flush()
            return len(data)
        *lines, self._unfinished = (self._unfinished + data).split(b"\n")
        for line in lines:
            self._emit(line)
        if len(self._unfinished) >= MAX_LINE:
            self.flush()
        return len(data)

    def flush(self) -> None:
        if self._unfinished and running.host is not None and running.host is self._host():
            line, self._unfinished = self._unfinished, b""
            self._emit(line)

    def close(self) -> None:
        self.flush()

    def _emit(self, line: bytes) -> None:
        if (host := self._host()) is not None and host.alive:
            whole = line.decode(errors="backslashreplace").removesuffix("\r")
            if (text := host.get_or_create_component(Console).filter_line(whole)) is not None:
                host.write_trace_line(self._stream, text)
                self._supervisor.record_line(text)


class InputSource(io.BufferedIOBase):
    """Supplies the text of the parameter ``stdin``, and then blocks like an idle terminal.

    Unlike a BufferedReader it has no real lock, which a second reading thread would block on.

    Attributes:
        waiters: The threads that wait for input.
        changes: How often input has arrived, for an edge-triggered ``epoll``.
    """

    mode, name = "rb", "<stdin>"

    def __init__(
        self, host: Host, supervisor: Supervisor, parts: Iterable[tuple[int, str]]
    ) -> None:
        self._host, self._supervisor = proxy(host), proxy(supervisor)
        self._real = sys.stdin
        self._data = io.BytesIO()  # the part that is being read
        now_us = host.cluster.now
        # The later parts, each with the time in µs from which it can be read.
        self._parts = deque(
            (now_us + delay_us, text.removesuffix("\n").encode() + b"\n")
            for delay_us, text in parts
            if text
        )
        self.waiters: Waiters = {}
        self.changes = 0
        self._is_polled = False
        self._has_typist = False  # whether any input has come through the `Console`
        host.get_or_create_component(Console).attach(self._type)
        host.net.stdin = self

    def _type(self, line: str) -> None:
        self._parts.append((0, f"{line}\n".encode()))
        self._has_typist = True
        self._announce_input()

    def _announce_input(self) -> None:
        self.changes += 1
        if self._is_polled:
            self._host.net.active[STDIN_FD] = self
        wake_all(self.waiters)

    def start_polling(self) -> None:
        """Wake the pollers whenever a part is due. A command that only reads needs no timers."""
        if self._is_polled:
            return
        host = self._host
        # Such a command has always been traced, and its seeds must keep their events.
        is_automatic = is_in_process_by_default(host.process) and not host.process.command_watch
        if is_automatic and not why_no_tracer():
            host.raise_not_simulated(POLLING_STDIN, "set `runtime: python`")
        self._is_polled = True
        for at_us, _ in self._parts:
            if at_us > host.cluster.now:
                self._announce_at(at_us)

    def _announce_at(self, at_us: int) -> None:
        wait_us = at_us - self._host.cluster.now
        if wait_us > 0:  # also after the timer, which is early if the node's clock is fast
            self._host.loop.call_later((wait_us + 1) / 1e6, self._announce_at, at_us)
        else:
            self._announce_input()

    def ready_events(self) -> int:
        """Return ``EVENT_READ`` if a read would not block."""
        has_rest = self._data.tell() < len(self._data.getvalue())
        is_ready = has_rest or bool(self._parts and self._parts[0][0] <= self._host.cluster.now)
        self._supervisor.is_idle = not is_ready and self._has_only_stdin
        return EVENT_READ if is_ready else 0

    @property
    def _has_only_stdin(self) -> bool:
        """Whether only input could give the command work, so that reports suggest `stdin`."""
        return not (self._host.net.bound or self._has_typist)

    def readable(self) -> bool:
        return True

    def fileno(self) -> int:
        return STDIN_FD

    def read1(self, size: int | None = -1) -> bytes:
        if running.host is None:
            return str(self._real.readline()).encode()
        while not (data := self._read_available(size)) and size != 0:
            self._wait_for_next_part()
        return data

    def _read_available(self, size: int | None) -> bytes:
        # A terminal gives one line at a time. Further lines would hide from the next poll in the
        # buffer of sys.stdin.
        return self._data.readline(size) if self._is_polled else self._data.read(size)

    def _wait_for_next_part(self) -> None:
        host = self._host
        wait_s = None
        if self._parts:
            wait_s = (self._parts[0][0] - host.cluster.now) / 1e6
            if wait_s <= 0:
                self._data = io.BytesIO(self._parts.popleft()[1])
                return
        self._supervisor.is_idle = self._has_only_stdin
        count = len(self._parts)
        host.threads.wait_until(
            lambda: len(self._parts) > count, (self.waiters,), wait_s, "reading stdin"
        )
        self._supervisor.is_idle = False

    def read(self, size: int | None = -1) -> bytes:
        data = b""
        while size is None or size < 0 or len(data) < size:
            data += self.read1(-1 if size is None or size < 0 else size - len(data))
        return data


def text_stream(buffer: Any) -> io.TextIOWrapper:
    """Wrap one of these streams, as ``sys.stdout`` wraps its ``buffer``."""
    return io.TextIOWrapper(buffer, "utf-8", "backslashreplace", "\n", write_through=True)
