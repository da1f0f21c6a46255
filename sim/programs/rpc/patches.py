"""Gives a node the simulated gRPC core, and keeps it away from the real one."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from importlib import import_module
from typing import Any
from weakref import WeakKeyDictionary

from splitbrain.sim.programs.aio.host import Host
from splitbrain.sim.programs.aio.patching import Patch
from splitbrain.sim.programs.aio.running import outside_simulation
from splitbrain.sim.programs.rpc.client import Channel
from splitbrain.sim.programs.rpc.connection import cygrpc
from splitbrain.sim.programs.rpc.frames import Frame, describe_frames
from splitbrain.sim.programs.rpc.options import Environment
from splitbrain.sim.programs.rpc.server import Server

_CALL_TYPES = ("UnaryUnary", "UnaryStream", "StreamUnary", "StreamStream")


def patches() -> Iterator[Patch]:
    """List the patches of grpcio."""
    yield Patch(
        cygrpc, "AioChannel", lambda host, *args: Channel(_make_grpc_environment(host), *args)
    )
    yield Patch(
        cygrpc, "AioServer", lambda host, *args: Server(_make_grpc_environment(host), *args)
    )
    channels, servers = import_module("grpc.aio._channel"), import_module("grpc.aio._server")
    yield Patch(channels.Channel, "_register_call", _register_call)
    yield Patch(channels.Channel, "get_state", _refuse_real_grpc_object, _wraps_real_grpc_object)
    for call_type in _CALL_TYPES:
        stub_method = getattr(channels, f"{call_type}MultiCallable")
        yield Patch(stub_method, "__call__", _refuse_real_grpc_object, _wraps_real_grpc_object)
    for name in ("add_insecure_port", "add_secure_port", "start"):
        yield Patch(servers.Server, name, _refuse_real_grpc_object, _wraps_real_grpc_object)
    yield from _synchronous_api_patches()


def _synchronous_api_patches() -> Iterator[Patch]:
    channels, servers = import_module("grpc._channel"), import_module("grpc._server")
    for name in ("__init__", "subscribe"):
        yield Patch(channels.Channel, name, _refuse_synchronous_api)
    for name in ("__init__", "add_insecure_port", "add_secure_port", "start"):
        yield Patch(servers._Server, name, _refuse_synchronous_api)
    for call_type in _CALL_TYPES:
        for name in ("__call__", "with_call", "future"):
            yield Patch(
                getattr(channels, f"_{call_type}MultiCallable"), name, _refuse_synchronous_api
            )


def _make_grpc_environment(host: Host) -> Environment:
    def label_next_write(transport: asyncio.Transport, frames: list[Frame]) -> None:
        with outside_simulation():  # even without a trace, because faults can match a packet's text
            text = describe_frames(frames)
        host.label_next_transport_write(transport, text)

    pool = host.get_or_create_component(_make_subchannel_pool)
    return Environment(
        host.rng, host.report_unmodelled_option, host.raise_not_simulated, label_next_write, pool
    )


def _make_subchannel_pool(host: Host) -> dict[object, Any]:
    return {}


def _register_call(host: Host, channel: Any, call: Any) -> None:
    """Track calls in order: grpcio's WeakSet would cancel them by address when a channel closes."""
    if not isinstance(channel._active_calls, WeakKeyDictionary):
        channel._active_calls = WeakKeyDictionary()
    calls = channel._active_calls
    calls[call] = None
    call.add_done_callback(lambda done: calls.pop(done, None))


def _wraps_real_grpc_object(host: Host, wrapper: Any, *args: Any, **kwargs: Any) -> bool:
    core = getattr(wrapper, "_channel", None) or wrapper._server
    return not isinstance(core, Channel | Server)


def _refuse_real_grpc_object(host: Host, *args: Any, **kwargs: Any) -> None:
    host.raise_not_simulated(
        "a gRPC channel or server that was created outside the node",
        "create it in the node's async function",
    )


def _refuse_synchronous_api(host: Host, *args: Any, **kwargs: Any) -> None:
    host.raise_not_simulated(
        "synchronous gRPC", "use grpc.aio, which accepts the same generated stubs"
    )
