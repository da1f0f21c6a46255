"""Client streams to the nodes of a real run."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import AsyncIterator
from typing import Any

import grpc.aio
import pytest

from splitbrain.grpc_demo.protos.splitbrain.v1 import process_pb2 as pb
from splitbrain.grpc_demo.protos.splitbrain.v1.process_pb2_grpc import (
    ProcessServicer,
    ProcessStub,
    add_ProcessServicer_to_server,
)
from splitbrain.grpc_runner.clients import ClientStream

pytestmark = pytest.mark.moderate


class Greeting(ProcessServicer):
    async def Converse(
        self, request_iterator: AsyncIterator[pb.Letter], context: Any
    ) -> AsyncIterator[pb.Letter]:
        async for letter in request_iterator:
            yield letter


class Moving:
    """Servers whose one node gets a new process, and so a new channel."""

    def __init__(self, address: str) -> None:
        self.move(address)

    def move(self, address: str) -> None:
        self.channel = grpc.aio.insecure_channel(address)

    def process(self, node: str) -> Any:
        return ProcessStub(self.channel)


@pytest.mark.slow
def test_a_stream_cancelled_before_it_was_open_is_opened_anew() -> None:
    asyncio.run(_move_while_connecting())


async def _move_while_connecting() -> None:
    server = grpc.aio.server()
    add_ProcessServicer_to_server(Greeting(), server)
    port = server.add_insecure_port("127.0.0.1:0")
    await server.start()
    heard = asyncio.Event()
    with socket.create_server(("127.0.0.1", 0)) as mute:  # accepts, and never says a word
        servers: Any = Moving(f"127.0.0.1:{mute.getsockname()[1]}")
        line = ClientStream("n1", servers, ["c1"], lambda node, letter: heard.set())
        await asyncio.sleep(0.2)
        dying = servers.channel
        servers.move(f"127.0.0.1:{port}")
        await dying.close()
        await asyncio.wait_for(heard.wait(), 60)
    await line.close()
    await servers.channel.close()
    await server.stop(None)


def test_close_ends_a_stream_whose_call_fails_at_the_same_moment() -> None:
    """A read that is cancelled after its call has failed raises the call's error instead."""
    calls: list[object] = []

    class Failing:
        def process(self, node: str) -> Any:
            return self

        def Converse(self) -> Any:
            calls.append(self)
            return self

        async def read(self) -> None:
            try:
                await asyncio.Event().wait()
            except asyncio.CancelledError:
                if len(calls) > 1:
                    raise
                empty = grpc.aio.Metadata()
                raise grpc.aio.AioRpcError(grpc.StatusCode.UNAVAILABLE, empty, empty) from None

        def cancel(self) -> None:
            pass

    async def open_and_close() -> None:
        stream = ClientStream("n1", Failing(), [], lambda node, letter: None)
        await asyncio.sleep(0)
        await asyncio.wait_for(stream.close(), 5)

    asyncio.run(open_and_close())
    assert len(calls) == 1
