"""What simulated sockets have in common: descriptors, options, addresses and blocking.

They have the interface of ``socket.socket`` and the errors of Linux.
"""

from __future__ import annotations

import errno
import socket
from abc import ABC, abstractmethod
from collections.abc import Callable
from operator import index
from typing import Any, Protocol, Self
from weakref import WeakValueDictionary

from splitbrain.sim.programs.host.clock import Clock
from splitbrain.sim.programs.host.net.addresses import (
    ANY,
    BROADCASTS,
    LOOPBACK,
    Address,
    format_address,
    is_loopback,
    parse_address,
)
from splitbrain.sim.programs.host.net.tcp import BUFFER_BYTES, TcpStack
from splitbrain.sim.programs.host.running import os_error, running
from splitbrain.sim.programs.host.threads.scheduler import ThreadHost, Waiters, wake_all

_Standard: Any = socket.socket  # its private members have no type stubs
_DONTWAIT = int(getattr(socket, "MSG_DONTWAIT", 0))
_UNMODELLED_OPTIONS = {
    (socket.SOL_SOCKET, getattr(socket, name)): name for name in ("SO_RCVTIMEO", "SO_SNDTIMEO")
}


class SocketHost(ThreadHost, Protocol):
    """A host, as its sockets see it."""

    next_fd: Callable[[], int]

    @property
    def net(self) -> SocketStack: ...


class PortTable(Protocol):
    """`Ports`, as sockets see it."""

    def add(self, sock: Socket, ip: str, port: int) -> None: ...
    def start_listening(self, sock: Socket) -> None: ...
    def remove(self, sock: Socket) -> None: ...


class Readiness(Protocol):
    """Anything that can tell whether it is readable or writable."""

    def ready_events(self) -> int: ...


class Pollable(Readiness, Protocol):
    """A socket or a command's stdin, as the selectors see it."""

    waiters: Waiters
    changes: int


class Terminal(Pollable, Protocol):
    """A command's stdin."""

    def start_polling(self) -> None: ...


class SocketStack(TcpStack, Protocol):
    """`Net`, as its sockets see it."""

    sockets: WeakValueDictionary[int, Socket]
    detached: dict[int, Socket]
    active: dict[int, Readiness]
    default_timeout: float | None
    stdin: Terminal | None

    @property
    def clock(self) -> Clock: ...
    @property
    def host(self) -> SocketHost: ...
    @property
    def bound(self) -> PortTable: ...
    def socket_with(self, descriptors: list[int]) -> Any: ...
    def close_in_next_step(self, sock: Socket) -> None: ...
    def resolve_hostname(self, name: str | bytes) -> str: ...
    def is_local_ip(self, ip: str) -> bool: ...
    def is_on_machine(self, ip: str) -> bool: ...
    def source_ip_for(self, destination: str) -> str: ...
    def nodes_in_broadcast(self, source_ip: str) -> list[str]: ...
    def select_node(self, kind: int, source: Address, destination: Address) -> str: ...


def parse_timeout(timeout: Any) -> float | None:
    """Validate an argument to ``settimeout``."""
    if timeout is None:
        return None
    seconds = float(timeout if isinstance(timeout, float) else index(timeout))
    if not seconds >= 0:
        raise ValueError("Timeout value out of range")
    return seconds


def view_bytes(data: Any) -> memoryview:
    """Return the bytes of a buffer, whatever the size of its items."""
    try:
        view = memoryview(data)
    except TypeError:
        raise TypeError(f"a bytes-like object is required, not {type(data).__name__!r}") from None
    return view.cast("B")


class Socket(ABC):
    """A socket object of the program. The network refers to it weakly, so that it can be dropped.

    The slots belong to this object and its descriptor. The ``__dict__`` is the kernel's state of
    the socket, which all objects that ``dup`` or ``socket(fileno=)`` make of it share.
    """

    __slots__ = ("__dict__", "__weakref__", "_closed", "_io_refs", "_number", "fd", "timeout")
    __class__ = socket.socket  # type: ignore[assignment]  # libraries check with isinstance
    family = socket.AF_INET
    type: socket.SocketKind
    listening = False
    changes = 0  # counts the moments at which its readiness may have changed
    on_change: Callable[[], None] | None = None  # if set, it is told of them instead of the loop
    read_shut = False  # by shutdown()
    _blocked_calls = 0  # the threads that are waiting in one of its methods
    _fd_of_blocked_calls: int | None = None  # a duplicate that keeps it open for those threads

    def __init__(self, net: SocketStack, proto: int = 0, fd: int | None = None) -> None:
        self.net, self.proto = net, proto
        self.ip, self.port = ANY, 0
        self.peer: Address | None = None
        self.options: dict[tuple[int, int], Any] = {}
        self.waiters: Waiters = {}  # the threads to wake when its readiness may have changed
        self.label = ""  # describes the next write in the trace
        self.descriptors: list[int] = []  # all that are open; the network identifies it by these
        self._take_descriptor(fd or net.host.next_fd())

    def __hash__(self) -> int:
        return self._number

    def __repr__(self) -> str:
        return f"<simulated socket {self.ip}:{self.port}>"

    def __getstate__(self) -> object:
        raise TypeError("cannot pickle 'socket' object")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def __del__(self) -> None:
        host = self.net.host
        if self.fd not in self.descriptors or not host.alive:
            return
        if running.host is host and host.ctx is not None:
            self._real_close()
        else:  # the run's garbage collection happens outside the host
            self.net.close_in_next_step(self)

    # -- descriptors ----------------------------------------------------------------------

    def _take_descriptor(self, fd: int) -> None:
        self.fd = self._number = fd  # `_number` is the hash, which must outlast close()
        self.timeout: float | None = self.net.default_timeout
        self._io_refs, self._closed = 0, False  # as in socket.socket, for `makefile`
        if fd not in self.descriptors:
            self.descriptors.append(fd)
        self.net.sockets[fd] = self
        if (placeholder := self.net.detached.pop(fd, None)) is not None:
            placeholder.fd = -1  # the object that `detach` left must not close it when it is freed

    def new_object_for(self, fd: int) -> Self:
        """Return another object for this socket, which owns the descriptor ``fd``."""
        other = object.__new__(type(self))
        other.__dict__ = self.__dict__
        other._take_descriptor(fd)
        return other

    def dup(self) -> Self:
        self._check_open()
        other = self.new_object_for(self.net.host.next_fd())
        other.timeout = self.timeout
        return other

    def detach(self) -> int:
        fd, self.fd = self.fd, -1
        if self.net.sockets.get(fd) is self:
            self.net.detached[fd] = self.new_object_for(fd)
        if fd in self.net.active:
            self.net.active[fd] = self.net.sockets[fd]
        return fd

    def fileno(self) -> int:
        return self.fd

    def set_inheritable(self, inheritable: bool) -> None:  # noqa: B027
        """Do nothing: there are no child processes."""

    def get_inheritable(self) -> bool:
        return False

    makefile, _decref_socketios = _Standard.makefile, _Standard._decref_socketios

    def close(self) -> None:
        if running.host is self.net.host:  # a finalizer in another host has no effect
            self._closed = True
            if self._io_refs <= 0:
                self._real_close()

    def _real_close(self) -> None:
        net, fd = self.net, self.fd
        if fd in self.descriptors:
            if self._blocked_calls and self._fd_of_blocked_calls is None:
                # On Linux, a call that another thread is blocked in keeps the socket open.
                self._fd_of_blocked_calls = self.dup().detach()
            self.descriptors.remove(fd)
            for table in (net.sockets, net.active, net.detached):
                table.pop(fd, None)
            if not self.descriptors:
                net.bound.remove(self)
                self._release_resources()
            wake_all(self.waiters)
        self.fd = -1

    def _release_resources(self) -> None:  # noqa: B027
        """Finish closing, after the last descriptor has gone."""

    def _check_open(self) -> None:
        if self.fd not in self.descriptors or running.host is not self.net.host:
            if self.fd != -1:
                self.net.host.refuse_use_by_other_host("a socket")
            raise os_error(errno.EBADF)

    # -- options --------------------------------------------------------------------------

    def setblocking(self, flag: bool) -> None:
        self.timeout = None if flag else 0.0

    def getblocking(self) -> bool:
        return self.timeout != 0

    def settimeout(self, timeout: float | None) -> None:
        self.timeout = parse_timeout(timeout)

    def gettimeout(self) -> float | None:
        return self.timeout

    def setsockopt(self, level: int, option: int, value: Any) -> None:
        self._check_open()
        if (level, option) == (socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP):
            self.net.host.raise_not_simulated(
                "IP multicast", "use broadcast, or send to each peer", is_traceable=False
            )
        if name := _UNMODELLED_OPTIONS.get((level, option)):
            self.net.host.report_unmodelled_option(f"the socket option {name}")
        self.options[level, option] = (
            int(value) if isinstance(value, int) else bytes(view_bytes(value))
        )

    def getsockopt(self, level: int, option: int, size: int = 0) -> Any:
        if level == socket.SOL_SOCKET:
            if option == socket.SO_ERROR:
                return self._take_error()
            if option == socket.SO_TYPE:
                return self.type
            if option in (socket.SO_SNDBUF, socket.SO_RCVBUF):
                return BUFFER_BYTES
        return self.options.get((level, option), bytes(size) if size else 0)

    @abstractmethod
    def _take_error(self) -> int:
        """Return and clear the pending error number, as ``SO_ERROR`` does."""

    # -- addresses ------------------------------------------------------------------------

    def getsockname(self) -> Any:
        return format_address((self.ip, self.port), self.family)

    def getpeername(self) -> Any:
        if self.peer is None:
            raise os_error(errno.ENOTCONN)
        return format_address(self.peer, self.family)

    def bind(self, address: Any) -> None:
        ip, port = self._resolve(address, "bind")
        if self.port:
            raise os_error(errno.EINVAL)
        if not self.net.is_local_ip(ip) and ip not in BROADCASTS:
            raise os_error(errno.EADDRNOTAVAIL)
        self.net.bound.add(self, ip, port)

    @abstractmethod
    def connect(self, address: Any) -> None:
        """Connect to an address."""

    def connect_ex(self, address: Any) -> int:
        address = self._resolve(address, "connect_ex")  # a failed lookup still raises
        try:
            self.connect(address)
        except OSError as error:
            return error.errno or errno.EAGAIN  # a timeout has no number
        return 0

    def _resolve(self, address: Any, caller: str) -> Address:
        name, port = parse_address(address, self.family, caller)
        ip = self.net.resolve_hostname(name)
        self._check_open()
        return ip, port

    def _resolve_destination(self, address: Any, caller: str) -> Address:
        ip, port = self._resolve(address, caller)
        if ip == ANY:
            ip = LOOPBACK if self.ip == ANY else self.ip
        if is_loopback(self.ip) and ip not in BROADCASTS and not self.net.is_on_machine(ip):
            raise os_error(errno.EINVAL)  # a loopback address cannot leave the machine
        return ip, port

    def _autobind_source_address(self, destination: str) -> Address:
        """Bind to a free port if unbound, and return the source address for this destination."""
        if not self.port:
            self.net.bound.add(self, ANY, 0)
        if self.ip == ANY or self.ip in BROADCASTS:
            return self.net.source_ip_for(destination), self.port
        return self.ip, self.port

    # -- receiving and blocking -----------------------------------------------------------

    @abstractmethod
    def recvfrom(self, size: int, flags: int = 0) -> tuple[bytes, Any]:
        """Return up to ``size`` received bytes, and the address of a datagram's sender."""

    def recv(self, size: int, flags: int = 0) -> bytes:
        return self.recvfrom(size, flags)[0]

    def recvfrom_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> tuple[int, Any]:
        with view_bytes(buffer) as view:
            if nbytes > len(view):
                raise ValueError("buffer too small for requested bytes")
            data, sender = self.recvfrom(nbytes or len(view), flags)
            view[: len(data)] = data
        return len(data), sender

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
        return self.recvfrom_into(buffer, nbytes, flags)[0]

    def recvmsg(self, *args: object) -> None:
        self.net.host.raise_not_simulated("socket.recvmsg()", "use recv() or recvfrom()")

    recvmsg_into = recvmsg

    def _check_receive_arguments(self, size: int, flags: int) -> None:
        if index(size) < 0:
            raise ValueError("negative buffersize in recv")
        self._check_open()
        if flags and flags & socket.MSG_OOB:
            self.net.host.raise_not_simulated(
                "urgent data (MSG_OOB)", "send it as ordinary data", is_traceable=False
            )

    @abstractmethod
    def ready_events(self) -> int:
        """Return the selector events for which the socket is ready."""

    def _mark_possibly_ready(self) -> None:
        self.changes += 1
        if self.on_change is not None:
            self.on_change()
            return
        for fd in self.descriptors:
            if (sock := self if fd == self.fd else self.net.sockets.get(fd)) is not None:
                self.net.active[fd] = sock
        if self.waiters:
            wake_all(self.waiters)

    def _wait_until_ready(
        self, events: int, what: str, flags: int = 0, since: float | None = None
    ) -> None:
        """Block until the socket is ready, for as long as its timeout allows.

        Args:
            events: The selector events to wait for.
            what: The call, for reports and refusals.
            flags: The call's ``MSG_`` flags.
            since: The loop's time when the timeout began, if that was before now.
        """
        if self.ready_events() & events:
            return
        host, timeout = self.net.host, self.timeout
        # With a timeout, CPython polls before the system call that sees MSG_DONTWAIT.
        if timeout == 0 or (timeout is None and flags & _DONTWAIT):
            raise os_error(errno.EAGAIN)
        if timeout is not None and since is not None:
            timeout = max(0.0, since + timeout - host.loop.time())
        self._blocked_calls += 1
        try:
            ready = host.threads.wait_until(
                lambda: self.ready_events() & events, [self.waiters], timeout, what
            )
        finally:
            self._blocked_calls -= 1
            if not self._blocked_calls and self._fd_of_blocked_calls is not None:
                host.loop.call_soon(self.net.sockets[self._fd_of_blocked_calls].close)
                self._fd_of_blocked_calls = None
        # With a timeout, CPython waits in poll() and only then makes the system call, which fails
        # if another thread has closed the socket meanwhile.
        if timeout is not None:
            self._check_open()
        if not ready:
            raise TimeoutError("timed out")
