"""Viewstamped Replication with its state on disk, in which each message carries the whole log.

The primary of view v is member v mod n. Its Prepare also serves as the heartbeat and as
StartView. A call is forwarded to the primary once, and stays unanswered if its entry is lost.
"""

import splitbrain as sb

Entry = tuple[int, str]  # a call's id and its text


@sb.operation
class Record:
    text: str


@sb.message
class Forward:
    entry: Entry


@sb.message
class Prepare:
    view: int
    log: tuple[Entry, ...]
    commit: int


@sb.message
class PrepareOk:
    view: int
    length: int


@sb.message
class DoViewChange:
    view: int
    normal_view: int
    log: tuple[Entry, ...]


@sb.timer
class Heartbeat:
    pass


@sb.timer
class ViewTimeout:
    pass


def one_history(state: sb.State) -> None:
    """Of any two committed logs, one is a prefix of the other."""
    logs = [process.committed for process in state.all]
    longest = max(logs, key=len)
    for log in logs:
        assert log == longest[: len(log)], f"both {log} and {longest} are committed"


@sb.contract(always=[one_history])
@sb.assumes(early_timers=True)
@sb.process
class ViewstampedJournal:
    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    view: int = sb.durable(0)
    normal_view: int = sb.durable(0)  # the last view whose primary has given us its log
    log: tuple[Entry, ...] = sb.durable(())
    committed: tuple[Entry, ...] = sb.durable(())
    lengths: sb.Map[sb.NodeId, int] = sb.volatile(sb.Map())
    reports: sb.Map[sb.NodeId, DoViewChange] = sb.volatile(sb.Map())
    calls: frozenset[int] = sb.volatile(frozenset())

    def on_start(self, ctx: sb.Context) -> None:
        ctx.set_timer(Heartbeat(), after=100 * sb.MS)
        ctx.set_timer(ViewTimeout(), after=(300 * sb.MS, 500 * sb.MS))

    def primary(self) -> sb.NodeId:
        return self.members[self.view % len(self.members)]

    def is_leading(self) -> bool:
        return self.primary() == self.me and self.normal_view == self.view

    def replicate(self, ctx: sb.Context) -> None:
        for node in self.members:
            ctx.send(node, Prepare(self.view, self.log, len(self.committed)))

    def commit(self, ctx: sb.Context, length: int) -> None:
        for entry in self.log[len(self.committed) : length]:
            self.committed += (entry,)
            if entry[0] in self.calls:
                self.calls -= {entry[0]}
                ctx.reply(entry[0], sb.ok(len(self.committed)))

    def change_view(self, ctx: sb.Context, view: int) -> None:
        self.view, self.lengths, self.reports = view, sb.Map(), sb.Map()
        for node in self.members:
            ctx.send(node, DoViewChange(view, self.normal_view, self.log))
        ctx.set_timer(ViewTimeout(), after=(300 * sb.MS, 500 * sb.MS))

    def rank(self, report: DoViewChange) -> tuple[int, ...]:
        return (report.normal_view, len(report.log))

    @sb.on_operation(Record)
    def record(self, ctx: sb.Context, id: int, op: Record) -> None:
        self.calls |= {id}
        ctx.send(self.primary(), Forward((id, op.text)))

    @sb.on(Forward)
    def receive_forward(self, ctx: sb.Context, src: sb.NodeId, m: Forward) -> None:
        if self.is_leading() and m.entry not in self.log:
            self.log += (m.entry,)
            self.replicate(ctx)

    @sb.on_timer(Heartbeat)
    def beat(self, ctx: sb.Context, timer: Heartbeat) -> None:
        if self.is_leading():
            self.replicate(ctx)
        ctx.set_timer(timer, after=100 * sb.MS)

    @sb.on(Prepare)
    def receive_prepare(self, ctx: sb.Context, src: sb.NodeId, m: Prepare) -> None:
        if m.view < self.view:
            return
        if m.view > self.normal_view or len(m.log) > len(self.log):
            self.view, self.normal_view, self.log = m.view, m.view, m.log
        self.commit(ctx, m.commit)
        ctx.send(src, PrepareOk(m.view, len(self.log)))
        ctx.set_timer(ViewTimeout(), after=(300 * sb.MS, 500 * sb.MS))

    @sb.on(PrepareOk)
    def receive_prepare_ok(self, ctx: sb.Context, src: sb.NodeId, m: PrepareOk) -> None:
        if m.view == self.view and self.is_leading():
            self.lengths = self.lengths.set(src, max(m.length, self.lengths.get(src, 0)))
            lengths = sorted((self.lengths.get(node, 0) for node in self.members), reverse=True)
            self.commit(ctx, lengths[len(self.members) // 2])

    @sb.on_timer(ViewTimeout)
    def suspect_primary(self, ctx: sb.Context, timer: ViewTimeout) -> None:
        self.change_view(ctx, self.view + 1)

    @sb.on(DoViewChange)
    def receive_report(self, ctx: sb.Context, src: sb.NodeId, m: DoViewChange) -> None:
        if m.view > self.view:
            self.change_view(ctx, m.view)
        if m.view == self.view and self.primary() == self.me and not self.is_leading():
            self.reports = self.reports.set(src, m)
            if 2 * len(self.reports) > len(self.members):
                self.log = max(self.reports.values(), key=self.rank).log
                self.normal_view = self.view
                self.replicate(ctx)


class EagerJournal(ViewstampedJournal):
    """Bug: a new primary takes the longest log, whichever view it comes from."""

    def rank(self, report: DoViewChange) -> tuple[int, ...]:
        return (len(report.log), report.normal_view)
