"""Shared virtual memory with a central manager (Li and Hudak, "Memory Coherence in Shared Virtual
Memory Systems", TOCS 1989).

Assumes reliable links that may reorder, and no crashes. There is one page, which starts at the
manager. The manager serves one fault at a time, and recalls every copy that conflicts with it.
"""

import enum

import splitbrain as sb


class Access(enum.Enum):
    READ = "read"
    WRITE = "write"


@sb.operation
class Touch:
    access: Access
    value: sb.Payload[int]


@sb.message
class Fault:
    access: Access


@sb.message
class Recall:
    pass


@sb.message
class Returned:
    page: int


@sb.message
class Grant:
    access: Access
    page: int


@sb.message
class Confirm:
    pass


def coherent(state):
    """A writer holds the only copy, and every copy has the latest write."""
    holders = [p for p in state.values() if isinstance(p, Cpu) and p.access is not None]
    assert len(holders) == 1 or all(p.access is Access.READ for p in holders), "a writer shares"
    for p in holders:
        if p.access is Access.WRITE and p.wrote:
            state.memory["latest"] = p.page
        assert p.page == state.memory.get("latest", 0), f"{p.me} has the stale page {p.page}"


def faults_served(state):
    """Every access returns."""
    return all(call.outcome for call in state.operations)


@sb.assumes(loss=False, duplicates=False, crashes="none")
@sb.process
class Cpu:
    me: sb.NodeId
    manager: sb.NodeId
    access: Access | None = sb.volatile(None)
    page: int = sb.volatile(0)
    wrote: bool = sb.volatile(False)
    pending: tuple[tuple[int, Touch], ...] = sb.volatile(())

    @sb.on_operation(Touch)
    def touch(self, ctx, id, op):
        self.pending += ((id, op),)
        if len(self.pending) == 1:
            self.resume(ctx)

    def resume(self, ctx):
        while self.pending:
            id, op = self.pending[0]
            if self.access not in (op.access, Access.WRITE):
                ctx.send(self.manager, Fault(op.access))
                return
            if op.access is Access.WRITE:
                self.page, self.wrote = op.value, True
            ctx.reply(id, sb.ok(self.page))
            self.pending = self.pending[1:]

    @sb.on(Grant)
    def receive_grant(self, ctx, src, m):
        self.access, self.page, self.wrote = m.access, m.page, False
        ctx.send(src, Confirm())
        self.resume(ctx)

    @sb.on(Recall)
    def receive_recall(self, ctx, src, m):
        self.access = None
        ctx.send(src, Returned(self.page))


@sb.contract(always=[coherent], eventually=[faults_served])
@sb.assumes(loss=False, duplicates=False, crashes="none")
@sb.process
class Manager:
    me: sb.NodeId
    page: int = sb.volatile(0)
    mode: Access = sb.volatile(Access.READ)
    copies: frozenset[sb.NodeId] = sb.volatile(frozenset())
    queue: tuple[tuple[sb.NodeId, Access], ...] = sb.volatile(())

    @sb.on(Fault)
    def receive_fault(self, ctx, src, m):
        self.queue += ((src, m.access),)
        if len(self.queue) == 1:
            self.serve(ctx)

    def serve(self, ctx):
        node, access = self.queue[0]
        if self.copies and Access.WRITE in (access, self.mode):
            for holder in sb.in_order(self.copies):
                ctx.send(holder, Recall())
        else:
            self.grant(ctx, node, access)

    def grant(self, ctx, node, access):
        self.mode, self.copies = access, self.copies | {node}
        ctx.send(node, Grant(access, self.page))

    @sb.on(Returned)
    def receive_returned(self, ctx, src, m):
        self.page, self.copies = m.page, self.copies - {src}
        if not self.copies:
            self.serve(ctx)

    @sb.on(Confirm)
    def receive_confirm(self, ctx, src, m):
        self.queue = self.queue[1:]
        if self.queue:
            self.serve(ctx)


@sb.process
class NoConfirmation(Manager):
    """Bug: serves the next fault as soon as the grant is sent."""

    def grant(self, ctx, node, access):
        super().grant(ctx, node, access)
        super().receive_confirm(ctx, node, Confirm())

    def receive_confirm(self, ctx, src, m):
        pass


@sb.process
class ForgetsReaders(Manager):
    """Bug: a grant replaces the copy set."""

    def grant(self, ctx, node, access):
        super().grant(ctx, node, access)
        self.copies = frozenset({node})
