"""UDP sockets."""

from __future__ import annotations

import errno
import socket
from collections import deque
from selectors import EVENT_READ, EVENT_WRITE
from typing import Any

from splitbrain.sim.programs.host.net.addresses import BROADCASTS, Address, format_address
from splitbrain.sim.programs.host.net.packets import Udp, attach_body, summarize_payload
from splitbrain.sim.programs.host.net.sockets import Socket, SocketStack, view_bytes
from splitbrain.sim.programs.host.running import os_error
from splitbrain.sim.programs.lifecycle import Checkpoint

_MAX_DATAGRAM = 65507  # bytes
MAX_QUEUED = 256  # unread datagrams per socket; further ones are dropped


class UdpSocket(Socket):
    """Each datagram is one message, which the network may drop, duplicate or reorder.

    A datagram's body is (sender's address, destination IP, data, whether the sender is connected).
    """

    type = socket.SOCK_DGRAM
    _error = 0
    _write_shut = False

    def __init__(self, net: SocketStack, proto: int = 0) -> None:
        super().__init__(net, proto)
        self._datagrams: deque[tuple[bytes, Address]] = deque()

    def connect(self, address: Any) -> None:
        self.peer = self._resolve_destination(address, "connect")
        self.ip = self._autobind_source_address(self.peer[0])[0]

    def listen(self, backlog: int = 0) -> None:
        raise os_error(errno.EOPNOTSUPP)

    accept = listen

    def send(self, data: Any, flags: int = 0) -> int:
        self._check_open()
        if self.peer is None:
            raise os_error(errno.EDESTADDRREQ)
        return self.sendto(data, self.peer)

    def sendall(self, data: Any, flags: int = 0) -> None:
        self.send(data, flags)

    def sendto(self, data: Any, *flags_and_address: Any) -> int:
        if not 1 <= len(flags_and_address) <= 2:
            given = 1 + len(flags_and_address)
            raise TypeError(f"sendto() takes 2 or 3 arguments ({given} given)")
        data, net = bytes(view_bytes(data)), self.net
        ip, port = self._resolve_destination(flags_and_address[-1], "sendto")
        if not port:
            raise os_error(errno.EINVAL)
        if len(data) > _MAX_DATAGRAM or self._error:
            raise os_error(self._take_error() or errno.EMSGSIZE)
        if self._write_shut:
            raise os_error(errno.EPIPE)
        if ip in BROADCASTS and not self.options.get((socket.SOL_SOCKET, socket.SO_BROADCAST)):
            raise os_error(errno.EACCES)
        sender = self._autobind_source_address(ip)
        if ip in BROADCASTS:
            nodes = net.nodes_in_broadcast(sender[0])
        else:
            nodes = [net.select_node(self.type, sender, (ip, port))]
        packet = Udp(port, self.label or summarize_payload(data))
        self.label = ""
        attach_body(packet, (sender, ip, data, self.peer is not None and ip not in BROADCASTS))
        for node in nodes:
            net.send(node, packet)
        return len(data)

    def recvfrom(self, size: int, flags: int = 0) -> tuple[bytes, Any]:
        self._check_receive_arguments(size, flags)
        self.net.host.threads.reach(Checkpoint.WAITING)
        self._wait_until_ready(EVENT_READ, "socket.recvfrom()", flags)
        if self._error:
            raise os_error(self._take_error())
        if not self._datagrams:  # after a shutdown
            return b"", None
        peek = flags and flags & socket.MSG_PEEK
        data, sender = self._datagrams[0] if peek else self._datagrams.popleft()
        return data[:size], format_address(sender, self.family)

    def next_datagram_size(self) -> int:
        """Return the size of the datagram that would be received next, or 0 if there is none."""
        return len(self._datagrams[0][0]) if self._datagrams else 0

    def shutdown(self, how: int) -> None:
        self._check_open()
        self.read_shut |= how != socket.SHUT_WR
        self._write_shut |= how != socket.SHUT_RD
        self._mark_possibly_ready()
        if self.peer is None:  # Linux reports this, but wakes the readers all the same
            raise os_error(errno.ENOTCONN)

    def accepts_sender(self, sender: Address) -> bool:
        """Return whether the socket is unconnected, or connected to this address."""
        return self.peer in (None, sender)

    def enqueue_datagram(self, sender: Address, data: bytes | None) -> None:
        """Queue a datagram. None stands for an ICMP "port unreachable"."""
        if data is None:
            self._error = errno.ECONNREFUSED if self.peer else 0
        elif len(self._datagrams) < MAX_QUEUED:
            self._datagrams.append((data, sender))
        self._mark_possibly_ready()

    def ready_events(self) -> int:
        # After a shutdown, Linux ends only the reads that block without a timeout.
        readable = self._datagrams or self._error or (self.read_shut and self.timeout is None)
        return EVENT_WRITE | (EVENT_READ if readable else 0)

    def _take_error(self) -> int:
        error, self._error = self._error, 0
        return error
