"""Host names. The only ones that exist are ``localhost``, the nodes' ids and their `hostnames`."""

from __future__ import annotations

import re
import socket
from collections.abc import Iterator
from typing import Any, Protocol

from splitbrain.sim.programs.host.net.addresses import (
    ANY,
    BROADCASTS,
    LOOPBACK,
    MAPPED_PREFIX,
    format_address,
    is_loopback,
)
from splitbrain.sim.programs.host.patching import Patch

_ALIASES = {
    **dict.fromkeys(("", "::", "0"), ANY),
    **dict.fromkeys(("::1", "localhost"), LOOPBACK),
    "<broadcast>": BROADCASTS[0],
}
_BYTE = r"(25[0-5]|2[0-4]\d|1?\d?\d)"
_IPV4 = re.compile(rf"{_BYTE}(\.{_BYTE}){{3}}")
_SERVICES = {"http": 80, "https": 443}
_KINDS = (socket.SOCK_STREAM, socket.IPPROTO_TCP), (socket.SOCK_DGRAM, socket.IPPROTO_UDP)
_FAMILIES: dict[int, int] = {  # the one in the answer, by the one asked for
    socket.AF_UNSPEC: socket.AF_INET,
    socket.AF_INET: socket.AF_INET,
    socket.AF_INET6: socket.AF_INET6,
}
_HOST_NOT_FOUND = 1


class Addresses(Protocol):
    """The names and addresses of a run's nodes, which its `World` assigns."""

    shares_localhost: bool
    resolved_names: dict[str, str]

    def ip_of(self, name: str) -> str | None: ...
    def hostname_of(self, node: str) -> str: ...
    def program_node_at_ip(self, ip: str) -> str | None: ...
    def program_node_ids(self) -> list[str]: ...
    def record_unknown_name(self, name: str) -> None: ...


class _Host(Protocol):
    name: str

    @property
    def world(self) -> Addresses: ...


def resolve_hostname(world: Addresses, name: str | bytes) -> str:
    """Return the IPv4 address of a host name, or raise ``socket.gaierror``."""
    if not isinstance(name, str):
        if not isinstance(name, bytes | bytearray):
            raise TypeError(f"expected a host name as str or bytes, got {type(name).__name__}")
        name = name.decode()
    resolved = world.resolved_names
    if name not in resolved:
        resolved[name] = _look_up(world, name)
    return resolved[name]


def _look_up(world: Addresses, name: str) -> str:
    if _IPV4.fullmatch(number := name.removeprefix(MAPPED_PREFIX)):
        return number
    if ip := _ALIASES.get(name) or world.ip_of(name.removesuffix(".")):
        return ip
    world.record_unknown_name(name)
    why = f"Name or service not known: {name!r} is not a node of the simulated cluster"
    raise socket.gaierror(socket.EAI_NONAME, why)


def getaddrinfo(
    world: Addresses,
    host: str | bytes | None,
    port: Any,
    family: int = 0,
    type: int = 0,
    proto: int = 0,
    flags: int = 0,
) -> list[Any]:
    """Resolve like ``socket.getaddrinfo``. The answer is IPv4 unless IPv6 is asked for."""
    if family not in _FAMILIES:
        raise socket.gaierror(socket.EAI_FAMILY, "ai_family not supported")
    if port is not None and not isinstance(port, (int, str, bytes)):
        raise OSError("Int or String expected")
    try:
        port = int(_SERVICES.get(port, port) or 0)  # type: ignore[arg-type]
    except ValueError:
        why = "Servname not supported for ai_socktype"
        raise socket.gaierror(socket.EAI_SERVICE, why) from None
    if host is None:
        host = ANY if flags & socket.AI_PASSIVE else LOOPBACK
    family = _FAMILIES[family]
    address = format_address((resolve_hostname(world, host), port), family)
    return [(family, *kind, "", address) for kind in _KINDS if type in (0, kind[0])]


def _gethostname(host: _Host) -> str:
    # Processes on one machine agree on its name, and use it to address each other.
    return "localhost" if host.world.shares_localhost else host.world.hostname_of(host.name)


def _gethostbyaddr(host: _Host, name: str) -> tuple[str, list[str], list[str]]:
    ip = resolve_hostname(host.world, name)
    found = "localhost" if is_loopback(ip) else host.world.program_node_at_ip(ip)
    if found is None:
        raise socket.herror(_HOST_NOT_FOUND, "Unknown host")
    return host.world.hostname_of(found), [], [ip]


def _gethostbyname_ex(host: _Host, name: str) -> tuple[str, list[str], list[str]]:
    return name, [], [resolve_hostname(host.world, name)]


def _getnameinfo(host: _Host, address: Any, flags: int) -> tuple[str, str]:
    try:
        name = address[0] if flags & socket.NI_NUMERICHOST else _gethostbyaddr(host, address[0])[0]
    except socket.herror:
        name = address[0]
    return name, str(address[1])


def patches() -> Iterator[Patch]:
    """Yield the patches."""
    yield Patch(socket, "getaddrinfo", lambda h, /, *a, **k: getaddrinfo(h.world, *a, **k))
    yield Patch(socket, "gethostname", _gethostname)
    yield Patch(socket, "gethostbyname", lambda host, name: resolve_hostname(host.world, name))
    yield Patch(socket, "gethostbyname_ex", _gethostbyname_ex)
    yield Patch(socket, "gethostbyaddr", _gethostbyaddr)
    yield Patch(socket, "getnameinfo", _getnameinfo)
