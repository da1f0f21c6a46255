"""Randomized binary consensus (Ben-Or, "Another Advantage of Free Choice", PODC 1983).

Assumes reliable links that may reorder, and that a minority of nodes crash and never restart.
A node that has no input adopts the first estimate that it hears. A node that decides tells the
others and stops.
"""

import enum

import splitbrain as sb


class Bit(enum.Enum):
    ZERO = 0
    ONE = 1


@sb.operation
class Propose:
    bit: Bit


@sb.message
class Vote:
    round: int
    phase: int
    bit: Bit | None


@sb.message
class Decided:
    bit: Bit


def agreement(state):
    """No two nodes decide differently."""
    for node, process in state.items():
        if process.decision is not None:
            first = state.memory.setdefault("first", process.decision)
            assert process.decision == first, f"{node} decided {process.decision} after {first}"


def validity(state):
    """A decision was proposed."""
    proposed = {call.call.bit for call in state.operations}
    return all(p.decision is None or p.decision in proposed for p in state.values())


def termination(state):
    """Every call returns, unless its node crashes."""
    return all(call.outcome or call.crashed for call in state.operations)


@sb.contract(always=[agreement, validity], eventually=[termination])
@sb.assumes(loss=False, crashes="stop")
@sb.process
class BenOr:
    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    round: int = sb.volatile(0)
    phase: int = sb.volatile(1)
    votes: sb.Map[tuple[int, int, sb.NodeId], Vote] = sb.volatile(sb.Map())
    decision: Bit | None = sb.volatile(None)
    calls: tuple[int, ...] = sb.volatile(())

    def vote(self, ctx, round, phase, bit):
        self.round, self.phase = round, phase
        for node in self.members:
            ctx.send(node, Vote(round, phase, bit))

    @sb.on_operation(Propose)
    def propose(self, ctx, id, op):
        if self.decision is not None:
            ctx.reply(id, sb.ok(self.decision))
            return
        self.calls += (id,)
        if self.round == 0:
            self.vote(ctx, 1, 1, op.bit)

    @sb.on(Vote)
    def receive_vote(self, ctx, src, m):
        self.votes = self.votes.set((m.round, m.phase, src), m)
        if self.round == 0 and m.bit is not None:
            self.vote(ctx, 1, 1, m.bit)
        while self.decision is None:
            now = (self.round, self.phase)
            bits = [v.bit for v in self.votes.values() if (v.round, v.phase) == now]
            if len(bits) <= len(self.members) // 2:
                return
            if self.phase == 1:
                self.vote(ctx, self.round, 2, self.ratified(bits))
            else:
                self.end_round(ctx, [bit for bit in bits if bit is not None])

    def ratified(self, bits):
        return next((bit for bit in Bit if bits.count(bit) > len(self.members) / 2), None)

    def end_round(self, ctx, ratified):
        if len(ratified) > (len(self.members) - 1) // 2:
            self.receive_decided(ctx, self.me, Decided(ratified[0]))
        else:
            self.vote(ctx, self.round + 1, 1, self.next_estimate(ctx, ratified))

    def next_estimate(self, ctx, ratified):
        return ratified[0] if ratified else ctx.choose(tuple(Bit))

    @sb.on(Decided)
    def receive_decided(self, ctx, src, m):
        if self.decision is None:
            self.decision = m.bit
            for node in self.members:
                ctx.send(node, m)
            for id in self.calls:
                ctx.reply(id, sb.ok(m.bit))
            self.calls = ()


@sb.process
class MajorityOfReceived(BenOr):
    """Bug: ratifies a majority of the votes received, not of all nodes."""

    def ratified(self, bits):
        return next((bit for bit in Bit if bits.count(bit) > len(bits) / 2), None)


@sb.process
class AlwaysFlips(BenOr):
    """Bug: flips the coin whenever it cannot decide, even if it saw a ratified bit."""

    def next_estimate(self, ctx, ratified):
        return ctx.choose(tuple(Bit))
