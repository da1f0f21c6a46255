"""The gRPC service config for stock key-value clients: retries, balancing, health checks.

A service config is a JSON channel option that follows gRPC's ``service_config.proto``. gRPC for
Python implements retries, throttling, ``round_robin`` and health checks, but not ``hedgingPolicy``,
which :mod:`splitbrain.grpc_demo.clients.read_client` provides.
"""

from __future__ import annotations

import json
from dataclasses import dataclass
from typing import Any

import grpc

__all__ = ["CONFIG", "Hedging", "all_of", "options"]

KV = "splitbrain.v1.KV"
_RETRY_POLICY = {
    "maxAttempts": 4,
    "initialBackoff": "0.05s",
    "maxBackoff": "0.5s",
    "backoffMultiplier": 2,
    "retryableStatusCodes": ["UNAVAILABLE", "RESOURCE_EXHAUSTED"],
}
CONFIG: dict[str, Any] = {
    "loadBalancingConfig": [{"round_robin": {}}],
    "healthCheckConfig": {"serviceName": KV},
    "retryThrottling": {"maxTokens": 100, "tokenRatio": 0.1},
    "methodConfig": [
        {
            "name": [{"service": KV}],
            "timeout": "10s",
            "waitForReady": True,
            "retryPolicy": _RETRY_POLICY,
        },
        # A timeout covers a whole call, so it would end a healthy stream. gRPC applies only the
        # most specific entry that names a method.
        {
            "name": [{"service": KV, "method": "Watch"}, {"service": KV, "method": "Session"}],
            "waitForReady": True,
            "retryPolicy": _RETRY_POLICY,
        },
        {
            "name": [{"service": KV, "method": "Get"}],
            "timeout": "10s",
            "waitForReady": True,
            "hedgingPolicy": {
                "maxAttempts": 3,
                "hedgingDelay": "0.05s",
                "nonFatalStatusCodes": [
                    "UNAVAILABLE",
                    "FAILED_PRECONDITION",
                    "RESOURCE_EXHAUSTED",
                    "ABORTED",
                ],
            },
        },
    ],
}
"""Service config for a channel to all nodes of a cluster.

A call has a deadline of 10 s, except the streams ``Watch`` and ``Session``, which have none.

Every call needs the metadata ``("splitbrain-forward", "1")``. The channel sends calls to the nodes
in turn, and without it a follower refuses them as FAILED_PRECONDITION, which is not retried.

Writes also need ``splitbrain-client``, ``splitbrain-session`` and ``splitbrain-sequence`` (see
``kv.proto``). After a broken connection the first attempt may have taken effect, so nodes reject a
retried write without a session as ABORTED.
"""


def options(config: dict[str, Any] = CONFIG) -> tuple[tuple[str, Any], ...]:
    """Return the channel options that apply a service config.

    Hedging policies are omitted because gRPC for Python does not implement them.
    """
    methods = [m for m in config["methodConfig"] if "hedgingPolicy" not in m]
    text = json.dumps({**config, "methodConfig": methods})
    return (("grpc.service_config", text), ("grpc.enable_retries", 1))


def all_of(addresses: dict[str, str]) -> str:
    """Return one gRPC target string that covers all the given IPv4 ``host:port`` addresses."""
    return "ipv4:" + ",".join(addresses.values())


@dataclass(frozen=True)
class Hedging:
    """A hedging policy: query up to ``attempts`` servers, ``delay_s`` apart, until one responds.

    A status code in ``not_fatal`` triggers the next attempt immediately instead of ending the call.
    """

    attempts: int
    delay_s: float
    not_fatal: frozenset[grpc.StatusCode]

    @classmethod
    def of(cls, config: dict[str, Any] = CONFIG) -> Hedging:
        """Return the first hedging policy of a service config; raise ValueError if none."""
        for method in config["methodConfig"]:
            policy = method.get("hedgingPolicy")
            if policy is not None:
                codes = frozenset(grpc.StatusCode[name] for name in policy["nonFatalStatusCodes"])
                delay_s = float(policy["hedgingDelay"].removesuffix("s"))
                return cls(policy["maxAttempts"], delay_s, codes)
        raise ValueError(
            "this service config has no hedgingPolicy, so it cannot be used to send hedged requests"
        )
