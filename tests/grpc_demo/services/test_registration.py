"""Service registration, reflection and health checks."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from grpc_health.v1 import health_pb2, health_pb2_grpc
from grpc_reflection.v1alpha import reflection_pb2, reflection_pb2_grpc

from splitbrain.grpc_demo.channels import open_channel
from tests.grpc_demo.clusters import solo, value

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("sent", [b"\x00" * 100, b"GET / HTTP/1.1\r\n\r\n", bytes(range(256)) * 40])
async def test_garbage_bytes_close_only_their_own_connection(sent: bytes, tmp_path: Path) -> None:
    async with solo(tmp_path) as node:
        host, port = node.address.split(":")
        reader, writer = await asyncio.open_connection(host, int(port))
        writer.write(sent)
        with contextlib.suppress(ConnectionError):
            async with asyncio.timeout(20):
                await reader.read()
        writer.close()
        assert await value(node, "x") is None


async def test_reflection_and_health_name_the_services(tmp_path: Path) -> None:
    async def ask() -> AsyncIterator[Any]:
        yield reflection_pb2.ServerReflectionRequest(list_services="")
        yield reflection_pb2.ServerReflectionRequest(file_containing_symbol="splitbrain.v1.KV")

    async with solo(tmp_path) as node, open_channel(node.address, "n1", None) as channel:
        stub = reflection_pb2_grpc.ServerReflectionStub(channel)  # type: ignore[no-untyped-call]
        answers = [answer async for answer in stub.ServerReflectionInfo(ask(), timeout=5)]
        names = [service.name for service in answers[0].list_services_response.service]
        assert {"splitbrain.v1.KV", "splitbrain.v1.Admin", "grpc.health.v1.Health"} < {*names}
        assert answers[1].file_descriptor_response.file_descriptor_proto
        health: Any = health_pb2_grpc.HealthStub(channel)
        request = health_pb2.HealthCheckRequest(service="splitbrain.v1.KV")
        watch = health.Watch(request, timeout=20)
        assert (await watch.read()).status == health_pb2.HealthCheckResponse.SERVING
        await node.drain()
        assert (await watch.read()).status == health_pb2.HealthCheckResponse.NOT_SERVING
        watch.cancel()
