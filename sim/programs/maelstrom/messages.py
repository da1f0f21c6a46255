"""Maelstrom's wire format, and the immutable messages that represent it in the simulator."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Mapping
from enum import IntEnum
from functools import cache
from typing import TYPE_CHECKING, Any, ClassVar, cast

import msgspec

from splitbrain.protocols.api import Context, message
from splitbrain.protocols.values import Map, NodeId

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.cluster.context import SimContext
    from splitbrain.sim.cluster.node import Node

MAX_DEPTH = 64  # of nested lists and objects in a body


class ErrorCode(IntEnum):
    """The definite errors: the request had no effect. All other codes are indefinite."""

    NODE_NOT_FOUND = 1
    NOT_SUPPORTED = 10
    TEMPORARILY_UNAVAILABLE = 11
    MALFORMED_REQUEST = 12
    ABORT = 14
    KEY_DOES_NOT_EXIST = 20
    KEY_ALREADY_EXISTS = 21
    PRECONDITION_FAILED = 22
    TXN_CONFLICT = 30


@message
class Message:
    """A message body. Each ``type`` has a subclass of that name, which traces and faults use.

    A ``type`` that is unsuitable as a name stays in ``body``.
    """

    body: Map[str, Any]
    type: ClassVar[str] = ""


@message
class Forwarded(Message):
    """A message whose ``src`` is not its sender, such as a client's request passed to a leader."""

    src: NodeId


@cache
def _message_class_for_type(name: str, base: type[Message]) -> Any:
    return type(name, (base,), {"__slots__": (), "type": name, "_handled_as": Message})


_NAME = re.compile(r"[A-Za-z_][\w.-]{0,63}", re.ASCII)


def message_from_body(body: Mapping[str, Any], forwarded_from: NodeId | None = None) -> Message:
    """Convert a JSON body to a message, or raise ValueError if it is nested too deeply."""
    fields = dict(body)
    cls: Any = Message if forwarded_from is None else Forwarded
    if isinstance(name := fields.get("type"), str) and _NAME.fullmatch(name):
        cls = _message_class_for_type(fields.pop("type"), cls)
    frozen = freeze_json(fields)
    return cast(Message, cls(frozen) if forwarded_from is None else cls(frozen, forwarded_from))


def apparent_sender(sender: NodeId, message: Message) -> NodeId:
    """Return the ``src`` that the receiver sees."""
    return message.src if isinstance(message, Forwarded) else sender


def freeze_json(value: Any, depth: int = 0) -> Any:
    """Convert JSON lists and objects to tuples and Maps."""
    if depth > MAX_DEPTH:
        raise ValueError(f"nested more than {MAX_DEPTH} levels deep")
    if type(value) is list:
        # Most items are integers, and skipping the call for them saves time.
        return tuple([one if type(one) is int else freeze_json(one, depth + 1) for one in value])
    if type(value) is dict:
        return Map(
            {k: v if type(v) is int else freeze_json(v, depth + 1) for k, v in value.items()}
        )
    return value


def _map_to_sorted_dict(value: Map[str, Any]) -> dict[str, Any]:
    return dict(sorted(value.raw_items()))


class _Line(msgspec.Struct, forbid_unknown_fields=True):
    src: str
    dest: str
    body: dict[str, Any]
    id: int = 0


_encode = msgspec.json.Encoder(enc_hook=_map_to_sorted_dict).encode
_decode = msgspec.json.Decoder(_Line).decode


def to_json_text(value: Any) -> str:
    """Encode a frozen value. Unlike ``==``, the result distinguishes 1, 1.0 and true."""
    return _encode(value).decode()


def format_message_line(number: int, sender: NodeId, dest: NodeId, message: Message) -> str:
    """Encode a message for a program's stdin, without the newline."""
    body = _map_to_sorted_dict(message.body)
    body = {"type": message.type, **body} if message.type else body
    return to_json_text(
        {"id": number, "src": apparent_sender(sender, message), "dest": dest, "body": body}
    )


def parse_message_line(sender: NodeId, line: str) -> tuple[NodeId, Message]:
    """Parse a line of a program's stdout into (destination, message), or raise ValueError."""
    if not line.strip():
        raise ValueError("Maelstrom rejects a blank line")
    try:
        parsed = _decode(line)
    except (msgspec.MsgspecError, RecursionError) as error:
        raise ValueError(str(error)) from None
    return parsed.dest, message_from_body(parsed.body, None if parsed.src == sender else parsed.src)


class MessageCounts:
    """A run's messages, counted under ``clients`` if one end is a client, else ``servers``.

    If ``log_sent`` and ``log_received`` are set, they are called with each message's JSON line.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.sent: Counter[str] = Counter()
        self.received: Counter[str] = Counter()
        self.log_sent: Callable[[str], None] | None = None
        self.log_received: Callable[[str], None] | None = None


def node_of_context(ctx: Context) -> Node:
    """Return the simulated node on which a handler runs."""
    return cast("SimContext", ctx).node


def _traffic_category(src: NodeId, dest: NodeId) -> str:
    return "clients" if src.startswith("c") or dest.startswith("c") else "servers"


def send_and_count_message(ctx: Context, me: NodeId, dest: NodeId, message: Message) -> None:
    """Send a message and count it."""
    counts = node_of_context(ctx).cluster.get_or_create_shared_state(MessageCounts)
    counts.sent[_traffic_category(apparent_sender(me, message), dest)] += 1
    if counts.log_sent is not None:
        counts.log_sent(format_message_line(counts.sent.total(), me, dest, message))
    ctx.send(dest, message)


def record_received_message(ctx: Context, sender: NodeId, me: NodeId, message: Message) -> int:
    """Count a delivered message and return its number."""
    counts = node_of_context(ctx).cluster.get_or_create_shared_state(MessageCounts)
    counts.received[_traffic_category(apparent_sender(sender, message), me)] += 1
    number = counts.received.total()
    if counts.log_received is not None:
        counts.log_received(format_message_line(number, sender, me, message))
    return number
