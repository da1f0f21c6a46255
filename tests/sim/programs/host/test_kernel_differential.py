"""A client must see the same of a killed or stopped server on Linux and in the simulator."""

import asyncio
import errno
import inspect
import os
import signal
import socket
import subprocess
import sys
from contextlib import ExitStack, suppress

import pytest

from splitbrain.sim.programs.host.running import running
from tests.sim.programs.host.harness import simulate
from tests.sim.programs.host.threads.socket_cases import bound, unused_port

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(sys.platform != "linux", reason="the model is Linux"),
]


async def serve(ip: str = "0.0.0.0", port: int = 7000):
    """Echo on TCP and UDP. After "flood", fill the connection and wait to be asked how full."""
    loop, written = asyncio.get_running_loop(), [0]

    async def handle(sock):
        while data := await loop.sock_recv(sock, 65536):
            if data == b"flood":
                with suppress(BlockingIOError):
                    while True:
                        written[0] += sock.send(bytes(10_000))
            else:
                await loop.sock_sendall(sock, data)

    async def answer(sock):
        while True:
            data, sender = await loop.sock_recvfrom(sock, 100)
            sock.sendto(b"%d" % written[0] if data == b"?" else data, sender)

    listener, udp = socket.socket(), socket.socket(type=socket.SOCK_DGRAM)
    for sock in (listener, udp):
        sock.setblocking(False)
        sock.bind((ip, port))
    listener.listen()
    tasks = [loop.create_task(answer(udp))]
    print("ready", flush=True)
    while True:
        tasks.append(loop.create_task(handle((await loop.sock_accept(listener))[0])))


class Server(ExitStack):
    async def connect(self, kind=socket.SOCK_STREAM):
        sock = self.enter_context(socket.socket(type=kind))
        sock.setblocking(False)
        await asyncio.get_running_loop().sock_connect(sock, self.address)
        return sock

    async def accepted_connection(self):
        sock = await self.connect()
        sock.send(b"hello")
        assert await receive(sock) == b"hello"
        return sock


class RealServer(Server):
    def __enter__(self):
        # The port stays reserved on another address, so that nobody takes it after the kill.
        port = unused_port()
        for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
            self.enter_context(bound(kind, port=port))
        self.address = "127.0.0.2", port
        code = (
            f"import asyncio, socket\nfrom contextlib import suppress\n{inspect.getsource(serve)}"
        )
        command = [sys.executable, "-S", "-c", f"{code}asyncio.run(serve{self.address})"]
        self.process = self.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE))
        self.callback(self.process.kill)
        assert self.process.stdout.readline() == b"ready\n"
        return self

    async def kill(self):
        self.process.kill()
        self.process.wait()

    async def stop(self):
        self.process.send_signal(signal.SIGSTOP)
        os.waitpid(self.process.pid, os.WUNTRACED)

    async def resume(self):
        self.process.send_signal(signal.SIGCONT)


class SimulatedServer(Server):
    address = "n2", 7000

    async def apply(self, fault):
        cluster = running.host.machine.node.cluster
        await asyncio.sleep(0.005)  # loopback has no packets in flight
        cluster.engine.call_later(0, getattr(cluster, fault), "n2")
        await asyncio.sleep(0.005)

    async def kill(self):
        await self.apply("crash")

    async def stop(self):
        await self.apply("pause")

    async def resume(self):
        await self.apply("resume")


async def outcome(call, timeout=30):
    try:
        return await asyncio.wait_for(call, timeout)
    except OSError as error:
        return errno.errorcode.get(error.errno, "silence")


async def receive(sock, timeout=30):
    return await outcome(asyncio.get_running_loop().sock_recv(sock, 65536), timeout)


async def killed_server_refuses_connections_and_datagrams(server):
    await server.kill()
    udp = await server.connect(socket.SOCK_DGRAM)
    udp.send(b"x")
    return await outcome(server.connect()), await receive(udp)


async def kill_closes_a_connection_and_resets_later_data(server):
    async def keep_sending():
        while sock.send(b"x"):
            await asyncio.sleep(0.01)

    sock = await server.accepted_connection()
    await server.kill()
    return await receive(sock), await outcome(keep_sending())


async def kill_resets_unread_and_unaccepted_connections(server):
    unread = await server.accepted_connection()
    await server.stop()
    unread.send(b"x")
    unaccepted = await server.connect()
    await asyncio.sleep(0.05)
    await server.kill()
    return await receive(unread), await receive(unaccepted)


async def data_written_before_a_kill_arrives_before_the_fin(server):
    sock, udp = await server.accepted_connection(), await server.connect(socket.SOCK_DGRAM)
    written = 0
    sock.send(b"flood")
    while not written:
        udp.send(b"?")
        written = int(await receive(udp))
    await server.kill()
    while isinstance(data := await receive(sock), bytes) and data:
        written -= len(data)
    return written, data


async def stopped_server_accepts_and_reads_everything_at_once_later(server):
    await server.stop()
    sock, udp = await server.connect(), await server.connect(socket.SOCK_DGRAM)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    for data in (b"a", b"b"):
        sock.send(data)
        udp.send(data)
        during = await receive(sock, 0.05)
    await server.resume()
    return during, await receive(sock), await receive(udp), await receive(udp)


async def stopped_server_buffers_a_limited_amount(server):
    sock, sent = await server.accepted_connection(), 0
    await server.stop()
    for _ in range(5):
        with suppress(BlockingIOError):
            while True:
                sent += sock.send(bytes(10_000))
        await asyncio.sleep(0.02)
    await server.resume()
    is_limited = 100_000 < sent < 100_000_000
    while sent:
        sent -= len(await receive(sock))
    return is_limited


async def stopped_server_answers_tcp_keepalive(server):
    sock = await server.accepted_connection()
    await server.stop()
    for option in (socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL, socket.TCP_KEEPCNT):
        sock.setsockopt(socket.IPPROTO_TCP, option, 1)
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    return await receive(sock, 2.5)  # without an answer, ETIMEDOUT after 2 s


EXPECTED = {
    killed_server_refuses_connections_and_datagrams: ("ECONNREFUSED", "ECONNREFUSED"),
    kill_closes_a_connection_and_resets_later_data: (b"", "EPIPE"),
    kill_resets_unread_and_unaccepted_connections: ("ECONNRESET", "ECONNRESET"),
    data_written_before_a_kill_arrives_before_the_fin: (0, b""),
    stopped_server_accepts_and_reads_everything_at_once_later: ("silence", b"ab", b"a", b"b"),
    stopped_server_buffers_a_limited_amount: True,
    stopped_server_answers_tcp_keepalive: "silence",
}


@pytest.mark.parametrize("case", EXPECTED, ids=lambda case: case.__name__)
def test_simulated_kernel_behaves_like_linux(case):
    async def client():
        await asyncio.sleep(0.1)
        with SimulatedServer() as server:
            return await case(server)

    with RealServer() as server:
        real = asyncio.run(case(server))
    assert simulate(client, n2=serve, crash="kill") == real == EXPECTED[case]
