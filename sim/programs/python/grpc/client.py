"""Replacements for ``cygrpc.AioChannel`` and its calls. ``grpc.aio`` dictates the method names."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from typing import Any

from grpc import ChannelConnectivity as State
from grpc import StatusCode

from splitbrain.sim.programs.host.host import Host, running
from splitbrain.sim.programs.python.grpc.connection import (
    Stream,
    cygrpc,
    normalize_metadata,
    validate_serialized_message,
)
from splitbrain.sim.programs.python.grpc.frames import Frame, Metadata
from splitbrain.sim.programs.python.grpc.options import Environment, Options
from splitbrain.sim.programs.python.grpc.service_config import ServiceConfig
from splitbrain.sim.programs.python.grpc.subchannel import Subchannel

_MAX_ATTEMPTS = 5  # gRPC's own limit, whatever the retry policy says
_COMPRESSION_KEY = "grpc-internal-encoding-request"  # an instruction to the core, never sent
_RETRY_BUFFER_BYTES = 256 << 10  # a call that has sent more than this is not retried


class Channel:
    """The core of a ``grpc.aio.Channel``."""

    _host: Host | None = None  # until __init__ has succeeded

    def __init__(
        self, environment: Environment, target: bytes, options: Any, credentials: object, *_: Any
    ) -> None:
        if credentials is not None:
            environment.report("gRPC authentication (certificates and call credentials)")
        self.target = target
        self._closed = False
        self._secure = credentials is not None
        parsed = Options(options, environment)
        self._subchannel = Subchannel(environment, target.decode(), parsed, credentials)
        self.config_error: str | None = None
        try:
            self.service_config = ServiceConfig(parsed["service_config"], environment.report)
        except ValueError as error:
            # grpcio creates the channel, but it never connects and fails every call.
            self.config_error = f"invalid service config: {error}"
            self.service_config = ServiceConfig("{}", environment.report)
            self._subchannel.state = State.TRANSIENT_FAILURE
        self._host = running.host

    def __del__(self) -> None:
        # Channels to one target share their reconnection backoff. Leave that pool, so that a
        # channel which replaces this one does not inherit the backoff.
        host = running.host
        if host is not None and host is self._host and host.alive:
            self._subchannel.abandon()

    def call(
        self, method: bytes, deadline: float | None, credentials: object, wait: bool | None, *_: Any
    ) -> Call:
        self._check_open()
        if not self._subchannel.is_own_loop_running():
            self._subchannel.environment.refuse(
                "a gRPC channel of another node or incarnation",
                "create the channel in the node that uses it",
            )
        if credentials is not None and not self._secure:
            raise cygrpc.UsageError("Call credentials are only valid on secure channels")
        timeout = None if deadline is None else deadline - time.time()
        return Call(self, method.decode(), timeout, wait)

    def get_registered_call_handle(self, method: bytes) -> int:
        return 0  # "not registered": handles only save the C core a lookup

    def check_connectivity_state(self, try_to_connect: bool) -> int:
        state = self._subchannel.state
        if try_to_connect:
            self._subchannel.connect()
        return int(state.value[0])  # grpc's enum values are pairs of the core's number and a name

    async def watch_connectivity_state(self, last: int, deadline: None) -> bool:
        self._check_open()
        await self._subchannel.wait_until(lambda: self._subchannel.state.value[0] != last)
        return True

    def closing(self) -> None:
        self._closed = True

    def closed(self) -> bool:
        return self._closed

    def close(self) -> None:
        self._closed = True
        if self._subchannel.is_own_loop_running():
            self._subchannel.shut_down()

    def _check_open(self) -> None:
        if self._closed:
            raise cygrpc.UsageError("Channel is closed.")


def _lower_limit(of_channel: int, of_method: int | None) -> int:
    """Combine two size limits, where a negative or missing one means unlimited."""
    return min((n for n in (of_channel, of_method) if n is not None and n >= 0), default=-1)


class Call(Stream):
    """The client's end of a call, with the retries of gRFC A6.

    Each *attempt* opens a new stream, and sends the call's requests again.
    """

    def __init__(
        self, channel: Channel, method: str, timeout: float | None, wait: bool | None
    ) -> None:
        self._channel = channel  # older versions of grpc.aio read it to find a channel's calls
        self._subchannel = subchannel = channel._subchannel
        options = subchannel.options
        config = channel.service_config.for_method(method)
        if config.timeout:
            timeout = config.timeout if timeout is None else min(timeout, config.timeout)
        super().__init__(subchannel.loop, options, method, timeout)
        self.max_sent_bytes = _lower_limit(self.max_sent_bytes, config.max_request_message_bytes)
        self.max_received_bytes = _lower_limit(
            self.max_received_bytes, config.max_response_message_bytes
        )
        self._wait_for_ready = config.wait_for_ready if wait is None else wait
        self._policy = config.retry_policy if options["enable_retries"] else None
        self._attempts = 0  # those that have ended
        self._sent_bytes = 0
        self._replay: list[tuple[str, bytes]] = []  # (kind, data) of frames for the next attempt
        self._opener: asyncio.Task[None] | None = None  # it waits to make the next attempt
        self._metadata: Metadata = ()
        self._trailers: Frame | None = None  # the final status, which `_status` publishes later
        self._callbacks: list[Callable[[], None]] = []
        self._locally_cancelled = False
        self._initial_metadata: Metadata | None = None  # grpc.aio reads this and `_status`
        self._status: Any = None

    def __repr__(self) -> str:
        return f"<call of {self.method}>"

    # -- attempts -------------------------------------------------------------------------

    def _start(self, metadata: Metadata, request: bytes | None = None) -> None:
        agent = ("user-agent", self.options["primary_user_agent"])
        sent = (pair for pair in normalize_metadata(metadata) if pair[0] != _COMPRESSION_KEY)
        self._metadata = (agent, *sent)
        if request is not None:
            self._replay += [("request", request), ("half-close", b"")]
            self._sent_bytes = len(request)
        if not self._try_open_stream():
            self._opener = self.loop.create_task(self._open_stream_after_delay(0))

    async def _open_stream_after_delay(self, delay: float) -> None:
        await asyncio.sleep(delay)
        await self._subchannel.wait_until(self._try_open_stream)

    def _try_open_stream(self) -> bool:
        """Make an attempt, or return False if it has to wait for the subchannel."""
        subchannel, remaining = self._subchannel, self.time_remaining()
        if self.done() or remaining == 0:
            return True
        subchannel.connect()
        if subchannel.connection is not None:
            metadata = self._metadata
            if self._attempts:
                metadata += (("grpc-previous-rpc-attempts", str(self._attempts)),)
            self.attach(subchannel.connection, next(subchannel.stream_ids))
            timeout_us = None if remaining is None else round(min(remaining, 1e9) * 1e6)
            self.send_frame("open", number=timeout_us, metadata=metadata)
            for kind, data in self._replay:
                self.send_frame(kind, data)
            self.notify()
        elif subchannel.state is State.SHUTDOWN:
            self._cancel_with_status("CANCELLED", "Channel closed!")
        elif self._channel.config_error is not None:
            self.fail("INVALID_ARGUMENT", self._channel.config_error)
        elif subchannel.state is State.CONNECTING or self._wait_for_ready:
            return False
        else:
            details = f"failed to connect to all addresses; last error: {subchannel.last_error}"
            self.fail("UNAVAILABLE", details)
        return True

    def _try_schedule_retry(self, code: str, trailers: Metadata = ()) -> bool:
        """Schedule another attempt if the retry policy allows one."""
        policy = self._policy
        self._attempts += 1
        # The server may dictate the delay. Anything but a non-negative integer forbids a retry.
        pushback_ms = dict(trailers).get("grpc-retry-pushback-ms")
        if (
            policy is None
            or self._is_committed_to_attempt()
            or code not in policy.retryable_status_codes
            or self._attempts >= min(policy.max_attempts, _MAX_ATTEMPTS)
            or (pushback_ms is not None and not pushback_ms.isdecimal())
        ):
            return False
        growth = float(policy.backoff_multiplier) ** (self._attempts - 1)
        first, longest = policy.initial_backoff, policy.max_backoff
        backoff = self._subchannel.environment.add_jitter(min(first * growth, longest))
        delay = backoff if pushback_ms is None else int(pushback_ms) / 1000
        self.detach()
        self._opener = self.loop.create_task(self._open_stream_after_delay(delay))
        return True

    def _is_committed_to_attempt(self) -> bool:
        """Return whether it is too late to retry: headers have arrived, or too much was sent."""
        return self._initial_metadata is not None or self._sent_bytes > _RETRY_BUFFER_BYTES

    def _send_and_buffer_for_retry(self, kind: str, data: bytes = b"") -> None:
        self._sent_bytes += len(data)
        if self.connection is None or (self._policy and not self._is_committed_to_attempt()):
            self._replay.append((kind, data))
        self.send_frame(kind, data)

    def handle_frame(self, frame: Frame) -> None:
        if frame.kind == "headers":
            self._initial_metadata = frame.metadata
        elif frame.kind == "status" and not self._try_schedule_retry(frame.code, frame.metadata):
            self._trailers = frame
            self.input_ended = True
            self.detach()
            if self.deadline is not None:
                self.deadline.cancel()
            self._finish_if_drained()
        super().handle_frame(frame)

    def fail(self, code: str, details: str) -> None:
        if code != "UNAVAILABLE" or not self._try_schedule_retry(code):
            self._cancel_with_status(code, details)

    def _cancel_with_status(self, code: str, details: str) -> None:
        self.send_frame("cancel")
        self.detach()
        self.inbox.clear()
        self._trailers = Frame("status", code=code, details=details)
        self.input_ended = True
        self._finish_if_drained()

    def _finish_if_drained(self) -> None:
        """Publish the status, which gRPC holds back until all responses have been read."""
        trailers = self._trailers
        if trailers is None or self.inbox or self.done():
            return
        code, details = StatusCode[trailers.code].value[0], trailers.details
        debug = f"{trailers.code}:{details}"
        self._status = cygrpc.AioRpcStatus(code, details, trailers.metadata, debug)
        self._initial_metadata = self._initial_metadata or ()
        for pending in (self.deadline, self._opener):
            if pending is not None:
                pending.cancel()
        self._opener = None
        self.notify()
        callbacks, self._callbacks = self._callbacks, []
        for callback in callbacks:
            self.loop.call_soon(callback)

    async def _await_unary_response(self) -> bytes | None:
        await self.wait_until(lambda: self.input_ended)
        response = self.inbox[0] if self.inbox else None
        self.inbox.clear()
        self._finish_if_drained()
        return response

    # -- the interface of cygrpc._AioCall -------------------------------------------------

    async def unary_unary(self, request: bytes | None, metadata: Metadata, *_: Any) -> bytes | None:
        self._start(metadata, validate_serialized_message(request))
        return await self._await_unary_response()

    async def initiate_unary_stream(
        self, request: bytes | None, metadata: Metadata, *_: Any
    ) -> None:
        self._start(metadata, validate_serialized_message(request))
        await self.initial_metadata()

    async def stream_unary(
        self, metadata: Metadata, on_open: Callable[[], None], *_: Any
    ) -> bytes | None:
        await self.initiate_stream_stream(metadata, on_open)
        return await self._await_unary_response()

    async def initiate_stream_stream(
        self, metadata: Metadata, on_open: Callable[[], None], *_: Any
    ) -> None:
        self._start(metadata)
        await self.wait_until(lambda: self.connection or self.input_ended)
        on_open()
        await self.initial_metadata()

    async def send_serialized_message(self, message: bytes | None) -> None:
        self.check_no_write_pending()
        self._send_and_buffer_for_retry("request", validate_serialized_message(message))
        await self.wait_until_writable()

    async def send_receive_close(self) -> None:
        self._send_and_buffer_for_retry("half-close")
        await asyncio.sleep(0)

    async def receive_serialized_message(self) -> Any:
        data = await self.wait_for_message()
        self._finish_if_drained()
        return cygrpc.EOF if data is None else data

    async def initial_metadata(self) -> Metadata | None:
        await self.wait_until(lambda: self._initial_metadata is not None)
        return self._initial_metadata

    async def status(self) -> Any:
        await self.wait_until(self.done)
        return self._status

    def cancel(self, details: str) -> None:
        self._locally_cancelled = True
        if self.is_own_loop_running():
            self._cancel_with_status("CANCELLED", details)

    def set_internal_error(self, reason: str) -> None:
        self._cancel_with_status("INTERNAL", f"Internal error from Core: {reason}")

    def add_done_callback(self, callback: Callable[[], None]) -> None:
        if self.done():
            callback()
        else:
            self._callbacks.append(callback)

    def done(self) -> bool:
        return self._status is not None

    def is_ok(self) -> bool:
        return self.done() and self._status.code() == cygrpc.StatusCode.ok

    def cancelled(self) -> bool:
        return self.done() and self._status.code() == cygrpc.StatusCode.cancelled

    def is_locally_cancelled(self) -> bool:
        return self._locally_cancelled
