"""Remote procedure calls with timeouts, retries and optional deduplication.

Claim
  A response means that the call was executed: once if ``attempts`` is 1 or the server deduplicates,
  otherwise at least once. After a timeout the outcome is indeterminate.
Paper
  Birrell, Nelson, "Implementing Remote Procedure Calls", ACM TOCS 2(1), 1984, §3.
Assumptions
  Crash-recovery with stable storage; messages may be lost, delayed, duplicated and reordered.
Left out
  Sessions, and hence expiry of the deduplication table: see
  :mod:`splitbrain.protocols.clients.session_client`.
Invariants
  ``done`` never decreases; with ``deduplicate`` it equals the number of distinct calls.
How to run it
  ``RemoteCall(me="n1")`` on each node, and ``Ask("n2")`` at n1.
"""

from __future__ import annotations

from typing import ClassVar

from splitbrain.protocols.api import (
    SECOND,
    Context,
    Map,
    NodeId,
    durable,
    message,
    on,
    on_operation,
    on_timer,
    operation,
    process,
    timer,
    volatile,
)
from splitbrain.protocols.client import info, ok

__all__ = ["AnswerDue", "Ask", "Done", "RemoteCall", "Work"]


@operation
class Ask:
    """Make an RPC to ``server``. Returns the number of calls that the server has executed."""

    server: NodeId


@message
class Work:
    """An RPC request with the caller's call id, ``number``."""

    number: int


@message
class Done:
    """The response to call ``number``. ``done`` is the server's total number of executions."""

    number: int
    done: int


@timer
class AnswerDue:
    """The timeout of one attempt of call ``number``."""

    number: int
    attempt: int


@process
class RemoteCall:
    """A node that is both RPC client and server.

    A call is tried up to ``attempts`` times, each with a timeout of ``timeout_us``. If
    ``deduplicate`` is true, the server deduplicates requests.
    """

    me: NodeId
    timeout_us: int = SECOND
    attempts: int = 1
    remembers: bool = False
    __aliases__: ClassVar = {"deduplicate": "remembers"}

    waiting: Map[int, NodeId] = volatile(Map())
    done: int = durable(0)
    known: frozenset[tuple[NodeId, int]] = durable(frozenset())

    @on_operation(Ask)
    def start_call(self, ctx: Context, id: int, op: Ask) -> None:
        """Start an RPC to the requested server."""
        self.waiting = self.waiting.set(id, op.server)
        self.send_attempt(ctx, id, 1)

    def send_attempt(self, ctx: Context, number: int, attempt: int) -> None:
        """Send one attempt of a call and start its timeout."""
        ctx.send(self.waiting[number], Work(number))
        ctx.set_timer(AnswerDue(number, attempt), after=self.timeout_us)

    @on(Work)
    def receive_request(self, ctx: Context, src: NodeId, m: Work) -> None:
        """Execute the call unless it is a known duplicate, and respond."""
        if (src, m.number) not in self.known:
            self.done += 1
        if self.remembers:
            self.known = self.known | {(src, m.number)}
        ctx.send(src, Done(m.number, self.done))

    @on(Done)
    def receive_response(self, ctx: Context, src: NodeId, m: Done) -> None:
        """Complete the operation on the first response."""
        if m.number in self.waiting:
            self.waiting = self.waiting.delete(m.number)
            ctx.reply(m.number, ok(m.done))

    @on_timer(AnswerDue)
    def on_attempt_timeout(self, ctx: Context, t: AnswerDue) -> None:
        """Retry after a timeout, or report an indeterminate outcome after the last attempt."""
        if t.number not in self.waiting:
            return
        if t.attempt < self.attempts:
            self.send_attempt(ctx, t.number, t.attempt + 1)
            return
        self.waiting = self.waiting.delete(t.number)
        ctx.reply(t.number, info("no answer"))
