"""Addresses and channel options: the modelled subset, and a report of the rest."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from random import Random
from typing import Any, NoReturn

from splitbrain.sim.programs.python.grpc.frames import Frame

_DEFAULTS: dict[str, Any] = {
    "grpc.max_send_message_length": -1,
    "grpc.max_receive_message_length": 4 << 20,
    "grpc.max_metadata_size": 8 << 10,
    "grpc.absolute_max_metadata_size": 16 << 10,
    "grpc.initial_reconnect_backoff_ms": 1_000,
    "grpc.min_reconnect_backoff_ms": 20_000,  # despite its name, the timeout of one attempt
    "grpc.max_reconnect_backoff_ms": 120_000,
    "grpc.keepalive_time_ms": 0,
    "grpc.keepalive_timeout_ms": 20_000,
    "grpc.http2.ping_timeout_ms": 60_000,
    "grpc.keepalive_permit_without_calls": 0,
    "grpc.http2.max_pings_without_data": 2,
    "grpc.http2.min_ping_interval_without_data_ms": 300_000,
    "grpc.http2.max_ping_strikes": 2,
    "grpc.use_local_subchannel_pool": 0,
    "grpc.so_reuseport": 1,
    "grpc.primary_user_agent": "",
    "grpc.enable_retries": 1,
    "grpc.service_config": "{}",
}
_FIXED = {"grpc.enable_http_proxy": 0, "grpc.lb_policy_name": "pick_first"}
"""Options for which the model always behaves as with this value."""
_NEVER_MS = 2**31 - 1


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
    subchannels: dict[object, Any]
    """The subchannel pool, which all channels of a process share."""

    def add_jitter(self, seconds: float) -> float:
        """Vary a backoff by ±20%, as gRPC does."""
        return seconds * (0.8 + 0.4 * self.rng.random())


def parse_duration(text: str) -> float:
    """Convert a protobuf JSON duration such as "0.5s" to seconds."""
    return float(text.removesuffix("s"))


class Options:
    """The options of one channel or server."""

    def __init__(
        self, pairs: Iterable[tuple[Any, Any]], environment: Environment, *, is_server: bool = False
    ) -> None:
        self.environment, self.is_server = environment, is_server
        given: dict[str, Any] = {}
        for pair in pairs:
            name, value = (part.decode() if isinstance(part, bytes) else part for part in pair)
            if not isinstance(value, str) and not hasattr(value, "__int__"):
                raise TypeError(f"gRPC option {name}: expected int, bytes or str, got {value!r}")
            if name not in _DEFAULTS:
                if _FIXED.get(name) != value:
                    environment.report(f"the gRPC option {name}")
            elif not isinstance(value, type(_DEFAULTS[name])):
                kind = type(value).__name__
                environment.report(f"the gRPC option {name} as a {kind}, which grpcio ignores,")
                continue
            given.setdefault(name, value)
        self._values = _DEFAULTS | given
        self.pool_key = frozenset(
            item for item in given.items() if item[0] != "grpc.service_config"
        )
        """Equal for channels that may share a connection."""
        # A metadata limit that is not given follows the other one upwards.
        soft, hard = self["max_metadata_size"], self["absolute_max_metadata_size"]
        if "grpc.absolute_max_metadata_size" not in given:
            hard = max(hard, int(soft * 1.25))
        elif "grpc.max_metadata_size" not in given:
            soft = max(soft, int(hard * 0.8))
        self.metadata_limits: tuple[int, int] = soft, hard

    def __getitem__(self, name: str) -> Any:
        return self._values[f"grpc.{name}"]

    def method_config(self, method: str) -> dict[str, Any]:
        """Return the most specific service config entry for ``/service/method``, as JSON data."""
        entries = {
            (name.get("service", ""), name.get("method", "")): entry
            for entry in json.loads(self["service_config"]).get("methodConfig", ())
            for name in entry.get("name", ())
        }
        service, _, name = method.lstrip("/").partition("/")
        find = entries.get
        return find((service, name)) or find((service, "")) or find(("", "")) or {}

    def get_seconds(self, name: str) -> float:
        """Convert an option in milliseconds to seconds."""
        return int(self[name]) / 1000

    def keepalive_interval(self) -> float:
        """Return the seconds of silence before a ping, or 0 if keepalive is off."""
        milliseconds = int(self["keepalive_time_ms"])
        return milliseconds / 1000 if 0 < milliseconds < _NEVER_MS else 0

    def double_keepalive_interval(self) -> None:
        """Ping half as often on later connections."""
        self._values["grpc.keepalive_time_ms"] *= 2

    def tcp_user_timeout(self) -> int:
        """Return the milliseconds for which TCP data may stay unacknowledged, or 0 (gRFC A18)."""
        by_default = self.is_server and self["keepalive_time_ms"] < _NEVER_MS
        return (
            max(0, self["keepalive_timeout_ms"]) if by_default or self.keepalive_interval() else 0
        )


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
