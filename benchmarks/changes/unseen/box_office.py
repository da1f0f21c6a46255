"""Exclusive holds on seats, which the first member grants.

A node numbers its requests, and retransmits them until they are answered. The office remembers
each node's latest number for each seat, and does not execute an older request. Holds never
expire, and survive a crash.
"""

import splitbrain as sb


@sb.operation
class Hold:
    seat: str


@sb.operation
class Release:
    seat: str


@sb.message
class Take:
    seat: str
    number: int


@sb.message
class Free:
    seat: str
    number: int


@sb.message
class Answer:
    number: int
    is_yours: bool


@sb.timer
class Resend:
    number: int


def one_holder_per_seat(state: sb.State) -> None:
    """No two nodes hold the same seat."""
    holders: dict[str, sb.NodeId] = {}
    for process in state.all:
        for seat in sb.in_order(process.held):
            first = holders.setdefault(seat, process.me)
            assert first == process.me, f"{first} and {process.me} both hold {seat!r}"


@sb.contract(always=[one_holder_per_seat], may_refuse=[Release])
@sb.assumes(early_timers=True)
@sb.process
class BoxOffice:
    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    # Customer
    held: frozenset[str] = sb.durable(frozenset())
    last_number: int = sb.durable(0)
    unanswered: sb.Map[int, Take | Free] = sb.durable(sb.Map())
    calls: sb.Map[int, int] = sb.volatile(sb.Map())  # by the number of their Take
    # Office
    holders: sb.Map[str, sb.NodeId] = sb.durable(sb.Map())
    latest: sb.Map[tuple[sb.NodeId, str], int] = sb.durable(sb.Map())

    def on_start(self, ctx: sb.Context) -> None:
        for number in self.unanswered:
            self.transmit(ctx, Resend(number))

    def request(self, ctx: sb.Context, kind: type[Take | Free], seat: str) -> None:
        self.last_number += 1
        self.unanswered = self.unanswered.set(self.last_number, kind(seat, self.last_number))
        self.transmit(ctx, Resend(self.last_number))

    def is_new(self, src: sb.NodeId, m: Take | Free) -> bool:
        return m.number > self.latest.get((src, m.seat), 0)

    def may_free(self, src: sb.NodeId, m: Free) -> bool:
        return self.holders.get(m.seat) == src and self.is_new(src, m)

    @sb.on_operation(Hold)
    def hold(self, ctx: sb.Context, id: int, op: Hold) -> None:
        wanted = {m.seat for m in self.unanswered.values() if isinstance(m, Take)}
        if op.seat in self.held or op.seat in wanted:
            ctx.reply(id, sb.fail("this node has already asked for the seat"))
            return
        self.request(ctx, Take, op.seat)
        self.calls = self.calls.set(self.last_number, id)

    @sb.on_operation(Release)
    def release(self, ctx: sb.Context, id: int, op: Release) -> None:
        if op.seat not in self.held:
            ctx.reply(id, sb.fail("this node does not hold the seat"))
            return
        self.held -= {op.seat}
        self.request(ctx, Free, op.seat)
        ctx.reply(id, sb.ok())

    @sb.on_timer(Resend)
    def transmit(self, ctx: sb.Context, timer: Resend) -> None:
        if timer.number in self.unanswered:
            ctx.send(self.members[0], self.unanswered[timer.number])
            ctx.set_timer(timer, after=500 * sb.MS)

    @sb.on(Take, Free)
    def receive_request(self, ctx: sb.Context, src: sb.NodeId, m: Take | Free) -> None:
        if isinstance(m, Free):
            if self.may_free(src, m):
                self.holders = self.holders.delete(m.seat)
        elif m.seat not in self.holders and self.is_new(src, m):
            self.holders = self.holders.set(m.seat, src)
        if self.is_new(src, m):
            self.latest = self.latest.set((src, m.seat), m.number)
        ctx.send(src, Answer(m.number, self.holders.get(m.seat) == src))

    @sb.on(Answer)
    def receive_answer(self, ctx: sb.Context, src: sb.NodeId, m: Answer) -> None:
        request = self.unanswered.get(m.number)
        if request is None:
            return
        self.unanswered = self.unanswered.delete(m.number)
        if isinstance(request, Take) and m.is_yours:
            self.held |= {request.seat}
        if m.number in self.calls:
            ctx.reply(self.calls[m.number], sb.ok(m.is_yours))
            self.calls = self.calls.delete(m.number)


class RelaxedBoxOffice(BoxOffice):
    """Bug: takes a release by the holder to be idempotent, and ignores its number."""

    def may_free(self, src: sb.NodeId, m: Free) -> bool:
        return self.holders.get(m.seat) == src
