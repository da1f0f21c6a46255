"""The bounded counter (Balegas et al., "Extending Eventually Consistent Cloud Databases for
Enforcing Numeric Invariants", SRDS 2015).

Assumes lossy links, and nodes that crash and come back with their disks. A node spends only the
rights that it created or was given, so the counter stays non-negative without coordination.
"""

import splitbrain as sb

# (a, a) counts a's increments, (a, b) its transfers to b, and (a, SPENT) its decrements.
Ledger = sb.Map[tuple[sb.NodeId, str], int]
SPENT = "spent"


@sb.operation
class Increment:
    amount: int


@sb.operation
class Decrement:
    amount: int


@sb.operation
class Transfer:
    amount: int
    to: sb.NodeId


@sb.message
class Merge:
    ledger: Ledger


@sb.timer
class Sync:
    pass


def never_negative(state):
    """The decrements never exceed the increments."""
    increments = sum(p.ledger.get((p.me, p.me), 0) for p in state.all.values())
    decrements = sum(p.ledger.get((p.me, SPENT), 0) for p in state.all.values())
    total = increments - decrements
    assert total >= 0, f"the counter is {total}"


def converges(state):
    """All nodes have the same ledger."""
    ledgers = [p.ledger for p in state.values()]
    return all(ledger == ledgers[0] for ledger in ledgers)


@sb.contract(always=[never_negative], eventually=[converges])
@sb.assumes(needs_back="all")
@sb.process
class Bounded:
    me: sb.NodeId
    peers: tuple[sb.NodeId, ...]
    ledger: Ledger = sb.durable(sb.Map())

    def on_start(self, ctx):
        ctx.set_timer(Sync(), after=(100 * sb.MS, 200 * sb.MS))

    @sb.on_timer(Sync)
    def sync(self, ctx, timer):
        if self.peers:
            ctx.send(ctx.choose(self.peers), Merge(self.ledger))
        ctx.set_timer(timer, after=(100 * sb.MS, 200 * sb.MS))

    @sb.on(Merge)
    def receive_merge(self, ctx, src, m):
        for cell, amount in m.ledger.items():
            if amount > self.ledger.get(cell, 0):
                self.ledger = self.ledger.set(cell, amount)

    def rights(self):
        gained = sum(n for (_, to), n in self.ledger.items() if to == self.me)
        lost = sum(n for (by, to), n in self.ledger.items() if by == self.me and to != self.me)
        return gained - lost

    def add(self, ctx, id, column, amount, allowed):
        if amount <= 0 or not allowed:
            ctx.reply(id, sb.fail("refused"))
            return
        cell = (self.me, column)
        self.ledger = self.ledger.set(cell, self.ledger.get(cell, 0) + amount)
        ctx.reply(id, sb.ok(None))

    @sb.on_operation(Increment)
    def increment(self, ctx, id, op):
        self.add(ctx, id, self.me, op.amount, True)

    @sb.on_operation(Decrement)
    def decrement(self, ctx, id, op):
        self.add(ctx, id, SPENT, op.amount, op.amount <= self.rights())

    @sb.on_operation(Transfer)
    def transfer(self, ctx, id, op):
        self.add(ctx, id, op.to, op.amount, op.to != self.me and op.amount <= self.rights())


@sb.process
class KeepsTransferred(Bounded):
    """Bug: does not subtract the rights that it gave away."""

    def rights(self):
        gained = sum(n for (_, to), n in self.ledger.items() if to == self.me)
        return gained - self.ledger.get((self.me, SPENT), 0)


@sb.process
class SyncsOnlyChanges(Bounded):
    """Bug: sends its ledger only after a change, so a lost message is never repaired."""

    last_sent: Ledger = sb.volatile(sb.Map())

    def sync(self, ctx, timer):
        if self.ledger != self.last_sent:
            self.last_sent = self.ledger
            for peer in self.peers:
                ctx.send(peer, Merge(self.ledger))
        ctx.set_timer(timer, after=(100 * sb.MS, 200 * sb.MS))
