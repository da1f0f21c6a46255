"""The key-value service as its callers see it: sessions, sizes, refusals, deadlines."""

from __future__ import annotations

import asyncio
from pathlib import Path

import grpc
import grpc.aio
import pytest

from splitbrain.grpc_demo.client import CallPolicy, KvClient
from splitbrain.grpc_demo.clients.session_stream import SessionStream
from splitbrain.grpc_demo.local import LocalCluster
from splitbrain.grpc_demo.messages import error_details as refusals
from splitbrain.grpc_demo.protos.splitbrain.v1 import kv_pb2
from splitbrain.grpc_demo.protos.splitbrain.v1 import kv_pb2 as pb
from splitbrain.grpc_demo.protos.splitbrain.v1.kv_pb2_grpc import KVStub
from splitbrain.grpc_demo.services import kv
from splitbrain.protocols.client import fail, info, ok
from splitbrain.protocols.machines.kv import Append, Get, Put
from tests.grpc_demo.clusters import (
    leader_of,
    refusal_of,
    refused,
    service,
    solo,
    stalled_disk,
    value,
)

pytestmark = pytest.mark.moderate


def numbered(session: int, sequence: int, acked: int = 0) -> tuple[tuple[str, str], ...]:
    names = {"client": "c1", "session": session, "sequence": sequence, "acked": acked}
    return tuple((f"splitbrain-{name}", str(value)) for name, value in names.items())


async def test_duplicate_call_is_deduplicated_and_old_session_expires(tmp_path: Path) -> None:
    async with solo(tmp_path) as node, service(node.address) as stub:
        put = pb.PutRequest(key="x", value=pb.Value(text=""))
        await stub.Put(put, timeout=5, metadata=numbered(1, 1))
        append = pb.AppendRequest(key="x", text="a")
        for _ in range(3):
            again = await stub.Append(append, timeout=5, metadata=numbered(1, 2))
            assert again.text == "a"
        await stub.Put(put, timeout=5, metadata=numbered(1, 1))  # a late copy of the first
        assert await value(node, "x") == "a"
        await stub.Append(append, timeout=5, metadata=numbered(2, 1))
        late = stub.Append(append, timeout=5, metadata=numbered(1, 3))
        error = await refused(late, "FAILED_PRECONDITION")
        assert refusal_of(error).reason == "session-expired"
        assert await value(node, "x") == "aa"


async def test_automatic_retry_of_a_write_requires_a_session(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Regression: a write applied twice if the connection broke after its first attempt."""
    monkeypatch.setattr(kv, "RETRY", "again")  # gRPC lets nobody else send its own
    async with solo(tmp_path) as node, service(node.address) as stub:
        again = (("again", "1"),)
        append = pb.AppendRequest(key="x", text="a")
        error = await refused(stub.Append(append, timeout=5, metadata=again), "ABORTED")
        assert not refusal_of(error).surely_not
        sure = await stub.Append(append, timeout=5, metadata=(*numbered(1, 1), *again))
        read = await stub.Get(pb.GetRequest(key="x"), timeout=5, metadata=again)
        assert sure.text == read.value.text == "a"


@pytest.mark.slow
async def test_oversized_response_is_refused(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(refusals, "ANSWER_BYTES", 1000)
    async with solo(tmp_path) as node:
        async with KvClient({"n1": node.address}) as client:
            assert await client.call(Put("x", "a" * 900)) == ok(None)
            assert await client.call(Append("x", "b" * 200)) == info(refusals.TOO_LONG)
            assert (await client.call(Get("x"))) == fail(refusals.TOO_LONG)
            assert client.attempts == 3
        async with SessionStream({"n1": node.address}) as stream:
            calls = (stream.call(Get("x")), stream.call(Put("y", 1)), stream.call(Get("y")))
            assert await asyncio.gather(*calls) == [fail(refusals.TOO_LONG), ok(None), ok(1)]
            assert stream.reconnects == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    ("size", "code"), [((1 << 20) + 1, "INVALID_ARGUMENT"), (17 << 20, "RESOURCE_EXHAUSTED")]
)
async def test_too_large_a_command_is_refused(size: int, code: str, tmp_path: Path) -> None:
    """The service rejects a large command; gRPC rejects a larger one without reading it."""
    async with solo(tmp_path) as node:
        options = (("grpc.max_send_message_length", -1),)
        async with grpc.aio.insecure_channel(node.address, options=options) as channel:
            request = pb.PutRequest(key="x", value=pb.Value(data=bytes(size)))
            await refused(KVStub(channel).Put(request, timeout=10), code)
        assert await value(node, "x") is None
        async with KvClient({"n1": node.address}) as client:
            with pytest.raises(ValueError, match="exceeds the limit of 1,048,576"):
                await client.call(Put("x", bytes(size)))


@pytest.mark.slow
async def test_stalled_stream_reader_is_disconnected(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The reader still receives the buffered messages, followed by the error status."""
    monkeypatch.setattr(kv, "SLOW_S", 0.2)
    async with solo(tmp_path) as node, service(node.address) as stub:
        call = stub.Watch(pb.WatchRequest(), timeout=50)
        await call.initial_metadata()
        async with KvClient({"n1": node.address}) as client:
            for number in range(20):
                outcome = await client.call(Put("x", f"{number}" * 500_000))
                assert outcome == ok(None)
            while node.watches.watchers:
                await asyncio.sleep(0.01)
            assert await client.call(Put("y", 1)) == ok(None)
        got = 0
        with pytest.raises(grpc.aio.AioRpcError) as caught:
            while await call.read() is not grpc.aio.EOF:
                got += 1
        assert 0 < got < 20
        assert caught.value.code() is grpc.StatusCode.RESOURCE_EXHAUSTED
        assert "nothing was read for 0.2 s" in str(caught.value.details())


@pytest.mark.slow
async def test_a_deadline_ends_the_call_at_the_server_too(tmp_path: Path) -> None:
    async with solo(tmp_path) as node:
        policy = CallPolicy(attempt_s=0.1, deadline_s=0.1)
        async with KvClient({"n1": node.address}, policy=policy) as client:
            with stalled_disk(node):
                while not node.host.syncing:  # a call may expire before it reaches the node
                    assert (await client.call(Put("x", 1))).kind == "info"
                while node.gateway.under_way:
                    await asyncio.sleep(0.001)
                assert node.host.syncing  # the disk is not done yet, and nobody waits for it


@pytest.mark.slow
async def test_a_follower_refuses_with_a_hint(shared: LocalCluster) -> None:
    leader = await leader_of(shared)
    follower = next(n for n in shared.nodes if n != leader)
    async with service(shared.addresses[follower]) as stub:
        refusal = pb.Refusal()
        while not refusal.leader:  # until the follower has heard of the leader as well
            get = stub.Get(pb.GetRequest(key="a"), timeout=10)
            refusal = refusal_of(await refused(get, "FAILED_PRECONDITION"))
        assert (refusal.reason, refusal.surely_not) == ("not-leader", True)
        assert (refusal.leader, refusal.leader_address) == (leader, shared.addresses[leader])
        await refused(stub.Put(pb.PutRequest(key="a"), timeout=10), "INVALID_ARGUMENT")


@pytest.mark.slow
async def test_follower_forwards_to_the_leader_on_request(
    shared: LocalCluster,
) -> None:
    """The session is forwarded too, so a duplicate has no effect on any node."""
    leader = await leader_of(shared)
    session = (("client", "passed-on"), ("session", "1"), ("sequence", "1"), ("acked", "0"))
    sent = [("splitbrain-forward", "1"), *((f"splitbrain-{k}", v) for k, v in session)]
    texts = []
    for node in (n for n in shared.nodes if n != leader):
        async with service(shared.addresses[node]) as stub:
            put = kv_pb2.PutRequest(key="passed", value=kv_pb2.Value(text=""))
            await stub.Put(put, timeout=10, metadata=sent[:1])
            request = kv_pb2.AppendRequest(key="passed", text="x")
            for _ in range(3):
                answer = await stub.Append(request, timeout=10, metadata=sent)
                texts.append(answer.text)
            bad = stub.Put(kv_pb2.PutRequest(key="a"), timeout=10, metadata=sent)
            await refused(bad, "INVALID_ARGUMENT")
    assert texts == ["x"] * 6
