"""Addresses, channel options and service configs: the modelled subset, and a report of the rest."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from random import Random
from typing import Any, NoReturn

from splitbrain.sim.programs.rpc.frames import Frame

_DEFAULTS: dict[str, Any] = {
    "grpc.max_send_message_length": -1,
    "grpc.max_receive_message_length": 4 << 20,
    "grpc.initial_reconnect_backoff_ms": 1_000,
    "grpc.min_reconnect_backoff_ms": 20_000,  # despite its name, the timeout of one attempt
    "grpc.max_reconnect_backoff_ms": 120_000,
    "grpc.keepalive_time_ms": 0,
    "grpc.keepalive_timeout_ms": 20_000,
    "grpc.http2.ping_timeout_ms": 60_000,
    "grpc.keepalive_permit_without_calls": 0,
    "grpc.primary_user_agent": "",
    "grpc.enable_retries": 1,
    "grpc.service_config": "{}",
}
_FIXED = {
    "grpc.so_reuseport": 0,
    "grpc.enable_http_proxy": 0,
    "grpc.use_local_subchannel_pool": 1,
    "grpc.http2.max_pings_without_data": 0,
    "grpc.lb_policy_name": "pick_first",
}
"""Options for which the model always behaves as with this value."""
_METHOD_KEYS = ("name", "timeout", "waitForReady", "retryPolicy")


@dataclass(frozen=True, slots=True)
class Environment:
    """The services that a node provides to its channels and servers."""

    rng: Random
    report: Callable[[str], None]
    """Reports a feature that is accepted but not modelled."""
    refuse: Callable[[str, str], NoReturn]
    """Ends the run, given the unsupported feature and an alternative."""
    label: Callable[[asyncio.Transport, list[Frame]], None]
    """Describes the next write to a transport in the trace."""

    def add_jitter(self, seconds: float) -> float:
        """Vary a backoff by ±20%, as gRPC does."""
        return seconds * (0.8 + 0.4 * self.rng.random())


class Options:
    """The options of one channel or server."""

    def __init__(self, pairs: Iterable[tuple[Any, Any]], environment: Environment) -> None:
        self.environment = environment
        given: dict[str, Any] = {}
        for pair in pairs:
            name, value = (part.decode() if isinstance(part, bytes) else part for part in pair)
            given.setdefault(name, value)
            if name not in _DEFAULTS and _FIXED.get(name) != value:
                environment.report(f"the gRPC option {name}")
        self._values = _DEFAULTS | given
        config = json.loads(self["service_config"])
        self._methods: dict[tuple[str, str], dict[str, Any]] = {}
        ignored = [key for key in config if key != "methodConfig"]
        for entry in config.get("methodConfig", ()):
            ignored += [key for key in entry if key not in _METHOD_KEYS]
            for name in entry.get("name", ()):
                self._methods[name.get("service") or "", name.get("method") or ""] = entry
        for key in ignored:
            environment.report(f"{key} in a gRPC service config")

    def __getitem__(self, name: str) -> Any:
        return self._values[f"grpc.{name}"]

    def get_seconds(self, name: str) -> float:
        """Convert an option in milliseconds to seconds."""
        return int(self[name]) / 1000

    def method_config(self, method: str) -> dict[str, Any]:
        """Return the most specific service config entry for ``/service/method``."""
        service, _, name = method.lstrip("/").partition("/")
        find = self._methods.get
        return find((service, name)) or find((service, "")) or find(("", "")) or {}


def parse_duration(text: str) -> float:
    """Convert a protobuf JSON duration such as "0.5s" to seconds."""
    return float(text.removesuffix("s"))


def parse_target(target: str, environment: Environment) -> list[tuple[str, int]]:
    """List the hosts and ports of a gRPC target, without those that are malformed."""
    scheme, _, rest = target.partition(":")
    if scheme in ("unix", "unix-abstract", "vsock", "xds") and not rest.isdecimal():
        environment.refuse(f"the gRPC address {target!r}", "use HOST:PORT")
    if scheme in ("dns", "ipv4", "ipv6") and not rest.isdecimal():
        target = rest.rpartition("/")[2]
    found = []
    for address in target.split(","):
        host, colon, port = address.rpartition(":")
        if not colon or address.endswith("]"):
            host, port = address, "443"
        if port.isdecimal() and len(port) <= 5 and int(port) < 1 << 16:
            host = {"[::]": "0.0.0.0", "[::1]": "127.0.0.1"}.get(host, host)
            found.append((host.strip("[]"), int(port)))
    return found
