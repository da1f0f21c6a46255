"""One value with caches that hold read leases, after Gray and Cheriton.

The first member is the origin. It delays a write until all leases have expired, and grants no
more meanwhile. Every answer is a triple (version, value, time), and promises that the version
was the latest at that time. The clocks must be exact. A call whose message is lost hangs.
"""

from itertools import pairwise
from typing import Any

import splitbrain as sb

LEASE = 2 * sb.SECOND


@sb.operation
class Lookup:
    pass


@sb.operation
class Update:
    value: str


@sb.message
class Fetch:
    call: int


@sb.message
class Store:
    call: int
    value: str


@sb.message
class Copy:
    call: int
    version: int
    value: str
    as_of: int
    valid_until: int


@sb.timer
class LeasesOver:
    pass


@sb.timer
class Evict:
    pass


def answers_are_current(state: Any) -> None:
    """No answer has an older version than an answer of an earlier time."""
    outcomes = [call.outcome for call in state.operations if call.outcome is not None]
    answers = sorted((o.value[2], o.value[0]) for o in outcomes if o.kind == "ok")
    for (_, earlier), (time, later) in pairwise(answers):
        assert earlier <= later, f"version {later} was served at {time} µs, after {earlier}"


@sb.contract(always=[answers_are_current])
@sb.assumes(early_timers=True)
@sb.process(clock=True)
class LeasedMirror:
    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    # Origin
    value: str = sb.durable("")
    applied: frozenset[int] = sb.durable(frozenset())  # one call for each version
    leased_until: int = sb.durable(0)
    delayed: sb.Map[int, tuple[sb.NodeId, str]] = sb.volatile(sb.Map())
    # Cache
    cached: Copy | None = sb.volatile(None)
    calls: frozenset[int] = sb.volatile(frozenset())

    def usable_copy(self, ctx: sb.Context) -> Copy | None:
        if self.cached is not None and ctx.now() < self.cached.valid_until:
            return self.cached
        return None

    @sb.on_operation(Lookup)
    def lookup(self, ctx: sb.Context, id: int, op: Lookup) -> None:
        if (copy := self.usable_copy(ctx)) is not None:
            ctx.reply(id, sb.ok((copy.version, copy.value, ctx.now())))
            return
        self.calls |= {id}
        ctx.send(self.members[0], Fetch(id))

    @sb.on_operation(Update)
    def update(self, ctx: sb.Context, id: int, op: Update) -> None:
        self.calls |= {id}
        ctx.send(self.members[0], Store(id, op.value))

    @sb.on(Fetch)
    def receive_fetch(self, ctx: sb.Context, src: sb.NodeId, m: Fetch) -> None:
        if not self.delayed:
            self.leased_until = ctx.now() + LEASE
        ctx.send(src, Copy(m.call, len(self.applied), self.value, ctx.now(), self.leased_until))

    @sb.on(Store)
    def receive_store(self, ctx: sb.Context, src: sb.NodeId, m: Store) -> None:
        if m.call not in self.applied:
            self.delayed = self.delayed.set(m.call, (src, m.value))
            self.apply_writes(ctx, LeasesOver())

    @sb.on_timer(LeasesOver)
    def apply_writes(self, ctx: sb.Context, timer: LeasesOver) -> None:
        now = ctx.now()
        if now < self.leased_until:
            ctx.set_timer(timer, after=self.leased_until - now)
            return
        for call, (node, value) in self.delayed.items():
            self.value = value
            self.applied |= {call}
            ctx.send(node, Copy(call, len(self.applied), value, now, valid_until=now))
        self.delayed = sb.Map()

    @sb.on(Copy)
    def receive_copy(self, ctx: sb.Context, src: sb.NodeId, m: Copy) -> None:
        if m.call not in self.calls:
            return
        self.calls -= {m.call}
        ctx.reply(m.call, sb.ok((m.version, m.value, m.as_of)))
        if ctx.now() < m.valid_until:
            self.cached = m
            ctx.set_timer(Evict(), after=m.valid_until - ctx.now())

    @sb.on_timer(Evict)
    def evict(self, ctx: sb.Context, timer: Evict) -> None:
        self.cached = None


class PunctualMirror(LeasedMirror):
    """Bug: relies on the timer to have evicted an expired copy, and does not read the clock."""

    def usable_copy(self, ctx: sb.Context) -> Copy | None:
        return self.cached
