"""The client interface of read/write registers, a server base class and a minimal client.

Registers are identified by key and initially hold None. Servers accept two kinds of request: the
small `Put` and `Get` messages, for model checking, and :mod:`splitbrain.protocols.clients` requests
with key-value commands, for workloads. Each server deduplicates writes by request number, but
servers do not share that state. A write retried at another server may take effect twice, so clients
must not retry (``attempts: 1``).
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from splitbrain.protocols.api import (
    Context,
    Map,
    NodeId,
    durable,
    message,
    on,
    process,
    volatile,
)
from splitbrain.protocols.client import fail, ok
from splitbrain.protocols.clients.messages import Request, Response
from splitbrain.protocols.machines import kv


@message
class Put:
    """A request to write ``value``. ``request`` is an increasing id that the response echoes."""

    request: int
    value: Any
    key: str = "x"


@message
class Get:
    """A request to read the register ``key``."""

    request: int
    key: str = "x"


@message
class PutOk:
    """The write has taken effect."""

    request: int


@message
class GetOk:
    """The response to Get, with the value that was read."""

    request: int
    value: Any


@dataclass(frozen=True, slots=True)
class Asker:
    """A request's reply address. ``session`` is 0 for plain Put and Get messages."""

    node: NodeId
    request: int
    session: int = 0

    @property
    def request_order_key(self) -> tuple[int, int]:
        """The (session, request) pair, which increases with each request of a client."""
        return self.session, self.request


def reply_to_client(ctx: Context, asker: Asker, *, read: bool, value: Any = None) -> None:
    """Send a client its read result or write acknowledgement."""
    if asker.session:
        ctx.send(asker.node, Response(asker.session, asker.request, ok(value)))
    elif read:
        ctx.send(asker.node, GetOk(asker.request, value))
    else:
        ctx.send(asker.node, PutOk(asker.request))


@process
class RegisterServer:
    """The base class of register servers. Subclasses implement `read` and `write`.

    ``written`` holds the (session, request) of each client's last write, for deduplication.
    """

    me: NodeId

    written: Map[NodeId, tuple[int, int]] = durable(Map())

    @on(Put)
    def receive_put(self, ctx: Context, src: NodeId, m: Put) -> None:
        """Handle a Put message as a deduplicated write."""
        self.write_unless_duplicate(ctx, Asker(src, m.request), m.key, m.value)

    @on(Get)
    def receive_get(self, ctx: Context, src: NodeId, m: Get) -> None:
        """Handle a Get message as a read."""
        self.read(ctx, Asker(src, m.request), m.key)

    @on(Request)
    def receive_request(self, ctx: Context, src: NodeId, m: Request) -> None:
        """Handle a session client's Put or Get, and fail any other command."""
        asker = Asker(src, m.sequence, m.session)
        match m.command:
            case kv.Put(key, value):
                self.write_unless_duplicate(ctx, asker, key, value)
            case kv.Get(key):
                self.read(ctx, asker, key)
            case _:
                refusal = fail("a register can only be put and got")
                ctx.send(src, Response(m.session, m.sequence, refusal))

    def write_unless_duplicate(self, ctx: Context, asker: Asker, key: str, value: Any) -> None:
        """Perform a write unless the request is a duplicate or is stale."""
        last = self.written.get(asker.node)
        if last is None or asker.request_order_key > last:
            self.written = self.written.set(asker.node, asker.request_order_key)
            self.write(ctx, asker, key, value)
        elif asker.request_order_key == last:
            self.handle_duplicate_write(ctx, asker)

    def handle_duplicate_write(self, ctx: Context, asker: Asker) -> None:
        """Handle a retry of a client's latest write. By default, ignore the retry.

        A subclass may acknowledge the retry if the original write has taken effect.
        """

    def write(self, ctx: Context, asker: Asker, key: str, value: Any) -> None:
        """Write ``value`` to the register ``key``, then call `reply_to_client`."""
        raise NotImplementedError

    def read(self, ctx: Context, asker: Asker, key: str) -> None:
        """Read the register ``key``, then call `reply_to_client` with its value."""
        raise NotImplementedError


@process
class RegisterClient:
    """The client of Stateright's examples: it writes once, then reads at the next server.

    ``number`` is the client's index i among all nodes, with the n servers numbered first. The
    client writes at server i mod n, and its two request ids are i and 2i.
    """

    me: NodeId
    number: int
    servers: tuple[NodeId, ...]
    value: Any

    awaiting: int | None = volatile(None)
    done: int = volatile(0)
    seen: Any = volatile(None)

    def on_start(self, ctx: Context) -> None:
        """Send this client's single write."""
        self.awaiting, self.done = self.number, 1
        ctx.send(self.round_robin_server(), Put(self.number, self.value))

    def round_robin_server(self, further: int = 0) -> NodeId:
        """Return the server at index ``self.number + further``, wrapping around the server list."""
        return self.servers[(self.number + further) % len(self.servers)]

    @on(PutOk)
    def receive_put_ok(self, ctx: Context, src: NodeId, m: PutOk) -> None:
        """Once this client's write is acknowledged, read the register from the next server."""
        if m.request == self.awaiting:
            self.awaiting = (self.done + 1) * self.number
            ctx.send(self.round_robin_server(self.done), Get(self.awaiting))
            self.done += 1

    @on(GetOk)
    def receive_get_ok(self, ctx: Context, src: NodeId, m: GetOk) -> None:
        """Record the value that was read."""
        if m.request == self.awaiting:
            self.awaiting, self.seen = None, m.value
            self.done += 1
