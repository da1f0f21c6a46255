"""Hedged reads against slow and failing servers."""

from __future__ import annotations

import asyncio
from typing import Any

import grpc
import grpc.aio
import pytest

from splitbrain.grpc_demo.clients.balancing import PickFirst
from splitbrain.grpc_demo.clients.read_client import ReadClient
from splitbrain.grpc_demo.clients.service_config import Hedging
from splitbrain.protocols.client import fail, ok
from tests.grpc_demo.clients.canned import Canned, serving

pytestmark = pytest.mark.moderate


async def test_hedged_read_wins_and_cancels_the_slow_call() -> None:
    class Second(Canned):
        async def Get(self, request: Any, context: Any) -> Any:
            while not slow.calls:  # otherwise there may be no handler to cancel
                await asyncio.sleep(0.001)
            return await super().Get(request, context)

    slow, quick = Canned("slow", 600), Second("quick")
    hedging = Hedging(2, 0.05, frozenset())
    async with serving(slow, quick) as addresses:
        reader = ReadClient(addresses, balancer=PickFirst(), hedging=hedging)
        async with reader:
            assert await reader.get("x", timeout_s=60) == ok("quick")
            while not slow.cancelled:
                await asyncio.sleep(0.001)
            assert reader.answered == {"n2": 1}
            assert not +reader.under_way


@pytest.mark.slow
async def test_non_fatal_status_tries_the_next_server_and_fatal_status_ends_the_read() -> None:
    code = grpc.StatusCode

    for refusal, expected in (
        (code.UNAVAILABLE, ok("b")),
        (code.INVALID_ARGUMENT, fail("invalid_argument")),
    ):
        first, second = Canned("a", code=refusal), Canned("b")
        hedging = Hedging(3, 30, frozenset({code.UNAVAILABLE}))
        async with (
            serving(first, second) as addresses,
            ReadClient(addresses, balancer=PickFirst(), hedging=hedging) as reader,
        ):
            assert await reader.get("x") == expected
    both = Canned("a", code=code.UNAVAILABLE), Canned("b", 9)
    async with serving(*both) as addresses, ReadClient(addresses) as reader:
        assert await reader.get("x", timeout_s=0.2) == fail("timeout")
