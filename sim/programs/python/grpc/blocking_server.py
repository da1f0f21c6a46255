"""Replacements for ``cygrpc.Server`` and its calls. ``grpc._server`` dictates the method names."""

from __future__ import annotations

import asyncio
import time
from collections import defaultdict, deque
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.python.grpc.blocking_batches import (
    Batch,
    CompletionQueue,
    Event,
    Kind,
    Operation,
    validate_batch,
)
from splitbrain.sim.programs.python.grpc.options import Environment
from splitbrain.sim.programs.python.grpc.server import Server
from splitbrain.sim.programs.python.grpc.servicer import ServerCall, ServicerContext

_NO_DEADLINE = float(2**63)
_UNLIMITED_GRACE_S = 1e10  # grpc._server measures the grace period, and then cancels all calls
_CANCELLATION_LAG_S = 1e-4  # how late the notice of a cancellation is if it loses a race
_UNREGISTERED = ""  # the key of all methods that were not passed to `register_method`


class _CallDetails(NamedTuple):
    method: bytes
    deadline: float


class _Listener(Server):
    """A server that passes its calls on, instead of running handlers."""

    on_call: Callable[[ServerCall], None]

    async def _serve_call(self, call: ServerCall) -> None:
        self.on_call(call)
        await call.wait_until(lambda: call.connection is None)


class BlockingServer:
    """The core of a ``grpc.Server``.

    ``grpc._server`` *requests* each call: it asks for the next call of a method, and passes a tag.
    Once there is both a call and a request, it gets an event with that tag.
    """

    _queue: CompletionQueue
    _starting: asyncio.Task[None] | None = None

    def __init__(self, host: Host, environment: Environment, options: Any, xds: bool) -> None:
        if xds:
            environment.refuse("an xDS server", "pass xds=False")
        self._host = host
        self._core = _Listener(environment, host.loop, None, (), (), options, None)
        self._core.on_call = self._add_call
        self._is_shutting_down = False
        self._registered: set[str] = set()
        # By method, the tag of a request that waits for a call, and the calls that wait for one.
        self._requests: dict[str, object] = {}
        self._backlog: defaultdict[str, deque[ServerCall]] = defaultdict(deque)

    def register_completion_queue(self, queue: CompletionQueue) -> None:
        self._queue = queue

    def register_method(self, method: str) -> None:
        self._registered.add(method)

    def add_http2_port(self, address: bytes, credentials: object = None) -> int:
        if credentials is None:
            return self._core.add_insecure_port(address)
        return self._core.add_secure_port(address, credentials)

    def start(self) -> None:
        if self._starting is not None:
            raise ValueError("the server has already started")
        self._starting = self._host.loop.create_task(self._core.start())

    def request_call(self, call_queue: object, server_queue: object, tag: object) -> None:
        self.request_registered_call(call_queue, server_queue, _UNREGISTERED, tag)

    def request_registered_call(
        self, call_queue: object, server_queue: object, method: str, tag: object
    ) -> None:
        self._requests[method] = tag
        self._match(method)

    def _add_call(self, call: ServerCall) -> None:
        key = call.method if call.method in self._registered else _UNREGISTERED
        self._backlog[key].append(call)
        self._match(key)

    def _match(self, key: str) -> None:
        backlog = self._backlog[key]
        while self._is_shutting_down and backlog:
            backlog.popleft().fail("CANCELLED", "CANCELLED")
        if backlog and key in self._requests:
            call = backlog.popleft()
            remaining = call.time_remaining()
            deadline = _NO_DEADLINE if remaining is None else time.time() + remaining
            event = Event(
                self._requests.pop(key),
                call=BlockingServerCall(call, self._queue),
                call_details=_CallDetails(call.method.encode(), deadline),
                invocation_metadata=call.invocation_metadata,
            )
            self._queue.put(event)

    def shutdown(self, queue: CompletionQueue, tag: object) -> None:
        self._is_shutting_down = True
        for key in self._backlog:
            self._match(key)
        while self._requests:
            _, request_tag = self._requests.popitem()
            queue.put(Event(request_tag, success=False))
        queue.put_after(Event(tag), self._stop, _UNLIMITED_GRACE_S)
        if self._host.threads.current is not None:
            # Block until `_stop` has closed the ports, as the caller may bind them again at once.
            self._host.threads.await_on_loop(self._wait_until_started())

    def cancel_all_calls(self) -> None:
        self._host.loop.create_task(self._stop(0))

    async def _wait_until_started(self) -> None:
        assert self._starting is not None
        await self._starting

    async def _stop(self, grace: float) -> None:
        await self._wait_until_started()
        await self._core.shutdown(grace)

    def destroy(self) -> None:
        """Do nothing: the shutdown has released everything."""


class BlockingServerCall:
    """A ``cygrpc.Call``: the server's end of a call, driven by batches of operations."""

    def __init__(self, call: ServerCall, queue: CompletionQueue) -> None:
        self.context = ServicerContext(call)
        self._call, self._queue = call, queue
        self._is_reading = False

    def peer(self) -> str:
        return self._call.peer

    def cancel(self) -> None:
        if self._call.connection is not None:
            self._call.fail("CANCELLED", "CANCELLED")

    def start_server_batch(self, operations: Sequence[Operation], tag: object) -> None:
        batch = validate_batch(operations)
        self._send(batch)
        self._queue.put_after(Event(tag, operations), self._complete, batch)

    def _send(self, batch: Batch) -> None:
        call = self._call
        message, status = batch.get(Kind.send_message), batch.get(Kind.send_status_from_server)
        headers = batch.get(Kind.send_initial_metadata)
        if any(operation.has_invalid_metadata for operation in batch.values()):
            call.fail("INTERNAL", "Invalid metadata")
        # A bare status goes without headers ("trailers-only"), which lets the client retry.
        if headers and (headers.metadata or message or not status):
            call.send_frame("headers", metadata=headers.metadata)
        if message:
            call.send_frame("response", message.value)
        if status and call.connection is not None:
            call.code, details = status.value
            call.details, call.trailers = details.decode(errors="replace"), status.metadata
            call.finish()

    async def _complete(self, batch: Batch) -> None:
        """Wait for the end of the batch's operations, and store what they have received."""
        call = self._call
        if Kind.send_message in batch:
            await call.wait_until_writable()
        if message := batch.get(Kind.receive_message):
            self._is_reading = True
            message.value = await call.wait_for_message()
            self._is_reading = False
        if close := batch.get(Kind.receive_close_on_server):
            await call.wait_until(lambda: call.connection is None)
            close.value = not call.status_sent  # whether the call was cancelled
            # In grpcio, the failure of a read races with this notice. If the read wins, the handler
            # sees a normal end of the requests, and may take a cancelled upload to be complete.
            if close.value and self._is_reading and call.options.environment.rng.random() < 0.5:
                await asyncio.sleep(_CANCELLATION_LAG_S)
