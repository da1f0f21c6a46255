"""The server's end of a call, and the contexts that handlers receive.

A write that overlaps another raises ``ExecuteBatchError`` in a handler. If the handler does not
catch that, no status is sent, and the client waits until its deadline. In a client, such a write
ends the call with ``INTERNAL``.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any, NamedTuple, NoReturn

from grpc import StatusCode, aio

from splitbrain.sim.programs.python.grpc.connection import (
    Connection,
    Stream,
    normalize_metadata,
    validate_serialized_message,
)
from splitbrain.sim.programs.python.grpc.frames import Frame
from splitbrain.sim.programs.python.grpc.options import Options


class Metadatum(NamedTuple):
    """One item of a call's invocation metadata."""

    key: str
    value: Any


class ServerCall(Stream):
    """The state of one call at the server. ``task`` runs its handler."""

    def __init__(self, connection: Connection, options: Options, opening: Frame) -> None:
        timeout_us = opening.number  # the frame that opens a call carries its timeout
        timeout = None if timeout_us is None else timeout_us / 1e6
        super().__init__(asyncio.get_running_loop(), options, opening.method, timeout)
        self.attach(connection, opening.stream)
        self.invocation_metadata = tuple(Metadatum(*pair) for pair in opening.metadata)
        self.peer = "ipv4:{}:{}".format(*connection.transport.get_extra_info("peername"))
        self.task: asyncio.Task[None] | None = None
        self.handler: Any = None
        self.code: Any = None
        self.details = ""
        self.trailers: Any = ()
        self.headers_sent = self.status_sent = self.aborted = False
        self._responses = 0
        self.callbacks: list[Callable[[], None]] = []

    def handle_frame(self, frame: Frame) -> None:
        if frame.kind == "half-close":
            self.input_ended = True
        elif frame.kind == "cancel":
            self.detach()
            self.fail("CANCELLED", "")
        super().handle_frame(frame)

    def fail(self, code: str, details: str) -> None:
        self.send_frame("status", code=code, details=details)
        if code == "RESOURCE_EXHAUSTED":
            self.inbox.clear()
        self._close()
        if self.task is not None:
            # Two iterations let the handler start: a request that arrives together with its
            # cancellation can still take effect.
            cancel = self.task.cancel
            self.loop.call_soon(lambda: self.loop.call_soon(cancel))

    def finish(self) -> None:
        """Send the status that the handler has set."""
        trailers = normalize_metadata(self.trailers)
        self.send_frame(
            "status", code=self.status_code_name(), details=self.details, metadata=trailers
        )
        self.status_sent = True
        self._close()

    def _close(self) -> None:
        self.input_ended = True
        self.detach()
        if self.deadline is not None:
            self.deadline.cancel()

    def status_code_name(self) -> str:
        """Name the status code, which handlers may give as a member or a number."""
        if self.code is None:
            return "OK"
        return next((c.name for c in StatusCode if self.code in (c, c.value[0])), "UNKNOWN")

    def check_not_ended(self) -> None:
        """Raise if the handler has already ended the call."""
        if self.aborted:
            raise aio.AbortError("Locally aborted.")
        if self.status_sent:
            raise aio.UsageError("RPC already finished.")

    def send_headers(self, metadata: Any) -> None:
        """Send the initial metadata."""
        self.check_not_ended()
        if self.headers_sent:
            raise aio.UsageError("Send initial metadata failed: already sent")
        self.send_frame("headers", metadata=normalize_metadata(metadata))
        self.headers_sent = True

    def send_response(self, message: Any) -> None:
        """Serialize and send a response."""
        self.check_not_ended()
        serializer = self.handler.response_serializer
        data = serializer(message) if serializer else message
        # gRPC fails a write that overlaps the previous one. The first response is slow to write,
        # because it carries the headers, so a second one that does not wait for it always fails.
        self.check_no_write_pending(slow=self._responses == 1)
        self._responses += 1
        if not self.headers_sent:
            self.send_headers(())
        self.send_frame("response", validate_serialized_message(data))

    def abort(self, code: Any, details: str, trailers: Any) -> None:
        """End the call with an error status."""
        if self.aborted:
            raise aio.UsageError("Abort already called!")
        self.code, self.details = code, details or self.details
        self.trailers = trailers or self.trailers
        self.finish()
        self.aborted = True

    def __aiter__(self) -> ServerCall:
        return self

    async def __anext__(self) -> Any:
        self.check_not_ended()
        data = await self.wait_for_message()
        if data is None:
            raise StopAsyncIteration
        deserializer = self.handler.request_deserializer
        return deserializer(data) if deserializer else data


class _Context:
    def __init__(self, call: ServerCall) -> None:
        self._call = call

    def invocation_metadata(self) -> tuple[Metadatum, ...]:
        return self._call.invocation_metadata

    def set_trailing_metadata(self, metadata: Any) -> None:
        self._call.trailers = normalize_metadata(metadata)

    def set_code(self, code: Any) -> None:
        self._call.code = code

    def set_details(self, details: str) -> None:
        self._call.details = details

    def time_remaining(self) -> float | None:
        return self._call.time_remaining()

    def peer(self) -> str:
        return self._call.peer

    def peer_identities(self) -> None:
        """Return None: peers are never authenticated."""

    peer_identity_key = peer_identities

    def auth_context(self) -> dict[str, list[bytes]]:
        return {"transport_security_type": [b"insecure"], "security_level": [b"TSI_SECURITY_NONE"]}

    def set_compression(self, compression: object = None) -> None:
        """Do nothing: compression is invisible to both ends."""

    disable_next_message_compression = set_compression


class ServicerContext(_Context):
    """The ``grpc.aio.ServicerContext`` of an ``async def`` handler."""

    async def read(self) -> Any:
        return await anext(self._call, aio.EOF)

    async def write(self, message: Any) -> None:
        self._call.send_response(message)
        await self._call.wait_until_writable()
        if self._call.connection is None and not self._call.status_sent:
            for _ in range(2):  # let a pending cancellation arrive first
                await asyncio.sleep(0)
            raise aio.InternalError("the call has ended")

    async def send_initial_metadata(self, metadata: Any) -> None:
        self._call.send_headers(metadata)
        await asyncio.sleep(0)

    async def abort(self, code: Any, details: str = "", trailing_metadata: Any = ()) -> NoReturn:
        self._call.abort(code, details, trailing_metadata)
        raise aio.AbortError("Locally aborted.")

    async def abort_with_status(self, status: Any) -> NoReturn:
        await self.abort(status.code, status.details, status.trailing_metadata)

    def code(self) -> Any:
        return self._call.code

    def details(self) -> str:
        return self._call.details

    def trailing_metadata(self) -> Any:
        return self._call.trailers

    def add_done_callback(self, callback: Callable[[ServicerContext], None]) -> None:
        self._call.callbacks.append(lambda: callback(self))

    def done(self) -> bool:
        return self._call.status_sent

    def cancelled(self) -> bool:
        return self._call.status_code_name() == "CANCELLED"


class SyncServicerContext(_Context):
    """The context of a plain ``def`` handler. As in grpcio, its ``abort`` does not raise."""

    def send_initial_metadata(self, metadata: Any) -> None:
        self._call.send_headers(metadata)

    def abort(self, code: Any, details: str = "", trailing_metadata: Any = ()) -> None:
        self._call.abort(code, details, trailing_metadata)

    def add_callback(self, callback: Callable[[], None]) -> None:
        self._call.callbacks.append(callback)
