"""Session streams: transactions, size limits, backpressure and invalid sessions."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import Any

import grpc
import grpc.aio
import pytest

from splitbrain.grpc_demo.client import KvClient
from splitbrain.grpc_demo.clients.session_stream import SessionStream
from splitbrain.grpc_demo.local import LocalCluster
from splitbrain.grpc_demo.protos.splitbrain.v1 import kv_pb2 as pb
from splitbrain.grpc_demo.services import kv
from splitbrain.grpc_demo.services.session import ServedSession
from splitbrain.protocols.client import ok
from splitbrain.protocols.machines.kv import Append, Get, Put
from splitbrain.protocols.machines.transactions import Txn
from tests.grpc_demo.clusters import leader_of, refused, service, solo

pytestmark = pytest.mark.moderate


async def test_stream_accepts_transactions_unless_nested(tmp_path: Path) -> None:
    async with solo(tmp_path) as node:
        both = Txn((Put("a", 1), Append("b", "x"), Get("a")))
        async with SessionStream({"n1": node.address}) as stream:
            assert await stream.call(both) == ok((None, "x", 1))
        async with service(node.address) as stub:
            within = pb.TxnRequest(commands=[pb.Command(txn=pb.TxnRequest())])
            await refused(stub.Txn(within, timeout=5), "INVALID_ARGUMENT")


async def test_large_response_batches_are_split(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Regression: twenty 1 MB responses in one batch broke the stream on every retry."""
    monkeypatch.setattr("splitbrain.grpc_demo.services.session.MESSAGE_BYTES", 2_500)
    async with solo(tmp_path) as node, SessionStream({"n1": node.address}) as stream:
        assert await stream.call(Put("x", "a" * 1000)) == ok(None)
        answers = await asyncio.gather(*(stream.call(Get("x")) for _ in range(20)))
        assert set(answers) == {ok("a" * 1000)}
        assert stream.reconnects == 0


@pytest.mark.slow
async def test_unread_responses_cause_backpressure(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The node stops reading commands when its response buffer is full, bounding memory."""
    monkeypatch.setattr("splitbrain.grpc_demo.services.session.IN_FLIGHT", 16)
    monkeypatch.setattr(kv, "SLOW_S", 0.3)
    aborted, forget = asyncio.Event(), ServedSession.forget
    monkeypatch.setattr(ServedSession, "forget", lambda self: (forget(self), aborted.set()))
    async with solo(tmp_path) as node, service(node.address) as stub:
        async with KvClient({"n1": node.address}) as client:
            assert await client.call(Put("big", "x" * 100_000)) == ok(None)
        taken: list[int] = []
        submit = node.gateway.submit

        def watched(key: Any, *more: Any) -> None:
            taken.append(key[2])
            submit(key, *more)

        monkeypatch.setattr(node.gateway, "submit", watched)
        call = stub.Session(timeout=50)
        big = pb.Command(get=pb.GetRequest(key="big"))
        for number in range(1, 501):
            one = pb.Numbered(sequence=number, command=big)
            await call.write(pb.SessionRequest(client="c1", session=1, commands=[one]))
        answers = 0
        with pytest.raises(grpc.aio.AioRpcError) as caught:
            await aborted.wait()
            while (response := await call.read()) is not grpc.aio.EOF:
                answers += len(response.answers)
        assert caught.value.code() is grpc.StatusCode.RESOURCE_EXHAUSTED
        assert 0 < answers <= len(taken) < 100


@pytest.mark.slow
async def test_bad_sessions_are_refused(shared: LocalCluster) -> None:
    leader = await leader_of(shared)
    async with service(shared.addresses[leader]) as stub:
        session = (("splitbrain-client", "c"), ("splitbrain-session", "x"))
        get = stub.Get(pb.GetRequest(key="a"), timeout=10, metadata=session)
        await refused(get, "INVALID_ARGUMENT")
        for request in (pb.SessionRequest(), pb.SessionRequest(client="c", session=1)):
            request.commands.add(sequence=0)
            call = stub.Session(timeout=10)
            await call.write(request)
            await refused(call.read(), "INVALID_ARGUMENT")
