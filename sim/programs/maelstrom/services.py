"""Maelstrom's services: three key-value stores and a timestamp oracle that nodes can call."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Mapping
from typing import Any

from splitbrain.protocols.api import Context, observation, on, process, volatile
from splitbrain.protocols.values import Map, NodeId
from splitbrain.sim.programs.maelstrom.messages import (
    ErrorCode,
    Forwarded,
    Message,
    apparent_sender,
    message_from_body,
    record_received_message,
    send_and_count_message,
    to_json_text,
)

Body = dict[str, Any]
Cell = tuple[()] | tuple[Any]
"""A key's value, or () if it has none. None is a valid value."""
SEQUENTIAL_STATES = 32  # how many versions seq-kv keeps, including the latest


@observation
class StaleRead:
    """seq-kv answered ``node`` from an old state. The key and values are JSON text."""

    node: NodeId
    key: str
    value: str
    latest: str


def _error_reply(code: ErrorCode, text: str) -> Body:
    return {"type": "error", "code": code.value, "text": text}


def _apply_kv_request(
    cell: Cell, request: Message, *, cas_creates: bool = True
) -> tuple[Cell, Body]:
    """Return a key's new value and the reply. The cell is the same object unless it is written."""
    body = request.body
    if request.type == "write":
        return (body.get("value"),), {"type": "write_ok"}
    if request.type not in ("read", "cas"):
        return cell, _error_reply(ErrorCode.NOT_SUPPORTED, "expected the type read, write or cas")
    if not cell:
        if not (request.type == "cas" and cas_creates and body.get("create_if_not_exists")):
            return cell, _error_reply(ErrorCode.KEY_DOES_NOT_EXIST, "key does not exist")
    elif request.type == "read":
        return cell, {"type": "read_ok", "value": cell[0]}
    elif (current := to_json_text(cell[0])) != (expected := to_json_text(body.get("from"))):
        text = f"current value {current} is not {expected}"
        return cell, _error_reply(ErrorCode.PRECONDITION_FAILED, text)
    return (body.get("to"),), {"type": "cas_ok"}


def _lookup_value_or_empty(data: Mapping[str, Any], key: str) -> Cell:
    return (data[key],) if key in data else ()


def _format_optional_value(cell: Cell) -> str:
    return to_json_text(cell[0]) if cell else "no value"


@process
class Service(ABC):
    """Replies to each request at once."""

    me: NodeId

    @on(Message, Forwarded)
    def receive(self, ctx: Context, src: NodeId, request: Message) -> None:
        """Execute a request and reply to its ``src``."""
        record_received_message(ctx, src, self.me, request)
        caller = apparent_sender(src, request)
        reply = self.execute(ctx, caller, request)
        send_and_count_message(
            ctx,
            self.me,
            caller,
            message_from_body({**reply, "in_reply_to": request.body.get("msg_id")}),
        )

    @abstractmethod
    def execute(self, ctx: Context, caller: NodeId, request: Message) -> Body:
        """Return the body of the reply."""


@process
class LinearizableStore(Service):
    """lin-kv: a single map."""

    data: Map[str, Any] = volatile(Map())

    def execute(self, ctx: Context, caller: NodeId, request: Message) -> Body:
        key = to_json_text(request.body.get("key"))
        before = _lookup_value_or_empty(self.data, key)
        after, reply = _apply_kv_request(before, request)
        if after and after is not before:
            self.data = self.data.set(key, after[0])
        return reply


@process
class SequentialStore(Service):
    """seq-kv: a request that changes nothing may see any version since the caller's last one.

    ``undo`` maps each recent version to the key that it changed and that key's previous value.
    ``seen`` has the version that each caller saw last.
    """

    data: Map[str, Any] = volatile(Map())
    version: int = volatile(0)
    undo: Map[int, tuple[str, Cell]] = volatile(Map())
    seen: Map[NodeId, int] = volatile(Map())

    def execute(self, ctx: Context, caller: NodeId, request: Message) -> Body:
        key = to_json_text(request.body.get("key"))
        oldest = max(self.seen.get(caller, 0), self.version - len(self.undo))
        version = ctx.choose(range(oldest, self.version + 1))
        # The key's value at `version` is what the first later write to that key replaced.
        later = (self.undo[one] for one in range(version + 1, self.version + 1))
        latest = _lookup_value_or_empty(self.data, key)
        old = next((cell for changed, cell in later if changed == key), latest)
        after, reply = _apply_kv_request(old, request)
        if _format_optional_value(after) != _format_optional_value(old):
            # The request changes the value, so it must act on the latest version instead.
            after, reply = _apply_kv_request(latest, request)
            version = self.version = self.version + 1
            self.undo = self.undo.set(version, (key, latest))
            if len(self.undo) == SEQUENTIAL_STATES:
                self.undo = self.undo.delete(version - SEQUENTIAL_STATES + 1)
            if after:
                self.data = self.data.set(key, after[0])
        elif _format_optional_value(old) != _format_optional_value(latest):
            ctx.observe(
                StaleRead(caller, key, _format_optional_value(old), _format_optional_value(latest))
            )
        self.seen = self.seen.set(caller, version)
        return reply


@process
class LastWriteWinsStore(Service):
    """lww-kv: each request goes to one of two replicas, which merge the key now and then.

    ``data`` maps (replica, key) to (Lamport timestamp, writing replica, value).
    """

    data: Map[tuple[int, str], tuple[int, int, Any]] = volatile(Map())

    def execute(self, ctx: Context, caller: NodeId, request: Message) -> Body:
        key = to_json_text(request.body.get("key"))
        # First merge the key from `source` into `target`, where the later write wins. Then serve
        # the request at `replica`.
        source, target, replica = (ctx.choose((0, 1)) for _ in range(3))
        offered = self.data.get((source, key))
        if offered and offered[:2] > self.data.get((target, key), ())[:2]:
            self.data = self.data.set((target, key), offered)
        entry = self.data.get((replica, key))
        before: Cell = (entry[2],) if entry else ()
        after, reply = _apply_kv_request(before, request, cas_creates=False)
        if after and after is not before:
            timestamp = entry[0] + 1 if entry else 0
            self.data = self.data.set((replica, key), (timestamp, replica, after[0]))
        return reply


@process
class TimestampOracle(Service):
    """lin-tso: returns 0, 1, 2 and so on."""

    issued: int = volatile(0)

    def execute(self, ctx: Context, caller: NodeId, request: Message) -> Body:
        if request.type != "ts":
            return _error_reply(ErrorCode.NOT_SUPPORTED, "expected the type ts")
        self.issued += 1
        return {"type": "ts_ok", "ts": self.issued - 1}


SERVICES: Mapping[NodeId, type[Service]] = {
    "lin-kv": LinearizableStore,
    "seq-kv": SequentialStore,
    "lww-kv": LastWriteWinsStore,
    "lin-tso": TimestampOracle,
}
