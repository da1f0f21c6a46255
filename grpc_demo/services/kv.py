"""The key-value gRPC service: converts calls to commands, and outcomes to responses.

A follower rejects a call and names the leader. If the call has the metadata ``splitbrain-forward``,
the follower forwards it instead, unless an injected partition separates them. Raft's parameter
``forward`` is no substitute: the response to a command that Raft itself forwards cannot reach a
gRPC client.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator
from typing import Any

import grpc
import grpc.aio

from splitbrain.grpc_demo.interceptors.base import metadata_of
from splitbrain.grpc_demo.messages.error_details import refusal_of, refuse, response_or_refusal
from splitbrain.grpc_demo.messages.kv_conversion import command_of, result_of, to_value
from splitbrain.grpc_demo.protos.splitbrain.v1 import kv_pb2 as pb
from splitbrain.grpc_demo.protos.splitbrain.v1.kv_pb2_grpc import KVServicer
from splitbrain.grpc_demo.services.client_gateway import Key
from splitbrain.grpc_demo.services.node_interface import ServedNode
from splitbrain.grpc_demo.services.session import ServedSession, scoped_client_name
from splitbrain.grpc_demo.services.watch import INDEX
from splitbrain.protocols.clients.messages import NOT_LEADER
from splitbrain.protocols.machines import is_read_only

FORWARD = "splitbrain-forward"
"""Metadata key that asks a follower to forward the call to the leader."""
RETRY = "grpc-previous-rpc-attempts"
"""Metadata key that gRPC adds to its automatic retries."""
UNSAFE_RETRY = "an attempt before this one may have taken effect: give calls a session"
_FORWARDED_METADATA = (
    "splitbrain-session",
    "splitbrain-sequence",
    "splitbrain-acked",
    "traceparent",
)
ELECTION_S = 0.05
"""Seconds between attempts to find the leader, for a call that is waiting to be forwarded."""
SLOW_S = 10.0
"""Seconds that a stream write may block on a slow reader before the call is aborted."""
Code = grpc.StatusCode


class KvService(KVServicer):
    """Implements the key-value gRPC service for ``node``."""

    def __init__(self, node: ServedNode) -> None:
        self._node = node

    async def _execute(self, request: Any, context: Any) -> Any:
        """Execute one unary call. gRPC cancels it on client cancellation or deadline expiry."""
        sent = metadata_of(context)
        try:
            command = command_of(request)
            key, acked = _session_of(sent)
        except ValueError as error:
            await context.abort(Code.INVALID_ARGUMENT, str(error))
        if key is None and RETRY in sent and not is_read_only(command):
            await refuse(context, pb.Refusal(reason=UNSAFE_RETRY))
        while True:
            try:
                outcome, leader = await self._node.gateway.call(command, key, acked)
            except TypeError as error:
                await context.abort(Code.UNIMPLEMENTED, str(error))
            if outcome.kind == "ok":
                result = response_or_refusal(result_of, command, outcome.value)
                if isinstance(result, pb.Refusal):
                    await refuse(context, result)
                return result
            refusal = refusal_of(outcome, leader, self._node.address_of)
            if FORWARD not in sent or refusal.reason != NOT_LEADER:
                await refuse(context, refusal)
            me = self._node.config.id
            if refusal.leader_address and not self._node.wire.is_cut(me, refusal.leader):
                leader_keys = self._node.others.at(refusal.leader, refusal.leader_address)
                return await _forward(leader_keys, request, context, key[0] if key else None)
            await asyncio.sleep(ELECTION_S)

    Get = Put = Delete = Append = Cas = Txn = _execute

    async def Watch(self, request: pb.WatchRequest, context: Any) -> None:  # type: ignore[override]
        """Stream key changes as this node applies them, until the client cancels."""
        watches = self._node.watches
        if not watches.possible:
            await context.abort(
                Code.UNIMPLEMENTED, "cannot watch keys: this process has no key-value machine"
            )
        after = request.after_index if request.HasField("after_index") else watches.applied
        while watches.applied < after:  # this node lags behind the client's previous one
            await asyncio.sleep(ELECTION_S)
        try:
            watcher = watches.add(request.prefix, after)
        except LookupError as error:
            await context.abort(Code.OUT_OF_RANGE, str(error))
        try:
            await context.send_initial_metadata(((INDEX, str(after)),))
            while not (watcher.lost and watcher.queue.empty()):
                key, value, index = await watcher.queue.get()
                event = pb.WatchEvent(key=key, value=to_value(value), resume_index=index)
                await _write(context, event)
            why = "watcher too slow: changes were lost, read the keys again"
            await context.abort(Code.RESOURCE_EXHAUSTED, why)
        finally:
            watches.watchers.remove(watcher)

    async def Session(  # type: ignore[override]
        self, request_iterator: AsyncIterator[pb.SessionRequest], context: Any
    ) -> None:
        """Serve a stream of pipelined commands, sending responses in completion order."""
        stream = ServedSession(self._node)
        reading = asyncio.create_task(stream.read(request_iterator))
        try:
            while True:
                answers = await stream.next_answers()
                if answers:
                    await _write(context, pb.SessionResponse(answers=answers))
                elif stream.over:
                    break
            error = reading.exception() if reading.done() and not reading.cancelled() else None
            if isinstance(error, ValueError):
                await context.abort(Code.INVALID_ARGUMENT, str(error))
        finally:
            reading.cancel()
            stream.forget()


async def _forward(leader: Any, request: Any, context: Any, client: str | None) -> Any:
    """Forward a client's RPC to the leader, and relay the leader's response or error.

    The forwarded call keeps the remaining deadline, session, sequence number and trace context.
    ``client`` names the client that owns the session, if the call has one.
    """
    method = getattr(leader, type(request).__name__.removesuffix("Request"))
    sent = [item for item in context.invocation_metadata() or () if item[0] in _FORWARDED_METADATA]
    if client is not None:
        sent.append(("splitbrain-client", client))
    try:
        return await method(request, timeout=context.time_remaining(), metadata=tuple(sent))
    except grpc.aio.AioRpcError as error:
        trailer = tuple(error.trailing_metadata() or ())
        await context.abort(error.code(), error.details() or "", trailer)


def _session_of(sent: dict[str, Any]) -> tuple[Key | None, int]:
    """Parse the request id and acknowledged sequence number from call metadata.

    Returns ``(None, 0)`` for a call without a session.

    Raises:
        ValueError: If the session metadata is incomplete or invalid.
    """
    client = sent.get("splitbrain-client")
    if client is None:
        return None, 0
    if not client:
        raise ValueError("metadata splitbrain-client: expected the client's name, got ''")
    session = _number(sent, "splitbrain-session", 1)
    sequence = _number(sent, "splitbrain-sequence", 1)
    acked = _number(sent, "splitbrain-acked", 0) if "splitbrain-acked" in sent else 0
    return (scoped_client_name(client), session, sequence), acked


def _number(sent: dict[str, Any], key: str, minimum: int) -> int:
    """Parse a metadata value as a uint64, the type that it has in a session stream."""
    with contextlib.suppress(KeyError, ValueError):
        if minimum <= (number := int(sent[key])) < 1 << 64:
            return number
    given = f"got {sent[key][:40]!r}" if key in sent else "which splitbrain-client requires"
    raise ValueError(f"metadata {key}: expected an integer from {minimum} to 2^64 - 1, {given}")


_abort_tasks: set[asyncio.Task[None]] = set()  # the loop itself keeps no task alive


async def _write(context: Any, message: Any) -> None:
    """Send a message on a response stream, and abort the RPC if the client reads too slowly.

    After `SLOW_S` seconds, the RPC ends with RESOURCE_EXHAUSTED. The client sees that status once
    it has read the earlier messages; the server does not wait for the client to do so.
    """
    try:
        async with asyncio.timeout(SLOW_S):
            await context.write(message)
    except TimeoutError:
        why = f"client too slow: nothing was read for {SLOW_S:g} s"
        ending = asyncio.ensure_future(context.abort(Code.RESOURCE_EXHAUSTED, why))
        _abort_tasks.add(ending)
        ending.add_done_callback(_on_abort_done)
        await asyncio.sleep(0)  # so that the abort has begun
        raise asyncio.CancelledError(why) from None


def _on_abort_done(ending: asyncio.Task[None]) -> None:
    _abort_tasks.discard(ending)
    if not ending.cancelled():
        ending.exception()  # an abort raises, always
