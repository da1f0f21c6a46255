"""A forwarded call carries its deadline and its cancellation to the leader."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock, patch

import pytest

from splitbrain.grpc_demo.protos.splitbrain.v1 import kv_pb2 as pb
from splitbrain.grpc_demo.services import kv
from splitbrain.grpc_demo.wire.fault_rules import WireRule
from splitbrain.protocols.client import fail
from tests.grpc_demo.clients.canned import Canned, serving
from tests.grpc_demo.clusters import service, solo

pytestmark = pytest.mark.slow


async def test_deadline_and_cancellation_reach_the_leader(tmp_path: Path) -> None:
    remaining_s: asyncio.Future[float] = asyncio.Future()
    cancelled = asyncio.Event()

    class StalledLeader(Canned):
        async def Get(self, request: Any, context: Any) -> Any:
            remaining_s.set_result(context.time_remaining())
            try:
                await asyncio.Future()
            finally:
                cancelled.set()

    async with (
        serving(StalledLeader("")) as leader,
        solo(tmp_path) as node,
        service(node.address) as stub,
    ):
        with (
            patch.object(node.gateway, "call", AsyncMock(return_value=(fail(kv.NOT_LEADER), "n2"))),
            patch.object(node, "address_of", lambda name: leader["n1"]),
        ):
            call = stub.Get(pb.GetRequest(key="x"), timeout=600, metadata=((kv.FORWARD, "1"),))
            assert 500 < await remaining_s < 620  # gRPC rounds timeouts up
            assert not cancelled.is_set()
            call.cancel()
            await cancelled.wait()


async def test_a_call_is_not_forwarded_across_a_partition(tmp_path: Path) -> None:
    async with solo(tmp_path) as node, service(node.address) as stub:
        node.wire.set_rules([WireRule(cut=True)])
        with (
            patch.object(node.gateway, "call", AsyncMock(return_value=(fail(kv.NOT_LEADER), "n2"))),
            patch.object(node, "address_of", lambda name: node.address),
            patch.object(kv, "_forward", AsyncMock(return_value=pb.GetResponse())) as forward,
        ):
            call = stub.Get(pb.GetRequest(key="x"), timeout=600, metadata=((kv.FORWARD, "1"),))
            while node.gateway.call.await_count < 2 and not call.done():
                await asyncio.sleep(0.005)
            forward.assert_not_called()
            node.wire.set_rules([])
            await call
            forward.assert_called_once()
