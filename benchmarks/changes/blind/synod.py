"""Single-decree Paxos (Lamport, *Paxos Made Simple*, 2001), and one seeded bug."""

from typing import Any

import splitbrain as sb

Ballot = tuple[int, sb.NodeId]
Proposal = tuple[Ballot, str]


@sb.operation
class Propose:
    value: sb.Payload[str]


@sb.message
class Prepare:
    ballot: Ballot


@sb.message
class Promise:
    ballot: Ballot
    accepted: Proposal | None


@sb.message
class Accept:
    ballot: Ballot
    value: str


@sb.message
class Accepted:
    ballot: Ballot
    value: str


@sb.timer
class Retry:
    pass


def agreement(state: Any) -> None:
    """Only one value is ever learned."""
    for node, process in state.items():
        if process.learned is not None:
            first = state.memory.setdefault("first", process.learned)
            assert process.learned == first, f"{node} learned {process.learned} after {first}"


@sb.contract(always=[agreement])
@sb.assumes(early_timers=True)
@sb.process
class Synod:
    """A proposer and an acceptor. A proposer learns the value that its own ballot chooses."""

    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    # Proposer
    ballot: Ballot = sb.durable((0, ""))
    calls: sb.Map[int, str] = sb.volatile(sb.Map())
    promises: sb.Map[sb.NodeId, Promise] | None = sb.volatile(None)
    votes: frozenset[sb.NodeId] = sb.volatile(frozenset())
    learned: str | None = sb.volatile(None)
    # Acceptor
    promised: Ballot = sb.durable((0, ""))
    accepted: Proposal | None = sb.durable(None)

    def broadcast(self, ctx: sb.Context, message: Prepare | Accept) -> None:
        for node in self.members:
            ctx.send(node, message)

    def is_quorum(self, count: int) -> bool:
        return 2 * count > len(self.members)

    @sb.on_operation(Propose)
    def propose(self, ctx: sb.Context, id: int, op: Propose) -> None:
        self.calls = self.calls.set(id, op.value)
        self.prepare(ctx, Retry())

    @sb.on_timer(Retry)
    def prepare(self, ctx: sb.Context, timer: Retry) -> None:
        if not self.calls:
            return
        highest, _ = max(self.ballot, self.promised)
        self.ballot = (highest + 1, self.me)
        self.promises, self.votes = sb.Map(), frozenset()
        self.broadcast(ctx, Prepare(self.ballot))
        ctx.set_timer(timer, after=(100 * sb.MS, 200 * sb.MS))

    @sb.on(Prepare)
    def receive_prepare(self, ctx: sb.Context, src: sb.NodeId, m: Prepare) -> None:
        if m.ballot > self.promised:
            self.promised = m.ballot
            ctx.send(src, Promise(m.ballot, self.accepted))

    @sb.on(Promise)
    def receive_promise(self, ctx: sb.Context, src: sb.NodeId, m: Promise) -> None:
        if m.ballot != self.ballot or self.promises is None or not self.calls:
            return
        self.promises = self.promises.set(src, m)
        if self.is_quorum(len(self.promises)):
            earlier = [p.accepted for p in self.promises.values() if p.accepted]
            value = max(earlier)[1] if earlier else min(self.calls.values())
            self.promises = None  # a ballot has only one value
            self.broadcast(ctx, Accept(self.ballot, value))

    @sb.on(Accept)
    def receive_accept(self, ctx: sb.Context, src: sb.NodeId, m: Accept) -> None:
        if m.ballot >= self.promised:
            self.accept(m)
            ctx.send(src, Accepted(m.ballot, m.value))

    def accept(self, m: Accept) -> None:
        # We may have missed this ballot's Prepare. Accepting must count as a promise, or a lower
        # ballot could still replace the value.
        self.promised = m.ballot
        self.accepted = (m.ballot, m.value)

    @sb.on(Accepted)
    def receive_accepted(self, ctx: sb.Context, src: sb.NodeId, m: Accepted) -> None:
        if m.ballot != self.ballot:
            return
        self.votes |= {src}
        if self.is_quorum(len(self.votes)):
            self.learned = m.value
            for id in self.calls:
                ctx.reply(id, sb.ok(m.value))
            self.calls = sb.Map()


@sb.process
class AcceptsWithoutPromising(Synod):
    """Bug: accepting a ballot does not raise the acceptor's promise."""

    def accept(self, m: Accept) -> None:
        self.accepted = (m.ballot, m.value)
