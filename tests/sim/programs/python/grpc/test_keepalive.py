"""Keepalive in simulated time, because the real runs take minutes.

The expected times follow measurements of grpcio 1.85 on loopback, without the effect of the pings
and window updates with which it adapts its flow-control window.
"""

import asyncio

import pytest
from grpc import aio

from splitbrain.protocols.api import SECOND
from splitbrain.sim.programs.python.grpc.frames import pop_complete_frames
from tests.sim.programs.host.harness import cluster_of, simulate
from tests.sim.programs.python.grpc.cases import Gate, outcome, start

pytestmark = pytest.mark.moderate


EVERY_SECOND = {"keepalive_time_ms": 1000}
UNLIMITED = EVERY_SECOND | {"http2.max_pings_without_data": 0}
TOLERANT = {"http2.max_ping_strikes": 0}


def prefixed(options):
    return [(f"grpc.{name}", value) for name, value in options.items()]


def call_through_proxy(client, server, forward_until=1000):
    """Return a silent call's status, the second at which it ended, and those of the pings."""

    async def main():
        loop, pings = asyncio.get_running_loop(), []
        began = loop.time()

        async def pipe(reader, writer):
            while data := await reader.read(1 << 16):
                now = loop.time() - began
                frames = pop_complete_frames(bytearray(data))
                pings.extend(round(now) for frame in frames if frame.kind == "ping")
                if now < forward_until:
                    writer.write(data)
            writer.close()

        async def proxy(reader, writer):
            back_reader, back_writer = await asyncio.open_connection("127.0.0.1", 1)
            await asyncio.gather(pipe(reader, back_writer), pipe(back_reader, writer))

        backend = await start(Gate().handle, address="127.0.0.1:1", options=prefixed(server))
        await asyncio.start_server(proxy, "127.0.0.1", 2)
        async with aio.insecure_channel("127.0.0.1:2", prefixed(client)) as channel:
            code = await outcome(channel.unary_unary("/test.S/M")(b"", timeout=65.4), False)
        await backend.stop(None)
        return code, round(loop.time() - began), pings

    return simulate(main)


@pytest.mark.parametrize(
    ("client", "server", "seconds"),
    [
        (EVERY_SECOND | {"keepalive_timeout_ms": 1000}, {}, 61),
        (EVERY_SECOND | {"keepalive_timeout_ms": 1000, "http2.ping_timeout_ms": 3000}, {}, 4),
        ({}, EVERY_SECOND | {"http2.ping_timeout_ms": 1000}, 2),
    ],
)
def test_only_the_ping_timeout_detects_a_peer_whose_kernel_acknowledges(client, server, seconds):
    assert call_through_proxy(client, server, 0.5) == ("UNAVAILABLE", seconds, [1])


@pytest.mark.parametrize(
    ("client", "server", "pings"),
    [
        (EVERY_SECOND, TOLERANT, [1, 2, 62]),
        (EVERY_SECOND | {"http2.max_pings_without_data": 4}, TOLERANT, [1, 2, 3, 4, 64]),
        (UNLIMITED, TOLERANT, [*range(1, 66)]),
        (UNLIMITED | {"keepalive_time_ms": 200}, TOLERANT, [*range(66)]),
        (UNLIMITED, {"http2.min_ping_interval_without_data_ms": 500}, [*range(1, 66)]),
        ({}, EVERY_SECOND, [*range(1, 66)]),
    ],
)
def test_client_throttles_its_pings(client, server, pings):
    assert call_through_proxy(client, server) == ("DEADLINE_EXCEEDED", 65, pings)


@pytest.mark.parametrize(("permitted", "state"), [(0, "IDLE"), (1, "READY")])
def test_server_disconnects_at_the_fourth_ping_without_calls(permitted, state):
    async def main():
        options = {"http2.min_ping_interval_without_data_ms": 500}
        options["keepalive_permit_without_calls"] = permitted
        server = await start(Gate().handle, options=prefixed(options))
        options = UNLIMITED | {"keepalive_permit_without_calls": 1}
        async with aio.insecure_channel(server.address, prefixed(options)) as channel:
            await channel.channel_ready()
            await asyncio.sleep(3.5)
            before = channel.get_state().name
            await asyncio.sleep(1)
            return before, channel.get_state().name

    assert simulate(main) == ("READY", state)


def test_client_that_pinged_too_often_doubles_its_interval():
    async def main():
        server, seen = await start(Gate().handle), []
        clock = asyncio.get_running_loop().time
        async with aio.insecure_channel(server.address, prefixed(UNLIMITED)) as channel:
            for _ in range(2):
                began, status = clock(), await outcome(channel.unary_unary("/test.S/M")(b""))
                seen.append((status, round(clock() - began)))
        return seen

    status = "UNAVAILABLE", "Too many pings"
    assert simulate(main) == [(status, 4), (status, 8)]


def test_server_cancels_a_call_whose_responses_are_not_acknowledged_for_20_seconds():
    cancelled = []

    async def handler(request, context):
        context.add_done_callback(lambda _: cancelled.append(cluster.now // SECOND))
        await asyncio.sleep(2)
        await context.write(b"")
        await asyncio.sleep(1000)

    async def server(node):
        node.app = await start(handler, "unary_stream", "[::]:50051")

    async def client():
        await asyncio.sleep(0.1)
        async with aio.insecure_channel("n1:50051") as channel:
            await channel.unary_stream("/test.S/M")(b"").read()

    with cluster_of(n1=server, n2=client, crash="power") as cluster:
        cluster.run_until(SECOND)
        cluster.crash("n2")
        cluster.run_until(30 * SECOND)
        assert cancelled == [22]
