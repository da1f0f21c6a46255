"""Validates the values of the keys ``ip`` and ``hostnames``."""

from __future__ import annotations

import re
from ipaddress import IPv4Address

_HOSTNAME = re.compile(r"[a-z0-9_-]+(\.[a-z0-9_-]+)*")
_SUBNET_BROADCAST = "10.255.255.255"
_USE_LOCALHOST = "for peers on one machine, set `localhost: cluster` instead"


def parse_node_ip(text: str) -> str:
    """Return an IPv4 address that a node can have, or raise ValueError."""
    try:
        address = IPv4Address(text)
    except ValueError:
        why = f"{text!r} is no IPv4 address such as 192.168.1.11; names belong in `hostnames`"
        raise ValueError(why) from None
    if address.is_loopback:
        raise ValueError(f"{text} is local to every node; {_USE_LOCALHOST}")
    is_special = address.is_unspecified or address.is_multicast or address.is_reserved
    if is_special or text == _SUBNET_BROADCAST:
        raise ValueError(f"{text} is not the address of a single machine")
    return text


def parse_hostname(text: str) -> str:
    """Return a host name in lower case and without a final dot, or raise ValueError."""
    name = text.lower().removesuffix(".")
    if name == "localhost":
        raise ValueError(f"{text} is local to every node; {_USE_LOCALHOST}")
    if not _HOSTNAME.fullmatch(name) or name.replace(".", "").isdecimal():
        why = f"{text!r} is no host name such as raft1.example.com"
        raise ValueError(f"{why}; give no port, and put an address in `ip`")
    return name
