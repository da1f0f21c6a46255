"""Pipelined sessions under server crashes."""

from __future__ import annotations

import asyncio

import pytest

from splitbrain.grpc_demo.clients.session_stream import SessionStream
from splitbrain.grpc_demo.local import LocalCluster
from splitbrain.protocols.machines.kv import Append, Get, Put
from tests.grpc_demo.clusters import PATIENT

pytestmark = pytest.mark.slow


async def test_appends_take_effect_exactly_once_despite_crashes(cluster: LocalCluster) -> None:
    """After retries, the value contains every acknowledged append exactly once."""
    async with SessionStream(cluster.addresses, policy=PATIENT) as stream:
        assert (await stream.call(Put("text", ""))).kind == "ok"
        calls = [asyncio.create_task(stream.call(Append("text", f"<{i}>"))) for i in range(200)]
        while not calls[20].done():
            await asyncio.sleep(0.001)
        leader = stream.servers.current
        await asyncio.to_thread(cluster.crash, leader)
        outcomes = await asyncio.gather(*calls)
        assert {outcome.kind for outcome in outcomes} == {"ok"}
        text = (await stream.call(Get("text"))).value
        assert sorted(text.strip("<>").split("><")) == sorted(map(str, range(200)))
