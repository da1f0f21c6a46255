"""The node's network interfaces, ``lo`` and ``eth0``, as netlink and ``ioctl`` report them."""

from __future__ import annotations

import ctypes
import errno
import socket
from collections import deque
from collections.abc import Callable, Iterator
from select import POLLIN, POLLOUT
from typing import NamedTuple

from splitbrain.sim.programs.host.net.addresses import ANY, BROADCASTS, LOOPBACK
from splitbrain.sim.programs.host.running import os_error
from splitbrain.sim.programs.linux.syscalls.socket_calls import (
    PEEK,
    Call,
    EmulatedSocket,
    SocketOwner,
    Steps,
)
from splitbrain.sim.programs.linux.tracer import abi
from splitbrain.sim.programs.linux.tracer.abi import INT
from splitbrain.sim.programs.linux.tracer.memory import Memory

_PREFIX_BITS, _NETMASK = 8, "255.0.0.0"
_GETTERS: dict[int, Callable[[_Interface], bytes]] = {
    abi.SIOCGIFFLAGS: lambda one: one.flags.to_bytes(2, "little"),
    abi.SIOCGIFADDR: lambda one: bytes(_sockaddr(one.ip)),
    abi.SIOCGIFBRDADDR: lambda one: bytes(_sockaddr(one.broadcast)),
    abi.SIOCGIFNETMASK: lambda one: bytes(_sockaddr(_NETMASK)),
    abi.SIOCGIFMTU: lambda one: INT.pack(one.mtu),
    abi.SIOCGIFHWADDR: lambda one: one.hardware_type.to_bytes(2, "little") + one.mac,
    abi.SIOCGIFINDEX: lambda one: INT.pack(one.number),
}
# The types and flags of netlink messages, such as NLMSG_ERROR, RTM_NEWLINK and NLM_F_DUMP.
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
    # The hardware types are ARPHRD_LOOPBACK and ARPHRD_ETHER. The flags are UP and RUNNING, with
    # LOOPBACK or BROADCAST.
    return (
        _Interface(1, b"lo", 772, 0x49, 65536, bytes(6), LOOPBACK, ANY),
        _Interface(2, b"eth0", 1, 0x43, 1500, b"\2\0" + socket.inet_aton(ip), ip, BROADCASTS[1]),
    )


def _sockaddr(ip: str) -> ctypes.Structure:
    return abi.SockaddrIn(socket.AF_INET, addr=tuple(socket.inet_aton(ip)))


def answer_ioctl(ip: str, memory: Memory, request: int, address: int) -> int:
    """Answer one of the `abi.INTERFACE_IOCTLS` for the node with this address."""
    if request == abi.SIOCETHTOOL:  # as for a virtual device, which has no speed
        return -errno.EOPNOTSUPP
    if request == abi.SIOCGIFCONF:
        wanted = memory.load(abi.Ifconf, address)
        data = b"".join(bytes(abi.Ifreq(one.name, _sockaddr(one.ip))) for one in _interfaces(ip))
        if wanted.buf:
            data = data[: wanted.len - wanted.len % ctypes.sizeof(abi.Ifreq)]
            memory.write(wanted.buf, data)
        memory.write(address, INT.pack(len(data)))
        return 0
    name, value = memory.load(abi.Ifreq, address).name, address + abi.Ifreq.addr.offset
    for one in _interfaces(ip):
        if request == abi.SIOCGIFNAME:
            if memory.read(value, INT.size) == INT.pack(one.number):
                memory.write(address, one.name.ljust(abi.Ifreq.name.size, b"\0"))
                return 0
        elif one.name == name:
            memory.write(value, _GETTERS[request](one))
            return 0
    raise os_error(errno.ENODEV)


def _attributes(values: dict[int, bytes]) -> bytes:
    """Encode netlink attributes, given by type. Each is padded to a multiple of 4 bytes."""
    return b"".join(
        bytes(abi.Rtattr(4 + len(value), kind)) + value + bytes(-len(value) % 4)
        for kind, value in values.items()
    )


def _dump(ip: str, request: int, family: int) -> Iterator[tuple[int, bytes]]:
    """Yield the types and bodies of the messages in a dump of links or addresses (rtnetlink(7))."""
    for one in _interfaces(ip):
        name, address = one.name + b"\0", socket.inet_aton(one.ip)
        if request == _GET_LINK:
            header = bytes(abi.Ifinfomsg(0, one.hardware_type, one.number, one.flags))
            # The attributes are IFLA_ADDRESS, IFLA_IFNAME and IFLA_MTU.
            yield _NEW_LINK, header + _attributes({1: one.mac, 3: name, 4: INT.pack(one.mtu)})
        elif family != socket.AF_INET6:
            scope = 254 if one.ip == LOOPBACK else 0  # RT_SCOPE_HOST or RT_SCOPE_UNIVERSE
            # The flag is IFA_F_PERMANENT, and the attributes are IFA_ADDRESS, IFA_LOCAL, IFA_LABEL
            # and IFA_BROADCAST.
            header = bytes(abi.Ifaddrmsg(socket.AF_INET, _PREFIX_BITS, 0x80, scope, one.number))
            broadcast = {} if scope else {4: socket.inet_aton(one.broadcast)}
            yield _NEW_ADDRESS, header + _attributes({1: address, 2: address, 3: name, **broadcast})


class NetlinkSocket(EmulatedSocket):
    """A ``NETLINK_ROUTE`` socket. It lists links and addresses, and refuses other requests."""

    def __init__(self, container: SocketOwner, ip: str, kind: int) -> None:
        super().__init__(container, socket.AF_NETLINK, kind, socket.NETLINK_ROUTE)
        self._ip = ip
        self._replies: deque[bytes] = deque()

    def poll_events(self) -> int:
        return POLLOUT | (POLLIN if self._replies else 0)

    def local_address(self) -> bytes:
        return bytes(abi.SockaddrNl(self.family, _PORT_ID))

    def bind(self, address: bytes) -> None:
        """Do nothing: the interfaces never change, so there is nothing to subscribe to."""

    def send(self, call: Call) -> Steps[int]:
        # A request has a header of 16 bytes, and its next byte is the address family.
        request = call.transfer.gather(0, 17).ljust(17, b"\0")
        header, family = abi.Nlmsghdr.from_buffer_copy(request), request[16]

        def encode(kind: int, body: bytes, flags: int = _MULTIPART) -> bytes:
            return bytes(abi.Nlmsghdr(16 + len(body), kind, flags, header.seq, _PORT_ID)) + body

        if header.type in (_GET_LINK, _GET_ADDRESS) and header.flags & _DUMP:
            dump = b"".join(encode(*one) for one in _dump(self._ip, header.type, family))
            self._replies += filter(None, (dump, encode(_DONE, bytes(4))))
        else:
            self._replies.append(encode(_ERROR, INT.pack(-errno.EOPNOTSUPP) + request[:16], 0))
        yield from ()
        return call.transfer.size

    def receive(self, call: Call) -> Steps[int]:
        while not self._replies:
            yield from self.wait(call, POLLIN)
        data = self._replies[0] if call.flags & PEEK else self._replies.popleft()
        return call.deliver_datagram(data, bytes(abi.SockaddrNl(self.family)))
