"""Retries and load balancing configured through the gRPC service config."""

from __future__ import annotations

import asyncio
from typing import Any

import grpc
import grpc.aio
import pytest

from splitbrain.grpc_demo.clients.service_config import CONFIG, Hedging, all_of, options
from splitbrain.grpc_demo.protos.splitbrain.v1 import kv_pb2 as pb
from splitbrain.grpc_demo.protos.splitbrain.v1.kv_pb2_grpc import (
    KVStub,
)
from tests.grpc_demo.clients.canned import SERVERS, Canned, serving

pytestmark = pytest.mark.moderate


@pytest.mark.slow
async def test_service_config_enables_retries_and_round_robin() -> None:
    shaky = Canned("a", code=grpc.StatusCode.UNAVAILABLE, times=2)
    config = {**CONFIG, "healthCheckConfig": {}}
    async with (
        serving(shaky) as addresses,
        grpc.aio.insecure_channel(all_of(addresses), options=options(config)) as channel,
    ):
        stub: Any = KVStub(channel)
        assert (await stub.Get(pb.GetRequest(), timeout=10)).value.text == "a"
        assert shaky.calls == 3
    services = [Canned(name) for name in SERVERS]
    async with (
        serving(*services) as addresses,
        grpc.aio.insecure_channel(all_of(addresses), options=options(config)) as channel,
    ):
        stub = KVStub(channel)
        seen: set[str] = set()
        while len(seen) < 3:  # connections come up one after the other
            seen.add((await stub.Get(pb.GetRequest(), timeout=10)).value.text)
        before = [service.calls for service in services]
        for _ in range(9):
            await stub.Get(pb.GetRequest(), timeout=10)
        after = [service.calls for service in services]
        assert [b - a for a, b in zip(before, after, strict=True)] == [3, 3, 3]


@pytest.mark.slow
async def test_reads_on_a_cluster_need_the_forwarding_metadata(shared: Any) -> None:
    async with grpc.aio.insecure_channel(all_of(shared.addresses), options=options()) as channel:
        stub: Any = KVStub(channel)
        forward = (("splitbrain-forward", "1"),)
        await stub.Get(pb.GetRequest(key="x"), metadata=forward)  # waits for a leader
        while True:  # connections come up one after the other, and the first may be the leader's
            code = await stub.Get(pb.GetRequest(key="x")).code()
            if code != grpc.StatusCode.OK:
                break
        assert code == grpc.StatusCode.FAILED_PRECONDITION
        for _ in range(9):
            call = stub.Get(pb.GetRequest(key="x"), metadata=forward)
            assert await call.code() == grpc.StatusCode.OK


class Silent(Canned):
    """Answers no call, and ends its streams when told to."""

    def __init__(self) -> None:
        super().__init__("")
        self.may_end = asyncio.Event()

    async def Watch(self, request: Any, context: Any) -> None:
        await self.may_end.wait()

    Put = Session = Watch


async def test_streams_outlast_the_deadline_of_a_call() -> None:
    methods = [
        {**method, "timeout": "0.1s"} if "timeout" in method else method
        for method in CONFIG["methodConfig"]
    ]
    server, config = Silent(), {**CONFIG, "healthCheckConfig": {}, "methodConfig": methods}
    async with (
        serving(server) as addresses,
        grpc.aio.insecure_channel(all_of(addresses), options=options(config)) as channel,
    ):
        stub: Any = KVStub(channel)
        streams = {"Watch": stub.Watch(pb.WatchRequest()), "Session": stub.Session()}
        for _ in range(2):
            assert await stub.Put(pb.PutRequest()).code() == grpc.StatusCode.DEADLINE_EXCEEDED
        server.may_end.set()
        codes = {name: await stream.code() for name, stream in streams.items()}
    service = pb.DESCRIPTOR.services_by_name["KV"]
    assert codes == {
        one.name: grpc.StatusCode.OK for one in service.methods if one.server_streaming
    }


def test_a_config_without_hedging_is_refused() -> None:
    assert Hedging.of().attempts == 3
    with pytest.raises(ValueError, match="no hedgingPolicy"):
        Hedging.of({"methodConfig": []})
