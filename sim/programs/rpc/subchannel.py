"""A client's connection to its target: connectivity states, pick-first and reconnection backoff."""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import socket

from grpc import ChannelConnectivity as State

from splitbrain.sim.programs.rpc.connection import Connection, Waitable
from splitbrain.sim.programs.rpc.frames import Frame
from splitbrain.sim.programs.rpc.options import Environment, Options, parse_target

_BACKOFF_MULTIPLIER = 1.6
_NEXT_ADDRESS_S = 0.25  # Happy Eyeballs: a silent address does not hold up the others


class Subchannel(Waitable):
    """Connects on demand. After a failure it stays in TRANSIENT_FAILURE until a retry succeeds."""

    def __init__(
        self, environment: Environment, target: str, options: Options, security: str
    ) -> None:
        super().__init__(asyncio.get_running_loop())
        self.environment, self.options = environment, options
        self.state = State.IDLE
        self.connection: Connection | None = None
        self.stream_ids = itertools.count(1)
        self.last_error = f"invalid target {target!r}"
        self._addresses = parse_target(target, environment)
        self._security = security
        self._dialers: list[asyncio.Task[None]] = []
        self._failed: set[int] = set()

    def connect(self) -> None:
        """Start connecting if idle."""
        if self.state is State.IDLE:
            self._enter_state(State.CONNECTING if self._addresses else State.TRANSIENT_FAILURE)
            self._failed.clear()
            count = len(self._addresses)
            self._dialers = [self.loop.create_task(self._dial(n)) for n in range(count)]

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
        self.notify()

    async def _dial(self, index: int) -> None:
        """Try one address until some address is ready, which cancels this task."""
        if index:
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
