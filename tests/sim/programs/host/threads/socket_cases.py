"""Blocking socket cases, which must have the same outcome on real loopback and in a node."""

import array
import copy
import errno
import gc
import io
import socket
import time
import warnings
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial

HOST, OTHER_HOST, ANY = "127.0.0.1", "127.0.0.2", "0.0.0.0"
TCP, UDP = socket.SOCK_STREAM, socket.SOCK_DGRAM
SHORT_S, LONG_S = 0.02, 30
MORE_THAN_BUFFERS_HOLD = 16_000_000
CASES = {}


def case(function):
    CASES[function.__name__] = function
    return function


def attempt(function, *args):
    try:
        return function(*args)
    except OSError as error:
        return errno.errorcode.get(error.errno) or (type(error).__name__, error.errno)
    except (TypeError, ValueError, OverflowError) as error:
        return type(error).__name__


def new_socket(kind=TCP, *options):
    sock = socket.socket(type=kind)
    for option in options:
        sock.setsockopt(socket.SOL_SOCKET, option, 1)
    return sock


def bound(kind=TCP, *options, host=HOST, port=0):
    sock = new_socket(kind, *options)
    sock.bind((host, port))
    return sock


def port_of(sock):
    return sock.getsockname()[1]


def unused_port():
    """Return a port that is free on every address, for both TCP and UDP.

    Binding one address to port 0 can give a port that another test holds on a different address,
    or has left there in TIME_WAIT.
    """
    while True:
        with bound(TCP, host=ANY) as tcp, new_socket(UDP) as udp:
            if attempt(udp.bind, tcp.getsockname()) != "EADDRINUSE":
                return port_of(tcp)


@contextmanager
def connected_pair():
    with (
        socket.create_server((HOST, 0)) as listener,
        socket.create_connection(listener.getsockname()) as client,
        listener.accept()[0] as server,
    ):
        yield client, server


@contextmanager
def in_background(function, *args):
    """Yield the future of a call in another thread, which has had time to block."""
    with ThreadPoolExecutor(1) as pool:
        future = pool.submit(attempt, function, *args)
        time.sleep(SHORT_S)
        yield future


# -- blocking and timeouts ----------------------------------------------------------------


@case
def recv_blocks_until_data_or_eof():
    with connected_pair() as (a, b):
        with in_background(b.recv, 9) as first:
            blocked = not first.done()
            a.sendall(b"hello")
        with in_background(b.recv, 9) as second:
            a.close()
        return blocked, first.result(), second.result()


@case
def calls_time_out_and_leave_the_socket_usable():
    with connected_pair() as (a, b), socket.create_server((HOST, 0)) as idle, bound(UDP) as udp:
        for sock in (b, idle, udp):
            sock.settimeout(SHORT_S)
        start = time.monotonic()
        errors = attempt(b.recv, 1), attempt(idle.accept), attempt(udp.recvfrom, 1)
        waited = time.monotonic() - start >= 3 * SHORT_S - 0.001
        a.send(b"x")
        b.settimeout(LONG_S)
        return errors, waited, b.recv(1), b.gettimeout(), b.getblocking()


@case
def receive_flags():
    with connected_pair() as (a, b):
        empty = attempt(b.recv, 1, socket.MSG_DONTWAIT), b.recv(0)
        a.send(b"ab")
        peeked = b.recv(1, socket.MSG_PEEK)
        with in_background(b.recv, 4, socket.MSG_WAITALL) as whole:
            blocked = not whole.done()
            a.send(b"cde")
        b.settimeout(LONG_S)
        with_timeout = b.recv(9, socket.MSG_WAITALL)
        b.settimeout(None)
        a.send(b"end")
        a.close()
        return empty, peeked, blocked, whole.result(), with_timeout, b.recv(9, socket.MSG_WAITALL)


@case
def buffers_of_any_item_size():
    with connected_pair() as (a, b):
        numbers = array.array("i", [0, 0])
        sent = [a.send(array.array("i", [7, 8])), a.sendmsg([b"x", b"y"])]
        sent.append(a.sendto(b"z", b.getsockname()))
        size = b.recv_into(numbers, flags=socket.MSG_WAITALL)
        rest = b.recvfrom(3, socket.MSG_WAITALL)
        return sent, size, numbers.tolist(), rest, attempt(b.recv_into, bytearray(1), 2)


@case
def blocking_send_takes_everything():
    data = bytes(range(250)) * (MORE_THAN_BUFFERS_HOLD // 250)
    with connected_pair() as (a, b), in_background(a.send, data) as sent:
        blocked = not sent.done()
        received = b.recv(len(data), socket.MSG_WAITALL)
        return blocked, sent.result(), received == data


@case
def sendall_has_one_timeout_for_the_whole_call():
    def read_slowly():
        while b.recv(200_000) and not ended:
            time.sleep(SHORT_S)

    ended = False
    with connected_pair() as (a, b), in_background(read_slowly):
        a.settimeout(10 * SHORT_S)
        ended = attempt(a.sendall, bytes(MORE_THAN_BUFFERS_HOLD))
        a.close()
        return ended


@case
def connect_can_be_retried_after_a_refusal():
    outcomes = []
    for timeout in (None, LONG_S):
        with bound() as server, socket.socket() as client:
            client.settimeout(timeout)
            address = server.getsockname()
            outcomes += attempt(client.connect, address), attempt(client.getpeername)
            outcomes += client.connect_ex(address), client.connect_ex(address)
            server.listen()
            outcomes += [attempt(client.connect, address) for _ in range(3)]
    return outcomes


@case
def default_timeout_applies_to_new_and_accepted_sockets():
    socket.setdefaulttimeout(LONG_S)
    try:
        with connected_pair() as (a, b):
            return socket.getdefaulttimeout(), a.gettimeout(), b.gettimeout()
    finally:
        socket.setdefaulttimeout(None)


@case
def datagram_request_and_reply():
    with bound(UDP) as server, new_socket(UDP) as client:
        with in_background(server.recvfrom, 9) as request:
            client.sendto(b"ping", server.getsockname())
        data, sender = request.result()
        server.sendto(b"pong", sender)
        reply, origin = client.recvfrom(9)
        return data, sender == (HOST, port_of(client)), reply, origin == server.getsockname()


# -- closing ------------------------------------------------------------------------------


@case
def shutdown_wakes_blocked_threads():
    outcomes = []
    with connected_pair() as (a, b), socket.create_server((HOST, 0)) as idle, bound(UDP) as udp:
        data = bytes(MORE_THAN_BUFFERS_HOLD)
        for sock, *call in ((a, a.sendall, data), (idle, idle.accept), (udp, udp.recv, 1)):
            with in_background(*call) as blocked:
                outcomes.append(attempt(sock.shutdown, socket.SHUT_RDWR))
            outcomes.append(blocked.result())
    with connected_pair() as (a, b), in_background(b.recv, 1) as blocked:
        b.shutdown(socket.SHUT_RD)
        return outcomes, blocked.result()


@case
def close_does_not_wake_a_blocked_thread():
    for _ in range(100):  # a loaded machine may not have started the call before the close
        with connected_pair() as (a, b), in_background(b.recv, 9) as blocked:
            b.close()
            still_open = attempt(a.recv, 1, socket.MSG_DONTWAIT)
            a.send(b"late")
            if blocked.result() != "EBADF":
                return still_open, blocked.result(), a.recv(1)


@case
def close_fails_a_call_that_has_a_timeout():
    with connected_pair() as (a, b):
        b.settimeout(LONG_S)
        with in_background(b.recv, 9) as blocked:
            b.close()
            a.send(b"late")
        return blocked.result()


@case
def socket_closes_with_its_last_reference():
    with warnings.catch_warnings(action="ignore"), socket.create_server((HOST, 0)) as listener:
        socket.create_connection(listener.getsockname()).send(b"bye")
        cycle = [socket.create_connection(listener.getsockname())]
        cycle.append(cycle)
        del cycle
        gc.collect()
        port = port_of(bound())
        with listener.accept()[0] as first, listener.accept()[0] as second, bound(port=port):
            return first.recv(9), first.recv(9), second.recv(9)


@case
def file_keeps_its_socket_open():
    with connected_pair() as (a, b):
        with a.makefile("rw", newline="\n") as file, b.makefile("rb") as lines:
            a.close()
            file.write("one\ntwo\n")
            file.flush()
            read = lines.readline(), lines.readline(), a.fileno() >= 0
        return read, a.fileno(), b.recv(1)


@case
def sendfile_sends_a_range():
    with connected_pair() as (a, b):
        file = io.BytesIO(b"0123456789")
        return a.sendfile(file, 2, 5), file.tell(), b.recv(5, socket.MSG_WAITALL)


@case
def duplicates_share_the_connection():
    with connected_pair() as (a, b):
        a.settimeout(LONG_S)
        first, second = a.dup(), socket.fromfd(a.fileno(), socket.AF_INET, TCP)
        different = len({a.fileno(), first.fileno(), second.fileno()})
        a.close()
        first.send(b"1")
        first.close()
        with socket.socket(fileno=second.detach()) as third:
            third.settimeout(LONG_S)
            second.close()
            b.send(b"2")
            received = third.recv(1), attempt(second.recv, 1)
        return different, first.gettimeout(), received, b.recv(9), b.recv(9)


@case
def duplicate_of_a_listener_accepts():
    with bound() as original:
        listener = original.dup()
        original.listen()
    address = listener.getsockname()
    with (
        socket.create_connection(address) as client,
        listener.accept()[0] as server,
        socket.create_connection(address) as waiting,
    ):
        socket.close(listener.detach())
        return server.getpeername() == client.getsockname(), attempt(waiting.recv, 1)


# -- addresses ----------------------------------------------------------------------------


@case
def which_sockets_may_share_a_port():
    outcomes = {}
    reuses = (), (socket.SO_REUSEADDR,), (socket.SO_REUSEPORT,)
    for kind in (TCP, UDP):
        for old, new in ((old, new) for old in reuses for new in reuses):
            for host in (HOST, OTHER_HOST, ANY):
                port = unused_port()
                with bound(kind, *old, port=port) as first, new_socket(kind, *new) as second:
                    calls = [partial(second.bind, (host, port))]
                    calls += [first.listen, second.listen] if kind == TCP else []
                    outcomes[kind, old, new, host] = [attempt(call) for call in calls]
    return outcomes


@case
def most_specific_address_receives():
    reuse, port = socket.SO_REUSEADDR, unused_port()
    with (
        bound(UDP, reuse, host=ANY, port=port) as earlier,
        bound(UDP, reuse, host=OTHER_HOST, port=port) as exact,
        bound(UDP, reuse, host=ANY, port=port) as later,
        new_socket(UDP) as client,
    ):
        for host in (HOST, OTHER_HOST):
            client.sendto(host.encode(), (host, port))
        return later.recv(99), exact.recv(99), attempt(earlier.recv, 99, socket.MSG_DONTWAIT)


@case
def listener_is_reachable_only_at_its_address():
    with socket.create_server((OTHER_HOST, unused_port())) as listener:
        refused = attempt(socket.create_connection, (HOST, port_of(listener)))
        socket.create_connection(listener.getsockname()).close()  # first, to take the TIME_WAIT
        with listener.accept()[0] as server:
            return refused, server.getsockname()[0], server.getpeername()[0]


@case
def connecting_to_any_address_means_loopback():
    with (
        socket.create_server((HOST, 0)) as listener,
        socket.create_connection((ANY, port_of(listener))) as client,
    ):
        return client.getpeername()[0], client.getsockname()[0]


@case
def invalid_arguments():
    with bound(UDP) as udp, socket.socket() as tcp:
        port = port_of(udp)
        addresses = [[HOST, port], (HOST,), (HOST, port, 0), (None, port)]
        addresses += [(HOST, wrong) for wrong in (str(port), float(port), -1, 65536)]
        calls = tcp.bind, tcp.connect, tcp.connect_ex, udp.connect, partial(udp.sendto, b"x")
        return [attempt(call, address) for call in calls for address in addresses], [
            attempt(udp.sendto, "text", udp.getsockname()),
            attempt(udp.sendto, b"x", (HOST, 0)),
            attempt(udp.sendto, b"x"),
            attempt(udp.recv, -1),
            attempt(udp.recv, 1.5),
            attempt(udp.listen),
            attempt(copy.copy, udp),
            attempt(tcp.send, "text"),
            attempt(tcp.sendall, 5),
            attempt(tcp.listen, "5"),
            attempt(tcp.settimeout, -1),
            attempt(tcp.settimeout, "1"),
            attempt(tcp.setsockopt, socket.SOL_SOCKET, socket.SO_REUSEADDR, "1"),
            attempt(socket.getaddrinfo, HOST, "no-such-service"),
            attempt(socket.getaddrinfo, HOST, 80.0),
        ]
