"""A stand-in for a TCP socket that asyncio opens, and that the program has not asked for yet."""

from __future__ import annotations

import socket
from selectors import EVENT_READ
from typing import Any

from splitbrain.sim.programs.host.net.addresses import Address
from splitbrain.sim.programs.host.net.ports import PortStack
from splitbrain.sim.programs.host.net.tcp import Connection
from splitbrain.sim.programs.host.net.tcp_sockets import TcpSocket


class LazySocket:
    """Owns a connection and a descriptor until it is closed, or `materialize` passes them on.

    Attributes:
        listener: The socket that accepted the connection, as (protocol number, options). It is None
            for an outgoing connection, which owns its port too.
    """

    __slots__ = ("connection", "fd", "is_open", "listener", "net")

    def __init__(
        self,
        net: PortStack,
        connection: Connection,
        listener: tuple[int, dict[tuple[int, int], Any]] | None = None,
    ) -> None:
        self.net, self.connection, self.listener = net, connection, listener
        self.fd = net.host.next_fd()
        self.is_open = True

    def __del__(self) -> None:
        if self.is_open and self.net.host.alive:
            self.materialize()  # a dropped socket knows how to close itself outside a step

    def materialize(self) -> TcpSocket:
        """Return the socket that this stands for. If this is closed, that has no connection."""
        net, connection = self.net, self.connection
        proto, options = self.listener or (socket.IPPROTO_TCP, {})
        sock = TcpSocket(net, proto, self.fd)
        sock.timeout = 0.0
        sock.options.update(options)
        (sock.ip, peer_ip), sock.port = connection.ips, connection.port
        sock.peer = peer_ip, connection.peer_port
        # The connections of a killed process belong to the kernel now.
        if self.is_open and net.host.alive:
            sock._attach_connection(connection)
            if self.listener is None:
                net.bound.claim_reservation(sock)
            if self.fd in net.active:
                net.active[self.fd] = sock
        self.is_open = False
        return sock

    def setblocking(self, flag: bool) -> None:
        """Do nothing: asyncio only ever turns blocking off."""

    def ready_events(self) -> int:
        """Return whether it is readable, as a selector event. Nothing waits to write to it."""
        connection = self.connection
        return EVENT_READ if connection.received or connection.eof or connection.ended else 0

    def close(self) -> None:
        """Close the connection, and free the port."""
        if self.is_open:
            self.is_open = False
            net, connection = self.net, self.connection
            net.active.pop(self.fd, None)
            if self.listener is None:
                del net.bound.reserved[connection.port]
            connection.changed = None
            connection.close()


def start_connecting(net: PortStack, destination: Address) -> LazySocket:
    """Send a SYN from a free port, or raise OSError if there is no route.

    The host must not share ``localhost`` with others.
    """
    ip, port = destination
    if (node := net.world.program_node_at_ip(ip)) and node != net.host.name:  # the usual route
        own_port = net.bound.reserve(net.ip)[1]
        return LazySocket(net, Connection(net, own_port, node, port, ips=(net.ip, ip)))
    source = net.bound.reserve(net.source_ip_for(ip))
    try:
        node = net.select_node(socket.SOCK_STREAM, source, destination)
    except OSError:
        del net.bound.reserved[source[1]]
        raise
    return LazySocket(net, Connection(net, source[1], node, port, ips=(source[0], ip)))
