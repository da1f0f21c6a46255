"""asyncio's transports behave as on real loopback, and their shortcut leaves no mark on a run."""

import asyncio
import socket
import subprocess
import sys
from contextlib import closing, suppress

import pytest

import splitbrain as sb
from splitbrain._runtime.error_attribution import unhandled_advice
from splitbrain.sim.programs.host.net.lazy_sockets import LazySocket
from splitbrain.sim.programs.host.net.tcp_shortcuts import TcpShortcuts
from tests.sim.programs import differential
from tests.sim.programs.host.harness import cluster_of, simulate
from tests.sim.programs.host.net.transport_cases import CASES

pytestmark = pytest.mark.moderate


on_linux = pytest.mark.skipif(sys.platform != "linux", reason="the model is Linux")


@pytest.mark.slow
@on_linux
@pytest.mark.parametrize("name", CASES)
def test_transport_behaves_like_cpythons_on_loopback(name):
    real, simulated = differential.transport_outcomes(CASES[name])
    assert simulated == real


@on_linux
@pytest.mark.slow
@pytest.mark.long
def test_transport_behaves_like_cpythons_on_every_python(every_interpreter):
    command = [every_interpreter, "-m", differential.__name__, "transport"]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.stdout == f"{len(CASES)} cases are equal\n", done.stderr


async def echo(reader, writer):
    with suppress(OSError):
        while line := await reader.readline():
            writer.write(line)
    writer.close()


async def call(host, looks_after=None):
    """Make two round trips. Ask for the socket ``looks_after`` so many turns of the loop."""
    reader, writer = await asyncio.open_connection(host, 80)
    try:
        writer.write(b"a\n")
        for turn in range(3):
            if turn == looks_after:
                writer.get_extra_info("socket")
            await asyncio.sleep(0)
        await reader.readline()
        if looks_after == 3:
            writer.get_extra_info("socket")
        writer.write(b"b\n")
        return await reader.readline(), writer.get_extra_info("sockname")
    finally:
        writer.close()


async def caller(node: sb.NodeHandle, looks: bool = False):
    async def keep_calling(peer):
        for number in range(1000):
            try:
                async with asyncio.timeout(0.3):
                    print(await call(peer, number % 5 if looks else None))
            except OSError as error:
                print(repr(error))
            await asyncio.sleep(0.05)

    await asyncio.start_server(echo, port=80)
    await asyncio.gather(*map(keep_calling, ("n1", "n2", "n3")))


def events(seed, **parameters):
    faults = [
        {"at": "300ms", "until": "400ms", "crash": ["n1"]},
        {"at": "600ms", "until": "800ms", "partition": [["n1"], ["n2", "n3"]]},
        {"at": "900ms", "until": "1100ms", "pause": ["n2"]},
    ]
    link = {"latency": "1ms..20ms", "loss": 0.03}
    scenario = {"protocol": caller, "nodes": 3, "link": link, "faults": faults, "duration": "1.5s"}
    run = sb.run(scenario, seed, parameters=parameters)
    return run.cluster.delivered_count, [(at, seen) for at, _, seen, _ in run.observations]


@pytest.mark.slow
@pytest.mark.parametrize("crash", ["kill", pytest.param("power", marks=pytest.mark.slow)])
def test_run_is_the_same_however_early_the_shortcut_ends(crash, monkeypatch):
    direct = events(1, crash=crash)
    assert len(direct[1]) > 50
    assert events(1, crash=crash, looks=True) == direct
    monkeypatch.setattr(TcpShortcuts, "_takes_shortcuts", lambda loop: False)
    assert events(1, crash=crash) == direct


def test_streams_need_no_socket_and_free_their_port(monkeypatch):
    async def main():
        await asyncio.start_server(echo, port=80)
        reply, address = await call("localhost")
        await asyncio.sleep(1)
        with socket.socket() as sock:
            sock.bind(address)
        return reply

    materialized = []
    monkeypatch.setattr(LazySocket, "materialize", materialized.append)
    assert (simulate(main), materialized) == (b"b\n", [])


@pytest.mark.parametrize("callback", ["data_received", "eof_received", "connection_lost"])
def test_callback_with_a_wrong_signature_is_blamed_on_the_program(callback):
    async def main():
        protocol = type("Broken", (asyncio.Protocol,), {callback: lambda: None})
        await asyncio.get_running_loop().create_server(protocol, port=80)
        _, writer = await asyncio.open_connection("localhost", 80)
        writer.write(b"x")
        writer.close()
        await asyncio.sleep(1)

    with pytest.raises(sb.RunError, match="TypeError") as raised:
        simulate(main)
    assert "unhandled: log" in unhandled_advice(raised.value.__cause__)


def test_missing_attribute_of_a_transport_is_blamed_on_the_program():
    async def main():
        await asyncio.start_server(lambda _, writer: writer.transport.send(b"x"), port=80)
        await call("localhost")

    with pytest.raises(sb.RunError, match="no attribute 'send'") as raised:
        simulate(main)
    assert "unhandled: log" in unhandled_advice(raised.value.__cause__)


def test_keepalive_of_a_listener_applies_to_its_connections():
    errors = []

    async def wait(reader, writer):
        with closing(writer), pytest.raises(OSError) as raised:
            await reader.read()
        errors.append(raised.type)

    async def server():
        [listener] = (await asyncio.start_server(wait, port=80)).sockets
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)

    async def client():
        await asyncio.sleep(0.5)
        await wait(*await asyncio.open_connection("n1", 80))

    with cluster_of(n1=server, n2=client, crash="power") as cluster:
        cluster.run_until(sb.SECOND)
        cluster.crash("n2")
        cluster.run_until(180 * sb.MINUTE)
    assert errors == [TimeoutError]
