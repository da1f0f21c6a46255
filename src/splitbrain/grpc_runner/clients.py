"""The clients of a real run, hosted in the runner's process and connected over gRPC."""

from __future__ import annotations

import asyncio
import contextlib
from collections import deque
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from random import Random
from typing import Any

import grpc.aio

from splitbrain.grpc_demo.channels import STREAM_ERRORS
from splitbrain.grpc_demo.codec import Codec
from splitbrain.grpc_demo.host import Host
from splitbrain.grpc_demo.protos.splitbrain.v1 import process_pb2 as pb
from splitbrain.grpc_demo.recording import Recorder
from splitbrain.grpc_demo.wire.fault_rules import Wire, WireRule
from splitbrain.grpc_runner.node_processes import Servers
from splitbrain.protocols.step import durable_state
from splitbrain.protocols.values import NodeId

RECONNECT_DELAY_S = 0.02
"""Delay before a broken client stream reconnects."""


class _MemoryStorage:
    """In-memory storage for a client's durable fields; never needs an fsync."""

    sequence = 0
    dirty = compaction_due = False

    def __init__(self, state: dict[str, Any]) -> None:
        self.state = state

    def stage(self, fields: Mapping[str, Any]) -> bool:
        self.state.update(fields)
        return False

    def take(self) -> list[bytes]:
        return []

    def sync(self, records: list[bytes]) -> None: ...

    def compact(self) -> None: ...


class Clients:
    """Hosts the client processes of a run and records their steps in ``directory``.

    ``rule`` models the client links in both directions. ``failed(error)`` is called if a client
    raises.
    """

    def __init__(
        self,
        servers: Servers,
        directory: Path,
        *,
        rule: WireRule,
        rng: Random,
        failed: Callable[[BaseException], None],
    ) -> None:
        self.hosts: dict[NodeId, Host] = {}
        self._directory, self._failed, self._rng = directory, failed, rng
        loop = asyncio.get_running_loop()
        self._wire = Wire(rng, lambda us, call: loop.call_later(us / 1_000_000, call))
        self._wire.set_rules([rule])
        self._codecs: dict[NodeId, Codec] = {}
        self._streams = {
            n: ClientStream(n, servers, self.hosts, self._on_message) for n in servers.nodes
        }

    def set_rule(self, rule: WireRule) -> None:
        """Replace the rule that emulates the links between clients and servers."""
        self._wire.set_rules([rule])

    def add(self, name: NodeId, process: Any) -> Host:
        """Add a client process and start it immediately."""
        codec = self._codecs[name] = Codec.for_process(type(process))
        host = self.hosts[name] = Host(
            process,
            _MemoryStorage(durable_state(process)),
            lambda dst, message: self._send(name, dst, message),
            failed=self._failed,
            rng=Random(self._rng.getrandbits(64)),
            recorder=Recorder(self._directory / f"{name}.steps.jsonl", codec, name),
        )
        host.start()
        for stream in self._streams.values():
            stream.write(pb.Letter(client=name))
        return host

    def _send(self, src: NodeId, dst: NodeId, message: Any) -> None:
        stream = self._streams.get(dst)
        if stream is not None:
            letter = pb.Letter(client=src, payload=self._codecs[src].encode(message))
            self._wire.send(src, dst, lambda: stream.write(letter), message)

    def _on_message(self, src: NodeId, letter: pb.Letter) -> None:
        """Deliver a node's message to a client, with the emulated delay and loss of the link."""
        name = letter.client
        message = self._codecs[name].decode(letter.payload)

        def deliver() -> None:
            self.hosts[name].deliver(src, message)

        self._wire.send(src, name, deliver, message)

    async def close(self) -> None:
        """Stop all clients and close their streams."""
        for stream in self._streams.values():
            await stream.close()
        for host in self.hosts.values():
            host.close()


class ClientStream:
    """A gRPC stream to one node, shared by all clients, that reconnects automatically.

    Messages sent while the stream is disconnected are dropped.
    """

    def __init__(
        self,
        node: NodeId,
        servers: Servers,
        clients: Iterable[NodeId],
        arrived: Callable[[NodeId, pb.Letter], None],
    ) -> None:
        self._node, self._servers, self._clients = node, servers, clients
        self._on_message = arrived
        self._outbox: deque[pb.Letter] = deque()
        self._written = asyncio.Event()
        self._open = False
        self._task = asyncio.create_task(self._run(), name=f"client stream to {node}")

    def write(self, letter: pb.Letter) -> None:
        if self._open:
            self._outbox.append(letter)
            self._written.set()

    async def close(self) -> None:
        self._task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await self._task

    async def _run(self) -> None:
        while True:
            # gRPC raises CancelledError if only the node's channel was closed, and can turn this
            # task's cancellation into the call's error. So ask the task whether to stop.
            with contextlib.suppress(*STREAM_ERRORS, asyncio.CancelledError):
                await self._run_stream()
            if self._task.cancelling():
                return
            self._open = False
            await asyncio.sleep(RECONNECT_DELAY_S)

    async def _run_stream(self) -> None:
        call = self._servers.process(self._node).Converse()
        self._outbox = deque(pb.Letter(client=name) for name in self._clients)
        self._open = True
        # Only reads reliably end with the call: the first write can hang if the call is
        # cancelled before it was connected.
        writing = asyncio.create_task(self._write(call))
        try:
            while (letter := await call.read()) is not grpc.aio.EOF:
                self._on_message(self._node, letter)
        finally:
            writing.cancel()
            call.cancel()
            await asyncio.gather(writing, return_exceptions=True)

    async def _write(self, call: Any) -> None:
        while True:
            while self._outbox:
                await call.write(self._outbox.popleft())
            self._written.clear()
            await self._written.wait()
