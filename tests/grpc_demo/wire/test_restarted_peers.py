"""Which of a link's queued messages reach a peer that was down, or only unreachable."""

from __future__ import annotations

import asyncio
import time
from collections import Counter
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from types import SimpleNamespace

import pytest

from splitbrain.grpc_demo.codec import VERSION, Codec
from splitbrain.grpc_demo.config import NodeConfig
from splitbrain.grpc_demo.local import reserve_ports
from splitbrain.grpc_demo.node import Node
from splitbrain.grpc_demo.protos.splitbrain.v1.transport_pb2 import Frame
from splitbrain.grpc_demo.services import transport
from splitbrain.grpc_demo.wire import peers
from splitbrain.protocols.consensus.raft.server import RaftServer

pytestmark = pytest.mark.moderate


CODEC = Codec.for_process(RaftServer)


class Pair:
    """A link from n1, and the incarnations of its peer n2. The test opens and breaks the stream."""

    def __init__(self, folder: Path) -> None:
        own, self.address = (f"127.0.0.1:{port}" for port in reserve_ports(2))
        self.config = NodeConfig("n2", folder, self.address, {"n1": own}, wait=True)
        head = Frame(version=VERSION, cluster=self.config.cluster, source="n1", destination="n2")
        self.counts: Counter[str] = Counter()
        self.link = peers.Link(head, self.address, None, self.counts)
        self.arrivals: asyncio.Queue[str] = asyncio.Queue()
        self.skipped_s = 0.0

    @asynccontextmanager
    async def incarnation(self) -> AsyncIterator[None]:
        node = Node(self.config)
        node.host.deliver = lambda src, message: self.arrivals.put_nowait(message)
        try:
            await node.start()
            yield
        finally:
            await node.stop(grace_s=0)

    def send_and_wait_an_hour(self, message: str) -> None:
        """Queue a message and advance the clock, so that no handshake can reorder events."""
        self.link.put(CODEC.encode(message))
        self.skipped_s += 3600

    async def connect_once(self) -> list[str]:
        """Open a stream, and return the queued messages that arrive."""
        self.link.put(CODEC.encode("end"))
        task, arrived = asyncio.create_task(self.link.run()), []
        try:
            while (message := await asyncio.wait_for(self.arrivals.get(), 60)) != "end":
                arrived.append(message)
        finally:
            task.cancel()
            await asyncio.gather(task, return_exceptions=True)
        return arrived


@pytest.fixture
def pair(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Pair:
    made = Pair(tmp_path / "n2")
    clock = SimpleNamespace(
        monotonic=lambda: time.monotonic() + made.skipped_s,
        monotonic_ns=lambda: time.monotonic_ns() + round(made.skipped_s * 1e9),
    )
    monkeypatch.setattr(peers, "time", clock)
    monkeypatch.setattr(transport, "time", clock)
    return made


async def test_messages_are_dropped_only_for_an_incarnation_that_has_died(pair: Pair) -> None:
    pair.send_and_wait_an_hour("before the first contact")
    async with pair.incarnation():
        assert await pair.connect_once() == ["before the first contact"]
        pair.send_and_wait_an_hour("while the stream is broken")
        assert await pair.connect_once() == ["while the stream is broken"]
        pair.send_and_wait_an_hour("before the crash")
    pair.send_and_wait_an_hour("while it is down")
    async with pair.incarnation():
        pair.send_and_wait_an_hour("after the restart")
        assert await pair.connect_once() == ["after the restart"]
    assert pair.counts["peer_restarted"] == 2


async def test_peer_that_reports_no_uptime_gets_every_message(
    pair: Pair, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Release 0.6 reports none, which must not be read as a restart at each handshake."""
    monkeypatch.setattr(transport, "time", SimpleNamespace(monotonic_ns=lambda: 0))
    async with pair.incarnation():
        assert await pair.connect_once() == []
        pair.send_and_wait_an_hour("while the stream is broken")
        assert await pair.connect_once() == ["while the stream is broken"]
