"""The Process service: delayed start, operations and client messages."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest

from splitbrain.grpc_demo.node import Node
from splitbrain.grpc_demo.protos.splitbrain.v1 import process_pb2 as pb
from splitbrain.grpc_demo.protos.splitbrain.v1.process_pb2_grpc import ProcessStub
from splitbrain.protocols.client import ok
from splitbrain.protocols.clients.messages import Request, Response
from splitbrain.protocols.consensus.raft.admin import TakeSnapshot
from splitbrain.protocols.machines.kv import Put
from tests.grpc_demo.clusters import refused, service, solo

pytestmark = pytest.mark.moderate


@asynccontextmanager
async def waiting(directory: Path) -> AsyncIterator[tuple[Node, Any]]:
    """A node whose process waits to be started, and a stub of its service."""
    async with (
        solo(directory, wait=True) as node,
        service(node.address, ProcessStub) as stub,
    ):
        yield node, stub


@pytest.mark.slow
async def test_process_starts_on_begin_and_exchanges_client_messages(tmp_path: Path) -> None:
    async with waiting(tmp_path) as (node, stub):
        encode, decode = node.codec.encode, node.codec.decode
        assert node.host.steps == 0
        await stub.Begin(pb.BeginRequest())
        await stub.Begin(pb.BeginRequest())  # once is enough
        call = stub.Converse()
        outcomes: list[Any] = []
        while not outcomes or outcomes[-1].kind != "ok":  # until it leads
            request = Request("c1", 1, len(outcomes) + 1, Put("x", 1), 0)
            await call.write(pb.Letter(client="c1", payload=encode(request)))
            letter = await call.read()
            answer = decode(letter.payload)
            assert (letter.client, type(answer)) == ("c1", Response)
            assert answer.sequence == request.sequence
            outcomes.append(answer.outcome)
        assert node.host.process.machine.items["x"] == 1
        reply = await stub.Invoke(pb.InvokeRequest(operation=encode(TakeSnapshot())))
        assert decode(reply.outcome) == ok(node.host.process.snapshot_index)
        call.cancel()


@pytest.mark.parametrize(
    ("letter", "why"),
    [
        (pb.Letter(client="n1"), "name that is not a node id"),
        (pb.Letter(client=""), "name that is not a node id"),
        (pb.Letter(client="c1", payload=b"?"), "expected codec version 1, got version"),
    ],
)
async def test_invalid_client_messages_abort_the_stream(
    letter: pb.Letter, why: str, tmp_path: Path
) -> None:
    async with waiting(tmp_path) as (_, stub):
        call = stub.Converse()
        await call.write(letter)
        error = await refused(call.read(), "INVALID_ARGUMENT")
        assert why in str(error.details())


async def test_bad_operations_are_refused(tmp_path: Path) -> None:
    async with waiting(tmp_path) as (node, stub):
        await stub.Begin(pb.BeginRequest())
        unknown = node.codec.encode(Put("x", 1))
        for data, code in ((b"?", "INVALID_ARGUMENT"), (unknown, "UNIMPLEMENTED")):
            await refused(stub.Invoke(pb.InvokeRequest(operation=data)), code)
