"""Small classes whose safety depends on timing, order or restarts in known ways."""

import splitbrain as sb


@sb.message
class Acquire:
    pass


@sb.message
class Ask:
    round: int


@sb.message
class Grant:
    round: int


@sb.timer
class Expired:
    pass


@sb.timer
class Released:
    pass


def one_holder(state):
    return sum(process.holds for process in state.values()) <= 1


@sb.contract(always=[one_holder])
@sb.process
class Lease:
    """Safe if timers are on time: the holder counts from its request, and for less long."""

    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    round: int = sb.durable(0)
    is_asking: bool = sb.volatile(False)
    holds: bool = sb.volatile(False)
    is_granted: bool = sb.durable(False)

    def on_start(self, ctx):
        if self.is_granted:
            ctx.set_timer(Expired(), after=200 * sb.MS)

    @sb.on_operation(Acquire)
    def acquire(self, ctx, id, op):
        if not self.is_asking:
            self.round += 1
            self.is_asking = True
            ctx.send(self.members[0], Ask(self.round))
            ctx.set_timer(Released(), after=100 * sb.MS)
        ctx.reply(id, sb.ok())

    @sb.on(Ask)
    def receive_ask(self, ctx, src, m):
        if not self.is_granted:
            self.is_granted = True
            ctx.send(src, Grant(m.round))
            ctx.set_timer(Expired(), after=200 * sb.MS)

    @sb.on(Grant)
    def receive_grant(self, ctx, src, m):
        self.holds |= self.is_asking and m.round == self.round

    @sb.on_timer(Expired)
    def expire(self, ctx, timer):
        self.is_granted = False

    @sb.on_timer(Released)
    def release(self, ctx, timer):
        self.holds = self.is_asking = False


@sb.assumes(early_timers=False)
@sb.process
class TimedLease(Lease):
    pass


@sb.assumes(early_timers=True)
@sb.process
class BoldLease(Lease):
    pass


@sb.assumes(max_delay=50 * sb.MS)
@sb.process
class SynchronousLease(Lease):
    pass


@sb.process(clock=True)
class LeaseWithClock(Lease):
    pass


@sb.assumes(early_timers=True)
@sb.process(clock=True)
class BoldLeaseWithClock(Lease):
    pass


@sb.process(clock=True)
class InheritsClockAndAddsTimer(BoldLeaseWithClock):
    def on_start(self, ctx):
        super().on_start(ctx)
        ctx.set_timer(Released(), after=sb.SECOND)


@sb.process(clock=True)
class AddsClockReading(BoldLeaseWithClock):
    started: int = sb.volatile(0)

    def on_start(self, ctx):
        super().on_start(ctx)
        self.started = ctx.now()


@sb.process
class NeverReleases(Lease):
    """Unsafe even with its timers on time, once the grant has expired."""

    def release(self, ctx, timer):
        pass


@sb.process
class TakesWithoutAsking(Lease):
    """Safe only if the calls are more than 100 ms apart."""

    def acquire(self, ctx, id, op):
        self.holds = True
        ctx.set_timer(Released(), after=100 * sb.MS)
        ctx.reply(id, sb.ok())


@sb.message
class Count:
    pass


@sb.message
class Number:
    value: int


def never_goes_back(state):
    return not any(process.went_back for process in state.values())


@sb.contract(always=[never_goes_back])
@sb.process
class Counter:
    """Needs links that neither reorder nor duplicate, and senders that never restart."""

    me: sb.NodeId
    peers: tuple[sb.NodeId, ...]
    sent: int = sb.volatile(0)
    latest: sb.Map[sb.NodeId, int] = sb.durable(sb.Map())
    went_back: bool = sb.durable(False)

    @sb.on_operation(Count)
    def count(self, ctx, id, op):
        self.sent += 1
        for peer in self.peers:
            ctx.send(peer, Number(self.sent))
        ctx.reply(id, sb.ok())

    @sb.on(Number)
    def receive(self, ctx, src, m):
        self.went_back |= m.value <= self.latest.get(src, 0)
        self.latest = self.latest.set(src, m.value)


@sb.process
class Fragile(Counter):
    def receive(self, ctx, src, m):
        if m.value < self.latest.get(src, 0):
            raise ValueError("out of order")
        self.latest = self.latest.set(src, m.value)


@sb.operation
class Increment:
    pass


@sb.operation
class Look:
    pass


@sb.message
class Copy:
    count: int
    call: int


@sb.message
class Copied:
    count: int
    call: int


def increments_and_looks(node: sb.NodeId, draw):
    count = yield "n1", Increment()
    yield draw([0, 0, 2]) * sb.MS
    try:
        seen = yield node, Look()
        assert seen >= count, f"counted to {count}, but saw {seen}"
    finally:
        yield Look()


@sb.contract(callers=[increments_and_looks])
@sb.assumes(early_timers=True)
@sb.process
class Mirrored:
    """A counter that answers once every node has a copy. Only its caller says what it owes."""

    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    issued: int = sb.durable(0)
    count: int = sb.durable(0)
    copies: frozenset[tuple[int, sb.NodeId]] = sb.volatile(frozenset())

    @sb.on_operation(Increment)
    def increment(self, ctx, id, op):
        self.issued += 1
        for node in self.members:
            ctx.send(node, Copy(self.issued, id))
        self.copies |= {(self.issued, "")}

    @sb.on(Copy)
    def receive_copy(self, ctx, src, m):
        self.store(m.count)
        ctx.send(src, Copied(m.count, m.call))

    def store(self, count):
        self.count = max(self.count, count)

    @sb.on(Copied)
    def receive_copied(self, ctx, src, m):
        if (m.count, "") in self.copies:  # otherwise it is answered, or a restart has ended it
            self.copies |= {(m.count, src)}
            if all((m.count, node) in self.copies for node in self.members):
                self.copies -= {(m.count, "")}
                ctx.reply(m.call, sb.ok(m.count))

    @sb.on_operation(Look)
    def look(self, ctx, id, op):
        ctx.reply(id, sb.ok(self.count))


@sb.process
class TakesLateCopy(Mirrored):
    def store(self, count):
        self.count = count
