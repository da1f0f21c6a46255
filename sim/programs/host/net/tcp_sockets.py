"""TCP sockets: the program's interface to the connections of `tcp`."""

from __future__ import annotations

import errno
import socket
from collections import deque
from collections.abc import Iterable
from functools import partial
from operator import index
from selectors import EVENT_READ, EVENT_WRITE
from typing import Any

from splitbrain.sim.programs.host.net.addresses import ANY
from splitbrain.sim.programs.host.net.packets import summarize_payload
from splitbrain.sim.programs.host.net.sockets import Socket, SocketStack, view_bytes
from splitbrain.sim.programs.host.net.tcp import (
    BUFFER_BYTES,
    TCP_USER_TIMEOUT,
    Connection,
    HandshakeBytes,
)
from splitbrain.sim.programs.host.running import os_error
from splitbrain.sim.programs.lifecycle import Checkpoint

_Standard: Any = socket.socket  # its private members have no type stubs
# The options for the arguments of `start_keepalive`, with Linux's defaults.
_KEEPALIVE = (("TCP_KEEPIDLE", 7200), ("TCP_KEEPINTVL", 75), ("TCP_KEEPCNT", 9))


# These two callbacks get a socket's descriptors and not the socket, which they would keep alive.
def _on_connection_changed(net: SocketStack, descriptors: list[int]) -> None:
    if descriptors and (sock := net.sockets.get(descriptors[0])) is not None:
        sock._mark_possibly_ready()


def _on_handshake_done(net: SocketStack, descriptors: list[int], connection: Connection) -> None:
    connection.changed = None
    listener = net.socket_with(descriptors)
    if listener is None or not listener.listening:
        connection.reset()
    elif not connection.ended:
        listener._backlog.append(connection)
        listener._mark_possibly_ready()


class TcpSocket(Socket):
    """A listening socket, or the program's end of a `Connection`."""

    type = socket.SOCK_STREAM
    connection: Connection | None = None
    encrypted = False  # whether it sends TLS records, whose bytes and sizes differ between replays
    _connecting = False

    def __init__(self, net: SocketStack, proto: int = 0, fd: int | None = None) -> None:
        super().__init__(net, proto, fd)
        self._backlog: deque[Connection] = deque()

    # -- listening ------------------------------------------------------------------------

    def listen(self, backlog: int = 0) -> None:
        index(backlog)  # only checks the type: the backlog is unlimited
        self._check_open()
        if self.connection is not None:
            raise os_error(errno.EINVAL)
        self._autobind_source_address(ANY)
        self.net.bound.start_listening(self)
        self.read_shut = False

    def enqueue_when_established(self, connection: Connection) -> None:
        """Queue an incoming connection once its handshake completes."""
        connection.changed = partial(_on_handshake_done, self.net, self.descriptors, connection)

    def accept(self) -> tuple[TcpSocket, Any]:
        self._check_open()
        if self.listening:
            self._wait_until_ready(EVENT_READ, "socket.accept()")
        if not self.listening:
            raise os_error(errno.EINVAL)
        connection, sock = self._backlog.popleft(), TcpSocket(self.net, self.proto)
        sock.ip, peer_ip = connection.ips
        sock.port, sock.family = self.port, self.family
        sock.peer = peer_ip, connection.peer_port
        sock.options.update(self.options)
        sock._attach_connection(connection)
        return sock, sock.getpeername()

    def _stop_listening(self) -> None:
        self.listening = False
        while self._backlog:
            self._backlog.popleft().reset()

    # -- connecting -----------------------------------------------------------------------

    def connect(self, address: Any) -> None:
        ip, port = self._resolve_destination(address, "connect")
        if self.listening or (self.connection is not None and not self._connecting):
            raise os_error(errno.EISCONN)
        if self.connection is None:
            self._start_connecting(ip, port)
            if self.timeout == 0:
                raise os_error(errno.EINPROGRESS)
            if self.timeout is not None:
                # With a timeout, CPython polls for the result and does not call connect(2) again.
                # To Linux, the attempt thus stays open until the program's next connect().
                self._wait_until_ready(EVENT_WRITE, "socket.connect()")
                if not self._is_established():
                    raise os_error(self._take_error())
                return
        if not self._is_established():
            if self.timeout is not None and not self.ready_events():
                raise os_error(errno.EALREADY)
            self._wait_until_ready(EVENT_WRITE, "socket.connect()")
        self._finish_connecting()

    def _start_connecting(self, ip: str, port: int) -> None:
        source = self._autobind_source_address(ip)
        node = self.net.select_node(self.type, source, (ip, port))
        self._bound_ip = self.ip  # restored if the attempt fails
        self.ip = source[0]
        self.peer = ip, port
        self._connecting = True
        self._attach_connection(Connection(self.net, self.port, node, port, ips=(self.ip, ip)))

    def _finish_connecting(self) -> None:
        """End the attempt. If it has failed, raise its error and allow another."""
        self._connecting = False
        if not self._is_established():
            error = self._take_error() or errno.ECONNABORTED
            self.connection, self.peer, self.ip = None, None, self._bound_ip
            raise os_error(error)

    def _is_established(self) -> bool:
        return self.connection is not None and self.connection.established

    def getpeername(self) -> Any:
        if not self._is_established():
            raise os_error(errno.ENOTCONN)
        return super().getpeername()

    def _attach_connection(self, connection: Connection) -> None:
        self.connection, self.read_shut = connection, False
        connection.changed = partial(_on_connection_changed, self.net, self.descriptors)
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

    # -- sending and receiving ------------------------------------------------------------

    def send(self, data: Any, flags: int = 0) -> int:
        if type(data) is bytes and len(data) <= BUFFER_BYTES:
            return self._send_some(data, 0, flags)
        with view_bytes(data) as view:  # a traceback must not keep a bytearray from resizing
            sent = self._send_some(view, 0, flags)
            while sent < len(view) and self.timeout is None:  # a blocking send takes everything
                try:
                    sent += self._send_some(view, sent, flags)
                except OSError:
                    break
        return sent

    def sendall(self, data: Any, flags: int = 0) -> None:
        since = self.net.clock.monotonic_us() / 1e6
        if type(data) is bytes and len(data) <= BUFFER_BYTES:
            self._send_some(data, 0, flags, since)
            return
        with view_bytes(data) as view:
            sent = self._send_some(view, 0, flags, since)
            while sent < len(view):
                sent += self._send_some(view, sent, flags, since)

    def _send_some(
        self, view: bytes | memoryview, start: int, flags: int, since: float | None = None
    ) -> int:
        connection = self._require_connection(errno.EPIPE)
        if not connection.established or connection.unacked_bytes >= BUFFER_BYTES:
            self._wait_until_ready(EVENT_WRITE, "socket.send()", flags, since)
        if connection.ended or connection.shut:
            raise os_error(self._take_error() or errno.EPIPE)
        if data := bytes(view[start : start + BUFFER_BYTES]):
            text, self.label = self.label, ""
            if self.encrypted and not text:
                data, text = HandshakeBytes(data), "(TLS)"
            connection.write(data, text or summarize_payload(data), split=not self.encrypted)
        return len(data)

    def sendto(self, data: Any, *flags_and_address: Any) -> int:
        self._resolve(flags_and_address[-1], "sendto")  # Linux ignores the address
        return self.send(data, *flags_and_address[:-1])

    def sendmsg(self, buffers: Iterable[Any]) -> int:
        if self.timeout is None:
            return self.send(b"".join(buffers))
        data = bytearray()
        for buffer in buffers:
            data += buffer[: max(0, BUFFER_BYTES - len(data))]
        return self.send(data)

    _check_sendfile_params = _Standard._check_sendfile_params
    sendfile = _Standard._sendfile_use_send

    def recvfrom(self, size: int, flags: int = 0) -> tuple[bytes, None]:
        self._check_receive_arguments(size, flags)
        self.net.host.threads.reach(Checkpoint.WAITING)
        if not size:
            return b"", None
        connection = self.connection or self._require_connection()
        if not connection.received:
            self._wait_until_ready(EVENT_READ, "socket.recv()", flags)
        if connection.error and not connection.received and not connection.eof:
            raise os_error(self._take_error())
        if flags and flags & socket.MSG_PEEK:
            return bytes(connection.received[:size]), None
        data = connection.read(size)
        # A timeout makes the descriptor non-blocking, and then MSG_WAITALL has no effect.
        if flags and flags & socket.MSG_WAITALL and self.timeout is None:
            data += self._receive_remainder(connection, size - len(data), flags)
        return data, None

    def _receive_remainder(self, connection: Connection, size: int, flags: int) -> bytearray:
        data = bytearray()
        while len(data) < size:
            try:
                self._wait_until_ready(EVENT_READ, "socket.recv()", flags)
            except BlockingIOError:
                break
            if not connection.received:
                break
            data += connection.read(size - len(data))
        return data

    def ready_events(self) -> int:
        connection = self.connection
        if connection is None:
            return EVENT_READ if self._backlog or self.read_shut else 0
        if connection.ended:
            return EVENT_READ | EVENT_WRITE
        readable = connection.received or connection.eof or self.read_shut
        writable = connection.shut or (
            connection.established and connection.unacked_bytes < BUFFER_BYTES
        )
        return (EVENT_READ if readable else 0) | (EVENT_WRITE if writable else 0)

    def _take_error(self) -> int:
        if self.connection is None:
            return 0
        error, self.connection.error = self.connection.error, 0
        return error

    # -- closing --------------------------------------------------------------------------

    def shutdown(self, how: int) -> None:
        self._check_open()
        if how not in (socket.SHUT_RD, socket.SHUT_WR, socket.SHUT_RDWR):
            raise os_error(errno.EINVAL)
        if self.listening:
            if how != socket.SHUT_WR:
                self._stop_listening()
        elif (connection := self._require_connection()).ended or not connection.established:
            raise os_error(errno.ENOTCONN)
        elif how != socket.SHUT_RD:
            connection.shutdown()
        self.read_shut |= how != socket.SHUT_WR
        self._mark_possibly_ready()

    def connections_reset_by_close(self) -> list[Connection]:
        """Return a listener's backlog, or the socket's connection if SO_LINGER says to abort it."""
        linger = self.options.get((socket.SOL_SOCKET, socket.SO_LINGER), b"")
        # The two halves of a struct linger are a switch and a timeout. On with 0 means abort.
        aborts = any(linger) and not any(linger[len(linger) // 2 :])
        return [self.connection] if self.connection and aborts else [*self._backlog]

    def _release_resources(self) -> None:
        self._stop_listening()
        if self.connection is not None:
            self.connection.changed = None
            if self.connections_reset_by_close():
                self.connection.reset()
            self.connection.close()
