"""Consensus with a rotating coordinator, after Chandra and Toueg, with state on disk.

In each round, the coordinator collects the estimates of a majority, and proposes the one that
was adopted last. A value is decided once a majority has adopted it in one round. A timeout
stands in for the failure detector.
"""

import splitbrain as sb


@sb.operation
class Propose:
    value: str


@sb.message
class Estimate:
    round: int
    adopted_in: int
    value: str | None


@sb.message
class Proposal:
    round: int
    value: str


@sb.message
class Ack:
    round: int
    value: str


@sb.message
class Decide:
    value: str


@sb.timer
class RoundTimeout:
    pass


def one_decision(state: sb.State) -> None:
    """Only one value is ever decided."""
    decisions = {process.decided for process in state.all} - {None}
    assert len(decisions) <= 1, f"the nodes have decided {sorted(decisions)}"


@sb.contract(always=[one_decision])
@sb.assumes(early_timers=True)
@sb.process
class RotatingCoordinator:
    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    round: int = sb.durable(0)
    estimate: str | None = sb.durable(None)
    adopted_in: int = sb.durable(0)
    proposed_in: int = sb.durable(0)
    decided: str | None = sb.durable(None)
    estimates: sb.Map[sb.NodeId, Estimate] = sb.volatile(sb.Map())
    acks: frozenset[tuple[int, sb.NodeId]] = sb.volatile(frozenset())
    calls: tuple[int, ...] = sb.volatile(())

    def on_start(self, ctx: sb.Context) -> None:
        if self.round > 0:
            ctx.set_timer(RoundTimeout(), after=(300 * sb.MS, 400 * sb.MS))

    def broadcast(self, ctx: sb.Context, message: Estimate | Proposal | Decide) -> None:
        for node in self.members:
            ctx.send(node, message)

    def enter(self, ctx: sb.Context, round: int) -> None:
        self.round = round
        self.estimates = sb.Map()
        self.broadcast(ctx, Estimate(round, self.adopted_in, self.estimate))
        ctx.set_timer(RoundTimeout(), after=(300 * sb.MS, 400 * sb.MS))

    def adopt(self, proposal: Proposal) -> None:
        self.estimate = proposal.value
        self.adopted_in = proposal.round

    @sb.on_operation(Propose)
    def propose(self, ctx: sb.Context, id: int, op: Propose) -> None:
        if self.decided is not None:
            ctx.reply(id, sb.ok(self.decided))
            return
        self.calls += (id,)
        if self.estimate is None:
            self.estimate = op.value
            self.enter(ctx, self.round + 1)

    @sb.on_timer(RoundTimeout)
    def suspect_coordinator(self, ctx: sb.Context, timer: RoundTimeout) -> None:
        if self.decided is None:
            self.enter(ctx, self.round + 1)

    @sb.on(Estimate)
    def receive_estimate(self, ctx: sb.Context, src: sb.NodeId, m: Estimate) -> None:
        if self.decided is not None:
            ctx.send(src, Decide(self.decided))
            return
        if m.round > self.round:
            self.enter(ctx, m.round)
        coordinator = self.members[(self.round - 1) % len(self.members)]
        if m.round < self.round or coordinator != self.me or self.proposed_in == self.round:
            return
        self.estimates = self.estimates.set(src, m)
        known = [(e.adopted_in, e.value) for e in self.estimates.values() if e.value is not None]
        if known and 2 * len(self.estimates) > len(self.members):
            self.proposed_in = self.round
            self.broadcast(ctx, Proposal(self.round, max(known)[1]))

    @sb.on(Proposal)
    def receive_proposal(self, ctx: sb.Context, src: sb.NodeId, m: Proposal) -> None:
        if m.round > self.round:
            self.enter(ctx, m.round)
        if m.round == self.round:
            self.adopt(m)
            ctx.send(src, Ack(m.round, m.value))

    @sb.on(Ack)
    def receive_ack(self, ctx: sb.Context, src: sb.NodeId, m: Ack) -> None:
        self.acks |= {(m.round, src)}
        if 2 * sum(round == m.round for round, _ in self.acks) > len(self.members):
            self.broadcast(ctx, Decide(m.value))

    @sb.on(Decide)
    def receive_decide(self, ctx: sb.Context, src: sb.NodeId, m: Decide) -> None:
        if self.decided is None:
            self.decided = m.value
        for id in self.calls:
            ctx.reply(id, sb.ok(self.decided))
        self.calls = ()


class ThriftyCoordinator(RotatingCoordinator):
    """Bug: saves a disk write if the value is unchanged, and so keeps its old round."""

    def adopt(self, proposal: Proposal) -> None:
        if proposal.value != self.estimate or self.adopted_in == 0:
            self.estimate = proposal.value
            self.adopted_in = proposal.round
