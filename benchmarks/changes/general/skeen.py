"""Skeen's atomic multicast (ABCAST in Birman and Joseph, "Reliable Communication in the Presence
of Failures", TOCS 1987).

Assumes reliable links that may reorder, and no crashes. Each destination proposes a timestamp, and
the sender announces the highest.
"""

import itertools

import splitbrain as sb

Stamp = tuple[int, sb.NodeId]
CastId = tuple[sb.NodeId, int]


@sb.message
class Payload:
    topic: str
    data: sb.Payload[tuple[int, bytes]]


@sb.operation
class Multicast:
    group: frozenset[sb.NodeId]
    payload: Payload


@sb.message
class Offer:
    id: CastId
    payload: Payload


@sb.message
class Bid:
    id: CastId
    stamp: Stamp


@sb.message
class Final:
    id: CastId
    stamp: Stamp


def same_order(state):
    """Two nodes deliver their common messages in the same order."""
    for (a, p), (b, q) in itertools.combinations(state.items(), 2):
        at_a = [id for id in p.delivered if id in q.delivered]
        at_b = [id for id in q.delivered if id in p.delivered]
        assert at_a == at_b, f"{a} delivered {at_a}, and {b} {at_b}"


def all_delivered(state):
    """Every destination delivers."""
    for sender in state.values():
        for id, group in sender.groups.items():
            for node in sorted(group):
                assert id in state[node].delivered, f"{node} lacks {id}"


@sb.contract(always=[same_order], eventually=[all_delivered])
@sb.assumes(loss=False, duplicates=False, crashes="none")
@sb.process
class Skeen:
    me: sb.NodeId
    clock: int = sb.volatile(0)
    groups: sb.Map[CastId, frozenset[sb.NodeId]] = sb.volatile(sb.Map())
    bids: sb.Map[CastId, tuple[Stamp, ...]] = sb.volatile(sb.Map())
    pending: frozenset[tuple[Stamp, CastId, bool]] = sb.volatile(frozenset())
    delivered: tuple[CastId, ...] = sb.volatile(())

    @sb.on_operation(Multicast)
    def multicast(self, ctx, id, op):
        cast = (self.me, len(self.groups))
        self.groups = self.groups.set(cast, op.group)
        for node in sb.in_order(op.group):
            ctx.send(node, Offer(cast, op.payload))
        ctx.reply(id, sb.ok(cast))

    @sb.on(Offer)
    def receive_offer(self, ctx, src, m):
        self.clock += 1
        self.pending |= {((self.clock, self.me), m.id, False)}
        ctx.send(src, Bid(m.id, (self.clock, self.me)))

    @sb.on(Bid)
    def receive_bid(self, ctx, src, m):
        bids = (*self.bids.get(m.id, ()), m.stamp)
        self.bids = self.bids.set(m.id, bids)
        if len(bids) == len(self.groups[m.id]):
            for node in sb.in_order(self.groups[m.id]):
                ctx.send(node, Final(m.id, max(bids)))

    @sb.on(Final)
    def receive_final(self, ctx, src, m):
        self.advance_clock(m.stamp)
        others = frozenset(entry for entry in self.pending if entry[1] != m.id)
        self.pending = others | {(m.stamp, m.id, True)}
        self.deliver()

    def advance_clock(self, stamp):
        self.clock = max(self.clock, stamp[0])

    def deliver(self):
        for stamp, id, is_final in sorted(self.pending):
            if not is_final:
                return
            self.pending -= {(stamp, id, True)}
            self.delivered += (id,)


@sb.process
class StaleClock(Skeen):
    """Bug: a final timestamp does not advance the clock."""

    def advance_clock(self, stamp):
        pass


@sb.process
class DeliversOne(Skeen):
    """Bug: delivers at most one message for each final timestamp."""

    def deliver(self):
        head = min(self.pending)
        if head[2]:
            self.pending -= {head}
            self.delivered += (head[1],)
