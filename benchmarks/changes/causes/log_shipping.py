"""A primary-backup store with asynchronous log shipping."""

import splitbrain as sb


@sb.operation
class Write:
    """Set a key at the primary."""

    key: str
    value: sb.Payload[str]


@sb.message
class Ship:
    """The primary's write number ``sequence``, counted from 1."""

    sequence: int
    key: str
    value: str


@sb.message
class Applied:
    """The backup has applied all writes up to ``sequence``."""

    sequence: int


@sb.timer
class ResendDue:
    """Time to resend the unacknowledged writes."""


@sb.process
class LogShipping:
    """The first member is the primary. The others apply its writes in order."""

    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    data: sb.Map[str, str] = sb.durable(sb.Map())
    log: tuple[Ship, ...] = sb.durable(())
    applied: int = sb.durable(0)
    acked: sb.Map[sb.NodeId, int] = sb.volatile(sb.Map())

    def on_start(self, ctx):
        if self.me == self.members[0]:
            ctx.set_timer(ResendDue(), after=200 * sb.MS)

    @sb.on_operation(Write)
    def write(self, ctx, id, op):
        if self.me != self.members[0]:
            ctx.reply(id, sb.fail(sb.NOT_LEADER))
            return
        record = Ship(len(self.log) + 1, op.key, op.value)
        self.log = (*self.log, record)
        self.apply(record)
        for backup in self.members[1:]:
            ctx.send(backup, record)
        ctx.reply(id, sb.ok())

    def apply(self, record):
        self.data = self.data.set(record.key, record.value)
        self.applied = record.sequence

    @sb.on(Ship)
    def receive_ship(self, ctx, src, m):
        if m.sequence == self.applied + 1:
            self.apply(m)
        ctx.send(src, Applied(self.applied))

    @sb.on(Applied)
    def receive_applied(self, ctx, src, m):
        self.acked = self.acked.set(src, max(self.acked.get(src, 0), m.sequence))

    @sb.on_timer(ResendDue)
    def resend(self, ctx, t):
        for backup in self.members[1:]:
            for record in self.log[self.acked.get(backup, 0) :]:
                ctx.send(backup, record)
        ctx.set_timer(t, after=200 * sb.MS)


class LogShippingV2(LogShipping):
    """A revision of `LogShipping`."""

    def receive_ship(self, ctx, src, m):
        if m.sequence > self.applied:
            self.apply(m)
        ctx.send(src, Applied(self.applied))
