"""The socket system calls of a traced program.

The program never gets a real network socket. TCP, UDP and netlink sockets are emulated descriptors,
Unix sockets are real, and other families do not exist. In a handler, ``sock`` is None for a real
descriptor, and ``rest`` has the arguments of the call in the order of its manual page.

``sendfile`` works only from a regular file to a TCP socket, and otherwise fails with ``EINVAL``. A
signal does not interrupt a blocking call that has already transferred a part of its data.
"""

from __future__ import annotations

import ctypes
import errno
import os
import socket
import stat
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from select import POLLIN, POLLOUT

from splitbrain.sim.programs.host.net.stack import Net
from splitbrain.sim.programs.host.net.tcp_sockets import TcpSocket
from splitbrain.sim.programs.host.net.udp_sockets import UdpSocket
from splitbrain.sim.programs.host.running import os_error
from splitbrain.sim.programs.linux.syscalls import socket_interfaces, socket_unix
from splitbrain.sim.programs.linux.syscalls.descriptors import Transfer
from splitbrain.sim.programs.linux.syscalls.socket_calls import (
    DONTWAIT,
    TRUNC,
    Call,
    EmulatedSocket,
    SocketOwner,
    Steps,
    run_steps,
)
from splitbrain.sim.programs.linux.syscalls.socket_inet import (
    DatagramSocket,
    InetSocket,
    StreamSocket,
)
from splitbrain.sim.programs.linux.tracer import abi
from splitbrain.sim.programs.linux.tracer.abi import INT, LONG, Mmsghdr, Msghdr
from splitbrain.sim.programs.linux.tracer.bindings import R9, signed
from splitbrain.sim.programs.linux.tracer.call_names import NUMBERS
from splitbrain.sim.programs.linux.tracer.core_calls import Handler, Result, SystemCalls, Thread
from splitbrain.sim.programs.program import Unsupported

_TYPE_BITS, _FLAG_BITS = 0xF, int(socket.SOCK_NONBLOCK | socket.SOCK_CLOEXEC)
_OOB, _ERRQUEUE, _WAITFORONE, _FASTOPEN = 0x1, 0x2000, 0x10000, 0x20000000  # MSG_ flags
_MPTCP = 262
_MAX_ADDRESS, _MAX_OPTION, _MAX_MESSAGES = 128, 4096, 1024
_TIMESTAMP_OPTIONS = (29, 35, 37, 63, 64, 65)  # SO_TIMESTAMP, …NS and …ING, each old and new
_SENDTO, _RECVFROM = NUMBERS["sendto"], NUMBERS["recvfrom"]


def _find(sockets: Sockets, process: SystemCalls, thread: Thread, fd: int) -> EmulatedSocket | None:
    """Return the emulated socket of a descriptor, or None if the descriptor is real."""
    found = sockets.descriptors.find(process, thread, fd)
    if found is None or isinstance(found, EmulatedSocket):
        return found
    raise os_error(errno.ENOTSOCK)


def _may_block(method: Callable[..., Steps[int]]) -> Handler:
    """Make a handler of a method that takes the result of `_find`, a `Call` and all arguments."""

    def handler(self: Sockets, process: SystemCalls, thread: Thread, *rest: int) -> Result:
        sock = _find(self, process, thread, rest[0])
        return run_steps(method(self, sock, Call(Transfer(process, thread, ())), *rest))

    return handler


def _if_emulated(method: Callable[..., None]) -> Handler:
    """Make a handler of a method that never blocks. The kernel handles the call on real sockets."""

    def handler(self: Sockets, process: SystemCalls, thread: Thread, fd: int, *rest: int) -> Result:
        if (sock := _find(self, process, thread, fd)) is None:
            return None
        method(self, sock, process, *rest)
        return 0

    return handler


class Sockets:
    """Handles the socket calls of one container. Without a ``net``, it has only Unix sockets."""

    def __init__(self, net: Net | None, container: SocketOwner) -> None:
        self._net, self._container, self.descriptors = net, container, container.descriptors

    # -- creating and connecting ----------------------------------------------------------

    def socket(self, process: SystemCalls, thread: Thread, *arguments: int) -> int | None:
        family, flags, protocol = map(signed, arguments[:3])
        kind, container = flags & _TYPE_BITS, self._container
        new: EmulatedSocket
        if family == socket.AF_UNIX:
            return None
        if self._net is None:
            return -errno.EAFNOSUPPORT
        if flags & ~(_TYPE_BITS | _FLAG_BITS):
            return -errno.EINVAL
        if (family, protocol) == (socket.AF_NETLINK, socket.NETLINK_ROUTE):
            new = socket_interfaces.NetlinkSocket(container, self._net.ip, kind)
        elif family not in (socket.AF_INET, socket.AF_INET6):
            container.on_refusal(_describe_socket(family, kind, protocol))
            return -errno.EAFNOSUPPORT
        elif kind == socket.SOCK_STREAM and protocol in (0, socket.IPPROTO_TCP):
            new = StreamSocket(container, TcpSocket(self._net), family)
        elif kind == socket.SOCK_DGRAM and protocol in (0, socket.IPPROTO_UDP):
            new = DatagramSocket(container, UdpSocket(self._net), family)
        else:
            if protocol != _MPTCP:  # Go tries it for every listener, and falls back on TCP
                container.on_refusal(_describe_socket(family, kind, protocol))
            return -errno.EPERM if kind == socket.SOCK_RAW else -errno.EPROTONOSUPPORT
        return self.descriptors.open(process, thread, new, flags)

    def socketpair(self, process: SystemCalls, thread: Thread, family: int, *_: int) -> int | None:
        return None if signed(family) == socket.AF_UNIX else -errno.EOPNOTSUPP

    @_if_emulated
    def bind(self, sock: EmulatedSocket, process: SystemCalls, *rest: int) -> None:
        self.descriptors.collect_closed()  # close() is not traced, and may have freed the port
        sock.bind(_read_address(process, rest[0], rest[1]))

    @_if_emulated
    def listen(self, sock: EmulatedSocket, *_: object) -> None:
        self.descriptors.collect_closed()
        inet = _require_inet(sock)
        inet.in_host(inet.sock.listen)

    @_may_block
    def connect(self, sock: EmulatedSocket | None, call: Call, *rest: int) -> Steps[int]:
        call.address = _read_address(call.process, rest[1], rest[2])
        if sock is None:
            return socket_unix.execute_when_ready(call, self._container.root, POLLOUT)
        return sock.connect(call)

    def _accept(self, sock: EmulatedSocket | None, call: Call, *rest: int) -> Steps[int]:
        if sock is None:
            return (yield from socket_unix.execute_when_ready(call, self._container.root, POLLIN))
        if not isinstance(sock, StreamSocket):
            return -errno.EOPNOTSUPP
        accepted = yield from sock.accept(call)
        number = self.descriptors.open(call.process, call.thread, accepted, rest[3])
        if number >= 0 and rest[1]:
            _write_address(call.process, accepted.peer_address(), rest[1], rest[2])
        return number

    accept4 = _may_block(_accept)

    @_may_block
    def accept(self, sock: EmulatedSocket | None, call: Call, *rest: int) -> Steps[int]:
        return self._accept(sock, call, *rest[:3], 0)

    # -- sending and receiving ------------------------------------------------------------

    def _transfer(
        self, sock: EmulatedSocket | None, call: Call, events: int, *real_call: int
    ) -> Steps[int]:
        if sock is None:
            return socket_unix.transfer_all(call, self._container.root, events, *real_call)
        if call.flags & _OOB:
            raise Unsupported("uses urgent data (MSG_OOB), which is not simulated")
        if call.flags & (_ERRQUEUE if events == POLLIN else _FASTOPEN):
            raise os_error(errno.EAGAIN if events == POLLIN else errno.EOPNOTSUPP)
        return sock.receive(call) if events == POLLIN else sock.send(call)

    @_may_block
    def sendto(self, sock: EmulatedSocket | None, call: Call, *rest: int) -> Steps[int]:
        _, buffer, size, call.flags, address = rest
        length = call.thread.registers[R9]  # the sixth argument
        call.transfer = Transfer(call.process, call.thread, [(buffer, size)])
        call.address = _read_address(call.process, address, length)
        return self._transfer(sock, call, POLLOUT, _SENDTO, *rest, length)

    @_may_block
    def recvfrom(self, sock: EmulatedSocket | None, call: Call, *rest: int) -> Steps[int]:
        _, buffer, size, call.flags, out = rest
        length = call.thread.registers[R9]  # the sixth argument
        call.transfer = Transfer(call.process, call.thread, [(buffer, size)])
        count = yield from self._transfer(sock, call, POLLIN, _RECVFROM, *rest, length)
        if sock is not None and out:
            _write_address(call.process, call.address, out, length)
        return count

    def _transfer_message(
        self, sock: EmulatedSocket | None, call: Call, *rest: int, events: int
    ) -> Steps[int]:
        """Handle ``sendmsg`` or ``recvmsg``. An emulated socket has no ancillary data."""
        descriptor, header, flags = rest[:3]
        process = call.process
        message = process.memory.load(Msghdr, header)
        transfer = Transfer.of_vectors(process, call.thread, message.iov, message.iovlen)
        call = Call(transfer, flags, can_restart=not call.done)
        if events == POLLOUT:
            call.address = _read_address(process, message.name, min(message.namelen, _MAX_ADDRESS))
        number = NUMBERS["sendmsg" if events == POLLOUT else "recvmsg"]
        size = yield from self._transfer(sock, call, events, number, descriptor, header, flags)
        if sock is not None and events == POLLIN:
            if message.name:
                _write_address(process, call.address, message.name, header + Msghdr.namelen.offset)
            control_and_flags = LONG.pack(0) + INT.pack(TRUNC if call.is_truncated else 0)
            process.memory.write(header + Msghdr.controllen.offset, control_and_flags)
        return size

    def _transfer_messages(
        self, sock: EmulatedSocket | None, call: Call, *rest: int, events: int
    ) -> Steps[int]:
        """Handle ``sendmmsg`` or ``recvmmsg``. Here ``call.done`` counts messages.

        As on Linux, the timeout is checked only between messages, so it does not end a wait.
        """
        descriptor, header, count, flags = rest[:4]
        process = call.process
        deadline_ns = process.now() + process.read_duration(rest[4] if events == POLLIN else 0)
        try:
            while call.done < min(count & 0xFFFFFFFF, _MAX_MESSAGES):
                arguments = descriptor, header, flags & ~_WAITFORONE
                size = yield from self._transfer_message(sock, call, *arguments, events=events)
                process.memory.write(header + Mmsghdr.len.offset, INT.pack(size))
                call.done += 1
                header += ctypes.sizeof(Mmsghdr)
                flags |= DONTWAIT if flags & _WAITFORONE else 0
                if process.now() >= deadline_ns:
                    break
        except OSError as error:
            return call.result_after(error)
        return call.done

    sendmsg = _may_block(partial(_transfer_message, events=POLLOUT))
    recvmsg = _may_block(partial(_transfer_message, events=POLLIN))
    sendmmsg = _may_block(partial(_transfer_messages, events=POLLOUT))
    recvmmsg = _may_block(partial(_transfer_messages, events=POLLIN))

    @_may_block
    def sendfile(self, sock: EmulatedSocket | None, call: Call, *rest: int) -> Steps[int]:
        _, source, position, count, _ = rest
        process = call.process
        file = process.copy_descriptor(call.thread, source)
        if not isinstance(sock, StreamSocket) or not stat.S_ISREG(
            (status := os.fstat(file)).st_mode
        ):
            return -errno.EINVAL  # which makes programs fall back on read and write
        if position:
            (start,) = LONG.unpack(process.memory.read(position, 8))
        else:
            start = os.lseek(file, 0, os.SEEK_CUR)
        if (size := min(count % (1 << 64), status.st_size - start)) <= 0:
            return 0
        sent = yield from sock.send(
            Call(_FileTransfer(process, call.thread, [(start, size)], file))
        )
        if position:
            process.memory.write(position, LONG.pack(start + sent))
        else:
            os.lseek(file, sent, os.SEEK_CUR)
        return sent

    # -- state and options ----------------------------------------------------------------

    @_if_emulated
    def shutdown(self, sock: EmulatedSocket, process: SystemCalls, how: int, *_: int) -> None:
        inet = _require_inet(sock)
        inet.in_host(inet.sock.shutdown, signed(how))

    @_if_emulated
    def getsockname(self, sock: EmulatedSocket, process: SystemCalls, *rest: int) -> None:
        _write_address(process, sock.local_address(), rest[0], rest[1])

    @_if_emulated
    def getpeername(self, sock: EmulatedSocket, process: SystemCalls, *rest: int) -> None:
        _write_address(process, _require_inet(sock).peer_address(), rest[0], rest[1])

    @_if_emulated
    def getsockopt(self, sock: EmulatedSocket, process: SystemCalls, *rest: int) -> None:
        level, option, out, length = rest
        value = sock.get_option(signed(level), signed(option))[: _read_length(process, length)]
        process.memory.write(out, value)
        process.memory.write(length, INT.pack(len(value)))

    def setsockopt(self, process: SystemCalls, thread: Thread, fd: int, *rest: int) -> int | None:
        level, option = map(signed, rest[:2])
        value, size = rest[2:]
        sock = _find(self, process, thread, fd)
        data = process.memory.read(value, min(size & 0xFFFFFFFF, _MAX_OPTION))
        if sock is not None:
            sock.set_option(level, option, data)
            return 0
        if level == socket.SOL_SOCKET and option in _TIMESTAMP_OPTIONS and any(data):
            raise Unsupported(
                "asks for the timestamps of a Unix socket's messages (SO_TIMESTAMP), which the "
                "kernel would take from the real clock"
            )
        return None

    def ioctl(self, process: SystemCalls, thread: Thread, *arguments: int) -> int | None:
        descriptor, request, out = arguments[0], signed(arguments[1]), arguments[2]
        sock = self.descriptors.find(process, thread, descriptor)
        if (
            self._net is not None and request in abi.INTERFACE_IOCTLS
        ):  # any socket will do for these
            return socket_interfaces.answer_ioctl(self._net.ip, process.memory, request, out)
        if sock is None:
            return None
        if not isinstance(sock, InetSocket):
            return -errno.ENOTTY
        process.memory.write(out, INT.pack(sock.queued_bytes(request == abi.FIONREAD)))
        return 0


def _describe_socket(family: int, kind: int, protocol: int) -> str:
    families = {one.value: one.name for one in socket.AddressFamily}
    kinds = {one.value: one.name for one in socket.SocketKind}
    return f"socket({families.get(family, family)}, {kinds.get(kind, kind)}, {protocol})"


def _require_inet(sock: EmulatedSocket) -> StreamSocket | DatagramSocket:
    if not isinstance(sock, StreamSocket | DatagramSocket):
        raise os_error(errno.EOPNOTSUPP)
    return sock


@dataclass(slots=True)
class _FileTransfer(Transfer):
    """A transfer whose one vector is a range of a file, not of memory."""

    file: int

    def gather(self, start: int = 0, limit: int = 1 << 31) -> bytes:
        return b"".join(os.pread(self.file, size, at) for at, size in self.ranges(start, limit))


def _read_length(process: SystemCalls, address: int) -> int:
    length: int = INT.unpack(process.memory.read(address, 4))[0]
    if length < 0:
        raise os_error(errno.EINVAL)
    return length


def _read_address(process: SystemCalls, address: int, length: int) -> bytes:
    if address and not 0 <= signed(length) <= _MAX_ADDRESS:
        raise os_error(errno.EINVAL)
    return process.memory.read(address, signed(length)) if address else b""


def _write_address(process: SystemCalls, address: bytes, out: int, length: int) -> None:
    """Store as much of an address as fits, and its full length."""
    process.memory.write(out, address[: _read_length(process, length)])
    process.memory.write(length, INT.pack(len(address)))
