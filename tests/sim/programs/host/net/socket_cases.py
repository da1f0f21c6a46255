"""Socket cases for real loopback and a simulated host. They run without pytest on any Python."""

from __future__ import annotations

import asyncio
import errno
import hashlib
import select
import socket
import struct
from contextlib import asynccontextmanager, closing, suppress

HOST = "127.0.0.1"


def attempt(function, *args):
    try:
        return function(*args)
    except OSError as error:
        return errno.errorcode[error.errno or 0]


async def until(sock, event):
    poll = select.poll()
    poll.register(sock, event)
    while not poll.poll(0):
        await asyncio.sleep(0.001)


def bound(kind=socket.SOCK_STREAM):
    sock = socket.socket(type=kind)
    sock.setblocking(False)
    sock.bind((HOST, 0))
    return sock


@asynccontextmanager
async def socket_pair():
    loop = asyncio.get_running_loop()
    with bound() as listener, bound() as client:
        listener.listen()
        await loop.sock_connect(client, listener.getsockname())
        with (await loop.sock_accept(listener))[0] as server:
            yield client, server


@asynccontextmanager
async def stream_pair():
    accepted = asyncio.get_running_loop().create_future()
    async with await asyncio.start_server(lambda *ends: accepted.set_result(ends), HOST, 0) as s:
        client = await asyncio.open_connection(*s.sockets[0].getsockname())
        server = await accepted
        yield *client, *server
        for _, writer in (client, server):
            writer.close()
            with suppress(OSError):
                await writer.wait_closed()


async def half_close():
    async with stream_pair() as (reader, writer, peer_reader, peer_writer):
        writer.writelines([b"a", b"b"])
        writer.write_eof()
        peer_writer.write((await peer_reader.read()).upper())
        peer_writer.close()
        return await reader.read(), reader.at_eof()


async def back_pressure():
    data = bytes(range(251)) * 60_000
    async with stream_pair() as (_, writer, peer_reader, _):
        writer.write(data)
        drain = asyncio.create_task(writer.drain())
        done, _ = await asyncio.wait([drain], timeout=0.02)
        received = await peer_reader.readexactly(len(data))
        await drain
        return len(done), hashlib.sha256(received).hexdigest()


async def refused_connection():
    with bound() as deaf:
        try:
            await asyncio.open_connection(*deaf.getsockname())
        except OSError as error:
            return error.errno


async def address_in_use():
    with bound() as first, socket.socket() as second:
        first.listen()
        return attempt(second.bind, first.getsockname()), attempt(first.bind, (HOST, 0))


async def addresses():
    async with socket_pair() as (a, b):
        names = a.getsockname(), a.getpeername()
        return names == (b.getpeername(), b.getsockname()), b.getpeername()[0], b.family, b.type


async def unconnected_and_closed():
    with bound() as sock:
        calls = (sock.recv, 1), (sock.send, b"x"), (sock.accept,), (sock.shutdown, socket.SHUT_WR)
        before = [attempt(*call) for call in (*calls, (sock.getpeername,))]
    return before, [attempt(*call) for call in calls], sock.fileno()


async def peek_and_partial_reads():
    async with socket_pair() as (a, b):
        empty = attempt(b.recv, 1), select.select([b], [b], [], 0) == ([], [b], [])
        a.send(b"hello")
        await until(b, select.POLLIN)
        return empty, b.recv(2, socket.MSG_PEEK), b.recv(3), b.recv(9)


async def close_with_unread_data():
    async with socket_pair() as (a, b):
        a.send(b"unread")
        await until(b, select.POLLIN)
        b.close()
        await until(a, select.POLLHUP)
        return attempt(a.recv, 9), attempt(a.recv, 9), attempt(a.send, b"x")


async def write_to_closed_peer():
    async with socket_pair() as (a, b):
        b.close()
        await until(a, select.POLLIN)
        first = a.recv(9), a.send(b"x")
        await until(a, select.POLLHUP)
        return first, attempt(a.send, b"x"), attempt(a.recv, 9)


async def abortive_close():
    async with socket_pair() as (a, b):
        b.send(b"last")
        b.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        b.close()
        await until(a, select.POLLHUP)
        return [attempt(a.recv, 9) for _ in range(3)]


async def write_after_shutdown():
    async with socket_pair() as (a, _):
        a.shutdown(socket.SHUT_RDWR)
        return attempt(a.send, b"x"), attempt(a.recv, 1)


async def listener_closes_before_accept():
    with bound() as listener, bound() as client:
        listener.listen()
        await asyncio.get_running_loop().sock_connect(client, listener.getsockname())
        await until(listener, select.POLLIN)
        listener.close()
        await until(client, select.POLLHUP)
        return attempt(client.recv, 1)


async def datagram_boundaries():
    loop = asyncio.get_running_loop()
    with bound(socket.SOCK_DGRAM) as a, bound(socket.SOCK_DGRAM) as b:
        sent = [attempt(a.sendto, x, b.getsockname()) for x in (b"long", b"", bytes(65508), b"z")]
        received = [await loop.sock_recvfrom(b, 3) for _ in range(3)]
        return sent, [(x, by == a.getsockname()) for x, by in received], attempt(a.send, b"x")


async def connected_datagrams():
    loop, udp = asyncio.get_running_loop(), socket.SOCK_DGRAM
    with bound(udp) as a, bound(udp) as b, bound(udp) as stranger:
        a.connect(b.getsockname())
        stranger.sendto(b"stranger", a.getsockname())
        b.sendto(b"peer", a.getsockname())
        return await loop.sock_recv(a, 99)


async def port_unreachable():
    loop, udp = asyncio.get_running_loop(), socket.SOCK_DGRAM
    error = loop.create_future()

    class Protocol(asyncio.DatagramProtocol):
        def error_received(self, exc):
            error.set_result(type(exc))

    with bound(udp) as deaf:
        deaf.connect(deaf.getsockname())  # keeps the port, but accepts nobody else's datagrams
        transport, _ = await loop.create_datagram_endpoint(Protocol, remote_addr=deaf.getsockname())
        with closing(transport):
            transport.sendto(b"x")
            return await error


async def numeric_lookup():
    return await asyncio.get_running_loop().getaddrinfo(HOST, "80", type=socket.SOCK_STREAM)


CASES = (
    *(half_close, back_pressure, refused_connection, address_in_use, addresses),
    *(unconnected_and_closed, peek_and_partial_reads, close_with_unread_data, write_to_closed_peer),
    *(abortive_close, write_after_shutdown, listener_closes_before_accept, datagram_boundaries),
    *(connected_datagrams, port_unreachable, numeric_lookup),
)


def compare(case):
    from tests.sim.programs.host.harness import simulate  # a traced process needs only the cases

    simulated, real = simulate(case), asyncio.run(case())
    assert simulated == real, (case.__name__, simulated, real)


if __name__ == "__main__":
    for each in CASES:
        compare(each)
