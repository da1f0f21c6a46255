"""A grow-only counter that is replicated by gossip."""

import splitbrain as sb


@sb.operation
class Increment:
    """Add one to the counter."""


@sb.message
class Counts:
    """The sender's count of each node's increments."""

    counts: sb.Map[sb.NodeId, int]


@sb.timer
class GossipDue:
    """Time to gossip to the next peer."""


@sb.process
class GossipCounter:
    """Counts each node's increments, and sends all counts to its peers in turn."""

    me: sb.NodeId
    peers: tuple[sb.NodeId, ...]
    period_us: int = 200 * sb.MS
    counts: sb.Map[sb.NodeId, int] = sb.durable(sb.Map())
    turn: int = sb.volatile(0)

    def on_start(self, ctx):
        ctx.set_timer(GossipDue(), after=(0, self.period_us))

    @sb.on_operation(Increment)
    def increment(self, ctx, id, op):
        self.counts = self.counts.set(self.me, self.counts.get(self.me, 0) + 1)
        ctx.reply(id, sb.ok(sum(self.counts.values())))

    @sb.on_timer(GossipDue)
    def gossip(self, ctx, t):
        ctx.send(self.peers[self.turn], Counts(self.counts))
        self.turn = (self.turn + 1) % len(self.peers)
        ctx.set_timer(t, after=self.period_us)

    @sb.on(Counts)
    def receive_counts(self, ctx, src, m):
        for node, count in m.counts.items():
            if self.is_news(node, count):
                self.counts = self.counts.set(node, count)

    def is_news(self, node, count):
        return count > self.counts.get(node, 0)


class GossipCounterV2(GossipCounter):
    """A revision of `GossipCounter`."""

    def is_news(self, node, count):
        return node not in self.counts
