"""Calls that only a traced program can make, for real Linux and a traced process."""

import array
import ctypes
import errno
import fcntl
import os
import select
import signal
import socket
import struct
import tempfile
import termios
import threading
import time
from contextlib import ExitStack, contextmanager

from tests.sim.programs.host.threads.polling_cases import local_pair, poll_flags, soon
from tests.sim.programs.host.threads.socket_cases import (
    HOST,
    LONG_S,
    SHORT_S,
    TCP,
    UDP,
    attempt,
    bound,
    connected_pair,
    in_background,
)

CASES = {}
SHORT_TIMEVAL = struct.pack("qq", 0, int(SHORT_S * 1e6))
RWF_NOWAIT = 8
LIBC = ctypes.CDLL(None, use_errno=True)


def case(function):
    CASES[function.__name__] = function
    return function


def option(sock, name, level=socket.SOL_SOCKET):
    return sock.getsockopt(level, name)


def unread(sock):
    return struct.unpack("i", fcntl.ioctl(sock, termios.FIONREAD, bytes(4)))[0]


@contextmanager
def handling(number, handler):
    before = signal.signal(number, handler)
    try:
        yield
    finally:
        signal.signal(number, before)


@contextmanager
def unix_socket(kind=TCP):
    with tempfile.TemporaryDirectory() as folder, socket.socket(socket.AF_UNIX, kind) as sock:
        sock.bind(f"{folder}/socket")
        yield sock


def transfer_messages(function, sock, buffers, *rest):
    """Call sendmmsg or recvmmsg, and return the sizes of the messages."""
    vectors = [array.array("Q", one.buffer_info()) for one in buffers]
    fields = ([0, 0, one.buffer_info()[0], 1, 0, 0, 0, 0] for one in vectors)
    headers = array.array("Q", [field for header in fields for field in header])
    count = function(sock.fileno(), ctypes.c_void_p(headers.buffer_info()[0]), len(buffers), *rest)
    return errno.errorcode[ctypes.get_errno()] if count < 0 else headers[7::8][:count].tolist()


# -- TCP and UDP --------------------------------------------------------------------------


@case
def options_describe_the_socket():
    names = socket.SO_DOMAIN, socket.SO_TYPE, socket.SO_PROTOCOL, socket.SO_ACCEPTCONN
    with connected_pair() as (a, _), socket.create_server((HOST, 0)) as idle, bound(UDP) as udp:
        states = [one.getsockopt(socket.SOL_TCP, socket.TCP_INFO, 1) for one in (a, idle)]
        a.setsockopt(socket.SOL_TCP, socket.TCP_NODELAY, 1)
        a.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 5))
        return (
            [[option(one, name) for name in names] for one in (a, idle, udp)],
            states,
            option(a, socket.TCP_NODELAY, socket.SOL_TCP),
            a.getsockopt(socket.SOL_SOCKET, socket.SO_LINGER, 99),
            attempt(a.setsockopt, socket.SOL_SOCKET, socket.SO_LINGER, 1),
            attempt(a.setsockopt, socket.SOL_TCP, socket.TCP_KEEPINTVL, 0),
            attempt(a.setsockopt, socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1),
        )


@case
def timeout_options_end_blocking_calls():
    with (
        connected_pair() as (a, _),
        socket.create_server((HOST, 0)) as idle,
        bound(UDP) as udp,
        local_pair() as (local, _),
    ):
        for sock in (a, idle, udp, local):
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, SHORT_TIMEVAL)
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDTIMEO, SHORT_TIMEVAL)
        start = time.monotonic()
        errors = [attempt(one.recv, 1) for one in (a, udp, local)]
        errors += attempt(idle.accept), attempt(os.read, a.fileno(), 1)
        waited = time.monotonic() - start > 4 * SHORT_S
        data = bytes(16_000_000)
        return errors, waited, [0 < one.send(data) < len(data) for one in (a, local)]


@case
def vectors_and_queue_lengths():
    with connected_pair() as (a, b):
        sent = os.writev(a.fileno(), [b"ab", b"", b"cdefg"])
        poll_flags(b, select.POLLIN)
        buffers = [bytearray(1), bytearray(2)]
        seen = unread(b), os.readv(b.fileno(), buffers), len(b.recv(1, socket.MSG_TRUNC))
        return sent, seen, buffers, b.recvmsg(9), unread(b)


@case
def sendfile_sends_from_an_offset_or_the_position():
    with connected_pair() as (a, b), tempfile.TemporaryFile(buffering=0) as file:
        file.write(b"0123456789")
        file.seek(7)
        ranges = (2, 3), (None, 99), (None, 99)
        sent = [os.sendfile(a.fileno(), file.fileno(), *one) for one in ranges]
        return sent, file.tell(), b.recv(6, socket.MSG_WAITALL)


@case
def datagrams_report_their_truncation():
    with bound(UDP) as a, bound(UDP) as b:
        for _ in range(2):
            a.sendmsg([b"lo", b"ng"], [], 0, b.getsockname())
        size = b.recv_into(bytearray(1), 1, socket.MSG_PEEK | socket.MSG_TRUNC), unread(b)
        *cut, sender = b.recvmsg(3)
        return size, cut, sender == a.getsockname(), b.recvmsg(4)[:3], unread(b)


@case
def several_datagrams_in_one_call():
    def exchange(a, b):
        sent = transfer_messages(LIBC.sendmmsg, a, [array.array("B", x) for x in (b"a", b"bc")], 0)
        buffers = [array.array("B", bytes(2)) for _ in range(2)]
        received = transfer_messages(LIBC.recvmmsg, b, buffers, 0, None)
        nothing = transfer_messages(LIBC.recvmmsg, b, buffers, socket.MSG_DONTWAIT, None)
        with soon(a.send, b"z"):
            first = transfer_messages(LIBC.recvmmsg, b, buffers, 0x10000, None)  # MSG_WAITFORONE
        return sent, received, nothing, first, buffers

    with bound(UDP) as a, bound(UDP) as b, local_pair(UDP) as pair:
        a.connect(b.getsockname())
        return exchange(a, b), exchange(*pair)


@case
def edge_triggered_epoll_reports_each_arrival_once():
    with connected_pair() as (a, b), select.epoll() as epoll:
        epoll.register(b, select.EPOLLIN | select.EPOLLRDHUP | select.EPOLLET)
        seen = []
        for action in (lambda: a.send(b"1"), lambda: a.send(b"2"), a.close):
            action()
            seen.append([flags for _, flags in epoll.poll(LONG_S)])
            b.recv(1, socket.MSG_PEEK)
            seen.append(epoll.poll(SHORT_S))
        return seen


@case
def edge_triggered_epoll_reports_room_to_write():
    with connected_pair() as (a, b), select.epoll() as epoll:
        a.setblocking(False)
        epoll.register(a, select.EPOLLOUT | select.EPOLLET)
        total = 0
        while epoll.poll(10 * SHORT_S):
            while isinstance(count := attempt(a.send, bytes(100_000)), int):
                total += count
        b.recv(total, socket.MSG_WAITALL)
        return count, len(epoll.poll(LONG_S))


@case
def writing_to_a_closed_connection_raises_sigpipe():
    caught, seen = [], []
    with handling(signal.SIGPIPE, lambda *_: caught.append(1)):
        for pair in (connected_pair, local_pair):
            with pair() as (a, _):
                a.shutdown(socket.SHUT_WR)
                seen += attempt(a.send, b"x", socket.MSG_NOSIGNAL), len(caught)
                seen += attempt(a.send, b"x"), attempt(os.write, a.fileno(), b"x"), len(caught)
    return seen


@case
def a_signal_interrupts_a_blocked_call():
    def interrupt(*_):
        raise OSError(errno.ECANCELED, "")

    seen, target = [], (threading.get_ident(), signal.SIGUSR1)
    for pair in (connected_pair, local_pair):
        with handling(signal.SIGUSR1, interrupt), pair() as (a, b):
            timer = threading.Timer(10 * SHORT_S, signal.pthread_kill, target)
            seen.append(attempt(lambda timer=timer, b=b: timer.start() or b.recv(1)))
            timer.join()
            seen += a.send(b"x"), b.recv(1)
    return seen


@case
def a_port_is_free_as_soon_as_it_is_closed():
    with bound(UDP) as first:
        address = first.getsockname()
    with socket.socket(type=UDP) as second:
        return attempt(second.bind, address)


@case
def polling_without_a_wait_lets_time_pass():
    with connected_pair() as (a, b), soon(a.send, b"x"):
        while (data := attempt(b.recv, 1, socket.MSG_DONTWAIT)) == "EAGAIN":
            pass
        return data


@case
def loopback_interface():
    with socket.socket() as sock:
        address = fcntl.ioctl(sock, 0x8915, struct.pack("40s", b"lo"))[20:24]  # SIOCGIFADDR
        missing = attempt(fcntl.ioctl, sock, 0x8915, struct.pack("40s", b"missing"))
    return address, missing, socket.if_nameindex()[0], socket.if_indextoname(1)


# -- Unix sockets -------------------------------------------------------------------------


@case
def unix_accept_and_connect_wait_for_each_other():
    with unix_socket() as listener, ExitStack() as stack:
        clients = [stack.enter_context(socket.socket(socket.AF_UNIX)) for _ in range(3)]
        listener.listen(0)
        with in_background(listener.accept) as accepted:
            seen = [accepted.done()]
            clients[0].connect(listener.getsockname())
        accepted.result()[0].close()
        clients[1].connect(listener.getsockname())
        with in_background(clients[2].connect, listener.getsockname()) as connected:
            seen.append(connected.done())  # the backlog is full
            listener.accept()[0].close()
        return seen, connected.result(), attempt(clients[0].connect, listener.getsockname() + "2")


@case
def unix_stream_passes_a_descriptor_with_a_large_message():
    data = bytes(range(250)) * 8000
    with local_pair() as (a, b), connected_pair() as (near, far):
        with in_background(socket.send_fds, a, [data[:9], data[9:]], [near.fileno()]) as sent:
            first, descriptors, *_ = socket.recv_fds(b, 5, 9)
            rest = b.recv(len(data) - 5, socket.MSG_WAITALL)
        near.close()
        with socket.socket(fileno=descriptors[0]) as passed:
            passed.send(b"x")
        return sent.result(), first + rest == data, len(descriptors), far.recv(9), far.recv(9)


@case
def unix_datagram_waits_for_room():
    with unix_socket(UDP) as receiver, socket.socket(socket.AF_UNIX, UDP) as sender:
        name, count = receiver.getsockname(), 0
        while attempt(sender.sendto, b"x", socket.MSG_DONTWAIT, name) == 1:
            count += 1
        with in_background(sender.sendto, b"last", name) as sent:
            blocked = not sent.done()
            received = [receiver.recv(9) for _ in range(count + 1)]
        return blocked, sent.result(), received[-1]


def read_vectors(fd, offset, flags=0):
    """Call preadv2 directly, because conda-forge's Python is built without it."""
    buffers = [array.array("B", bytes(size)) for size in (2, 6)]
    vectors = array.array("Q", [word for one in buffers for word in one.buffer_info()])
    address = ctypes.c_void_p(vectors.buffer_info()[0])
    count = LIBC.preadv2(fd, address, len(buffers), ctypes.c_long(offset), flags)
    return errno.errorcode[ctypes.get_errno()] if count < 0 else count, b"".join(buffers)


@case
def preadv2_without_an_offset_reads_a_stream():
    seen = []
    for pair in (connected_pair, local_pair):
        with pair() as (a, b):
            seen += read_vectors(b.fileno(), -1, RWF_NOWAIT), read_vectors(b.fileno(), 0)
            with in_background(read_vectors, b.fileno(), -1) as blocked:
                a.send(b"hello")
            a.send(b"again")
            select.select([b], [], [], LONG_S)
            seen += blocked.result(), read_vectors(b.fileno(), -1, RWF_NOWAIT)
    return seen


@case
def descriptor_that_only_names_a_file_cannot_be_synced():
    with tempfile.NamedTemporaryFile() as file:
        seen = []
        for path in (file.name, os.path.dirname(file.name)):
            fd = os.open(path, os.O_PATH)
            seen += attempt(os.fsync, fd), attempt(os.fdatasync, fd)
            seen += LIBC.syncfs(fd), LIBC.sync_file_range(fd, *[ctypes.c_long(0)] * 2, 2)
            os.close(fd)
        return seen


@case
def cpu_clocks_count_spinning_but_not_sleeping():
    own = time.pthread_getcpuclockid(threading.get_ident())
    seen = []
    for clock in (time.process_time, time.thread_time, lambda: time.clock_gettime(own)):
        start = clock()
        time.sleep(0.2)
        seen.append(0 <= clock() - start < 0.1)
        start, began = clock(), time.monotonic()
        while clock() < start + 0.01:
            pass
        seen.append(time.monotonic() - began > 0.001)
    return seen
