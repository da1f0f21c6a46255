"""Requests with timeouts and retries, to one node or to a quorum, to embed in any process."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from splitbrain.protocols.api import (
    MS,
    Context,
    Inner,
    Map,
    NodeId,
    ProtocolError,
    durable,
    in_order,
    message,
    on,
    on_timer,
    process,
    timer,
    volatile,
)
from splitbrain.protocols.client import Outcome, info, ok
from splitbrain.protocols.clients.component import Callback, Component
from splitbrain.protocols.value_class import value_class

CallId = tuple[int, int]
"""The caller's incarnation and call number, so that a response cannot match a later call."""


@message
class RpcRequest:
    """A request from an :class:`Rpc`. Handle it with ``@on(RpcRequest)``.

    Attributes:
        body: The request that the caller passed.
        part: The field that holds the caller's ``Rpc``; a dotted path if it is nested.
        id: The call's id, which is the same in all retries. To detect a duplicate, compare
            ``(src, part, id)``, where ``src`` is the sender.
    """

    body: Any
    part: str
    id: CallId

    def response(self, value: Any = None) -> Inner:
        """Return the message that answers this request: ``ctx.send(src, request.response(1))``."""
        *outer, part = self.part.split(".")
        envelope = Inner(part, RpcResponse(self.id, value))
        for part in reversed(outer):
            envelope = Inner(part, envelope)
        return envelope


@message
class RpcResponse:
    """The response to the call ``id``."""

    id: CallId
    value: Any

    _fully_addressed = True  # an envelope of the responder could lead to another Rpc


@timer
class RpcTimeout:
    """Timer for the current attempt of the call ``id``."""

    id: CallId


@value_class
class PendingRpc:
    """A call that awaits responses. ``need`` is None for a call to a single node."""

    body: Any
    nodes: tuple[NodeId, ...]
    need: int | None
    callback: str
    attempt: int = 1
    responses: Map[NodeId, Any] = Map()


@process
class Rpc(Component):
    """An inner process that sends requests, retries them and matches the responses.

    Declare it as ``rpc: Rpc = inner(lambda outer: Rpc())``. A server may receive a request several
    times, so make its handler idempotent. If the calling node crashes, its pending calls are
    dropped, and their callbacks never run.

    Attributes:
        timeout_us: How long each attempt waits.
        attempts: The maximum number of attempts, or None to retry forever.
    """

    timeout_us: int = 200 * MS
    attempts: int | None = 3

    incarnation: int = durable(0)
    pending: Map[CallId, PendingRpc] = volatile(Map())

    def call(self, ctx: Context, node: NodeId, request: Any, then: Callback | None = None) -> None:
        """Send ``request`` to one node.

        Args:
            ctx: The context of the calling handler.
            node: A node that handles :class:`RpcRequest`.
            request: Any immutable value.
            then: A method of the calling process, called once as ``then(ctx, request, outcome)``
                with ``ok(response)`` or ``info("timeout")``.
        """
        self._start_call(
            ctx, PendingRpc(request, (node,), None, self._validated_callback_name(then))
        )

    def quorum(
        self,
        ctx: Context,
        nodes: Sequence[NodeId],
        request: Any,
        then: Callback | None = None,
        *,
        need: int | None = None,
    ) -> None:
        """Send ``request`` to all ``nodes``, and wait for responses from ``need`` distinct ones.

        ``need`` defaults to a majority. Retries go only to nodes that have not responded. ``then``
        is called as it is for :meth:`call`, but with ``ok(responses)``, where ``responses`` is a
        ``Map`` from node to response.

        Raises:
            ProtocolError: If ``need`` is not between 1 and the number of nodes.
        """
        distinct = tuple(in_order(frozenset(nodes)))
        need = len(distinct) // 2 + 1 if need is None else need
        if not 1 <= need <= len(distinct):
            raise ProtocolError(f"need={need}: expected from 1 to the {len(distinct)} nodes given")
        self._start_call(
            ctx, PendingRpc(request, distinct, need, self._validated_callback_name(then))
        )

    def _start_call(self, outer_ctx: Context, call: PendingRpc) -> None:
        if not self.issued:  # not in on_start, because the outer on_start runs first and may call
            self.incarnation += 1
        self.issued += 1
        self._send_attempt(
            self._build_inner_context(outer_ctx), (self.incarnation, self.issued), call
        )

    def _send_attempt(self, ctx: Context, id: CallId, call: PendingRpc) -> None:
        self.pending = self.pending.set(id, call)
        embedding = self._require_inner_context(ctx)
        for node in call.nodes:
            if node not in call.responses:
                embedding.outer_ctx.send(
                    node, RpcRequest(call.body, embedding.dotted_field_path, id)
                )
        ctx.set_timer(RpcTimeout(id), after=self.timeout_us)

    @on(RpcResponse)
    def _receive_response(self, ctx: Context, src: NodeId, m: RpcResponse) -> None:
        call = self.pending.get(m.id)
        if call is None or src not in call.nodes or src in call.responses:
            return
        responses = call.responses.set(src, m.value)
        if len(responses) < (call.need or 1):
            self.pending = self.pending.set(m.id, replace(call, responses=responses))
            return
        ctx.cancel_timer(RpcTimeout(m.id))
        self._finish_call(ctx, m.id, ok(m.value if call.need is None else responses))

    @on_timer(RpcTimeout)
    def _retry_or_give_up(self, ctx: Context, t: RpcTimeout) -> None:
        call = self.pending[t.id]
        if self.attempts is None or call.attempt < self.attempts:
            self._send_attempt(ctx, t.id, replace(call, attempt=call.attempt + 1))
        else:
            self._finish_call(ctx, t.id, info("timeout"))

    def _finish_call(self, ctx: Context, id: CallId, outcome: Outcome) -> None:
        call, self.pending = self.pending[id], self.pending.delete(id)
        self._invoke_callback(ctx, call.callback, call.body, outcome)
