"""Replacements for ``cygrpc.Channel`` and its calls, with the names that grpcio dictates.

They adapt the asyncio classes of `client` to the batches and queues of `blocking_batches`. A
*segregated* call has a completion queue of its own. *Integrated* calls share their channel's queue,
which one of grpcio's threads serves.
"""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from grpc import StatusCode

from splitbrain.sim.programs.host.host import Host, running
from splitbrain.sim.programs.host.threads.scheduler import Waiters, wake_all
from splitbrain.sim.programs.python.grpc.blocking_batches import (
    Batch,
    CompletionQueue,
    Event,
    Kind,
    Operation,
    validate_batch,
)
from splitbrain.sim.programs.python.grpc.client import Call, Channel
from splitbrain.sim.programs.python.grpc.connection import cygrpc
from splitbrain.sim.programs.python.grpc.options import Environment

_CODE_NAMES = {code.value[0]: code.name for code in StatusCode}
_Flags = cygrpc.InitialMetadataFlags


class BlockingChannel:
    """The core of a ``grpc.Channel``."""

    def __init__(
        self, host: Host, environment: Environment, target: bytes, options: Any, credentials: object
    ) -> None:
        self.host = host
        self.number = next(host.loop.numbers)  # it orders the channels by creation
        self.calls: dict[BlockingCall, None] = {}  # those with events that no thread has taken
        self.closers: Waiters = {}  # the threads that wait in `close`
        self._core = host.threads.call_on_loop(Channel, environment, target, options, credentials)
        self._queue = CompletionQueue(host)  # of the integrated calls: futures and response streams
        self._is_secure = credentials is not None
        self._closed_reason = ""  # empty while the channel is open

    def is_own_host_running(self) -> bool:
        """Return False in a finalizer that runs after a crash, or while another node runs."""
        return running.host is self.host and self.host.alive

    def get_registered_call_handle(self, method: bytes) -> int:
        return 0  # "not registered": handles only save the C core a lookup

    def segregated_call(self, *args: Any) -> BlockingCall:
        if self._closed_reason:
            raise ValueError("Cannot invoke RPC on closed channel!")
        return self._start_call(CompletionQueue(self.host), *args)

    def integrated_call(self, *args: Any) -> BlockingCall:
        if self._closed_reason:
            raise ValueError(f"Cannot invoke RPC: {self._closed_reason}")
        return self._start_call(self._queue, *args)

    def _start_call(
        self,
        queue: CompletionQueue,
        propagation: int,
        method: bytes,
        authority: None,
        deadline: float | None,
        metadata: object,
        credentials: object,
        batches: Sequence[tuple[Sequence[Operation], object]],
        *_: Any,
    ) -> BlockingCall:
        self._refuse_if_foreign()
        validated = [(validate_batch(operations), tag) for operations, tag in batches]
        first_batch, _tag = validated[0]
        flags = first_batch[Kind.send_initial_metadata].flags
        wait_for_ready = None
        if flags & _Flags.wait_for_ready_explicitly_set:
            wait_for_ready = bool(flags & _Flags.wait_for_ready)
        timeout = None if deadline is None else deadline - time.time()
        core = _BatchCall(self._core, method.decode(), timeout, wait_for_ready)
        if credentials is not None and not self._is_secure:
            core.fail("UNAUTHENTICATED", "call credentials require a secure channel")
        call = BlockingCall(self, core, queue)
        self.calls[call] = None
        for batch, tag in validated:
            call.start_batch(batch, tag)
        return call

    def next_call_event(self) -> Event:
        return _take_event(self._queue, "a gRPC channel")

    def check_connectivity_state(self, try_to_connect: bool) -> int:
        self._refuse_if_foreign()
        return int(self._core.check_connectivity_state(try_to_connect))

    def watch_connectivity_state(self, last: int, deadline: float) -> Event:
        async def watch() -> bool:
            with contextlib.suppress(TimeoutError, cygrpc.UsageError):  # the latter if it is closed
                async with asyncio.timeout(deadline - time.time()):
                    return bool(await self._core.watch_connectivity_state(last, None))
            return False

        if self._closed_reason:
            self.host.threads.sleep(max(0, deadline - time.time()))
        return Event(success=self.host.threads.await_on_loop(watch()))

    def close(self, code: int, details: str) -> None:
        if self._closed_reason or not self.host.alive:
            return
        if not self.is_own_host_running():
            self.host.get_or_create_component(_CollectedChannels).add(self, code, details)
            return
        self._closed_reason = details
        threads = self.host.threads
        for call in self.calls:
            call.cancel(code, details)
        threads.call_on_loop(self._core.close)
        if threads.current is not None and not self._has_no_futures():
            threads.wait_until(self._has_no_futures, [self.closers], None, "grpc.Channel.close()")

    def _has_no_futures(self) -> bool:
        """Return whether all events of the integrated calls have been taken."""
        return all(call.queue is not self._queue for call in self.calls)

    def _refuse_if_foreign(self) -> None:
        if running.host is not self.host:
            (running.host or self.host).raise_not_simulated(
                "a gRPC channel of another node or incarnation",
                "create the channel in the node that uses it",
            )


class _CollectedChannels:
    """Closes the channels that the garbage collector has found, in their host's next step.

    The collector runs outside the host. Left open, a channel would keep its backoff for all later
    channels to its target.
    """

    def __init__(self, host: Host) -> None:
        self._loop = host.loop
        self._closers: dict[int, Callable[[], None]] = {}

    def add(self, channel: BlockingChannel, code: int, details: str) -> None:
        if not self._closers:
            self._loop.call_soon(self._close_all)
        self._closers[channel.number] = partial(channel.close, code, details)

    def _close_all(self) -> None:
        for number in sorted(self._closers):  # the order of finalizers is not reproducible
            self._closers.pop(number)()


class BlockingCall:
    """A ``cygrpc.SegregatedCall``, which has a queue of its own, or an ``IntegratedCall``."""

    def __init__(self, channel: BlockingChannel, core: _BatchCall, queue: CompletionQueue) -> None:
        self.queue = queue
        self._channel, self._core = channel, core
        self._batches_due = 0  # batches whose event no thread has taken; 0 once the call is over

    def start_batch(self, batch: Batch, tag: object) -> None:
        """Start the operations. Their event carries ``tag``."""
        self._batches_due += 1
        self._core.send_batch(batch)
        event = Event(tag, tuple(batch.values()), call=self)
        self.queue.put_after(event, self._core.complete_batch, batch)

    def finish_batch(self) -> None:
        """Note that a thread has taken the event of a batch."""
        self._batches_due -= 1
        if not self._batches_due:
            del self._channel.calls[self]
            wake_all(self._channel.closers)

    def operate(self, operations: Sequence[Operation], tag: object) -> bool:
        """Start another batch, or return False if the call is over."""
        if self._batches_due:
            self.start_batch(validate_batch(operations), tag)
        return self._batches_due > 0

    def next_event(self) -> Event:
        return _take_event(self.queue, f"the synchronous gRPC call {self._core.method}")

    def cancel(self, code: int, details: str) -> None:
        if self._channel.is_own_host_running() and not self._core.done():
            self._core.cancel_with_code(code, details)


def _take_event(queue: CompletionQueue, what: str) -> Event:
    event = queue.poll(None, what)
    event.call.finish_batch()
    return event


class _BatchCall(Call):
    """A call that is driven by batches of operations."""

    def send_batch(self, batch: Batch) -> None:
        """Perform the batch's send operations at once, so that they share a packet."""
        message = batch.get(Kind.send_message)
        opening = batch.get(Kind.send_initial_metadata)
        if opening and opening.has_invalid_metadata:
            self.fail("INTERNAL", "Invalid metadata")
        elif opening:
            self._start(opening.metadata, message.value if message else None)
        elif message:
            self._send_and_buffer_for_retry("request", message.value)
        elif Kind.send_close_from_client in batch:
            self._send_and_buffer_for_retry("half-close")

    async def complete_batch(self, batch: Batch) -> None:
        """Wait for the end of the batch's operations, and store what they have received."""
        message, status = batch.get(Kind.receive_message), batch.get(Kind.receive_status_on_client)
        if message and status:
            message.value = await self._await_unary_response()
        elif message:
            data = await self.receive_serialized_message()
            message.value = None if data is cygrpc.EOF else data
        if status:
            status.value = await self.status()
            status.metadata = status.value.trailing_metadata()
        elif Kind.send_message in batch:
            await self.wait_until(lambda: self.connection or self.input_ended)
            await self.wait_until_writable()
        if headers := batch.get(Kind.receive_initial_metadata):
            headers.metadata = await self.initial_metadata()

    def cancel_with_code(self, code: int, details: str) -> None:
        """End the call with this status, and tell the server."""
        self._cancel_with_status(_CODE_NAMES[code], details)
