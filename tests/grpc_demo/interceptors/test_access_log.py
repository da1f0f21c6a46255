"""The access log interceptor."""

from __future__ import annotations

import asyncio
import json
import os
import re
from pathlib import Path

import pytest

from splitbrain.grpc_demo.client import KvClient
from splitbrain.grpc_demo.protos.splitbrain.v1 import kv_pb2 as pb
from splitbrain.protocols.client import ok
from splitbrain.protocols.machines.kv import Put
from tests.grpc_demo.clusters import refused, service, solo

pytestmark = pytest.mark.moderate


@pytest.mark.slow
async def test_access_log_records_caller_method_and_status(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("splitbrain.grpc_demo.interceptors.base.TRANSIT_ALLOWANCE_S", 2)
    async with solo(tmp_path, access_log=tmp_path / "log") as node:
        async with KvClient({"n1": node.address}, name="c1") as client:
            assert await client.call(Put("x", 1)) == ok(None)
        async with service(node.address) as stub:
            await refused(stub.Put(pb.PutRequest(key="x"), timeout=5), "INVALID_ARGUMENT")
            call = stub.Watch(pb.WatchRequest(), timeout=3)
            await refused(call.read(), "DEADLINE_EXCEEDED")
            while node.watches.watchers:
                await asyncio.sleep(0.01)
    put, bad, watch = map(json.loads, (tmp_path / "log").read_text().splitlines())
    assert (put["method"], put["code"], put["node"]) == ("/splitbrain.v1.KV/Put", "OK", "n1")
    assert (put["client"], put["session"], put["sequence"]) == ("c1", "1", "1")
    assert re.fullmatch("00-[0-9a-f]{32}-[0-9a-f]{16}-01", put["trace"])
    assert 0 < put["ms"] < 60_000
    assert (bad["code"], bad["client"]) == ("INVALID_ARGUMENT", "")
    assert (watch["method"], watch["code"]) == ("/splitbrain.v1.KV/Watch", "DEADLINE_EXCEEDED")


@pytest.mark.skipif(not os.path.exists("/dev/full"), reason="needs a file that is always full")
async def test_a_full_disk_ends_the_log_and_not_the_calls(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    async with (
        solo(tmp_path, access_log=Path("/dev/full")) as node,
        KvClient({"n1": node.address}) as client,
    ):
        assert [await client.call(Put("x", n)) for n in range(3)] == [ok(None)] * 3
        assert client.attempts == 3
    assert capsys.readouterr().err.count("access log disabled, cannot write /dev/full: ") == 1
