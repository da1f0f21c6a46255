"""TCP, UDP and TLS between hosts, under faults."""

import asyncio
import socket
import ssl
from contextlib import closing

import pytest

import splitbrain as sb
from splitbrain.sim.programs.host.net.tcp import TCP_USER_TIMEOUT
from tests.sim.programs.host.harness import cluster_of, simulate

pytestmark = pytest.mark.moderate


async def echo(reader, writer):
    with closing(writer):
        while data := await reader.read(65536):
            writer.write(data)
            await writer.drain()


async def echo_server():
    await asyncio.start_server(echo, port=80)


async def connect(**options):
    await asyncio.sleep(0.05)
    return await asyncio.open_connection("n1", 80, **options)


async def bulk_client():
    reader, writer = await connect()
    chunks = [bytes([size % 251]) * size for size in range(1, 40_000, 1201)]
    for chunk in chunks:
        writer.write(chunk)
    writer.write_eof()
    print(await reader.read() == b"".join(chunks))
    writer.close()


def pair(server, client, **more):
    kinds = {"protocol": {"a": server, "b": client}, "nodes": {"a": 1, "b": 1}}
    return {**kinds, "duration": "10min", **more}


@pytest.mark.parametrize("seed", range(3))
def test_stream_survives_loss_duplication_reordering_and_corruption(seed):
    link = {"latency": "1ms..50ms", "loss": "15%", "duplicate": "15%", "corrupt": "5%"}
    run = sb.run(pair(echo_server, bulk_client, link=link), seed)
    assert [seen.text for _, _, seen, _ in run.observations] == ["True"]


@pytest.mark.parametrize(
    ("crash", "action", "restart", "expected"),
    [
        ("kill", "wait", True, [b""]),
        ("power", "wait", True, []),  # half-open
        ("power", "write", True, [ConnectionResetError]),
        ("power", "write", False, [TimeoutError]),
        ("power", "keepalive", False, [TimeoutError]),
    ],
)
def test_peer_notices_a_crash_as_on_linux(crash, action, restart, expected):
    seen: list[object] = []

    async def client():
        reader, writer = await connect()
        sock = writer.get_extra_info("socket")
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, action == "keepalive")
        await asyncio.sleep(2)
        writer.write(b"x" if action == "write" else b"")
        try:
            seen.append(await reader.read())
        except OSError as error:
            seen.append(type(error))
        writer.close()

    with cluster_of(n1=echo_server, n2=client, crash=crash) as cluster:
        cluster.run_until(sb.SECOND)
        cluster.crash("n1")
        if restart:
            cluster.recover("n1")
        cluster.run_until(180 * sb.MINUTE)
    assert seen == expected


@pytest.mark.parametrize("data", [b"x", b""], ids=["unacknowledged data", "keepalive probes"])
def test_user_timeout_limits_the_wait_for_a_silent_peer(data):
    failed_at = []

    async def client():
        reader, writer = await connect()
        sock = writer.get_extra_info("socket")
        await asyncio.sleep(2)
        sock.setsockopt(socket.IPPROTO_TCP, TCP_USER_TIMEOUT, 7_250_000 if not data else 5_000)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        writer.write(data)
        with closing(writer), pytest.raises(TimeoutError):
            await reader.read()
        failed_at.append(cluster.now // sb.SECOND)

    with cluster_of(n1=echo_server, n2=client, crash="power") as cluster:
        cluster.run_until(sb.SECOND)
        cluster.crash("n1")
        cluster.run_until(180 * sb.MINUTE)
    assert failed_at == [7 if data else 7200 + 75]  # the first probe is after two hours


@pytest.mark.slow
def test_stalled_reader_does_not_time_the_writer_out():
    async def main():
        await echo_server()
        reader, writer = await connect()
        writer.write(bytes(4_000_000))
        await asyncio.sleep(2000)
        with closing(writer):
            return writer.transport.get_write_buffer_size() > 0, await reader.readexactly(4_000_000)

    assert simulate(main) == (True, bytes(4_000_000))


def test_server_on_localhost_is_unreachable_from_other_nodes():
    async def server():
        await asyncio.start_server(echo, "localhost", 80)

    async def client():
        await asyncio.sleep(0.05)
        await asyncio.open_connection("n2", 80)

    with pytest.raises(sb.RunError, match="ConnectionRefusedError"):
        simulate(client, n2=server)


def test_only_nodes_have_addresses():
    async def main(node):
        assert (node.ip(), socket.gethostname()) == ("10.0.0.1", "n1")
        node.ip("n9")

    with cluster_of(n1=main) as cluster, pytest.raises(sb.RunError, match="'n9' is not a node"):
        cluster.run_until(sb.SECOND)


async def tls_server(folder: str):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(f"{folder}/node-n1.pem", f"{folder}/node-n1.key")
    await asyncio.start_server(echo, port=80, ssl=context)


async def tls_client(folder: str):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(f"{folder}/ca.pem")
    with pytest.raises(ssl.SSLCertVerificationError):
        await connect(ssl=context, server_hostname="n2")
    reader, writer = await connect(ssl=context)
    writer.write(b"GET /secret HTTP/1.1\r\nHost: n1\r\n\r\n")
    print(len(await reader.readline()))
    writer.close()


@pytest.mark.slow
def test_tls_verifies_names_replays_and_shows_request_lines(tmp_path):
    certificates = pytest.importorskip("splitbrain.grpc_demo.certificates")
    certificates.Authority(tmp_path).issue("node", "n1", hosts=["n1"])
    scenario = pair(tls_server, tls_client, parameters={"folder": str(tmp_path)})
    runs = [sb.run(scenario) for _ in range(4)]
    assert len({run.digest for run in runs}) == 1
    assert [seen.text for _, _, seen, _ in runs[0].observations] == ["22"]
    assert b'"GET /secret HTTP/1.1"' in b"".join(runs[0].cluster.recorder.lines())
