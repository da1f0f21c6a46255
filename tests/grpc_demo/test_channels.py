"""Connect timeouts and keepalive of gRPC channels."""

from __future__ import annotations

import asyncio
import signal
from pathlib import Path
from typing import Any

import pytest

from splitbrain.grpc_demo.channels import open_channel
from splitbrain.grpc_demo.local import LocalCluster
from splitbrain.grpc_demo.protos.splitbrain.v1 import kv_pb2
from splitbrain.grpc_demo.protos.splitbrain.v1.kv_pb2_grpc import KVStub
from tests.grpc_demo.clusters import refused

pytestmark = pytest.mark.slow


async def late(reader: asyncio.StreamReader, writer: asyncio.StreamWriter, after_s: float) -> None:
    """Relay bytes with an added delay."""
    loop = asyncio.get_running_loop()
    while data := await reader.read(1 << 16):
        loop.call_later(after_s, writer.write, data)
    await asyncio.sleep(after_s)
    writer.close()
    await writer.wait_closed()


async def test_tls_connects_over_long_distances(tmp_path: Path) -> None:
    """Regression: a connect timeout of 50 to 500 ms made TLS fail at 180 ms one-way latency."""
    with LocalCluster(tmp_path, 1, patience_s=60, tls=True) as cluster:
        host, port = cluster.addresses["n1"].split(":")

        ended = asyncio.Event()

        async def relay(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            back, forth = await asyncio.open_connection(host, int(port))
            await asyncio.gather(late(reader, forth, 0.18), late(back, writer, 0.18))
            ended.set()

        server = await asyncio.start_server(relay, "127.0.0.1", 0)
        far = f"127.0.0.1:{server.sockets[0].getsockname()[1]}"
        async with open_channel(far, "n1", cluster.credentials) as channel:
            await asyncio.wait_for(channel.channel_ready(), 40)
        await ended.wait()
        server.close()


async def test_keepalive_detects_a_paused_node(tmp_path: Path) -> None:
    """A paused node keeps its connection open, so without keepalive a watch would hang."""
    soon = (("grpc.keepalive_time_ms", 1_000), ("grpc.http2.ping_timeout_ms", 500))
    with LocalCluster(tmp_path, 1, patience_s=60) as cluster:
        async with open_channel(cluster.addresses["n1"], "n1", None, *soon) as channel:
            call: Any = KVStub(channel).Watch(kv_pb2.WatchRequest(), timeout=60)
            await call.initial_metadata()
            cluster.signal("n1", signal.SIGSTOP)
            error = await refused(call.read(), "UNAVAILABLE")
            assert "ping timeout" in str(error.details())
