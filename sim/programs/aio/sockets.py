"""Non-blocking IPv4 sockets with the interface of ``socket.socket`` and the errors of Linux."""

from __future__ import annotations

import errno
import socket
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Iterable
from functools import partial
from selectors import EVENT_READ, EVENT_WRITE
from typing import Any, NoReturn, Self

from splitbrain.sim.programs.aio.packets import Udp, attach_body, summarize_payload
from splitbrain.sim.programs.aio.running import os_error, running
from splitbrain.sim.programs.aio.tcp import BUFFER_BYTES, TCP_USER_TIMEOUT, Connection
from splitbrain.sim.programs.aio.threads.scheduler import wake_all

ANY, LOOPBACK = "0.0.0.0", "127.0.0.1"
Address = tuple[str, int]
_MAX_DATAGRAM, _MAX_QUEUED = 65507, 256
_BROADCAST = ("<broadcast>", "255.255.255.255", "10.255.255.255")
_KEEPALIVE = (("TCP_KEEPIDLE", 7200), ("TCP_KEEPINTVL", 75), ("TCP_KEEPCNT", 9))


class Socket(ABC):
    """The part that TCP and UDP sockets have in common."""

    __class__ = socket.socket  # type: ignore[assignment]  # libraries check with isinstance
    family = socket.AF_INET
    type: socket.SocketKind

    def __init__(self, net: Any, proto: int = 0) -> None:
        self.net, self.proto = net, proto
        self.ip, self.port = ANY, 0
        self.peer: Address | None = None
        self.timeout: float | None = None
        self.options: dict[tuple[int, int], Any] = {}
        self.queue: deque[Any] = deque()  # datagrams, or connections to accept
        self.waiters: dict[Any, None] = {}  # the threads to wake when its readiness may change
        self.label = ""  # describes the next write in the trace
        self.fd: int = net.host.next_fd()
        self._number: int = self.fd
        net.sockets[self.fd] = self

    def __hash__(self) -> int:
        return self._number

    def __repr__(self) -> str:
        return f"<simulated socket {self.ip}:{self.port}>"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def fileno(self) -> int:
        return self.fd

    def setblocking(self, flag: bool) -> None:
        self.timeout = None if flag else 0.0

    def getblocking(self) -> bool:
        return self.timeout != 0

    def settimeout(self, timeout: float | None) -> None:
        self.timeout = timeout

    def gettimeout(self) -> float | None:
        return self.timeout

    def set_inheritable(self, inheritable: bool) -> None:  # noqa: B027
        """Do nothing: there are no child processes."""

    def setsockopt(self, level: int, option: int, value: Any) -> None:
        if (level, option) == (socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP):
            self.net.host.raise_not_simulated("IP multicast", "use broadcast, or send to each peer")
        self.options[level, option] = value

    def getsockopt(self, level: int, option: int, size: int = 0) -> Any:
        if level == socket.SOL_SOCKET:
            if option == socket.SO_ERROR:
                return self._take_error()
            if option == socket.SO_TYPE:
                return self.type
            if option in (socket.SO_SNDBUF, socket.SO_RCVBUF):
                return BUFFER_BYTES
        return self.options.get((level, option), bytes(size) if size else 0)

    def getsockname(self) -> Address:
        return self.ip, self.port

    def getpeername(self) -> Address:
        if self.peer is None:
            raise os_error(errno.ENOTCONN)
        return self.peer

    def bind(self, address: Address) -> None:
        self._check_open()
        ip = self.net.resolve_hostname(address[0])
        if not 0 <= address[1] <= 0xFFFF:
            raise OverflowError("bind(): port must be 0-65535.")
        if self.port or not self.net.is_local_ip(ip):
            raise os_error(errno.EINVAL if self.port else errno.EADDRNOTAVAIL)
        self.ip, self.port = ip, self.net.reserve_port(self, address[1])

    def connect(self, address: Address) -> None:
        self._check_open()
        ip = self.net.resolve_hostname(address[0])
        self.ip, self.peer = self._autobind_source_address(ip)[0], (ip, address[1])

    def connect_ex(self, address: Address) -> int:
        try:
            self.connect(address)
        except OSError as error:
            return error.errno or 0
        return 0

    @abstractmethod
    def recv(self, size: int, flags: int = 0) -> bytes:
        """Return up to ``size`` received bytes."""

    def recv_into(self, buffer: Any, size: int = 0, flags: int = 0) -> int:
        data = self.recv(size or len(buffer), flags)
        buffer[: len(data)] = data
        return len(data)

    def close(self) -> None:
        if self.fd < 0 or running.host is not self.net.host:  # a finalizer has no effect
            return
        del self.net.sockets[self.fd]
        self.net.active.pop(self.fd, None)
        self.fd = -1
        if self.net.bound.get((self.type, self.port)) is self:
            del self.net.bound[self.type, self.port]
        self._release_resources()

    def _refuse_unsupported_method(self, *args: object, **kwargs: object) -> None:
        self.net.host.raise_not_simulated(
            "this socket method", "use asyncio's streams or transports"
        )

    dup = detach = makefile = recvmsg = sendfile = _refuse_unsupported_method

    @abstractmethod
    def ready_events(self) -> int:
        """Return the selector events for which the socket is ready."""

    @abstractmethod
    def _take_error(self) -> int:
        """Return and clear the pending error number, as ``SO_ERROR`` does."""

    def _release_resources(self) -> None:
        self.queue.clear()

    def _mark_possibly_ready(self) -> None:
        self.net.active[self.fd] = self
        wake_all(self.waiters)

    def _autobind_source_address(self, destination: str) -> Address:
        if not self.port:
            self.port = self.net.reserve_port(self, 0)
        if self.ip != ANY:
            return self.ip, self.port
        return LOOPBACK if destination.startswith("127.") else self.net.ip, self.port

    def _check_open(self) -> None:
        if self.fd < 0 or running.host is not self.net.host:
            raise os_error(errno.EBADF)

    def _raise_would_block(self, number: int = errno.EAGAIN) -> NoReturn:
        if self.timeout != 0:
            self.net.host.raise_not_simulated(
                "a blocking socket call", "use asyncio's streams or an async client"
            )
        raise os_error(number)


class UdpSocket(Socket):
    """Each datagram is one message, which the network may drop, duplicate or reorder."""

    type = socket.SOCK_DGRAM
    _error = 0

    def send(self, data: Any, flags: int = 0) -> int:
        if self.peer is None:
            raise os_error(errno.EDESTADDRREQ)
        return self.sendto(data, self.peer)

    def sendto(self, data: Any, *flags_and_address: Any) -> int:
        self._check_open()
        (name, port), data, net = flags_and_address[-1], bytes(memoryview(data)), self.net
        if len(data) > _MAX_DATAGRAM or self._error:
            raise os_error(self._take_error() or errno.EMSGSIZE)
        if name not in _BROADCAST:
            name = net.resolve_hostname(name)
            nodes = [net.node_for_ip(name)]
        elif self.options.get((socket.SOL_SOCKET, socket.SO_BROADCAST)):
            nodes = net.world.program_node_ids()
        else:
            raise os_error(errno.EACCES)
        packet, self.label = Udp(port, self.label or summarize_payload(data)), ""
        attach_body(packet, (self._autobind_source_address(name), data, self.peer is not None))
        for node in nodes:
            net.send(node, packet)
        return len(data)

    def recvfrom(self, size: int, flags: int = 0) -> tuple[bytes, Address]:
        self._check_open()
        if self._error:
            raise os_error(self._take_error())
        if not self.queue:
            self._raise_would_block()
        data, sender = self.queue[0] if flags & socket.MSG_PEEK else self.queue.popleft()
        return data[:size], sender

    def recvfrom_into(self, buffer: Any, size: int = 0, flags: int = 0) -> tuple[int, Address]:
        data, sender = self.recvfrom(size or len(buffer), flags)
        buffer[: len(data)] = data
        return len(data), sender

    def recv(self, size: int, flags: int = 0) -> bytes:
        return self.recvfrom(size, flags)[0]

    def accepts_sender(self, sender: Address) -> bool:
        """Return whether the socket is unconnected, or connected to this address."""
        if self.peer is None or self.peer == sender:
            return True
        return self.peer[1] == sender[1] and all(
            map(self.net.is_local_ip, (self.peer[0], sender[0]))
        )

    def enqueue_datagram(self, sender: Address, data: bytes | None) -> None:
        """Queue a datagram. None stands for an ICMP "port unreachable"."""
        if data is None:
            self._error = errno.ECONNREFUSED
        elif len(self.queue) < _MAX_QUEUED:
            self.queue.append((data, sender))
        self._mark_possibly_ready()

    def ready_events(self) -> int:
        return EVENT_WRITE | (EVENT_READ if self.queue or self._error else 0)

    def _take_error(self) -> int:
        error, self._error = self._error, 0
        return error


class TcpSocket(Socket):
    """A listening socket, or the program's end of a `Connection`."""

    type = socket.SOCK_STREAM
    connection: Connection | None = None
    listening = encrypted = _read_shut = False

    def listen(self, backlog: int = 0) -> None:
        self._check_open()
        self._autobind_source_address(ANY)
        self.listening = True

    def enqueue_when_established(self, connection: Connection) -> None:
        """Queue an incoming connection once its handshake completes."""
        connection.changed = partial(self._on_handshake_done, connection)

    def _on_handshake_done(self, connection: Connection) -> None:
        connection.changed = None
        if self.fd < 0:
            connection.reset()
        elif not connection.ended:
            self.queue.append(connection)
            self._mark_possibly_ready()

    def accept(self) -> tuple[TcpSocket, Address]:
        self._check_open()
        if not self.listening:
            raise os_error(errno.EINVAL)
        if not self.queue:
            self._raise_would_block()
        connection, sock = self.queue.popleft(), TcpSocket(self.net, self.proto)
        local = connection.peer == self.net.host.name and self.ip != self.net.ip
        ip = LOOPBACK if local else self.net.world.ip_of(connection.peer)
        (sock.ip, sock.port), sock.peer = (
            self._autobind_source_address(ip),
            (ip, connection.peer_port),
        )
        sock.options.update(self.options)
        sock._attach_connection(connection)
        return sock, sock.peer

    def connect(self, address: Address) -> None:
        if self.connection is not None:
            state = errno.EISCONN if self.connection.established else errno.EALREADY
            raise os_error(self._take_error() or state)
        if self.timeout == 0:
            node = self.net.node_for_ip(self.net.resolve_hostname(address[0]))
            super().connect(address)
            self._attach_connection(Connection(self.net, self.port, node, address[1]))
        self._raise_would_block(errno.EINPROGRESS)

    def _attach_connection(self, connection: Connection) -> None:
        self.connection, connection.changed = connection, self._mark_possibly_ready
        self._configure_keepalive()

    def setsockopt(self, level: int, option: int, value: Any) -> None:
        super().setsockopt(level, option, value)
        self._configure_keepalive()

    def _configure_keepalive(self) -> None:
        if self.connection is not None:
            user_timeout_ms = self.options.get((socket.IPPROTO_TCP, TCP_USER_TIMEOUT), 0)
            self.connection.user_timeout_s = user_timeout_ms / 1000
            self.connection.stop_timer("keepalive")
            if self.options.get((socket.SOL_SOCKET, socket.SO_KEEPALIVE)):
                settings = (
                    self.options.get((socket.IPPROTO_TCP, getattr(socket, name, -1)), default)
                    for name, default in _KEEPALIVE
                )
                self.connection.start_keepalive(*settings)

    def _require_connection(self, otherwise: int = errno.ENOTCONN) -> Connection:
        self._check_open()
        if self.connection is None:
            raise os_error(otherwise)
        return self.connection

    def send(self, data: Any, flags: int = 0) -> int:
        connection = self._require_connection(errno.EPIPE)
        if connection.ended or connection.shut:
            raise os_error(self._take_error() or errno.EPIPE)
        if connection.unacked_bytes >= BUFFER_BYTES or not connection.established:
            self._raise_would_block()
        if type(data) is not bytes or len(data) > BUFFER_BYTES:
            data = bytes(memoryview(data).cast("B")[:BUFFER_BYTES])
        if data:
            # OpenSSL's randomness varies the bytes and sizes of a handshake: neither may show.
            text, self.label = (
                self.label or ("(TLS)" if self.encrypted else summarize_payload(data)),
                "",
            )
            connection.write(data, text, split=not self.encrypted)
        return len(data)

    def sendall(self, data: Any, flags: int = 0) -> None:
        while data:
            data = data[self.send(data) :]

    def sendmsg(self, buffers: Iterable[Any]) -> int:
        data = bytearray()
        for buffer in buffers:
            data += buffer[: max(0, BUFFER_BYTES - len(data))]
        return self.send(data)

    def recv(self, size: int, flags: int = 0) -> bytes:
        connection = self._require_connection()
        if not connection.received and not connection.eof:
            if connection.error:
                raise os_error(self._take_error())
            if not connection.ended and not self._read_shut:
                self._raise_would_block()
        if flags and flags & socket.MSG_PEEK:
            return bytes(connection.received[:size])
        return connection.read(size)

    def shutdown(self, how: int) -> None:
        connection = self._require_connection()
        if connection.ended or not connection.established:
            raise os_error(errno.ENOTCONN)
        if how != socket.SHUT_RD:
            connection.shutdown()
        self._read_shut |= how != socket.SHUT_WR
        self._mark_possibly_ready()

    def ready_events(self) -> int:
        connection = self.connection
        if connection is None:
            return EVENT_READ if self.queue else 0
        if connection.ended:
            return EVENT_READ | EVENT_WRITE
        readable = connection.received or connection.eof or self._read_shut
        writable = connection.established and connection.unacked_bytes < BUFFER_BYTES
        return (EVENT_READ if readable else 0) | (EVENT_WRITE if writable else 0)

    def _take_error(self) -> int:
        if self.connection is None:
            return 0
        error, self.connection.error = self.connection.error, 0
        return error

    def _release_resources(self) -> None:
        while self.queue:
            self.queue.popleft().reset()
        if self.connection is not None:
            self.connection.changed = None
            linger = self.options.get((socket.SOL_SOCKET, socket.SO_LINGER), b"")
            if any(linger) and not any(linger[len(linger) // 2 :]):  # on, with a timeout of 0
                self.connection.reset()
            self.connection.close()
