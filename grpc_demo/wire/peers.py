"""Outgoing connections: one long-lived stream and one bounded queue per peer.

Messages are datagrams. If a peer is unreachable or slow, overflowing messages are dropped and
counted. Broken streams reconnect with a short backoff, since a partition may heal at any time.
As in the simulator, a restarted peer does not receive what was sent while it was down. Messages
stay queued if the peer has not been reached yet, or if its stream broke without a restart.

The handshake and every frame carry the sender's storage id and record count
(:mod:`splitbrain.grpc_demo.disk.storage_ids`). A peer that has seen a different id or more records
aborts with DATA_LOSS. A starting node completes the handshake with all reachable peers first;
otherwise it could vote before being rejected.
"""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections import Counter, deque
from collections.abc import Callable, Mapping
from typing import Any

import grpc
import grpc.aio

from splitbrain.grpc_demo.channels import STREAM_ERRORS, open_channel
from splitbrain.grpc_demo.codec import VERSION, Codec
from splitbrain.grpc_demo.credentials import Credentials
from splitbrain.grpc_demo.protos.splitbrain.v1 import transport_pb2 as pb
from splitbrain.grpc_demo.protos.splitbrain.v1.transport_pb2_grpc import TransportStub
from splitbrain.grpc_demo.wire.fault_rules import Wire
from splitbrain.protocols.api import NodeId

QUEUE_MESSAGES = 10_000
FRAME_BYTES = 1 << 20
PAYLOAD_BYTES = 1 << 29
"""Maximum size of a message between processes; large messages span several frames."""
DATA_LOSS = grpc.StatusCode.DATA_LOSS
BACKOFF_S = (0.05, 0.1, 0.2, 0.5)
GREETING = "splitbrain-greeting-bin"
"""Metadata key of the stream handshake, whose value is a frame without messages."""
GREETING_S = 3.0
"""Timeout for a starting node's handshakes with its peers; long enough for a WAN."""


class Link:
    """The outgoing message stream to one peer.

    :meth:`put` queues a message without blocking. :meth:`run` sends queued messages until its task
    is cancelled.
    """

    def __init__(
        self,
        head: pb.Frame,
        address: str,
        credentials: Credentials | None,
        counts: Counter[str],
        records: Callable[[], int] = int,
        disowned: Callable[[str], None] = lambda why: None,
    ) -> None:
        self.address = address
        self.connected = False
        self.tried = asyncio.Event()  # set once the first handshake has succeeded or failed
        self._head = head  # template with the fields common to all frames
        self._records = records
        self._on_data_loss = disowned
        self._credentials = credentials
        self._counts = counts
        self._queue: deque[tuple[float, bytes]] = deque()  # with the time of queueing
        self._welcomed_s: float | None = None  # the time of the last handshake
        self._rest: memoryview | None = None  # unsent part of a multi-frame payload
        self._filled = asyncio.Event()

    def put(self, payload: bytes) -> None:
        """Queue a message, or drop it if it is too large or the queue is full."""
        if len(payload) > PAYLOAD_BYTES:
            self._counts["oversized"] += 1
        elif len(self._queue) >= QUEUE_MESSAGES:
            self._counts["overflow"] += 1
        else:
            self._queue.append((time.monotonic(), payload))
            self._filled.set()

    async def run(self) -> None:
        """Send queued messages to the peer, reconnecting whenever the stream breaks."""
        failures = 0
        peer = self._head.destination
        task = asyncio.current_task()
        assert task is not None
        async with open_channel(self.address, peer, self._credentials) as channel:
            while True:
                try:
                    await self._exchange(channel)
                except STREAM_ERRORS as error:
                    self._on_stream_error(error)
                self.tried.set()
                if task.cancelling():  # gRPC hides a cancellation that coincides with an error
                    raise asyncio.CancelledError
                failures = 0 if self.connected else failures + 1
                if self.connected:
                    self._counts["disconnects"] += 1
                self.connected = False
                await asyncio.sleep(BACKOFF_S[min(failures, len(BACKOFF_S) - 1)])

    async def _exchange(self, channel: grpc.aio.Channel) -> None:
        stub: Any = TransportStub(channel)
        greeting = self._frame(0, []).SerializeToString()
        called_s = time.monotonic()
        call = stub.Exchange(metadata=((GREETING, greeting),))
        try:
            welcome = await call.read()
            if not isinstance(welcome, pb.Welcome):
                return
            if welcome.uptime_us:
                # The peer measured its uptime after `called_s`, so `began_s` is a lower bound.
                self._drop_if_restarted(began_s=called_s - welcome.uptime_us / 1e6)
            self._welcomed_s = time.monotonic()
            self.connected = True
            self.tried.set()
            self._rest = None  # a message partly sent on the previous stream is lost
            watch = asyncio.ensure_future(call.read())  # ends when the peer does
            watch.add_done_callback(self._on_stream_end)
            sequence = 0
            while not watch.done():
                payloads = await self._next()
                if payloads:
                    sequence += 1
                    frame = self._frame(sequence, payloads)
                    await call.write(frame)
                    self._counts["frames_sent"] += 1
                    self._counts["messages_sent"] += len(payloads) - frame.unfinished
        finally:
            call.cancel()

    def _drop_if_restarted(self, began_s: float) -> None:
        """Drop the messages queued before the peer began, if an earlier incarnation was reached.

        Later messages stay queued. They may be replies to the new incarnation, whose stream to this
        node can open before this link reconnects.
        """
        if self._welcomed_s is None or began_s <= self._welcomed_s:
            return
        while self._queue and self._queue[0][0] < began_s:
            self._queue.popleft()
            self._counts["peer_restarted"] += 1

    def _on_stream_end(self, watch: asyncio.Future[Any]) -> None:
        """Wake the sender after the peer closes the stream, so that ``run`` reconnects."""
        if not watch.cancelled():
            self._on_stream_error(watch.exception())
        self._filled.set()

    def _on_stream_error(self, error: BaseException | None) -> None:
        if isinstance(error, grpc.aio.AioRpcError) and error.code() == DATA_LOSS:
            self._on_data_loss(f"{self._head.destination} reports: {error.details()}")

    async def _next(self) -> list[bytes]:
        """Wait for queued messages and return as many payloads as fit in one frame.

        The result is empty if the stream ends first.
        """
        if not self._queue and self._rest is None:
            self._filled.clear()
            await self._filled.wait()
        if self._rest is None and self._queue and len(self._queue[0][1]) > FRAME_BYTES:
            self._rest = memoryview(self._queue.popleft()[1])
        if self._rest is not None:
            part, rest = self._rest[:FRAME_BYTES], self._rest[FRAME_BYTES:]
            self._rest = rest if rest else None
            return [bytes(part)]
        payloads: list[bytes] = []
        size = 0
        while self._queue and size + len(self._queue[0][1]) <= FRAME_BYTES:
            payloads.append(self._queue.popleft()[1])
            size += len(payloads[-1])
        return payloads

    def _frame(self, sequence: int, payloads: list[bytes]) -> pb.Frame:
        frame = pb.Frame(
            sequence=sequence,
            payloads=payloads,
            unfinished=self._rest is not None,
            records=self._records(),
        )
        frame.MergeFrom(self._head)
        return frame


class Peers:
    """The outgoing links from node ``me`` to all its peers.

    ``storage`` is the node's storage id, or "" to disable data loss detection. ``records()``
    returns its durable record count. ``disowned(why)`` is called if a peer detects that this node
    lost data.
    """

    def __init__(
        self,
        me: NodeId,
        cluster: str,
        codec: Codec,
        wire: Wire,
        *,
        credentials: Credentials | None = None,
        storage: str = "",
        records: Callable[[], int] = int,
        disowned: Callable[[str], None] = lambda why: None,
    ) -> None:
        self.me = me
        self.cluster = cluster
        self.counts: Counter[str] = Counter()
        self.links: dict[NodeId, Link] = {}
        self.elsewhere: Callable[[NodeId, Any], bool] = lambda dst, message: False
        self._codec = codec
        self._wire = wire
        self._credentials = credentials
        self._storage, self._records, self._on_data_loss = storage, records, disowned
        self._tasks: dict[NodeId, asyncio.Task[None]] = {}
        self._last: tuple[Any, bytes] = (None, b"")

    def connect(self, peers: Mapping[NodeId, str]) -> None:
        """Open streams to ``peers`` (id to address), reconnecting if an address has changed."""
        for node, address in peers.items():
            known = self.links.get(node)
            if node == self.me or (known is not None and known.address == address):
                continue
            if node in self._tasks:
                self._tasks[node].cancel()
            head = pb.Frame(
                version=VERSION,
                cluster=self.cluster,
                source=self.me,
                destination=node,
                storage=self._storage,
            )
            link = self.links[node] = Link(
                head, address, self._credentials, self.counts, self._records, self._on_data_loss
            )
            self._tasks[node] = asyncio.create_task(link.run(), name=f"link to {node}")

    async def greet(self) -> None:
        """Wait until every reachable peer has accepted or rejected this node's handshake."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(GREETING_S):
                await asyncio.gather(*(link.tried.wait() for link in self.links.values()))

    async def forget(self, node: NodeId) -> None:
        """Remove a peer: stop sending to it and reject its frames."""
        self.links.pop(node, None)
        task = self._tasks.pop(node, None)
        if task is not None:
            task.cancel()
            await asyncio.gather(task, return_exceptions=True)

    def transmit(self, dst: NodeId, message: Any) -> None:
        """Send ``message`` to the peer ``dst``.

        A message for any other destination, such as a client, goes to the ``elsewhere`` callback.
        """
        link = self.links.get(dst)
        if link is None:
            if not self.elsewhere(dst, message):
                self.counts["no_route"] += 1
            return
        if self._last[0] is not message:  # a broadcast is encoded once
            self._last = (message, self._codec.encode(message))
        payload = self._last[1]
        self._wire.send(self.me, dst, lambda: link.put(payload), message)

    async def close(self) -> None:
        """Close the streams to all peers."""
        for task in self._tasks.values():
            task.cancel()
        await asyncio.gather(*self._tasks.values(), return_exceptions=True)
        self._tasks.clear()
        self.links.clear()
