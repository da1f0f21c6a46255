"""``socket.socketpair``. Data stays within the host, so it takes no time and sends no packets."""

from __future__ import annotations

import errno
import socket
from collections.abc import Callable
from selectors import EVENT_WRITE
from typing import Any

from splitbrain.sim.programs.host.net.sockets import Socket, SocketHost, view_bytes
from splitbrain.sim.programs.host.net.tcp_sockets import TcpSocket
from splitbrain.sim.programs.host.net.udp_sockets import MAX_QUEUED, UdpSocket
from splitbrain.sim.programs.host.running import os_error

_FAMILY = getattr(socket, "AF_UNIX", socket.AF_INET)
_TYPE_MASK = 0xF  # removes flags such as SOCK_NONBLOCK from a socket's type


class _StreamEnd:
    """Takes the place of a TCP `Connection`, and writes directly into the other end's buffer."""

    established = True
    other: _StreamEnd

    def __init__(self) -> None:
        self.changed: Callable[[], None] | None = None
        self.received = bytearray()
        self.error = 0
        self.eof = self.shut = self.ended = False

    @property
    def unacked_bytes(self) -> int:
        return len(self.other.received)

    def write(self, data: bytes, text: str, *, split: bool) -> None:
        if self.other.ended:
            raise os_error(errno.EPIPE)
        self.other.received += data
        self._notify_other_end()

    def read(self, size: int) -> bytes:
        data = bytes(self.received[:size])
        del self.received[:size]
        self._notify_other_end()
        return data

    def shutdown(self) -> None:
        self.shut = self.other.eof = True
        self._notify_other_end()

    def close(self) -> None:
        self.ended = self.other.shut = True
        if self.received:
            self.other.ended, self.other.error = True, errno.ECONNRESET
        else:
            self.other.eof = True
        self._notify_other_end()

    def _notify_other_end(self) -> None:
        if self.other.changed is not None:
            self.other.changed()


class _Unnamed:
    """Gives a socket the empty address that both ends of a pair report."""

    __slots__ = ()
    family = _FAMILY

    def getsockname(self) -> str:
        return ""

    getpeername = getsockname


class _StreamPairSocket(_Unnamed, TcpSocket):
    def _configure_keepalive(self) -> None:
        """Do nothing: there is no peer to lose."""

    def _release_resources(self) -> None:
        assert self.connection is not None
        self.connection.close()


class _DatagramPairSocket(_Unnamed, UdpSocket):
    other_descriptors: list[int]

    def send(self, data: Any, flags: int = 0) -> int:
        self._check_open()
        self._wait_until_ready(EVENT_WRITE, "socket.send()", flags)
        other, data = self.net.socket_with(self.other_descriptors), bytes(view_bytes(data))
        if self._write_shut or other is None:
            raise os_error(errno.EPIPE if self._write_shut else errno.ECONNREFUSED)
        other.enqueue_datagram(self.peer, data)
        return len(data)

    def recvfrom(self, size: int, flags: int = 0) -> tuple[bytes, None]:
        data = super().recvfrom(size, flags)[0]
        self._release_resources()  # despite its name, this only wakes the sender
        return data, None

    def ready_events(self) -> int:
        other = self.net.socket_with(self.other_descriptors)
        is_full = other is not None and len(other._datagrams) >= MAX_QUEUED
        return super().ready_events() & ~(EVENT_WRITE if is_full else 0)

    def _release_resources(self) -> None:
        """Wake a sender that waits for room in this socket's queue."""
        if (other := self.net.socket_with(self.other_descriptors)) is not None:
            other._mark_possibly_ready()


def create_socket_pair(
    host: SocketHost, family: int | None = None, type: int = socket.SOCK_STREAM, proto: int = 0
) -> tuple[Socket, Socket]:
    """Simulate ``socket.socketpair``."""
    if family not in (None, _FAMILY):
        raise os_error(errno.EOPNOTSUPP)
    pair: Any
    if type & _TYPE_MASK == socket.SOCK_STREAM:
        pair = _StreamPairSocket(host.net), _StreamPairSocket(host.net)
        ends = _StreamEnd(), _StreamEnd()
        for sock, end, other in zip(pair, ends, ends[::-1], strict=True):
            end.other = other
            sock._attach_connection(end)
    elif type & _TYPE_MASK == socket.SOCK_DGRAM:
        pair = _DatagramPairSocket(host.net), _DatagramPairSocket(host.net)
        for sock, other in (pair, pair[::-1]):
            sock.other_descriptors = other.descriptors
    else:
        host.raise_not_simulated("this type of socket pair", "use SOCK_STREAM or SOCK_DGRAM")
    for sock in pair:
        sock.peer = sock.ip, sock.port
        if type & getattr(socket, "SOCK_NONBLOCK", 0):
            sock.setblocking(False)
    return pair[0], pair[1]
