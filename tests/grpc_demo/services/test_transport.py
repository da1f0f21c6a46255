"""Validation of frames received from peers."""

from __future__ import annotations

from typing import Any

import grpc
import grpc.aio
import pytest

from splitbrain.grpc_demo.codec import Codec
from splitbrain.grpc_demo.local import LocalCluster
from splitbrain.grpc_demo.protos.splitbrain.v1 import admin_pb2, transport_pb2
from splitbrain.grpc_demo.protos.splitbrain.v1.admin_pb2_grpc import AdminStub
from splitbrain.grpc_demo.protos.splitbrain.v1.transport_pb2_grpc import TransportStub
from splitbrain.protocols.consensus.raft.messages import RequestVote
from splitbrain.protocols.consensus.raft.server import RaftServer
from tests.grpc_demo.clusters import refused, service

pytestmark = pytest.mark.slow


CODEC = Codec.for_process(RaftServer)
NO_TERM = 1_000_000
"""A term that no election in these tests reaches, so it reveals a delivered frame."""


async def exchange(cluster: LocalCluster, /, **changes: Any) -> None:
    """Send n1 a frame from n2 with the given fields overridden."""
    fields = {
        "version": 1,
        "cluster": "splitbrain",
        "source": "n2",
        "destination": "n1",
        "sequence": 1,
        "payloads": [CODEC.encode(RequestVote(NO_TERM, NO_TERM, NO_TERM))],
        **changes,
    }
    async with grpc.aio.insecure_channel(cluster.addresses["n1"]) as channel:  # sends any size
        call: Any = TransportStub(channel).Exchange(timeout=10)
        await call.write(transport_pb2.Frame(**fields))
        await call.done_writing()
        while await call.read() is not grpc.aio.EOF:
            pass


async def status(cluster: LocalCluster) -> Any:
    async with service(cluster.addresses["n1"], AdminStub) as admin:
        return await admin.Status(admin_pb2.StatusRequest(), timeout=10)


BAD = {
    "version": ({"version": 9}, "FAILED_PRECONDITION"),
    "cluster": ({"cluster": "another"}, "FAILED_PRECONDITION"),
    "destination": ({"destination": "n9"}, "FAILED_PRECONDITION"),
    "stranger": ({"source": "mallory"}, "PERMISSION_DENIED"),
    "garbage": ({"payloads": [b"\x01\xff\xfegarbage"]}, "INVALID_ARGUMENT"),
    "no version": ({"payloads": [b""]}, "INVALID_ARGUMENT"),
    "oversized": ({"payloads": [bytes(17 << 20)]}, "RESOURCE_EXHAUSTED"),
}


@pytest.mark.parametrize("name", BAD)
async def test_bad_peers_are_refused_and_nothing_changes(name: str, shared: LocalCluster) -> None:
    wrong, code = BAD[name]
    await refused(exchange(shared, **wrong), code)
    assert int((await status(shared)).state["current_term"]) < NO_TERM


async def test_a_message_that_no_handler_wants_is_counted(shared: LocalCluster) -> None:
    await exchange(shared, payloads=[CODEC.encode((1, 2))])
    assert (await status(shared)).counters["unhandled"] >= 1
