"""The replacement for ``cygrpc.AioServer``: ports, interceptors, handlers and shutdown."""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import logging
import socket
from collections.abc import Iterable, Sequence
from concurrent.futures import Executor
from functools import partial
from typing import Any, NamedTuple

from grpc import StatusCode, aio

from splitbrain.sim.programs.host.host import running
from splitbrain.sim.programs.python.grpc.connection import Connection, Waitable, cygrpc
from splitbrain.sim.programs.python.grpc.frames import Frame, Metadata
from splitbrain.sim.programs.python.grpc.options import Environment, Options, parse_target
from splitbrain.sim.programs.python.grpc.servicer import (
    ServerCall,
    ServicerContext,
    SyncServicerContext,
)

_logger = logging.getLogger("grpc._cython.cygrpc")
_END = object()  # marks the end of a stream of messages


class _CallDetails(NamedTuple):
    method: str
    invocation_metadata: Metadata


class Server(Waitable):
    """The core of a ``grpc.aio.Server``, which dictates the public method names."""

    def __init__(
        self,
        environment: Environment,
        loop: asyncio.AbstractEventLoop,
        executor: Executor | None,
        handlers: Iterable[Any],
        interceptors: Sequence[Any],
        options: Any,
        max_calls: int | None,
    ) -> None:
        super().__init__(loop)
        self._environment, self._executor, self._max_calls = environment, executor, max_calls
        self._options = Options(options, environment, is_server=True)
        self._handlers, self._interceptors = list(handlers), tuple(interceptors)
        self._registered: dict[str, Any] = {}
        self._sockets: list[tuple[socket.socket, str]] = []  # each with its security: "tls" or ""
        self._listeners: list[asyncio.AbstractServer] = []
        self._connections: dict[Connection, None] = {}
        self._calls: dict[ServerCall, None] = {}
        self._state = "new"  # then "running", "stopping" and "stopped"

    def add_generic_rpc_handlers(self, handlers: Iterable[Any]) -> None:
        self._handlers += handlers

    def add_registered_method_handlers(self, handlers: dict[str, Any]) -> None:
        self._registered |= handlers

    def add_insecure_port(self, address: bytes) -> int:
        return self._bind(address, "")

    def add_secure_port(self, address: bytes, credentials: object) -> int:
        self._environment.report("gRPC authentication (certificates and call credentials)")
        return self._bind(address, "tls")

    def _bind(self, address: bytes, security: str) -> int:
        """Return the bound port, or 0 on failure."""
        addresses = parse_target(address.decode(), self._environment)
        if len(addresses) != 1:
            return 0
        listener = socket.socket()
        try:
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            if self._options["so_reuseport"] and hasattr(socket, "SO_REUSEPORT"):
                listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
            listener.bind(addresses[0])
            listener.listen()
        except OSError:
            listener.close()
            return 0
        self._sockets.append((listener, security))
        return int(listener.getsockname()[1])

    async def start(self) -> None:
        if self._state == "running":
            return
        if self._state != "new":
            raise aio.UsageError("Server not in ready state")
        self._state = "running"
        for listener, security in self._sockets:
            accept = partial(
                Connection, self._options, partial(self._handle_connection_frame, security)
            )
            self._listeners.append(await self.loop.create_server(accept, sock=listener))

    def is_running(self) -> bool:
        return self._state == "running" and self.is_own_loop_running()

    async def shutdown(self, grace: float | None) -> None:
        if self._state in ("new", "stopped"):
            return
        self._state = "stopping"
        for listener in self._listeners:
            listener.close()
        for connection in self._connections:
            connection.send(Frame("goaway"))
        # Wait for the connections rather than the calls, since a call may still be on its way
        # here. After "goaway", a client closes its connection once its last call has ended.
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(grace or 0):
                await self.wait_until(lambda: not self._connections)
        for call in list(self._calls):
            if call.connection is not None:
                call.fail("UNAVAILABLE", "Cancelling all calls")
        for connection in list(self._connections):
            connection.close("Server shutdown")
        self._state = "stopped"
        self.notify()
        await asyncio.sleep(0)

    async def wait_for_termination(self, timeout: float | None) -> bool:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(timeout):
                await self.wait_until(lambda: self._state == "stopped")
        return self._state != "stopped"

    def _handle_connection_frame(self, security: str, connection: Connection, frame: Frame) -> None:
        if frame.kind == "connected":
            self._connections[connection] = None
        elif frame.kind == "closed":
            del self._connections[connection]
            self.notify()
        elif frame.kind == "settings":  # the client's handshake, which we echo to accept it
            if frame.details == security and self._state == "running":
                connection.send(frame)
            else:
                connection.close("handshake failed")
        elif frame.kind == "open":
            call = ServerCall(connection, self._options, frame)
            if self._state != "running":
                call.fail("CANCELLED", "CANCELLED")
            elif self._max_calls is not None and len(self._calls) >= self._max_calls:
                call.fail("RESOURCE_EXHAUSTED", "Concurrent RPC limit exceeded!")
            else:
                self._calls[call] = None
                call.task = self.loop.create_task(self._serve_call(call))
                call.task.add_done_callback(partial(self._remove_call, call))

    def _remove_call(self, call: ServerCall, task: object) -> None:
        del self._calls[call]
        call.task = None
        while call.callbacks:
            call.callbacks.pop(0)()

    async def _find_handler(self, depth: int, details: Any) -> Any:
        """Look up a call's handler through the interceptors, starting at the index ``depth``."""
        if depth < len(self._interceptors):
            continuation = partial(self._find_handler, depth + 1)
            return await self._interceptors[depth].intercept_service(continuation, details)
        generic = (handler.service(details) for handler in self._handlers)
        return self._registered.get(details.method) or next(filter(None, generic), None)

    async def _serve_call(self, call: ServerCall) -> None:
        try:
            details = _CallDetails(call.method, call.invocation_metadata)
            call.handler = await self._find_handler(0, details)
            if call.handler is None:
                call.code, call.details = StatusCode.UNIMPLEMENTED, "Method not found!"
            else:
                await self._run_handler(call)
        except Exception as error:
            if isinstance(error, aio.BaseError) and call.connection is None:
                return
            name = type(error).__name__
            _logger.exception("Unexpected [%s] raised by servicer method [%s]", name, call.method)
            if isinstance(error, cygrpc.ExecuteBatchError):
                return  # grpcio sends no status, so the client waits for its deadline
            if call.status_code_name() == "OK":
                call.code = StatusCode.UNKNOWN
            call.details = f"Unexpected {type(error)}: {error}"
        call.finish()

    async def _run_handler(self, call: ServerCall) -> None:
        handler, context = call.handler, ServicerContext(call)
        streaming = (handler.request_streaming, handler.response_streaming)
        # The handler keeps its function in an attribute such as `unary_stream`.
        function = getattr(handler, "_".join("stream" if s else "unary" for s in streaming))
        request = call if handler.request_streaming else await anext(call, _END)
        response = None
        if request is _END:
            call.code, call.details = StatusCode.INTERNAL, "the call has no request"
        elif inspect.isasyncgenfunction(function):
            async for message in function(request, context):
                await context.write(message)
        elif inspect.iscoroutinefunction(function):
            response = await function(request, context)
        else:
            response = await self._run_in_executor(call, function, request)
        if not handler.response_streaming:
            if call.status_code_name() == "OK":
                call.send_response(response)
            elif not call.headers_sent:
                call.send_headers(())  # these keep the client from retrying; an abort sends none

    async def _run_in_executor(self, call: ServerCall, function: Any, request: Any) -> Any:
        if call.handler.request_streaming:
            request = iter(partial(_read_in_thread, call), _END)
        run = partial(self.loop.run_in_executor, self._executor)
        result = await run(function, request, SyncServicerContext(call))
        if call.handler.response_streaming:
            responses = iter(result)
            while (message := await run(lambda: next(responses, _END))) is not _END:
                await ServicerContext(call).write(message)
        return result


def _read_in_thread(call: ServerCall) -> object:
    async def read() -> object:
        return await anext(call, _END)

    assert running.host is not None
    return running.host.threads.await_on_loop(read(), f"reading the requests of {call.method}")
