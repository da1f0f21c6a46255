"""The transport service: the receiving end of the streams between nodes."""

from __future__ import annotations

import time
from collections.abc import AsyncIterator
from typing import Any

import grpc
import grpc.aio

from splitbrain.grpc_demo.codec import VERSION, CodecError
from splitbrain.grpc_demo.credentials import NODE, Identity, identity_of
from splitbrain.grpc_demo.disk.segments import ADVICE
from splitbrain.grpc_demo.protos.splitbrain.v1 import transport_pb2 as pb
from splitbrain.grpc_demo.protos.splitbrain.v1.transport_pb2_grpc import TransportServicer
from splitbrain.grpc_demo.services.node_interface import ServedNode
from splitbrain.grpc_demo.wire.peers import GREETING, PAYLOAD_BYTES

Code = grpc.StatusCode
DATA_LOSS_MESSAGE = "{0} has lost durable state: {1}; {2}"


class TransportService(TransportServicer):
    """Delivers messages from peers to the process of ``node``.

    An unknown peer, a cluster or version mismatch, or a malformed payload aborts the stream with an
    explanatory status. No message of the offending frame is delivered.
    """

    def __init__(self, node: ServedNode) -> None:
        self._node = node
        self._began_ns = time.monotonic_ns()

    async def Exchange(
        self, request_iterator: AsyncIterator[pb.Frame], context: Any
    ) -> AsyncIterator[pb.Welcome]:
        """Complete the handshake, then receive the peer's frames until it closes the stream."""
        node, me = self._node, self._node.config.id
        counts = node.peers.counts
        greeting = dict(context.invocation_metadata()).get(GREETING)
        if greeting is not None:  # version 0.1 sends none
            await self._check(pb.Frame.FromString(greeting), context)
        uptime_us = (time.monotonic_ns() - self._began_ns) // 1000
        yield pb.Welcome(version=VERSION, cluster=node.config.cluster, node=me, uptime_us=uptime_us)
        fragments: list[bytes] = []  # parts of an incomplete payload
        async for frame in request_iterator:
            await self._check(frame, context)
            payloads = list(frame.payloads)
            if frame.unfinished or fragments:
                payloads = reassemble(fragments, payloads, unfinished=frame.unfinished)
                if sum(map(len, fragments)) > PAYLOAD_BYTES:
                    why = f"message exceeds the limit of {PAYLOAD_BYTES:,} bytes"
                    await context.abort(Code.RESOURCE_EXHAUSTED, why)
            try:
                messages = [node.codec.decode(payload) for payload in payloads]
            except CodecError as error:
                counts["malformed"] += 1
                await context.abort(Code.INVALID_ARGUMENT, f"invalid message payload: {error}")
            counts["frames_received"] += 1
            counts["messages_received"] += len(messages)
            if node.config.latency_s:
                # The receiver delays, so that a message in flight outlives a sender that is killed.
                later = node.host.loop.call_later
                later(node.config.latency_s, self._deliver, frame.source, messages)
            else:
                self._deliver(frame.source, messages)

    def _deliver(self, src: str, messages: list[Any]) -> None:
        node = self._node
        if node.wire.is_cut(src, node.config.id):
            return
        for message in messages:
            if not node.host.deliver(src, message):
                node.peers.counts["unhandled"] += 1

    async def _check(self, frame: pb.Frame, context: Any) -> None:
        """Validate a frame received from a peer, and abort the stream if the frame is rejected."""
        refusal = self._refusal(frame, context)
        if refusal is not None:
            self._node.peers.counts["streams_refused"] += 1
            await context.abort(*refusal)

    def _refusal(self, frame: pb.Frame, context: Any) -> tuple[grpc.StatusCode, str] | None:
        """Return the status code and reason for rejecting a frame, or None to accept it."""
        config = self._node.config
        for field, given, ours in (
            ("version", frame.version, VERSION),
            ("cluster", frame.cluster, config.cluster),
            ("destination", frame.destination, config.id),
        ):
            if given != ours:
                return Code.FAILED_PRECONDITION, f"frame has {field} {given!r}, expected {ours!r}"
        if frame.source not in self._node.peers.links:
            return Code.PERMISSION_DENIED, f"{config.id} does not know a node {frame.source!r}"
        if config.certificates is not None:
            identity = identity_of(context)
            if identity != Identity(config.cluster, NODE, frame.source):
                why = f"certificate identifies {identity or 'nobody'}, expected node {frame.source}"
                return Code.PERMISSION_DENIED, why
        if frame.storage:
            storages = self._node.storages
            if frame.sequence > 1:
                storages.update_records(frame.source, frame.records)
            elif lost := storages.register(frame.source, frame.storage, frame.records):
                return Code.DATA_LOSS, DATA_LOSS_MESSAGE.format(frame.source, lost, ADVICE)
        return None


def reassemble(begun: list[bytes], payloads: list[bytes], *, unfinished: bool) -> list[bytes]:
    """Join the fragments of messages that span several frames; return the complete messages.

    ``begun`` buffers the fragments of an incomplete message between calls.
    """
    whole = []
    for number, payload in enumerate(payloads, 1):
        begun.append(payload)
        if number < len(payloads) or not unfinished:
            whole.append(b"".join(begun))
            begun.clear()
    return whole
