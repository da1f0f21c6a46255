"""Descriptors whose data the tracer supplies, such as simulated sockets and timers.

For each, the program holds a real Unix socket, and the tracer holds the other end (the *proxy*).
No data passes through it: the tracer only makes it readable or writable at the right times. The
kernel can therefore still handle epoll, poll, dup, inheritance and close.
"""

from __future__ import annotations

import os
import posix
import select
import socket
import stat
from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from contextlib import suppress
from ctypes import sizeof
from dataclasses import dataclass
from errno import EINVAL
from math import inf
from socket import AF_UNIX, SOCK_STREAM

from splitbrain.sim.programs.linux.tracer.abi import Iovec, unpack_array
from splitbrain.sim.programs.linux.tracer.call_names import NUMBERS
from splitbrain.sim.programs.linux.tracer.core_calls import Result, SystemCalls, Thread

_FLAGS = socket.SOCK_NONBLOCK | socket.SOCK_CLOEXEC
PROXY_ADDRESS = b"\0splitbrain"  # an abstract name, which only the node's network namespace has
_PLUG = bytes(2048)  # a Unix socket is not writable while a quarter of its buffer is in use
_MAX_VECTORS = 1024  # Linux's IOV_MAX


@dataclass(slots=True)
class Transfer:
    """The buffers of a call that reads or writes, as (address, size) pairs."""

    process: SystemCalls
    thread: Thread
    vectors: Sequence[tuple[int, int]]

    @classmethod
    def of_vectors(cls, process: SystemCalls, thread: Thread, array: int, count: int) -> Transfer:
        """Read an array of ``struct iovec``."""
        if not 0 <= count <= _MAX_VECTORS:
            raise OSError(EINVAL, os.strerror(EINVAL))
        vectors = unpack_array(Iovec, process.memory.read(array, sizeof(Iovec) * count))
        return cls(process, thread, [(one.base, one.len) for one in vectors])

    @property
    def size(self) -> int:
        """The size of all buffers."""
        return sum([size for _, size in self.vectors])

    def gather(self, start: int = 0, limit: int = 1 << 31) -> bytes:
        """Read up to ``limit`` bytes, from the offset ``start`` on."""
        read = self.process.memory.read
        return b"".join([read(address, size) for address, size in self.ranges(start, limit)])

    def scatter(self, data: bytes, start: int = 0) -> int:
        """Write as much as fits from the offset ``start`` on, and return that length."""
        done = 0
        for address, size in self.ranges(start, len(data)):
            self.process.memory.write(address, data[done : done + size])
            done += size
        return done

    def ranges(self, start: int, limit: int) -> list[tuple[int, int]]:
        """Return the (address, size) pairs of up to ``limit`` bytes, from ``start`` on."""
        ranges = []
        for address, size in self.vectors:
            if (taken := min(size - start, limit)) > 0:
                ranges.append((address + start, taken))
                limit -= taken
            start = max(0, start - size)
        return ranges


class Emulated(ABC):
    """The object behind an emulated descriptor. Report changes with `Descriptors.mark_changed`."""

    @abstractmethod
    def poll_events(self) -> int:
        """Return those of POLLIN, POLLOUT, POLLRDHUP and POLLHUP that hold.

        The last two are final. POLLRDHUP implies POLLIN, and POLLHUP implies all others.
        """

    def count_arrivals(self) -> int:
        """Return a number that changes when more input arrives, for edge-triggered epoll."""
        return 0

    @abstractmethod
    def read(self, transfer: Transfer) -> Result:
        """Handle read or readv."""

    def write(self, transfer: Transfer) -> Result:
        """Handle write or writev."""
        return -EINVAL

    @abstractmethod
    def close(self) -> None:
        """Release it, after the program's last descriptor has gone."""


class _Proxy:
    """Our end of a program's Unix socket, through which we control the readiness of its end.

    Sending it a byte (a token) makes it readable. Filling its send buffer (the plug) makes it
    unwritable.
    """

    def __init__(self, emulated: Emulated, end: socket.socket, status: os.stat_result) -> None:
        self.emulated, self.end, self.status, self.inode = emulated, end, status, status.st_ino
        self._tokens = 0  # the bytes that make it readable
        self._arrivals = 0  # `count_arrivals` when it was last signalled
        self._is_plugged = self._is_shut = self.is_hung_up = False

    def raise_readiness(self, events: int) -> bool:
        """Signal the events that hold, and return whether that may have woken a thread."""
        changed = False
        try:
            if self._is_plugged and events & select.POLLOUT:
                self._is_plugged = False
                changed = True
                self.end.recv(len(_PLUG))
            if events & select.POLLIN and not self._is_shut:
                before, self._arrivals = self._arrivals, self.emulated.count_arrivals()
                if not self._tokens or before != self._arrivals:
                    changed = True
                    with suppress(BlockingIOError):  # it has enough tokens
                        self._tokens += self.end.send(b"\0", socket.MSG_NOSIGNAL)
            if events & select.POLLRDHUP and not self._is_shut:
                self._is_shut = changed = True
                self.end.shutdown(socket.SHUT_WR)
            if events & select.POLLHUP and not self.is_hung_up:
                self.is_hung_up = changed = True
                self.end.shutdown(socket.SHUT_RD)
        except ConnectionError:  # the program has closed it
            pass
        return changed

    def update_readiness(self, copy: int) -> None:
        """Signal the events that hold, and withdraw those that do not.

        Withdrawing needs ``copy``, our copy of the program's descriptor.
        """
        self.raise_readiness(events := self.emulated.poll_events())
        needed = 1 if events & select.POLLIN else 0
        if (spare := self._tokens - needed) > 0:
            self._tokens -= len(posix.read(copy, spare))
        if not events & select.POLLOUT and not self._is_plugged:
            self._is_plugged = posix.write(copy, _PLUG) > 0


class Descriptors:
    """The emulated descriptors of all processes of an incarnation.

    Attributes:
        on_change: Called when one has changed, so that the node gets a step.
    """

    def __init__(self) -> None:
        self.on_change: Callable[[], None] = lambda: None
        self._proxies: dict[Emulated, _Proxy] = {}
        self._by_inode: dict[int, _Proxy] = {}  # by the inode of the program's socket
        self._by_end: dict[int, _Proxy] = {}  # by the descriptor of our end
        self._changed: dict[_Proxy, None] = {}
        # Those that the current call has used, each with our copy of the program's descriptor.
        self._used: list[tuple[_Proxy, int]] = []
        self._hangups = select.epoll()  # reports the sockets that the program has closed
        self._listener: socket.socket | None = None

    def listen(self, thread: Thread) -> None:
        """Create the socket that accepts our ends of the proxies.

        It must be in the node's network namespace, so ``thread``, which never runs, creates it.
        """
        process = thread.process
        number = process.tracer.execute(thread, NUMBERS["socket"], AF_UNIX, SOCK_STREAM, 0)
        self._listener = socket.socket(fileno=os.dup(process.copy_descriptor(thread, number)))
        self._listener.bind(PROXY_ADDRESS)
        self._listener.listen()
        process.tracer.execute(thread, NUMBERS["close"], number)
        thread.wake(thread.result)

    def open(self, process: SystemCalls, thread: Thread, emulated: Emulated, flags: int) -> int:
        """Give the program a descriptor, with the flags SOCK_NONBLOCK and SOCK_CLOEXEC."""
        assert self._listener is not None
        kind = SOCK_STREAM | flags & _FLAGS
        number = process.tracer.execute(thread, NUMBERS["socket"], AF_UNIX, kind, 0)
        if number < 0:
            emulated.close()
            return number
        copy = process.copy_descriptor(thread, number)
        theirs = socket.SocketType(AF_UNIX, SOCK_STREAM, 0, copy)
        try:
            theirs.setblocking(not flags & socket.SOCK_NONBLOCK)  # despite a default timeout
            theirs.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 0)  # the minimum, for _PLUG
            theirs.connect(PROXY_ADDRESS)
        finally:
            theirs.detach()
        proxy = _Proxy(emulated, self._listener.accept()[0], os.fstat(copy))
        proxy.end.setblocking(False)
        self._proxies[emulated] = self._by_inode[proxy.inode] = proxy
        self._by_end[proxy.end.fileno()] = proxy
        self._hangups.register(proxy.end, select.EPOLLET)
        proxy.update_readiness(copy)
        return number

    def find(self, process: SystemCalls, thread: Thread, descriptor: int) -> Emulated | None:
        """Look up a call's descriptor, and leave our copy of it in ``thread.descriptors[0]``."""
        copy = process.copy_descriptor(thread, descriptor)
        return self.find_by_status(copy, posix.fstat(copy))

    def find_by_status(self, copy: int, status: os.stat_result) -> Emulated | None:
        """Look up a descriptor that has been copied already."""
        proxy = self._by_inode.get(status.st_ino)
        if proxy is None or not stat.S_ISSOCK(status.st_mode):
            return None
        self._used.append((proxy, copy))
        return proxy.emulated

    def real_files(self) -> list[tuple[Emulated, os.stat_result]]:
        """Return each emulated object, with the status of the socket that the program holds."""
        return [(emulated, proxy.status) for emulated, proxy in self._proxies.items()]

    def is_blocking(self, thread: Thread) -> bool:
        """Return whether the descriptor of the thread's call lacks O_NONBLOCK."""
        return posix.get_blocking(thread.descriptors[0])

    def wait(
        self, process: SystemCalls, thread: Thread, events: int, timeout_ns: float = inf
    ) -> None:
        """Make the thread wait for poll events of the descriptor of its call."""
        process.wait_for(thread, thread.descriptors[0], events, timeout_ns)

    def after_handler(self, thread: Thread, result: Result) -> Result:
        """Update the readiness of the descriptors that a handler or its continuation has used."""
        if not self._used:
            return result
        used, self._used = self._used, []
        for proxy, copy in used:
            proxy.update_readiness(copy)
        if not callable(result):
            return result

        def continue_call() -> Result:
            self._used += used
            return result()

        return continue_call

    def mark_changed(self, emulated: Emulated) -> None:
        """Note that a descriptor may have become readable, writable or hung up."""
        if (proxy := self._proxies.get(emulated)) is not None:
            self._changed[proxy] = None
            self.on_change()

    def signal_changes(self) -> bool:
        """Pass the changes on to the kernel, and return whether a thread may have become ready."""
        if not self._changed:
            return False
        changed, self._changed = self._changed, {}
        return any([one.raise_readiness(one.emulated.poll_events()) for one in changed])

    def collect_closed(self) -> None:
        """Close the emulated objects whose last descriptor the program has closed."""
        for end, events in self._hangups.poll(0, len(self._by_end) + 1):  # in the order of closing
            proxy = self._by_end[end]
            # If we have hung up ourselves, that is reported here too. A real close then shows as
            # an error, because the program's socket is closed with a token still unread.
            if proxy.is_hung_up and not events & select.EPOLLERR:
                continue
            del self._by_end[end], self._proxies[proxy.emulated], self._by_inode[proxy.inode]
            self._changed.pop(proxy, None)
            self._hangups.unregister(end)
            proxy.end.close()
            proxy.emulated.close()

    def close(self) -> None:
        """Release our ends. The node's crash decides what becomes of its connections."""
        for one in (self._hangups, self._listener, *(one.end for one in self._by_end.values())):
            if one is not None:
                one.close()
        for table in (self._proxies, self._by_inode, self._by_end, self._changed):
            table.clear()
