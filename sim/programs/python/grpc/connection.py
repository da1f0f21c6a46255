"""The parts that clients and servers share: connections, streams and flow control."""

from __future__ import annotations

import asyncio
import re
import socket
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Callable, Iterable
from importlib import import_module
from typing import Any, cast

from msgspec import DecodeError

from splitbrain.sim.programs.host.host import running
from splitbrain.sim.programs.host.net.tcp import TCP_USER_TIMEOUT
from splitbrain.sim.programs.python.grpc.frames import (
    Frame,
    Metadata,
    encode_frame,
    is_http2,
    pop_complete_frames,
)
from splitbrain.sim.programs.python.grpc.keepalive import TOO_MANY_PINGS, Keepalive
from splitbrain.sim.programs.python.grpc.metadata_limits import check_metadata_size
from splitbrain.sim.programs.python.grpc.options import Options

cygrpc = import_module("grpc._cython.cygrpc")

_WINDOW_BYTES = 4 << 20  # a stream's writer blocks once this much is unread
_OVERLAP_FAILURE_PROBABILITY = 2 / 3  # see `Stream.check_no_write_pending`
_PREFIX_BYTES = 5  # each gRPC message has a flag and a length
_KEY = re.compile(r"[0-9a-z_.-]+")


def normalize_metadata(pairs: Iterable[tuple[Any, Any]] | None) -> Metadata:
    """Convert metadata to the types that its receiver sees.

    Raises:
        ValueError: If HTTP/2 cannot carry a key or a value.
        TypeError: If a value has the wrong type.
    """
    checked = []
    for raw_key, raw in pairs or ():
        key = raw_key.decode() if isinstance(raw_key, bytes) else raw_key
        expected = bytes if key.endswith("-bin") else str
        value = raw.decode() if expected is str and isinstance(raw, bytes) else raw
        if not isinstance(value, expected):
            raise TypeError(f"metadata {key!r}: expected {expected.__name__}, got {value!r}")
        printable = not isinstance(value, str) or (value.isascii() and value.isprintable())
        if not (printable and _KEY.fullmatch(key)):
            raise ValueError(
                f"metadata {key!r}: {value!r}: expected a lowercase key and printable ASCII"
            )
        checked.append((key, value))
    return tuple(checked)


def validate_serialized_message(data: object) -> bytes:
    """Validate a serializer's result. Like grpcio, treat None as an empty message."""
    if not isinstance(data, bytes | None):
        raise TypeError(f"expected bytes from the serializer, got {type(data).__name__}")
    return data or b""


class Waitable:
    """An object whose state tasks can wait on."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        self._waiters: dict[asyncio.Future[None], None] = {}

    async def wait_until(self, condition: Callable[[], object]) -> None:
        """Wait until ``condition`` is true. It is evaluated after each `notify`."""
        while not condition():
            waiter = self.loop.create_future()
            self._waiters[waiter] = None
            try:
                await waiter
            finally:
                del self._waiters[waiter]

    def notify(self) -> None:
        """Wake the waiting tasks."""
        for waiter in self._waiters:
            if not waiter.done():
                waiter.set_result(None)

    def is_own_loop_running(self) -> bool:
        """Return False in a finalizer that runs after a crash, or while another node runs."""
        host = running.host
        return asyncio._get_running_loop() is self.loop and (host is None or host.alive)


class Connection(asyncio.Protocol):
    """A TCP connection that carries the streams of many calls.

    ``owner`` is a callback of the client or the server. It gets the frames that belong to no open
    stream, and the local frames "connected" and "closed" when the connection begins and ends.
    """

    transport: asyncio.Transport

    def __init__(self, options: Options, owner: Callable[[Connection, Frame], None]) -> None:
        self.streams: dict[int, Stream] = {}
        self.closed = False
        self._draining = False  # whether to close once the last stream has finished
        self._options, self._owner = options, owner
        self._loop = asyncio.get_running_loop()
        self._input = bytearray()
        self._output: list[Frame] = []
        self._keepalive = Keepalive(self, options)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        transport.get_extra_info("socket").setsockopt(
            socket.IPPROTO_TCP, TCP_USER_TIMEOUT, self._options.tcp_user_timeout()
        )
        self._keepalive.schedule_ping()
        self._owner(self, Frame("connected"))

    def connection_lost(self, exc: Exception | None) -> None:
        self.close("Socket closed")

    def data_received(self, data: bytes) -> None:
        self._input += data
        try:
            frames = pop_complete_frames(self._input)
        except DecodeError:
            if is_http2(self._input):
                self._options.environment.refuse(
                    "gRPC with a peer that speaks HTTP/2",
                    "a traced server needs a traced client, and a traced client a traced server",
                )
            self.close("the peer does not speak gRPC")
            return
        self._keepalive.on_read(frames)
        for frame in frames:
            if reason := check_metadata_size(frame, self._options):
                self._reject_metadata(frame, reason)
            elif frame.stream in self.streams:
                self.streams[frame.stream].handle_frame(frame)
            elif frame.kind == "ping":
                self._keepalive.answer_ping()
            elif frame.kind == "pong":
                self._keepalive.schedule_ping()
            elif frame.kind == "goaway" and frame.details == TOO_MANY_PINGS:
                self._options.double_keepalive_interval()
                self.close(TOO_MANY_PINGS)
            elif not self.closed:
                self._owner(self, frame)

    def _reject_metadata(self, frame: Frame, reason: str) -> None:
        code = "RESOURCE_EXHAUSTED"
        if frame.stream in self.streams:
            self.streams[frame.stream].fail(code, reason)
        elif frame.kind == "open":
            self.send(Frame("status", frame.stream, frame.method, code=code, details=reason))

    def has_calls(self) -> bool:
        """Return whether a stream is open."""
        return bool(self.streams)

    def send(self, frame: Frame) -> None:
        """Queue a frame. Frames from one iteration of the loop share a write."""
        self._keepalive.on_send(frame)
        if not self._output:
            self._loop.call_soon(self._flush)
        self._output.append(frame)

    def _flush(self) -> None:
        output, self._output = self._output, []
        if output and not self.transport.is_closing():
            self._options.environment.label(self.transport, output)
            self.transport.write(b"".join(map(encode_frame, output)))

    def remove_stream(self, stream: int) -> None:
        """Forget a finished stream."""
        del self.streams[stream]
        if self._draining:
            self.close_when_idle()

    def close_when_idle(self) -> None:
        """Close the connection once its streams have finished."""
        self._draining = True
        if not self.streams:
            self.close("Socket closed")

    def close(self, reason: str) -> None:
        """Close the connection and fail its streams."""
        if self.closed:
            return
        self.closed = True
        self._flush()
        self.transport.close()
        self._keepalive.stop()
        self._owner(self, Frame("closed"))
        for stream in list(self.streams.values()):
            stream.fail("UNAVAILABLE", reason)


class Stream(Waitable, ABC):
    """One end of a call.

    Attributes:
        connection: None before the stream is attached, and after it is detached.
        inbox: The messages that have arrived and have not been read.
        input_ended: Whether no more messages will arrive.
    """

    def __init__(
        self, loop: asyncio.AbstractEventLoop, options: Options, method: str, timeout: float | None
    ) -> None:
        super().__init__(loop)
        self.options, self.method = options, method
        self.connection: Connection | None = None
        self.inbox: deque[bytes] = deque()
        self.input_ended = False
        self.max_sent_bytes: int = options["max_send_message_length"]
        self.max_received_bytes: int = options["max_receive_message_length"]
        self._id = 0
        self._pending_writes = 0
        self._read_pending = False
        self._read_abandoned = False  # whether a cancelled read will swallow the next message
        self._window = _WINDOW_BYTES  # the bytes that we may still send
        self._consumed = 0  # the bytes that we have read, and not yet added to the peer's window
        self.deadline: asyncio.TimerHandle | None = None
        if timeout is not None:
            expired = ("DEADLINE_EXCEEDED", "Deadline Exceeded")
            self.deadline = loop.call_later(timeout, self.fail, *expired)

    @abstractmethod
    def fail(self, code: str, details: str) -> None:
        """End the call because of a deadline, a limit or a broken connection."""

    def time_remaining(self) -> float | None:
        """Return the seconds until the deadline, if there is one."""
        return None if self.deadline is None else max(0, self.deadline.when() - self.loop.time())

    def attach(self, connection: Connection, stream: int) -> None:
        """Start to use ``connection``."""
        self.connection, self._id, self._window = connection, stream, _WINDOW_BYTES
        connection.streams[stream] = self

    def detach(self) -> None:
        """Stop sending and receiving frames."""
        connection, self.connection = self.connection, None
        if connection is not None:
            connection.remove_stream(self._id)
        self.notify()

    def send_frame(self, kind: str, data: bytes = b"", **fields: Any) -> None:
        """Send a frame, unless the stream is detached."""
        if kind in ("request", "response"):
            self._check_message_size(data, "Sent", self.max_sent_bytes)
            self._window -= len(data) + _PREFIX_BYTES
        if self.connection is not None:
            self.connection.send(Frame(kind, self._id, self.method, data, **fields))

    def handle_frame(self, frame: Frame) -> None:
        """Handle a frame of this stream."""
        if frame.kind in ("request", "response"):
            self.inbox.append(frame.data)
            if self._read_abandoned:
                self._read_abandoned = False
                self._take_message()
            self._check_message_size(frame.data, "Received", self.max_received_bytes)
        elif frame.kind == "window":
            self._window += frame.number or 0
        self.notify()

    def _check_message_size(self, data: bytes, verb: str, limit: int) -> None:
        if 0 <= limit < len(data):
            details = f"{verb} message larger than max ({len(data)} vs. {limit})"
            self.fail("RESOURCE_EXHAUSTED", details)

    def check_no_write_pending(self, *, slow: bool = False) -> None:
        """Fail a write that overlaps another, as gRPC allows one at a time.

        The failure is certain if the earlier write is blocked by flow control, or if the caller
        knows it to be ``slow``. Otherwise it is random, because gRPC's own threads may or may not
        have completed that write by now.
        """
        if self._pending_writes and (
            slow
            or self._window <= 0
            or self.options.environment.rng.random() < _OVERLAP_FAILURE_PROBABILITY
        ):
            raise cygrpc.ExecuteBatchError(
                f"GRPC_CALL_ERROR_TOO_MANY_OPERATIONS: a write to {self.method} began before the "
                "previous one had returned; write from one task, or hold a lock"
            )

    async def wait_until_writable(self) -> None:
        """Yield to other tasks, and wait while the peer has a full window of unread messages."""
        self._pending_writes += 1
        try:
            await asyncio.sleep(0)
            await self.wait_until(lambda: self._window > 0 or self.connection is None)
        finally:
            self._pending_writes -= 1

    async def wait_for_message(self) -> bytes | None:
        """Wait for a message, or return None at the end of the input.

        As in grpcio, a read that overlaps another also returns None, and a cancelled read stays
        pending until it has consumed a message.
        """
        if self.inbox or self.input_ended:
            await asyncio.sleep(0)  # a real read always suspends, which lets other tasks interleave
        if self._read_pending or self._read_abandoned:
            await asyncio.sleep(0)
            return None
        self._read_pending = True
        try:
            await self.wait_until(lambda: self.inbox or self.input_ended)
        except asyncio.CancelledError:
            self._read_abandoned = not self.inbox
            raise
        finally:
            self._read_pending = False
        return self._take_message() if self.inbox else None

    def _take_message(self) -> bytes:
        data = self.inbox.popleft()
        self._consumed += len(data) + _PREFIX_BYTES
        if self._consumed >= _WINDOW_BYTES // 2:
            self.send_frame("window", number=self._consumed)
            self._consumed = 0
        return data
