"""Streams to other nodes: long messages, and links that break."""

from __future__ import annotations

import asyncio
from collections import Counter

import grpc
import grpc.aio
import pytest

from splitbrain.grpc_demo.clients.session_stream import SessionStream
from splitbrain.grpc_demo.local import LocalCluster
from splitbrain.grpc_demo.protos.splitbrain.v1 import transport_pb2
from splitbrain.grpc_demo.services.transport import reassemble as joined_payloads
from splitbrain.grpc_demo.wire import peers
from splitbrain.protocols.client import ok
from splitbrain.protocols.machines.kv import Delete, Get, Put
from tests.grpc_demo.clusters import PATIENT

pytestmark = pytest.mark.moderate


async def test_a_message_longer_than_a_frame_arrives_whole_or_not_at_all(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Frames of 10 bytes. The stream breaks in the middle of the second message."""
    monkeypatch.setattr(peers, "FRAME_BYTES", 10)
    head = transport_pb2.Frame(version=1)
    link = peers.Link(head, "", None, Counter())
    sent = [b"a" * 4, b"b" * 35, b"c" * 10, b"d" * 7, b"e" * 3]

    async def frames(count: int) -> list[transport_pb2.Frame]:
        return [link._frame(n, await link._next()) for n in range(count)]

    def joined(some: list[transport_pb2.Frame]) -> list[bytes]:
        begun: list[bytes] = []
        return [
            payload
            for frame in some
            for payload in joined_payloads(begun, list(frame.payloads), unfinished=frame.unfinished)
        ]

    for payload in sent:
        link.put(payload)
    assert joined(await frames(7)) == sent
    for payload in sent:
        link.put(payload)
    assert joined(await frames(3)) == sent[:1]
    link._rest = None  # as a new stream does
    assert joined(await frames(2)) == sent[2:]


async def test_cancelled_link_does_not_reconnect_after_a_stream_error(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Regression: gRPC reported only the stream error, so closing the link hung."""

    async def exchange(link: peers.Link, channel: grpc.aio.Channel) -> None:
        try:
            await asyncio.Event().wait()
        except asyncio.CancelledError:
            raise asyncio.InvalidStateError from None

    monkeypatch.setattr(peers.Link, "_exchange", exchange)
    link = peers.Link(transport_pb2.Frame(destination="n2"), "127.0.0.1:1", None, Counter())
    task = asyncio.create_task(link.run())
    await asyncio.sleep(0)
    task.cancel()
    done, _ = await asyncio.wait({task}, timeout=5)
    task.cancel()
    assert done and task.cancelled()


@pytest.mark.slow
async def test_large_messages_are_delivered(shared: LocalCluster) -> None:
    """Sends a value of almost 1 MB, then 40 at once, which exceeds gRPC's message limit."""
    async with SessionStream(shared.addresses, policy=PATIENT) as stream:
        values = [str(n) * (600_000 // len(str(n))) for n in range(40)]
        puts = [stream.call(Put("long", value)) for value in values]
        assert {outcome.kind for outcome in await asyncio.gather(*puts)} == {"ok"}
        assert await stream.call(Get("long")) == ok(values[-1])
        assert await stream.call(Delete("long")) == ok(True)
