import asyncio
import contextlib
import socket
from random import Random

import grpc
import pytest
from grpc import aio
from msgspec import DecodeError

from splitbrain.grpc_demo.protos.splitbrain.v1 import transport_pb2
from splitbrain.protocols.api import SECOND
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.programs.python.grpc.frames import (
    Frame,
    describe_frames,
    encode_frame,
    pop_complete_frames,
)
from tests.sim.programs.host.harness import cluster_of, simulate
from tests.sim.programs.python.grpc.cases import (
    OPTIONS,
    RETRY,
    Gate,
    collect,
    echo,
    method_config,
    outcome,
    service_config,
    serving,
    start,
)

pytestmark = pytest.mark.moderate


KEEPALIVE = (("grpc.keepalive_time_ms", 3000), ("grpc.keepalive_timeout_ms", 2000))


@pytest.mark.parametrize(
    ("fault", "options", "expected"),
    [
        ("kill", (), ("UNAVAILABLE", 5)),
        ("power", (), ("DEADLINE_EXCEEDED", 20)),
        ("power", KEEPALIVE, ("UNAVAILABLE", 8)),  # TCP gives up on the ping at 6 s
        ("pause", KEEPALIVE, ("DEADLINE_EXCEEDED", 20)),  # its kernel acknowledges that ping
    ],
)
def test_call_to_a_server_that_fails(fault, options, expected):
    seen = []

    async def server(node):
        node.app = await start(Gate().handle, address="[::]:50051")

    async def client():
        await asyncio.sleep(0.1)
        async with aio.insecure_channel("dns:///n1:50051", options) as channel:
            code = await outcome(channel.unary_unary("/test.S/M")(b"", timeout=20), False)
            seen.append((code, cluster.now // SECOND))

    with cluster_of(n1=server, n2=client, crash="kill" if fault == "pause" else fault) as cluster:
        cluster.run_until(5 * SECOND)
        (cluster.pause if fault == "pause" else cluster.crash)("n1")
        cluster.run_until(30 * SECOND)
    assert seen == [expected]


def test_writer_waits_for_a_slow_reader():
    written = []

    async def handler(request, context):
        while True:
            await context.write(bytes(1 << 20))
            written.append(None)

    async def main():
        async with serving(handler, "unary_stream") as method:
            call = method(b"")
            await asyncio.sleep(10)
            return call.done()

    assert (simulate(main), len(written)) == (False, 3)  # the fourth MiB fills the window


def test_closing_a_channel_cancels_calls_in_order():
    order = []

    async def main():
        async with serving(Gate().handle) as method:
            for number in range(20):
                method(b"").add_done_callback(lambda _, n=number: order.append(n))
            await asyncio.sleep(1)

    simulate(main)
    assert order == list(range(20))


@pytest.mark.parametrize(
    ("option", "name"),
    [
        (("grpc.lb_policy_name", "round_robin"), "grpc.lb_policy_name"),
        (("grpc.keepalive_time", 1000), "grpc.keepalive_time is"),
        (("grpc.max_send_message_length", "0"), "as a str, which grpcio ignores"),
        (("grpc.max_send_message_length", 0.0), "as a float, which grpcio ignores"),
        (service_config({"retryThrottling": {"maxTokens": 1, "tokenRatio": 1}}), "retryThrottling"),
        (service_config({"loadBalancingPolicy": "round_robin"}), "loadBalancingPolicy"),
        (method_config(hedgingPolicy={}), "hedgingPolicy"),
        (method_config(name=[{"servic": "test.S"}]), "servic in"),
        (method_config(retryPolicy=RETRY | {"perAttemptRecvTimeout": "1s"}), "perAttemptRecv"),
    ],
)
def test_unmodelled_option_is_reported(option, name):
    async def main():
        async with serving(echo, options=[option]) as method:
            return await method(b"a")

    with pytest.warns(UserWarning, match=name):
        assert simulate(main) == b"a"


@pytest.mark.parametrize("close", [True, False])
def test_backoff_ends_with_the_last_channel_whether_closed_or_dropped(close):
    async def main():
        channel = aio.insecure_channel("127.0.0.1:1")
        failed = await channel.unary_unary("/test.S/M")(b"").code()
        server = await start(echo, address="127.0.0.1:1")
        await asyncio.sleep(0.01)
        if close:
            await channel.close()
        channel = aio.insecure_channel(server.address)
        return failed.name, await outcome(channel.unary_unary("/test.S/M")(b"a"))

    assert simulate(main) == ("UNAVAILABLE", b"a")


@pytest.mark.slow
def test_metadata_between_the_limits_is_rejected_more_often_as_it_grows():
    async def main():
        async with serving(echo) as method:
            return [
                [await outcome(method(b"", metadata=[("k", "v" * size)])) for _ in range(40)].count(
                    b""
                )
                for size in (7_000, 9_000, 15_000, 16_000)
            ]

    below, low, high, above = simulate(main)
    assert 40 == below > low > 20 > high > above == 0


def test_write_that_overlaps_a_short_one_fails_sometimes():
    async def handler(request, context):
        await context.write(b"")
        second = await asyncio.gather(context.write(b""), outcome(context.write(b"")))
        await context.write(repr(second[1]).encode())

    async def main():
        async with serving(handler, "unary_stream") as method:
            return {(await collect(method(b"")))[0][-1] for _ in range(20)}

    assert simulate(main) == {b"None", b"'ExecuteBatchError'"}


def test_overlapping_client_writes_end_the_call():
    async def main():
        async with serving(Gate().handle, "stream_unary") as method:
            call = method()
            writes = (outcome(call.write(data), False) for data in (bytes(4 << 20), b""))
            return await asyncio.gather(*writes), await call.code()

    assert simulate(main) == ([None, "INTERNAL"], grpc.StatusCode.INTERNAL)


@pytest.fixture
def real_address():
    """Provide a real port, and check afterwards that nothing has connected to it."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield f"127.0.0.1:{listener.getsockname()[1]}"
        listener.setblocking(False)
        with pytest.raises(BlockingIOError):
            listener.accept()


def assert_refused(function, match):
    async def main():
        with contextlib.suppress(Exception):
            function()

    with pytest.raises(CannotRun, match=match):
        simulate(main)


def test_channel_does_not_reach_a_real_port(real_address):
    async def main():
        async with aio.insecure_channel(real_address, OPTIONS) as channel:
            return await outcome(channel.unary_unary("/test.S/M")(b""), False)

    assert simulate(main) == "UNAVAILABLE"


@pytest.mark.slow
def test_synchronous_channel_or_server_from_outside_is_refused(real_address):
    server = grpc.server(None)
    assert_refused(lambda: server.add_insecure_port("127.0.0.1:0"), "at import time")
    assert_refused(server.start, "at import time")
    with grpc.insecure_channel(real_address, OPTIONS) as channel:
        method = channel.unary_unary("/test.S/M")
        assert_refused(lambda: method(b"", timeout=1), "at import time")
        assert_refused(lambda: method.future(b"", timeout=1), "at import time")
        assert_refused(lambda: channel.subscribe(print, True), "at import time")


def test_synchronous_call_on_the_event_loop_is_refused(real_address):
    def call():
        grpc.insecure_channel(real_address, OPTIONS).unary_unary("/test.S/M")(b"")

    assert_refused(call, "synchronous gRPC call /test.S/M")


def test_channel_from_outside_is_refused(real_address):
    async def outer():
        async with aio.insecure_channel(real_address, OPTIONS) as channel:
            assert_refused(lambda: channel.unary_unary("/test.S/M")(b""), "outside the node")
            assert_refused(lambda: channel.get_state(True), "outside the node")

    asyncio.run(outer())


def test_frames_are_described_by_method_and_message():
    method, data = "/splitbrain.v1.Transport/Exchange", transport_pb2.Welcome(node="é")
    frames = [
        Frame("headers", 1, method),
        Frame("response", 1, method, data.SerializeToString()),
        Frame("request", 2, method, b"\xff"),
        Frame("status", 1, method, code="ABORTED", details="stale"),
        Frame("ping"),
    ]
    assert describe_frames(frames).split("; ") == [
        'Transport/Exchange #1 response {node: "é"} ABORTED stale',
        r"Transport/Exchange #2 request {'\xff'}",
        "gRPC ping",
    ]


def test_frames_survive_any_segmentation_and_damage_is_a_decode_error():
    rng = Random(0)
    for _ in range(200):
        frames = [Frame("request", n, "/a/b", rng.randbytes(rng.randrange(9))) for n in range(3)]
        data = bytearray(b"".join(map(encode_frame, frames)))
        cut = rng.randrange(len(data))
        buffer = data[:cut]
        assert pop_complete_frames(buffer) + pop_complete_frames(buffer + data[cut:]) == frames
        data[cut] ^= rng.randrange(1, 256)
        with contextlib.suppress(DecodeError):
            assert pop_complete_frames(data) != frames
