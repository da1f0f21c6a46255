"""Connects a client's channel to its target, and retries failed attempts with backoff.

If the target has several addresses, the first that answers is used, as in gRPC's pick-first policy.
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import socket
from collections.abc import Iterator

from grpc import ChannelConnectivity as State

from splitbrain.sim.programs.python.grpc.connection import Connection, Waitable
from splitbrain.sim.programs.python.grpc.frames import Frame
from splitbrain.sim.programs.python.grpc.options import Environment, Options, parse_target

_BACKOFF_MULTIPLIER = 1.6
_NEXT_ADDRESS_S = 0.25  # Happy Eyeballs: a silent address does not hold up the others


class Subchannel(Waitable):
    """A channel's view of its target. It connects on demand, through the process's pool.

    Channels with equal addresses, options and credentials share a `_Connector`. A new channel
    therefore inherits the connection of the others, or their failure and its backoff.
    """

    def __init__(
        self, environment: Environment, target: str, options: Options, credentials: object
    ) -> None:
        super().__init__(asyncio.get_running_loop())
        self.environment, self.options = environment, options
        self.state = State.IDLE
        self.connection: Connection | None = None
        self.stream_ids: Iterator[int] = itertools.count(1)
        self.last_error = f"invalid target {target!r}"  # it remains if there is no address to try
        self._addresses = tuple(parse_target(target, environment))
        self._security = "" if credentials is None else "tls"
        self._pool = {} if options["use_local_subchannel_pool"] else environment.subchannels
        self._key = self.loop, self._addresses, options.pool_key, credentials
        self._connector: _Connector | None = None

    def connect(self) -> None:
        """Start connecting if idle."""
        if self.state is not State.IDLE:
            return
        if self._key not in self._pool:
            self._pool[self._key] = _Connector(self, self._addresses, self._security)
        self._connector = connector = self._pool[self._key]
        connector.users.append(self)
        self.stream_ids = connector.stream_ids
        self.follow(connector)

    def follow(self, connector: _Connector) -> None:
        """Adopt the state of the shared connector, and leave it once its connection has ended."""
        self.state, self.connection = connector.state, connector.connection
        self.last_error = connector.last_error
        if self.state is State.IDLE:
            self._leave_pool()
        self.notify()

    def shut_down(self) -> None:
        """Stop connecting, and close the connection after its last call, unless it is shared."""
        unused = self._leave_pool()
        self.state, self.connection = State.SHUTDOWN, None
        self.notify()
        if unused is not None:
            unused.shut_down()

    def abandon(self) -> None:
        """Shut down from a finalizer, which may interrupt any code of the process."""
        if (unused := self._leave_pool()) is not None and not self.loop.is_closed():
            self.loop.call_soon_threadsafe(unused.shut_down)

    def _leave_pool(self) -> _Connector | None:
        """Stop using the connector, and return it if this was its last user."""
        connector, self._connector = self._connector, None
        if connector is not None:
            connector.users.remove(self)
            if not connector.users:
                del self._pool[self._key]
                return connector
        return None


class _Connector(Waitable):
    """Makes one connection for the subchannels in ``users``.

    Once every address has failed, the state stays TRANSIENT_FAILURE until an attempt succeeds.
    """

    def __init__(
        self, first_user: Subchannel, addresses: tuple[tuple[str, int], ...], security: str
    ) -> None:
        super().__init__(first_user.loop)
        self.environment, self.options = first_user.environment, first_user.options
        self.stream_ids, self.last_error = first_user.stream_ids, first_user.last_error
        self.state = State.CONNECTING if addresses else State.TRANSIENT_FAILURE
        self.connection: Connection | None = None
        self.users: list[Subchannel] = []
        self._addresses, self._security = addresses, security
        self._failed: set[int] = set()  # the indexes of the addresses that have failed
        # One task per address. The list is emptied when one has connected, or at shutdown.
        self._dialers = [self.loop.create_task(self._dial(n)) for n in range(len(addresses))]

    def shut_down(self) -> None:
        """Stop connecting, and close the connection after its last call."""
        connection, self.connection = self.connection, None
        self._enter_state(State.SHUTDOWN)
        if connection is not None:
            connection.close_when_idle()

    def _enter_state(self, state: State) -> None:
        self.state = state
        if state in (State.READY, State.SHUTDOWN):
            while self._dialers:
                self._dialers.pop().cancel()
        for user in list(self.users):
            user.follow(self)
        self.notify()

    async def _dial(self, index: int) -> None:
        """Try one address until some address is ready, which cancels this task."""
        if index:  # give the previous address a head start, unless it has failed
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(index * _NEXT_ADDRESS_S):
                    await self.wait_until(lambda: index - 1 in self._failed)
        host, port = self._addresses[index]
        seconds = self.options.get_seconds
        backoff = max(0.1, seconds("initial_reconnect_backoff_ms"))
        longest = max(0.1, seconds("max_reconnect_backoff_ms"))
        while True:
            retry_at = self.loop.time() + self.environment.add_jitter(backoff)
            try:
                async with asyncio.timeout(max(backoff, seconds("min_reconnect_backoff_ms"))):
                    await self._handshake(host, port)
            except OSError as error:
                self.last_error = f"{host}:{port}: {type(error).__name__}"
            self._failed.add(index)
            all_failed = len(self._failed) == len(self._addresses)
            self._enter_state(State.TRANSIENT_FAILURE if all_failed else self.state)
            await asyncio.sleep(retry_at - self.loop.time())
            backoff = min(backoff * _BACKOFF_MULTIPLIER, longest)

    async def _handshake(self, host: str, port: int) -> None:
        """Connect, and exchange "settings" frames with the server.

        This never returns. A failure raises OSError, and the server's answer cancels the task.
        """
        _, connection = await self.loop.create_connection(
            lambda: Connection(self.options, self._handle_connection_frame),
            host,
            port,
            family=socket.AF_INET,
        )
        try:
            connection.send(Frame("settings", details=self._security))
            await self.wait_until(lambda: connection.closed)
        except asyncio.CancelledError:
            if connection is not self.connection:
                connection.close_when_idle()
            raise
        raise ConnectionResetError

    def _handle_connection_frame(self, connection: Connection, frame: Frame) -> None:
        if frame.kind == "settings" and self._dialers:
            self.connection = connection
            self._enter_state(State.READY)
        elif frame.kind in ("goaway", "closed"):
            if connection is self.connection:
                self.connection = None
                self._enter_state(State.IDLE)
            connection.close_when_idle()
            self.notify()
