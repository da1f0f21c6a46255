"""Socket addresses: their validation as in CPython, and the IPv6 notation of IPv4 addresses.

An ``AF_INET6`` socket is an IPv4 socket: ``::`` is ``0.0.0.0``, and ``::1`` is ``127.0.0.1``. A
listener with ``IPV6_V6ONLY`` therefore still accepts IPv4 clients. That gives a warning, unless the
server opens an IPv4 socket on the same port, which then gets all clients.
"""

from __future__ import annotations

import socket
from operator import index
from typing import Any

ANY, LOOPBACK = "0.0.0.0", "127.0.0.1"
BROADCASTS = ("255.255.255.255", "10.255.255.255", "127.255.255.255")
MAPPED_PREFIX = "::ffff:"
Address = tuple[str, int]
_IPV6_NOTATION = {ANY: "::", LOOPBACK: "::1"}


def is_loopback(ip: str) -> bool:
    """Return whether the address is in 127.0.0.0/8."""
    return ip.startswith("127.")


def parse_address(address: Any, family: int, caller: str) -> tuple[Any, int]:
    """Return the host name and the port of an argument to the socket method ``caller``."""
    ipv6 = family == socket.AF_INET6
    kind = "AF_INET6" if ipv6 else "AF_INET"
    if not isinstance(address, tuple):
        raise TypeError(f"{caller}(): {kind} address must be tuple, not {type(address).__name__}")
    if not 2 <= len(address) <= (4 if ipv6 else 2):
        form = "a tuple (host, port[, flowinfo[, scopeid]])" if ipv6 else "a pair (host, port)"
        raise TypeError(f"{kind} address must be {form}")
    if not isinstance(address[0], (str, bytes, bytearray)):
        raise TypeError(f"str, bytes or bytearray expected, not {type(address[0]).__name__}")
    if not 0 <= (port := index(address[1])) <= 0xFFFF:
        raise OverflowError(f"{caller}(): port must be 0-65535.")
    return address[0], port


def format_address(address: Address, family: int) -> Any:
    """Return an address in the form that a socket of this family reports."""
    if family != socket.AF_INET6:
        return address
    return _IPV6_NOTATION.get(address[0], MAPPED_PREFIX + address[0]), address[1], 0, 0
