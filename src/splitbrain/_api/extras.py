"""Checks that an optional feature's dependencies are installed."""

from __future__ import annotations

from importlib.util import find_spec

from splitbrain._runtime.extras import GRPC_MODULES, MissingExtra
from splitbrain._runtime.platforms import require_real_nodes


def require_grpc() -> None:
    """Raise an error unless this platform and installation can run a real cluster."""
    require_real_nodes()
    require_grpc_extra("a real cluster")


def require_grpc_extra(feature: str) -> None:
    """Raise MissingExtra if any part of the ``grpc`` extra is missing."""
    if not all(map(find_spec, GRPC_MODULES)):
        raise MissingExtra("grpc", feature, "the gRPC runtime")
