"""Token-based mutual exclusion (Suzuki and Kasami, "A Distributed Mutual Exclusion Algorithm",
TOCS 1985).

Assumes reliable links that may reorder, and no crashes. The first node starts with the token.
"""

from typing import Literal

import splitbrain as sb


@sb.operation
class Enter:
    hold_ms: Literal[1, 2, 3]


@sb.message
class Request:
    number: int


@sb.message
class Token:
    served: sb.Map[sb.NodeId, int]
    queue: tuple[sb.NodeId, ...]


@sb.timer
class Leave:
    pass


def exclusion(state):
    """At most one node is in its critical section."""
    inside = [node for node, p in state.items() if p.inside]
    assert len(inside) <= 1, f"{inside} are inside"


def no_starvation(state):
    """Every request is served."""
    for call in state.operations:
        assert call.outcome, f"{call.node} starves"


@sb.contract(always=[exclusion], eventually=[no_starvation])
@sb.assumes(loss=False, duplicates=False, crashes="none")
@sb.process
class Suzuki:
    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    peers: tuple[sb.NodeId, ...]
    requested: sb.Map[sb.NodeId, int] = sb.volatile(sb.Map())
    token: Token | None = sb.volatile(None)
    inside: bool = sb.volatile(False)
    calls: tuple[tuple[int, int], ...] = sb.volatile(())

    def on_start(self, ctx):
        if self.me == self.members[0]:
            self.token = Token(sb.Map(), ())

    @sb.on_operation(Enter)
    def call(self, ctx, id, op):
        self.calls += ((id, op.hold_ms),)
        if len(self.calls) == 1:
            self.acquire(ctx)

    def acquire(self, ctx):
        if self.token is not None:
            self.receive_token(ctx, self.me, self.token)
            return
        number = self.requested.get(self.me, 0) + 1
        self.requested = self.requested.set(self.me, number)
        for peer in self.peers:
            ctx.send(peer, Request(number))

    def record(self, node, number):
        self.requested = self.requested.set(node, max(number, self.requested.get(node, 0)))

    def is_waiting(self, node):
        return self.requested.get(node, 0) == self.token.served.get(node, 0) + 1

    @sb.on(Request)
    def receive_request(self, ctx, src, m):
        self.record(src, m.number)
        if self.token is not None and not self.inside and self.is_waiting(src):
            ctx.send(src, self.token)
            self.token = None

    @sb.on(Token)
    def receive_token(self, ctx, src, m):
        self.token, self.inside = m, True
        _, hold_ms = self.calls[0]
        ctx.set_timer(Leave(), after=max(hold_ms, 1) * sb.MS)

    def next_queue(self):
        queue = self.token.queue
        return queue + tuple(p for p in self.peers if self.is_waiting(p) and p not in queue)

    @sb.on_timer(Leave)
    def leave(self, ctx, timer):
        ctx.reply(self.calls[0][0], sb.ok(None))
        self.inside, self.calls = False, self.calls[1:]
        served = self.token.served.set(self.me, self.requested.get(self.me, 0))
        queue = self.next_queue()
        self.token = Token(served, queue[1:])
        if queue:
            ctx.send(queue[0], self.token)
            self.token = None
        if self.calls:
            self.acquire(ctx)


@sb.process
class OverwritesNumber(Suzuki):
    """Bug: a late request lowers the recorded number."""

    def record(self, node, number):
        self.requested = self.requested.set(node, number)


@sb.process
class QueuesTwice(Suzuki):
    """Bug: appends a waiting node that is already in the queue."""

    def next_queue(self):
        return self.token.queue + tuple(p for p in self.peers if self.is_waiting(p))
