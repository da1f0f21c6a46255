"""Per-caller rate limiting."""

from __future__ import annotations

from pathlib import Path

import grpc
import grpc.aio
import pytest

from splitbrain.grpc_demo.interceptors.rate_limit import Buckets
from splitbrain.grpc_demo.protos.splitbrain.v1 import kv_pb2 as pb
from tests.grpc_demo.clusters import refusal_of, service, solo

pytestmark = pytest.mark.moderate


def test_a_bucket_fills_at_its_rate_and_each_caller_has_one() -> None:
    """10 a second, burst 2: two at once, then one each 100 ms."""
    now = 0.0
    buckets = Buckets(10, 2, lambda: now)
    assert [buckets.take("a") for _ in range(3)] == [0, 0, pytest.approx(0.1)]
    assert buckets.take("b") == 0
    now = 0.05
    assert buckets.take("a") == pytest.approx(0.05)
    now = 0.1
    assert buckets.take("a") == 0
    now = 100.0
    assert [buckets.take("a") for _ in range(3)] == [0, 0, pytest.approx(0.1)]
    with pytest.raises(ValueError, match="above 0"):
        Buckets(0, 1)


async def test_excess_calls_are_rejected_with_retry_pushback(tmp_path: Path) -> None:
    async with solo(tmp_path, rate=5.0) as node, service(node.address) as stub:
        with pytest.raises(grpc.aio.AioRpcError) as caught:
            for _ in range(200):
                await stub.Get(pb.GetRequest(key="x"), timeout=5)
    assert caught.value.code() is grpc.StatusCode.RESOURCE_EXHAUSTED
    refusal = refusal_of(caught.value)
    assert (refusal.reason, refusal.surely_not) == ("overloaded", True)
    pushback = dict(list(caught.value.trailing_metadata()))["grpc-retry-pushback-ms"]
    assert 1 <= int(pushback) <= 201
