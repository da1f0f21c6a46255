"""The network stack of a host: names, ports, and the demultiplexing of packets."""

from __future__ import annotations

import errno
import re
import socket
from typing import Any

from splitbrain.sim.programs.aio.packets import Packet, TcpControl, Udp, attach_body
from splitbrain.sim.programs.aio.running import os_error
from splitbrain.sim.programs.aio.sockets import (
    ANY,
    LOOPBACK,
    Socket,
    TcpSocket,
    UdpSocket,
)
from splitbrain.sim.programs.aio.tcp import UNNUMBERED, Connection

_ALIASES = {"": ANY, "::": ANY, "::1": LOOPBACK, "localhost": LOOPBACK}
_IPV4 = re.compile(r"\d{1,3}(\.\d{1,3}){3}")
_EPHEMERAL = range(32768, 61000)
_LOOPBACK_S = 20e-6


def create_socket(
    host: Any, cls: type, family: int = -1, type: int = -1, proto: int = 0, fileno: Any = None
) -> Socket:
    """Create a socket in place of ``socket.socket``."""
    if family == socket.AF_INET6:
        # Not a refusal: many libraries try IPv6 first and fall back on this error.
        raise OSError(errno.EAFNOSUPPORT, "the simulated host has no IPv6; configure IPv4 instead")
    if cls is not socket.socket:
        host.raise_not_simulated(
            f"the socket class {cls.__name__}", "use asyncio's streams, with ssl= for TLS"
        )
    if fileno in host.net.sockets:
        return host.net.sockets[fileno]  # type: ignore[no-any-return]
    kind = socket.SOCK_STREAM if type == -1 else type & 15
    classes = [one for one in (TcpSocket, UdpSocket) if one.type == kind]
    if family not in (-1, socket.AF_INET) or fileno is not None or not classes:
        host.raise_not_simulated("a Unix, raw or inherited socket", "use TCP or UDP on localhost")
    sock: Socket = classes[0](host.net, proto)
    sock.setblocking(type == -1 or not type & getattr(socket, "SOCK_NONBLOCK", 0))
    return sock


class Net:
    """Owns the sockets and connections of one incarnation."""

    def __init__(self, host: Any) -> None:
        self.host, self.world = host, host.machine.world
        self.ip: str = self.world.ip_of(host.name)
        self.sockets: dict[int, Socket] = {}
        self.active: dict[int, Socket] = {}  # the sockets that may be ready
        self.bound: dict[tuple[int, int], Any] = {}  # by socket type and port
        self.connections: dict[int, Connection] = {}
        self.accepted: dict[int, Connection] = {}  # by the peer's id, to ignore a duplicate SYN
        self._port: int = host.rng.randrange(len(_EPHEMERAL))

    def resolve_hostname(self, name: str | bytes) -> str:
        """Return the IPv4 address of a host name, or raise ``socket.gaierror``."""
        name = name.decode() if isinstance(name, bytes) else name
        if _IPV4.fullmatch(name):
            return name
        if ip := _ALIASES.get(name) or self.world.ip_of(name.removesuffix(".")):
            return ip
        why = f"Name or service not known: {name!r} is not a node of the simulated cluster"
        raise socket.gaierror(socket.EAI_NONAME, why)

    def getaddrinfo(
        self, host: Any, port: Any, family: int = 0, type: int = 0, proto: int = 0, flags: int = 0
    ) -> list[Any]:
        """Resolve like ``socket.getaddrinfo`` on a machine without IPv6."""
        if family not in (socket.AF_UNSPEC, socket.AF_INET):
            raise socket.gaierror(socket.EAI_FAMILY, "only IPv4 is simulated")
        if host is None:
            host = ANY if flags & socket.AI_PASSIVE else LOOPBACK
        address = self.resolve_hostname(host), int({"http": 80, "https": 443}.get(port, port) or 0)
        kinds = (socket.SOCK_STREAM, socket.IPPROTO_TCP), (socket.SOCK_DGRAM, socket.IPPROTO_UDP)
        return [(socket.AF_INET, *kind, "", address) for kind in kinds if type in (0, kind[0])]

    def is_local_ip(self, ip: str) -> bool:
        """Return whether the address belongs to this host."""
        return ip in (ANY, self.ip) or ip.startswith("127.")

    def node_for_ip(self, ip: str) -> str:
        """Return the node that has this address, or raise OSError."""
        node: str | None = (
            self.host.name if self.is_local_ip(ip) else self.world.program_node_at_ip(ip)
        )
        if node is None:
            raise os_error(errno.ENETUNREACH)
        return node

    def reserve_port(self, sock: Socket, port: int) -> int:
        """Reserve a port, or any free one for 0, and return it."""
        for _ in range(1 if port else len(_EPHEMERAL)):
            self._port += 1
            chosen = port or _EPHEMERAL[self._port % len(_EPHEMERAL)]
            if self.bound.setdefault((sock.type, chosen), sock) is sock:
                return chosen
        raise os_error(errno.EADDRINUSE)

    def send(self, node: str, packet: Packet) -> None:
        """Transmit a packet. Loopback takes time too, or a local exchange could stop the clock."""
        if node == self.host.name:
            self.host.loop.call_later(_LOOPBACK_S, self.host.send, node, packet)
        else:
            self.host.send(node, packet)

    def receive_packet(self, src: str, packet: Any) -> None:
        """Pass a packet to its socket or connection, or reject it."""
        body = getattr(packet, "body", None)
        if body is None:
            return
        if type(packet) is Udp:
            self._deliver_datagram(src, packet.port, *body)
            return
        kind, sender, receiver, port, seq, ack, data = body
        connection = self.connections.get(receiver)
        if connection is not None and connection.peer_id in (0, sender):
            connection.peer_id = sender
            connection.receive_segment(kind, seq, ack, data)
            return
        listener = self._find_reachable_socket(src, socket.SOCK_STREAM, packet.port)
        if kind == "syn" and listener is not None and listener.listening:
            if sender not in self.accepted:
                self.accepted[sender] = Connection(self, packet.port, src, port, sender)
                listener.enqueue_when_established(self.accepted[sender])
        elif kind not in ("rst", "ack") and not self._twin_shares_connection(receiver):
            reset = TcpControl(port, "rst")
            attach_body(reset, ("rst", receiver, sender, packet.port, UNNUMBERED, 0, b""))
            self.send(src, reset)

    def _twin_shares_connection(self, connection: int) -> bool:
        """Return whether the node's other copy has this connection and hears its segments too."""
        cluster, name = self.world.cluster, self.host.name
        if name not in cluster.twins.copies:
            return False
        for node in (cluster.nodes[name], cluster.twins.copies[name]):
            host = node.guest and node.guest.host
            if host and host is not self.host and connection in host.net.connections:
                return bool(
                    cluster.twins.reaches_both_copies(host.net.connections[connection].peer, name)
                )
        return False

    def _find_reachable_socket(self, src: str, kind: int, port: int) -> Any:
        sock = self.bound.get((kind, port))
        hidden = sock is not None and sock.ip.startswith("127.") and src != self.host.name
        return None if hidden else sock

    def _deliver_datagram(
        self, src: str, port: int, sender: tuple[str, int], data: bytes | None, connected: bool
    ) -> None:
        if (
            sock := self._find_reachable_socket(src, socket.SOCK_DGRAM, port)
        ) and sock.accepts_sender(sender):
            sock.enqueue_datagram(sender, data)
        elif connected:  # other sockets ignore ICMP errors
            error = Udp(sender[1], "(port unreachable)")
            attach_body(error, ((self.ip, port), None, False))
            self.send(src, error)
