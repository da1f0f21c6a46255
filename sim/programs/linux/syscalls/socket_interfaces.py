"""The node's network interfaces, ``lo`` and ``eth0``, as netlink and ``ioctl`` report them."""

from __future__ import annotations

import errno
import socket
from collections import deque
from collections.abc import Callable, Iterator
from select import POLLIN, POLLOUT
from struct import pack, unpack_from
from typing import NamedTuple

from splitbrain.sim.programs.host.net.addresses import ANY, BROADCASTS, LOOPBACK
from splitbrain.sim.programs.host.running import os_error
from splitbrain.sim.programs.linux.syscalls.container import Container
from splitbrain.sim.programs.linux.syscalls.socket_calls import PEEK, Call, EmulatedSocket, Steps
from splitbrain.sim.programs.linux.tracer.memory import Memory

_IFREQ_BYTES, _PREFIX_BITS, _NETMASK = 40, 8, "255.0.0.0"
_GET_NAME, _GET_LIST = 0x8910, 0x8912  # SIOCGIFNAME and SIOCGIFCONF
_GETTERS: dict[int, Callable[[_Interface], bytes]] = {
    0x8913: lambda one: pack("H", one.flags),  # SIOCGIFFLAGS
    0x8915: lambda one: _sockaddr(one.ip),  # SIOCGIFADDR
    0x8919: lambda one: _sockaddr(one.broadcast),  # SIOCGIFBRDADDR
    0x891B: lambda one: _sockaddr(_NETMASK),  # SIOCGIFNETMASK
    0x8921: lambda one: pack("i", one.mtu),  # SIOCGIFMTU
    0x8927: lambda one: pack("H6s", one.hardware_type, one.mac),  # SIOCGIFHWADDR
    0x8933: lambda one: pack("i", one.number),  # SIOCGIFINDEX
}
IOCTLS = (_GET_NAME, _GET_LIST, *_GETTERS)
_ERROR, _DONE, _NEW_LINK, _GET_LINK, _NEW_ADDRESS, _GET_ADDRESS = 2, 3, 16, 18, 20, 22
_MULTIPART, _DUMP = 0x2, 0x300
_PORT_ID = 1  # replies go only to the socket that asked, so all sockets can have the same


class _Interface(NamedTuple):
    number: int
    name: bytes
    hardware_type: int
    flags: int
    mtu: int
    mac: bytes
    ip: str
    broadcast: str


def _interfaces(ip: str) -> tuple[_Interface, ...]:
    # Both are UP and RUNNING, and have the flag LOOPBACK or BROADCAST.
    return (
        _Interface(1, b"lo", 772, 0x49, 65536, bytes(6), LOOPBACK, ANY),
        _Interface(2, b"eth0", 1, 0x43, 1500, b"\2\0" + socket.inet_aton(ip), ip, BROADCASTS[1]),
    )


def _sockaddr(ip: str) -> bytes:
    return pack("H2x4s8x", socket.AF_INET, socket.inet_aton(ip))


def answer_ioctl(ip: str, memory: Memory, request: int, address: int) -> int:
    """Answer one of the `IOCTLS` for the node with this address."""
    if request == _GET_LIST:
        size, buffer = unpack_from("iP", memory.read(address, 16))
        data = b"".join(pack("16s24s", one.name, _sockaddr(one.ip)) for one in _interfaces(ip))
        if buffer:
            data = data[: size - size % _IFREQ_BYTES]
            memory.write(buffer, data)
        memory.write(address, pack("i", len(data)))
        return 0
    name, number = unpack_from("16si", memory.read(address, 20))
    for one in _interfaces(ip):
        if request == _GET_NAME:
            if one.number == number:
                memory.write(address, pack("16s", one.name))
                return 0
        elif one.name == name.partition(b"\0")[0]:
            memory.write(address + 16, _GETTERS[request](one))
            return 0
    raise os_error(errno.ENODEV)


def _attributes(values: dict[int, bytes]) -> bytes:
    return b"".join(
        pack("HH", 4 + len(value), kind) + value + bytes(-len(value) % 4)
        for kind, value in values.items()
    )


def _dump(ip: str, request: int, family: int) -> Iterator[tuple[int, bytes]]:
    """Yield the types and bodies of the messages in a dump of links or addresses (rtnetlink(7))."""
    for one in _interfaces(ip):
        name, address = one.name + b"\0", socket.inet_aton(one.ip)
        if request == _GET_LINK:
            header = pack("2xHiI4x", one.hardware_type, one.number, one.flags)
            yield _NEW_LINK, header + _attributes({1: one.mac, 3: name, 4: pack("I", one.mtu)})
        elif family != socket.AF_INET6:
            scope = 254 if one.ip == LOOPBACK else 0
            header = pack("4BI", socket.AF_INET, _PREFIX_BITS, 0x80, scope, one.number)
            broadcast = {} if scope else {4: socket.inet_aton(one.broadcast)}
            yield _NEW_ADDRESS, header + _attributes({1: address, 2: address, 3: name, **broadcast})


class NetlinkSocket(EmulatedSocket):
    """A ``NETLINK_ROUTE`` socket. It lists links and addresses, and refuses other requests."""

    def __init__(self, container: Container, ip: str, kind: int) -> None:
        super().__init__(container, socket.AF_NETLINK, kind, socket.NETLINK_ROUTE)
        self._ip = ip
        self._replies: deque[bytes] = deque()

    def poll_events(self) -> int:
        return POLLOUT | (POLLIN if self._replies else 0)

    def local_address(self) -> bytes:
        return pack("H2xI4x", self.family, _PORT_ID)

    def bind(self, address: bytes) -> None:
        """Do nothing: the interfaces never change, so there is nothing to subscribe to."""

    def send(self, call: Call) -> Steps[int]:
        request = call.transfer.gather(0, 17).ljust(17, b"\0")
        kind, flags, sequence, family = unpack_from("4xHHI4xB", request)

        def encode(kind: int, body: bytes, flags: int = _MULTIPART) -> bytes:
            return pack("IHHII", 16 + len(body), kind, flags, sequence, _PORT_ID) + body

        if kind in (_GET_LINK, _GET_ADDRESS) and flags & _DUMP:
            dump = b"".join(encode(*one) for one in _dump(self._ip, kind, family))
            self._replies += filter(None, (dump, encode(_DONE, bytes(4))))
        else:
            self._replies.append(encode(_ERROR, pack("i", -errno.EOPNOTSUPP) + request[:16], 0))
        yield from ()
        return call.transfer.size

    def receive(self, call: Call) -> Steps[int]:
        while not self._replies:
            yield from self.wait(call, POLLIN)
        data = self._replies[0] if call.flags & PEEK else self._replies.popleft()
        return call.deliver_datagram(data, pack("H10x", self.family))
