"""Linux's rules for which sockets may bind an address, and for which of them receives a packet."""

from __future__ import annotations

import errno
import socket
from collections.abc import Callable, Iterator
from typing import Any, Protocol

from splitbrain.sim.programs.host.net.addresses import ANY, BROADCASTS, Address
from splitbrain.sim.programs.host.net.port_history import PortHistory
from splitbrain.sim.programs.host.net.resolver import Addresses
from splitbrain.sim.programs.host.net.sockets import Socket, SocketStack
from splitbrain.sim.programs.host.running import os_error

_EPHEMERAL = range(32768, 61000)
_REUSEADDR = socket.SOL_SOCKET, socket.SO_REUSEADDR
_REUSEPORT = socket.SOL_SOCKET, getattr(socket, "SO_REUSEPORT", -1)
_V6ONLY = socket.IPPROTO_IPV6, socket.IPV6_V6ONLY


class Network(Addresses, Protocol):
    """A run's `World`, as its network stacks see it."""

    port_history: PortHistory
    connection_ids: Iterator[int]

    def nets_on_machine_of(self, net: PortStack) -> list[PortStack]: ...


class PortStack(SocketStack, Protocol):
    """`Net`, as its ports see it."""

    world: Network
    ip: str

    @property
    def bound(self) -> Ports: ...


def _conflicts(new: Socket, ip: str, old: Socket) -> bool:
    """Return whether ``old`` keeps ``new`` from using the same port at ``ip``."""
    if ip != old.ip and ANY not in (ip, old.ip):
        return False
    # Nodes that share a localhost ignore each other's connected sockets. Otherwise, in a few seeds,
    # a client's ephemeral port would happen to be the one that a server needs in order to boot.
    if old.net is not new.net and old.type == socket.SOCK_STREAM and old.peer is not None:
        return False
    if new.family != old.family and (new.options.get(_V6ONLY) or old.options.get(_V6ONLY)):
        return False
    if new.options.get(_REUSEPORT) and old.options.get(_REUSEPORT):
        return False
    return old.listening or not (new.options.get(_REUSEADDR) and old.options.get(_REUSEADDR))


def select_receivers(sockets: list[Any], sender: Address, ip: str) -> list[Any]:
    """Return those of a port's sockets that get a datagram or a SYN from ``sender`` to ``ip``."""
    eligible = [
        sock
        for sock in sockets
        if sock.ip in (ip, ANY)
        and (sock.listening if sock.type == socket.SOCK_STREAM else sock.accepts_sender(sender))
    ]
    if len(eligible) <= 1 or ip in BROADCASTS:
        return eligible

    def specificity(sock: Socket) -> tuple[bool, bool, bool]:
        return not sock.options.get(_V6ONLY), sock.peer is not None, sock.ip != ANY

    highest = max(map(specificity, eligible))
    best = [sock for sock in eligible if specificity(sock) == highest]
    if best[-1].options.get(_REUSEPORT):  # Linux spreads senders by a hash; ours is their port
        return [best[sender[1] % len(best)]]
    return [best[-1]]  # with SO_REUSEADDR, the latest socket wins


class Ports:
    """The bound sockets of one incarnation."""

    def __init__(self, net: PortStack) -> None:
        self._net, self._host, self._world = net, net.host, net.world
        # By (socket type, port), the `descriptors` list of each socket. Holding the socket objects
        # instead would keep them open after the program has dropped them.
        self._descriptors: dict[tuple[int, int], list[list[int]]] = {}
        self.reserved: dict[int, str] = {}  # the TCP ports of lazy sockets, with their addresses
        self._cursor = self._host.rng.randrange(len(_EPHEMERAL))  # where free ports are sought
        self.has_served = False  # whether a socket has listened, or bound a UDP port of its choice
        self.on_listen: Callable[[int], None] = lambda port: None

    def __len__(self) -> int:
        return len(self._descriptors) + len(self.reserved)

    def sockets_at(self, kind: int, port: int) -> list[Socket]:
        """Return this host's sockets on a port, in the order in which they were bound."""
        sockets = map(self._net.socket_with, self._descriptors.get((kind, port), ()))
        return [sock for sock in sockets if sock is not None]

    def sockets_on_machine_at(self, kind: int, port: int) -> list[Socket]:
        """Return the sockets on a port of all hosts that share this one's ``localhost``."""
        nets = self._world.nets_on_machine_of(self._net)
        return [sock for net in nets for sock in net.bound.sockets_at(kind, port)]

    def add(self, sock: Socket, ip: str, port: int) -> None:
        """Bind a socket to a port, or to any free one for 0."""
        self._cursor += 1
        if port:
            self._check_available(sock, ip, port)
        sock.ip, sock.port = ip, port or self._find_free_port(sock.type)
        self._descriptors.setdefault((sock.type, sock.port), []).append(sock.descriptors)
        if sock.type == socket.SOCK_DGRAM:
            self.has_served |= port != 0
            self._world.port_history.record_binding(sock)

    def reserve(self, ip: str) -> Address:
        """Take a free TCP port for a `LazySocket`. Hosts that share ``localhost`` do not see it."""
        self._cursor += 1
        port = self._find_free_port(socket.SOCK_STREAM)
        self.reserved[port] = ip
        return ip, port

    def claim_reservation(self, sock: Socket) -> None:
        """Bind a socket to the port that was reserved for it."""
        del self.reserved[sock.port]
        self._descriptors.setdefault((sock.type, sock.port), []).append(sock.descriptors)

    def start_listening(self, sock: Socket) -> None:
        """Let a bound socket listen. Of those that share a port by SO_REUSEADDR, only one may."""
        self._check_available(sock, sock.ip, sock.port)
        if sock.options.get(_V6ONLY):  # most servers open an IPv4 socket beside it, in this step
            self._host.loop.call_soon(self._report_unless_ipv4_listens, sock.port)
        sock.listening = self.has_served = True
        self._world.port_history.record_binding(sock)
        self.on_listen(sock.port)

    def _report_unless_ipv4_listens(self, port: int) -> None:
        listeners = [one for one in self.sockets_at(socket.SOCK_STREAM, port) if one.listening]
        if listeners and all(one.options.get(_V6ONLY) for one in listeners):
            self._host.report_unmodelled_option("the refusal of IPv4 clients by IPV6_V6ONLY")

    def remove(self, sock: Socket) -> None:
        """Unbind a socket whose last descriptor has been closed."""
        key = sock.type, sock.port
        if remaining := [one for one in self._descriptors.get(key, ()) if one]:
            self._descriptors[key] = remaining
        else:
            self._descriptors.pop(key, None)

    def _check_available(self, sock: Socket, ip: str, port: int) -> None:
        if self._is_reserved(sock.type, port) and ip in (ANY, self.reserved[port]):
            raise os_error(errno.EADDRINUSE)
        for other in self.sockets_on_machine_at(sock.type, port):
            if other.descriptors is not sock.descriptors and _conflicts(sock, ip, other):
                raise os_error(errno.EADDRINUSE)

    def _is_reserved(self, kind: int, port: int) -> bool:
        return port in self.reserved and kind == socket.SOCK_STREAM

    def _find_free_port(self, kind: int) -> int:
        for _ in _EPHEMERAL:
            port = _EPHEMERAL[self._cursor % len(_EPHEMERAL)]
            may_be_bound = self._world.shares_localhost or (kind, port) in self._descriptors
            is_bound = may_be_bound and self.sockets_on_machine_at(kind, port)
            if not is_bound and not self._is_reserved(kind, port):
                return port
            self._cursor += 1
        raise os_error(errno.EADDRINUSE)
