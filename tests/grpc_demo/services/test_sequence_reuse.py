"""Session metadata as plain clients send it, and commands that reuse a sequence number."""

from __future__ import annotations

import asyncio

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.grpc_demo.clients.session_stream import SessionStream
from splitbrain.grpc_demo.messages.error_details import MISMATCH, SEQUENCE_REUSED
from splitbrain.grpc_demo.protos.splitbrain.v1 import kv_pb2 as pb
from splitbrain.grpc_demo.services.kv import _session_of
from splitbrain.protocols.client import fail, info, ok
from splitbrain.protocols.consensus.raft.admin import TakeSnapshot
from splitbrain.protocols.machines.kv import Append, Delete, Put
from tests.grpc_demo import clusters
from tests.grpc_demo.clusters import refusal_of, refused, service, solo, stalled_disk, value

pytestmark = pytest.mark.moderate


APPEND = pb.AppendRequest(key="k", text="x")


def metadata(**changes):
    given = {"client": "c", "session": 1, "sequence": 1, **changes}
    return tuple((f"splitbrain-{k}", str(v)) for k, v in given.items() if v is not None)


async def test_acked_is_optional_and_the_largest_numbers_are_stored(tmp_path):
    async with solo(tmp_path) as node, service(node.address) as stub:
        for number, text in ((1, "x"), (1, "x"), (2**64 - 1, "xx")):
            sent = metadata(session=number, sequence=number)
            assert (await stub.Append(APPEND, metadata=sent)).text == text


@pytest.mark.parametrize(
    ("name", "text"),
    [("client", ""), ("session", None), ("sequence", 0), ("sequence", 2**64), ("acked", "x")],
)
def test_error_names_the_invalid_metadata_key(name, text):
    with pytest.raises(ValueError, match=f"^metadata splitbrain-{name}: expected"):
        _session_of(dict(metadata(**{name: text})))


@pytest.mark.slow
@given(st.text("0123456789+-_. x") | st.integers())
def test_any_sequence_number_is_parsed_or_rejected(given):
    try:
        (_, _, sequence), _ = _session_of(dict(metadata(sequence=given)))
    except ValueError as error:
        assert "splitbrain-sequence" in str(error)
    else:
        assert 1 <= sequence == int(given) < 2**64


async def test_another_command_under_a_used_number_is_rejected(tmp_path):
    async with solo(tmp_path) as node, service(node.address) as stub:
        await stub.Append(APPEND, metadata=metadata())
        for method, request in (
            (stub.Append, pb.AppendRequest(key="k", text="y")),
            (stub.Put, pb.PutRequest(key="k", value=pb.Value(text="x"))),
            (stub.Delete, pb.DeleteRequest(key="k")),
            (stub.Txn, pb.TxnRequest()),
        ):
            error = await refused(method(request, metadata=metadata()), "INVALID_ARGUMENT")
            assert (refusal_of(error).reason, refusal_of(error).surely_not) == (
                SEQUENCE_REUSED,
                True,
            )
        assert (await stub.Append(APPEND, metadata=metadata())).text == "x"  # a real retry
        read = await stub.Get(pb.GetRequest(key="k"), metadata=metadata())  # never deduplicated
        assert read.value.text == "x"
        await stub.Append(APPEND, metadata=metadata(sequence=2, acked=1))
        delete = stub.Delete(pb.DeleteRequest(key="k"), metadata=metadata())
        await refused(delete, "INVALID_ARGUMENT")  # Raft itself ignores an acknowledged number


async def test_reuse_is_rejected_while_the_first_command_is_in_flight(tmp_path):
    async with solo(tmp_path) as node:
        outcomes = asyncio.Queue()
        with stalled_disk(node):
            for text in ("first", "second"):
                answered = lambda outcome, _, text=text: outcomes.put_nowait((text, outcome))  # noqa: E731
                node.gateway.submit(("c", 1, 1), Put("k", text), 0, answered)
        assert await outcomes.get() == ("second", fail(SEQUENCE_REUSED))
        assert await value(node, "k") == "first"


async def test_reuse_on_a_stream_leaves_the_node_running_even_after_compaction(
    tmp_path, monkeypatch
):
    """Regression: converting the other command's result raised inside the node's step loop."""
    monkeypatch.setitem(clusters.QUICK, "trailing", 0)
    async with solo(tmp_path) as node, service(node.address) as stub:

        async def first_call(command):
            async with SessionStream({"n1": node.address}, name="c") as stream:
                return await stream.call(command)

        assert await first_call(Append("k", "x")) == ok("x")
        assert await first_call(Delete("k")) == fail(SEQUENCE_REUSED)
        await node.host.invoke(TakeSnapshot())
        assert await first_call(Delete("k")) == info(MISMATCH)
        error = await refused(
            stub.Delete(pb.DeleteRequest(key="k"), metadata=metadata()), "INTERNAL"
        )
        assert refusal_of(error).reason == MISMATCH
        assert await value(node, "k") == "x"
