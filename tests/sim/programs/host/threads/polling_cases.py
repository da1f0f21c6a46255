"""Cases for select, poll, epoll, selectors and socketpair, on real loopback and in a node."""

import asyncio
import errno
import os
import select
import selectors
import socket
import threading
import time
from contextlib import contextmanager, suppress

with suppress(ImportError):
    from fcntl import F_GETFD
    from fcntl import fcntl as imported_fcntl

HOST = "127.0.0.1"
LONG_S = 30  # only bounds a hang
CASES = {}


def case(function):
    CASES[function.__name__] = function
    return function


def attempt(function, *args):
    try:
        return function(*args)
    except (OSError, ValueError, KeyError) as error:
        return errno.errorcode.get(getattr(error, "errno", None), type(error).__name__)


@contextmanager
def tcp_pair():
    with socket.create_server((HOST, 0)) as listener:
        a, b = socket.create_connection(listener.getsockname()), listener.accept()[0]
    with a, b:
        yield a, b


@contextmanager
def local_pair(kind=socket.SOCK_STREAM):
    a, b = socket.socketpair(type=kind)
    with a, b:
        yield a, b


@contextmanager
def soon(function, *args):
    timer = threading.Timer(0.01, function, args)
    timer.start()
    yield
    timer.join()


def poll_flags(sock, mask, timeout_ms=LONG_S * 1000):
    poll = select.poll()
    poll.register(sock, mask)
    return [flags for _, flags in poll.poll(timeout_ms)]


@case
def descriptor_flags_of_a_socket():
    import fcntl

    with tcp_pair() as (a, _):
        fd = a.fileno()
        seen = [fcntl.fcntl(fd, fcntl.F_GETFD), fcntl.fcntl(a, fcntl.F_SETFD, fcntl.FD_CLOEXEC)]
        os.set_inheritable(fd, False)
        seen += [os.get_inheritable(fd), os.get_blocking(fd)]
        fcntl.fcntl(a, fcntl.F_SETFL, fcntl.fcntl(a, fcntl.F_GETFL) | os.O_NONBLOCK)
        seen += [attempt(a.recv, 1), os.get_blocking(fd)]
        os.set_blocking(fd, True)
        seen.append(fcntl.fcntl(a, fcntl.F_GETFL) & os.O_NONBLOCK)
        a.settimeout(1)
        seen.append(fcntl.fcntl(a, fcntl.F_GETFL) & os.O_NONBLOCK)
    return seen, attempt(fcntl.fcntl, fd, fcntl.F_GETFD)


@case
def descriptor_flags_through_a_function_imported_by_name():
    """PyMongo does this to each new socket."""
    with tcp_pair() as (a, _):
        return imported_fcntl(a.fileno(), F_GETFD)


@case
def select_waits_for_data_or_its_timeout():
    with tcp_pair() as (a, b):
        start = time.monotonic()
        idle = select.select([a, b], [], [a], 0.02), time.monotonic() - start > 0.019
        with soon(a.send, b"x"):
            woken = select.select([a, b], [], []) == ([b], [], [])
        fds = [a.fileno(), b.fileno()]
        return idle, woken, select.select(iter(fds), fds, [], 1) == (fds[1:], fds, [])


@case
def select_rejects_bad_arguments():
    with socket.socket() as sock:
        fd = sock.fileno()
    return [
        attempt(select.select, [sock], [], [], 0),
        attempt(select.select, [fd], [], [], 0),
        attempt(select.select, [], [], [], -1),
        select.select([], [], [], 0.001),
    ]


@case
def select_reports_the_end_of_a_connection_attempt():
    with socket.socket() as unused, socket.socket() as client:
        unused.bind((HOST, 0))
        client.setblocking(False)
        client.connect_ex(unused.getsockname())
        ready = select.select([], [client], [client], LONG_S) == ([], [client], [])
        return ready, errno.errorcode[client.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)]


@case
def poll_follows_a_connection_to_its_end():
    with tcp_pair() as (a, b):
        seen = [poll_flags(b, select.POLLIN, 5), poll_flags(b, select.POLLIN | select.POLLOUT)]
        with soon(a.shutdown, socket.SHUT_WR):
            seen.append(poll_flags(b, select.POLLIN | select.POLLRDHUP, None))
        b.shutdown(socket.SHUT_WR)
        seen += poll_flags(b, select.POLLIN), poll_flags(a, 0, -1)
        poll = select.poll()
        seen += attempt(poll.modify, a, select.POLLIN), attempt(poll.unregister, a)
        poll.register(a)
    return seen, [flags for _, flags in poll.poll()]


@case
def epoll_is_level_triggered_edge_triggered_or_one_shot():
    seen = []
    for mode in (0, select.EPOLLET, select.EPOLLONESHOT):
        with local_pair() as (a, b), select.epoll() as epoll:
            epoll.register(b, select.EPOLLIN | mode)
            with soon(a.send, b"x"):
                counts = [len(epoll.poll()), len(epoll.poll(0.002))]
            a.send(b"y")
            counts.append(len(epoll.poll(0)))
            epoll.modify(b, select.EPOLLIN | mode)
            seen.append((counts, epoll.poll(LONG_S) == [(b.fileno(), select.EPOLLIN)]))
    return seen


@case
def epoll_checks_registrations_and_takes_turns():
    with local_pair() as (a, b), select.epoll() as epoll:
        seen = [attempt(epoll.unregister, a), attempt(epoll.modify, a, select.EPOLLIN)]
        for sock in (a, b, b):
            seen.append(attempt(epoll.register, sock, select.EPOLLOUT))
        seen += [epoll.poll(maxevents=1)[0][0] == a.fileno() for _ in range(3)]
        a.close()
        seen.append(len(epoll.poll()))
    return seen, epoll.closed, attempt(epoll.poll, 0)


@case
def every_selector_class_serves_a_connection():
    seen = []
    for name in ("Default", "Select", "Poll", "Epoll"):
        with getattr(selectors, f"{name}Selector")() as selector, tcp_pair() as (a, b):

            def events(timeout):
                return [(key.data, got) for key, got in selector.select(timeout)]

            selector.register(b, selectors.EVENT_READ, "reading")
            seen += events(-1), events(0.002), attempt(selector.register, b, selectors.EVENT_READ)
            with soon(a.send, b"x"):
                seen.append(events(None))
            selector.modify(b, selectors.EVENT_WRITE, "writing")
            seen += events(LONG_S), selector.get_key(b).data
            b.close()
            seen += selector.unregister(b).data, len(selector.get_map())
    return seen


@case
def a_waiting_selector_notices_a_registration():
    def register_and_send():
        selector.register(b, selectors.EVENT_READ, "late")
        time.sleep(0.005)
        a.send(b"x")

    with selectors.DefaultSelector() as selector, local_pair() as (a, b), soon(register_and_send):
        return [key.data for key, _ in selector.select()]


@case
def a_stream_pair_delivers_at_once_and_ends():
    with local_pair() as (a, b):
        seen = [a.family, a.type, a.getsockname(), a.getpeername(), isinstance(a, socket.socket)]
        a.sendall(b"one")
        a.sendall(b"two")
        b.setblocking(False)
        seen += b.recv(2, socket.MSG_PEEK), b.recv(9), attempt(b.recv, 1)
        a.shutdown(socket.SHUT_WR)
        seen += b.recv(1), attempt(a.send, b"x"), b.send(b"back"), a.recv(9)
        a.close()
        return seen, poll_flags(b, select.POLLIN), b.recv(1), attempt(b.send, b"x")


@case
def closing_a_stream_pair_with_unread_data_resets_it():
    with local_pair() as (a, b):
        a.send(b"unread")
        b.close()
        return attempt(a.recv, 1), attempt(a.recv, 1), attempt(a.send, b"x")


@case
def a_stream_pair_exerts_back_pressure():
    def send():
        with a:
            a.sendall(bytes(range(256)) * 8000)

    with local_pair() as (a, b), soon(send), b.makefile("rb") as file:
        complete = file.read() == bytes(range(256)) * 8000
    with local_pair() as (a, b):
        a.settimeout(0.01)
        return complete, attempt(a.sendall, bytes(5_000_000)), select.select([], [a], [], 0)


@case
def a_datagram_pair_keeps_boundaries():
    with local_pair(socket.SOCK_DGRAM) as (a, b):
        for data in (b"one", b"", b"three"):
            a.send(data)
        seen = [b.recvfrom(9), b.recv(9), b.recv(2)]
        with soon(b.send, b"back"):
            seen.append(a.recv(9))
        b.close()
        return seen, attempt(a.send, b"x")


@case
def a_thread_wakes_an_event_loop_through_a_pair():
    async def main():
        reader, writer = await asyncio.open_connection(sock=b)
        with soon(a.sendall, b"wake\n"):
            line = await reader.readline()
        writer.write(line.upper())
        writer.close()
        await writer.wait_closed()

    with local_pair() as (a, b):
        asyncio.run(main())
        return a.recv(9), a.recv(9)
