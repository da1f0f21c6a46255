"""Repositories that share a content-addressed pool of blobs, with garbage collection.

The first member keeps the pool. A node uploads a blob, and may then refer to it until a grace
period is over. Every node reports its references from time to time. The pool deletes a blob
once all nodes have reported after its grace period, and none refers to it. The clocks must be
exact. An upload whose message is lost hangs.
"""

import splitbrain as sb

GRACE = 30 * sb.SECOND
REPORT_INTERVAL = 5 * sb.SECOND


@sb.operation
class Upload:
    content: str


@sb.operation
class Link:
    content: str


@sb.operation
class Unlink:
    content: str


@sb.message
class PutBlob:
    call: int
    content: str


@sb.message
class Stored:
    call: int
    content: str
    kept_until: int


@sb.message
class Report:
    as_of: int
    references: frozenset[str]


@sb.timer
class ReportDue:
    pass


def no_dangling_reference(state: sb.State) -> None:
    """The pool has every blob that a node refers to."""
    pool = {content for process in state.all for content in process.blobs}
    for process in state.all:
        missing = process.references - pool
        assert not missing, f"{process.me} refers to the deleted {sorted(missing)}"


@sb.contract(always=[no_dangling_reference], may_refuse=[Link, Unlink])
@sb.assumes(early_timers=True)
@sb.process(clock=True)
class BlobCommons:
    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    # Repository
    references: frozenset[str] = sb.durable(frozenset())
    uploaded: sb.Map[str, int] = sb.volatile(sb.Map())  # until when each may be linked
    calls: frozenset[int] = sb.volatile(frozenset())
    # Pool
    blobs: sb.Map[str, int] = sb.durable(sb.Map())  # the end of each one's grace period
    reports: sb.Map[sb.NodeId, Report] = sb.volatile(sb.Map())

    def on_start(self, ctx: sb.Context) -> None:
        ctx.set_timer(ReportDue(), after=REPORT_INTERVAL)

    def keep(self, content: str, until: int) -> None:
        self.blobs = self.blobs.set(content, until)

    @sb.on_operation(Upload)
    def upload(self, ctx: sb.Context, id: int, op: Upload) -> None:
        self.calls |= {id}
        ctx.send(self.members[0], PutBlob(id, op.content))

    @sb.on(PutBlob)
    def receive_blob(self, ctx: sb.Context, src: sb.NodeId, m: PutBlob) -> None:
        until = ctx.now() + GRACE
        self.keep(m.content, until)
        ctx.send(src, Stored(m.call, m.content, until))

    @sb.on(Stored)
    def receive_stored(self, ctx: sb.Context, src: sb.NodeId, m: Stored) -> None:
        if m.call in self.calls:
            self.calls -= {m.call}
            until = max(m.kept_until, self.uploaded.get(m.content, 0))
            self.uploaded = self.uploaded.set(m.content, until)
            ctx.reply(m.call, sb.ok())

    @sb.on_operation(Link)
    def link(self, ctx: sb.Context, id: int, op: Link) -> None:
        if op.content not in self.uploaded or ctx.now() >= self.uploaded[op.content]:
            ctx.reply(id, sb.fail("upload the blob first"))
            return
        self.references |= {op.content}
        ctx.reply(id, sb.ok())

    @sb.on_operation(Unlink)
    def unlink(self, ctx: sb.Context, id: int, op: Unlink) -> None:
        if op.content not in self.references:
            ctx.reply(id, sb.fail("no such reference"))
            return
        self.references -= {op.content}
        ctx.reply(id, sb.ok())

    @sb.on_timer(ReportDue)
    def report(self, ctx: sb.Context, timer: ReportDue) -> None:
        ctx.send(self.members[0], Report(ctx.now(), self.references))
        ctx.set_timer(timer, after=REPORT_INTERVAL)

    @sb.on(Report)
    def receive_report(self, ctx: sb.Context, src: sb.NodeId, m: Report) -> None:
        # Even an old report is safe: after its time, a node links only blobs whose grace
        # periods end later.
        self.reports = self.reports.set(src, m)
        if len(self.reports) < len(self.members):
            return
        horizon = min(report.as_of for report in self.reports.values())
        live = {content for report in self.reports.values() for content in report.references}
        for content, until in self.blobs.items():
            if until < horizon and content not in live:
                self.blobs = self.blobs.delete(content)


class FrugalBlobCommons(BlobCommons):
    """Bug: skips the write of a blob that it has, and so does not renew the grace period."""

    def keep(self, content: str, until: int) -> None:
        if content not in self.blobs:
            self.blobs = self.blobs.set(content, until)
