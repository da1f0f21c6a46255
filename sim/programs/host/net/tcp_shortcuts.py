"""The part of an event loop that connects and accepts with a `LazySocket` where it can.

Each method has the effects of CPython's, in the same turns of the loop.
"""

from __future__ import annotations

import socket
from asyncio import BufferedProtocol, Protocol
from asyncio.selector_events import BaseSelectorEventLoop
from functools import partial
from typing import Any

from splitbrain.sim.programs.host.net.addresses import ANY, Address
from splitbrain.sim.programs.host.net.lazy_sockets import LazySocket, start_connecting
from splitbrain.sim.programs.host.net.stack import NetHost
from splitbrain.sim.programs.host.net.tcp import Connection
from splitbrain.sim.programs.host.net.tcp_sockets import TcpSocket
from splitbrain.sim.programs.host.net.transports import DirectTransport

_Base: Any = BaseSelectorEventLoop  # its private members have no type stubs
_SOCKET_CLASS = socket.socket
# A connection inherits its listener's options. These have no effect on it.
_INERT_OPTIONS = {
    (socket.SOL_SOCKET, socket.SO_REUSEADDR),
    (socket.SOL_SOCKET, getattr(socket, "SO_REUSEPORT", -1)),
}


def _wake(waiter: Any) -> None:
    if not waiter.done():
        waiter.set_result(None)


class TcpShortcuts(_Base):  # type: ignore[misc]
    """Serves plain IPv4 connections on the host's own loop, and leaves the rest to CPython."""

    host: NetHost

    def _takes_shortcuts(self) -> bool:
        # A thread's loop has another kind of selector. A program that replaces the class of
        # sockets, as PySocks can, expects asyncio to use it.
        return self is self.host.loop and socket.socket is _SOCKET_CLASS

    async def create_connection(
        self, protocol_factory: Any, host: object = None, port: object = None, **options: Any
    ) -> Any:
        if options or (destination := self._plain_destination(host, port)) is None:
            return await super().create_connection(protocol_factory, host, port, **options)
        lazy = start_connecting(self.host.net, destination)
        connection, answered = lazy.connection, self.create_future()
        connection.changed = partial(self._on_syn_answered, connection, answered)
        try:
            await answered
            if connection.error:
                raise OSError(connection.error, f"Connect call failed {destination}")
        except BaseException:
            lazy.close()
            raise
        return await self._create_connection_transport(lazy, protocol_factory, None, None)

    def _plain_destination(self, host: object, port: object) -> Address | None:
        if type(host) is not str or type(port) is not int or not 0 < port <= 0xFFFF:
            return None
        if not self._takes_shortcuts() or self.host.world.shares_localhost:
            return None
        ip = self.host.net.resolve_hostname(host)
        return None if ip == ANY else (ip, port)

    def _on_syn_answered(self, connection: Connection, answered: Any) -> None:
        connection.changed = None
        self.call_soon(_wake, answered)

    def _accept_connection(
        self, factory: Any, sock: Any, tls: Any, server: Any, backlog: int, *more: Any
    ) -> None:
        if (
            tls
            or type(sock) is not TcpSocket
            or sock.family != socket.AF_INET
            or not 0 < len(sock._backlog) <= backlog
            or not sock.options.keys() <= _INERT_OPTIONS
            or not self._takes_shortcuts()
        ):
            super()._accept_connection(factory, sock, tls, server, backlog, *more)
            return
        while sock._backlog:
            connection = sock._backlog.popleft()
            lazy = LazySocket(self.host.net, connection, (sock.proto, dict(sock.options)))
            extra = {"peername": (connection.ips[1], connection.peer_port)}
            # From Python 3.15, the timeouts are followed by a context, which is copied for each.
            timeouts = more[:2]
            contexts = [None if one is None else one.copy() for one in more[2:]]
            accept = self._accept_connection2(
                factory, lazy, extra, tls, server, *timeouts, *contexts
            )
            self.create_task(accept, context=contexts[0] if contexts else None)

    def _make_socket_transport(
        self, sock: Any, protocol: Any, waiter: Any = None, **options: Any
    ) -> Any:
        if type(sock) is LazySocket:
            if isinstance(protocol, Protocol) and not isinstance(protocol, BufferedProtocol):
                server, context = options.get("server"), options.get("context")
                return DirectTransport(self, sock, protocol, waiter, server, context)
            sock = sock.materialize()
        return super()._make_socket_transport(sock, protocol, waiter, **options)
