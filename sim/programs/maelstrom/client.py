"""A Maelstrom client: it sends each request once, always to the same node."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

import msgspec

from splitbrain.protocols.api import (
    Context,
    durable,
    on,
    on_operation,
    on_timer,
    process,
    timer,
    volatile,
)
from splitbrain.protocols.client import Outcome, fail, info, ok
from splitbrain.protocols.values import SECOND, Map, NodeId
from splitbrain.sim.programs.maelstrom.messages import (
    ErrorCode,
    Forwarded,
    Message,
    message_from_body,
    record_received_message,
    send_and_count_message,
    to_json_text,
)
from splitbrain.sim.programs.maelstrom.operations import OPERATIONS, WORKLOADS, Cas, Read, Rpc, Txn

MALFORMED = "malformed reply"
_DEFINITE_ERROR_NAMES = {code.value: code.name.lower().replace("_", "-") for code in ErrorCode}
_MAX_QUOTED_CHARS = 200


@timer
class Timeout:
    """A request has had no reply."""

    msg_id: int


@process
class MaelstromClient:
    """Calls the first of ``servers``. It never retries, so it ignores ``options``.

    Attributes:
        counts_requests: Whether ``msg_id`` counts this client's requests, as in Maelstrom, instead
            of the operations of all clients.
        pending: The call of each ``msg_id`` that awaits its reply.
        operation_ids: With ``counts_requests``, the operation of each such ``msg_id``.
    """

    me: NodeId
    servers: tuple[NodeId, ...]
    options: Any = None
    workload: str = "echo"
    timeout_us: int = 5 * SECOND
    counts_requests: bool = False
    pending: Map[int, Any] = volatile(Map())
    operation_ids: Map[int, int] = volatile(Map())
    last_msg_id: int = durable(0)  # a client keeps its name, so it must never reuse an id

    @on_operation(*OPERATIONS)
    def invoke(self, ctx: Context, id: int, call: Any) -> None:
        """Send the operation's request."""
        msg_id = id + 1  # Maelstrom's Go library treats 0 as absent
        if self.counts_requests:
            msg_id = self.last_msg_id = self.last_msg_id + 1
            self.operation_ids = self.operation_ids.set(msg_id, id)
        rpc = WORKLOADS[self.workload][type(call)]
        request = message_from_body(
            {"type": rpc.name, "msg_id": msg_id, **rpc.request_fields(call)}
        )
        self.pending = self.pending.set(msg_id, call)
        send_and_count_message(ctx, self.me, self.servers[0], request)
        ctx.set_timer(Timeout(msg_id), after=self.timeout_us)

    @on(Message, Forwarded)
    def receive(self, ctx: Context, src: NodeId, reply: Message) -> None:
        """Complete the operation that the reply names, unless it has timed out."""
        record_received_message(ctx, src, self.me, reply)
        msg_id = reply.body.get("in_reply_to")
        if type(msg_id) is int and (call := self.pending.get(msg_id)) is not None:
            ctx.cancel_timer(Timeout(msg_id))
            rpc = WORKLOADS[self.workload][type(call)]
            self._complete(ctx, msg_id, outcome_of_reply(rpc, call, reply))

    @on_timer(Timeout)
    def on_request_timeout(self, ctx: Context, timeout: Timeout) -> None:
        """End an operation without a reply."""
        call = self.pending[timeout.msg_id]
        self._complete(ctx, timeout.msg_id, _indeterminate_outcome(call, "timeout"))

    def _complete(self, ctx: Context, msg_id: int, outcome: Outcome) -> None:
        id = msg_id - 1
        if self.counts_requests:
            id = self.operation_ids[msg_id]
            self.operation_ids = self.operation_ids.delete(msg_id)
        self.pending = self.pending.delete(msg_id)
        ctx.reply(id, outcome)


def outcome_of_reply(rpc: Rpc, call: Any, reply: Message) -> Outcome:
    """Interpret the reply to an operation."""
    if reply.type == "error":
        return _error_outcome(call, reply)
    if problem := _find_reply_schema_error(rpc, call, reply):
        body = to_json_text(reply.body)[:_MAX_QUOTED_CHARS]
        return info(f"{MALFORMED}: {problem}, in {reply.type} {body}")
    result = next((reply.body[key] for key in rpc.reply), None)
    if result is None and call == Read():  # Go encodes an empty set as null
        return ok(())
    return ok(True if isinstance(call, Cas) else result)


def _indeterminate_outcome(call: Any, reason: str) -> Outcome:
    """End an operation that may have taken effect. A read has no effect, so it simply fails."""
    return fail(reason) if isinstance(call, Read) else info(reason)


def _error_outcome(call: Any, reply: Message) -> Outcome:
    code = reply.body.get("code", 0)  # Maelstrom's Go library omits a code of 0
    missing = code == ErrorCode.KEY_DOES_NOT_EXIST
    # These errors reveal a register's state, so they are results that can be checked.
    if isinstance(call, Read) and call.key is not None and missing:
        return ok(None)
    if isinstance(call, Cas) and (missing or code == ErrorCode.PRECONDITION_FAILED):
        return ok(False)
    text = f": {str(reply.body['text'])[:_MAX_QUOTED_CHARS]}" if reply.body.get("text") else ""
    if type(code) is int and code in _DEFINITE_ERROR_NAMES:
        return fail(f"{_DEFINITE_ERROR_NAMES[code]}{text}")
    return _indeterminate_outcome(call, f"error {to_json_text(code)[:_MAX_QUOTED_CHARS]}{text}")


def find_unexpected_field(reply: Message, keys: Collection[str] = ()) -> str:
    """Describe a field that a reply with these ``keys`` must not have, or return ""."""
    for key in reply.body:
        if key not in ("in_reply_to", "msg_id", *keys):
            return f"unexpected key {key[:_MAX_QUOTED_CHARS]!r}"
    if type(reply.body.get("msg_id", 0)) is not int:
        return "expected an integer 'msg_id', or no such key"
    return ""


def _find_reply_schema_error(rpc: Rpc, call: Any, reply: Message) -> str:
    if reply.type != f"{rpc.name}_ok":
        return f"expected the type {rpc.name}_ok"
    for key, expected in rpc.reply.items():
        if key not in reply.body:
            return f"expected the key {key!r}"
        try:
            msgspec.convert(reply.body[key], expected)
        except msgspec.ValidationError as error:
            return f"invalid {key!r} ({error})"
    if problem := find_unexpected_field(reply, rpc.reply):
        return problem
    if isinstance(call, Txn):
        requested = tuple((f, key, None if f == "r" else v) for f, key, v in reply.body["txn"])
        if requested != call.steps:
            return (
                f"expected the micro-operations {to_json_text(call.steps)} with the reads filled in"
            )
        lists = rpc is WORKLOADS["txn-list-append"][Txn]
        if lists and any(f == "r" and type(v) is int for f, _, v in reply.body["txn"]):
            return "expected each read to return a list or null"
    return ""
