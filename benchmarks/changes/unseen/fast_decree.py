"""Single-decree Fast Paxos, with one fast ballot and classic ballots for recovery.

A proposer offers its value straight to the acceptors, each of which votes for the first offer
that it gets. If no value gains a fast quorum in time, the proposer runs classic Paxos.
"""

from collections import Counter

import splitbrain as sb

Ballot = tuple[int, sb.NodeId]
Vote = tuple[Ballot, str]
FAST: Ballot = (0, "")


@sb.operation
class Propose:
    value: str


@sb.message
class Prepare:
    ballot: Ballot


@sb.message
class Promise:
    ballot: Ballot
    vote: Vote | None


@sb.message
class Offer:
    ballot: Ballot
    value: str


@sb.message
class Voted:
    ballot: Ballot
    value: str


@sb.timer
class Recover:
    pass


def one_value_learned(state: sb.State) -> None:
    """All that any node has ever learned is one value."""
    learned = {value for process in state.all for value in process.learned}
    assert len(learned) <= 1, f"the nodes have learned {sorted(learned)}"


@sb.contract(always=[one_value_learned])
@sb.assumes(early_timers=True)
@sb.process
class FastDecree:
    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    ballot: Ballot = sb.durable(FAST)
    promised: Ballot = sb.durable(FAST)
    vote: Vote | None = sb.durable(None)
    learned: frozenset[str] = sb.durable(frozenset())
    calls: sb.Map[int, str] = sb.volatile(sb.Map())
    promises: sb.Map[sb.NodeId, Promise] | None = sb.volatile(None)
    tally: frozenset[tuple[Voted, sb.NodeId]] = sb.volatile(frozenset())

    def broadcast(self, ctx: sb.Context, message: Prepare | Offer | Voted) -> None:
        for node in self.members:
            ctx.send(node, message)

    def quorum(self, ballot: Ballot) -> int:
        majority = len(self.members) // 2 + 1
        if ballot != FAST:
            return majority
        # Any two fast quorums and a majority have an acceptor in common.
        return (2 * len(self.members) - majority) // 2 + 1

    def safe_value(self, votes: list[Vote]) -> str:
        # A value with a fast quorum has more than half of the votes in any majority.
        highest, _ = max(votes)
        counts = Counter(value for ballot, value in votes if ballot == highest)
        return counts.most_common(1)[0][0]

    @sb.on_operation(Propose)
    def propose(self, ctx: sb.Context, id: int, op: Propose) -> None:
        if self.learned:
            ctx.reply(id, sb.ok(min(self.learned)))
            return
        self.calls = self.calls.set(id, op.value)
        self.broadcast(ctx, Offer(FAST, op.value))
        ctx.set_timer(Recover(), after=(100 * sb.MS, 200 * sb.MS))

    @sb.on_timer(Recover)
    def recover(self, ctx: sb.Context, timer: Recover) -> None:
        if self.calls:
            self.ballot = (max(self.ballot, self.promised)[0] + 1, self.me)
            self.promises = sb.Map()
            self.broadcast(ctx, Prepare(self.ballot))
            ctx.set_timer(timer, after=(100 * sb.MS, 200 * sb.MS))

    @sb.on(Prepare)
    def receive_prepare(self, ctx: sb.Context, src: sb.NodeId, m: Prepare) -> None:
        if m.ballot > self.promised:
            self.promised = m.ballot
            ctx.send(src, Promise(m.ballot, self.vote))

    @sb.on(Promise)
    def receive_promise(self, ctx: sb.Context, src: sb.NodeId, m: Promise) -> None:
        if m.ballot != self.ballot or self.promises is None or not self.calls:
            return
        self.promises = self.promises.set(src, m)
        if len(self.promises) >= self.quorum(m.ballot):
            votes = [p.vote for p in self.promises.values() if p.vote is not None]
            value = self.safe_value(votes) if votes else min(self.calls.values())
            self.promises = None
            self.broadcast(ctx, Offer(m.ballot, value))

    @sb.on(Offer)
    def receive_offer(self, ctx: sb.Context, src: sb.NodeId, m: Offer) -> None:
        if m.ballot >= self.promised and (self.vote is None or self.vote[0] < m.ballot):
            self.promised = m.ballot
            self.vote = (m.ballot, m.value)
            self.broadcast(ctx, Voted(m.ballot, m.value))

    @sb.on(Voted)
    def receive_voted(self, ctx: sb.Context, src: sb.NodeId, m: Voted) -> None:
        self.tally |= {(m, src)}
        if sum(voted == m for voted, _ in self.tally) >= self.quorum(m.ballot):
            self.learned |= {m.value}
            for id in self.calls:
                ctx.reply(id, sb.ok(m.value))
            self.calls = sb.Map()


class PlainFastDecree(FastDecree):
    """Bug: recovers by the classic rule, as if the highest ballot had only one value."""

    def safe_value(self, votes: list[Vote]) -> str:
        return max(votes)[1]
