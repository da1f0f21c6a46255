"""Protocols as users write them: each extends nothing, and contains its own bug."""

import splitbrain as sb
from splitbrain.protocols.machines.kv import Get, Put

# -- a store, which is checked as one of its family ----------------------------------------------


@sb.message
class Copy:
    request: sb.Request


@sb.process
class EagerPrimary:
    """The first member orders all updates, and every member answers reads from its own copy.

    Bug: the primary answers an update before the backups have it.
    """

    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    items: sb.Map[str, object] = sb.durable(sb.Map())

    @sb.on(sb.Request)
    def serve(self, ctx, src, request):
        command = request.command
        if isinstance(command, Get):
            self.respond(ctx, request, sb.ok(self.items.get(command.key)))
        elif not isinstance(command, Put):
            self.respond(ctx, request, sb.fail("unsupported"))
        elif self.me != self.members[0]:
            ctx.send(self.members[0], request)
        else:
            self.items = self.items.set(command.key, command.value)
            for backup in self.members[1:]:
                ctx.send(backup, Copy(request))
            self.respond(ctx, request, sb.ok(None))

    def respond(self, ctx, request, outcome):
        ctx.send(request.client, sb.Response(request.session, request.sequence, outcome))

    @sb.on(Copy)
    def receive_copy(self, ctx, src, m):
        self.items = self.items.set(m.request.command.key, m.request.command.value)


# -- a lock by majority vote, which breaks a declared `always` -------------------------------------


@sb.operation
class Lock:
    pass


@sb.message
class Ask:
    attempt: int


@sb.message
class Grant:
    attempt: int


@sb.message
class Release:
    pass


@sb.timer
class GiveUp:
    id: int


def one_holder(state):
    """At most one node holds the lock."""
    holders = [name for name, node in state.items() if node.holds]
    assert len(holders) <= 1, f"{holders} hold the lock"


@sb.contract(always=[one_holder])
@sb.assumes(duplicates=False, crashes="none")
@sb.process
class VotedLock:
    """Holds the lock from a majority's grants until its timer fires.

    Bug: a Release frees a vote even if that vote went to another node.
    """

    members: tuple[sb.NodeId, ...]
    attempt: int = sb.volatile(0)
    is_busy: bool = sb.volatile(False)
    holds: bool = sb.volatile(False)
    grants: frozenset[sb.NodeId] = sb.volatile(frozenset())
    voted_for: sb.NodeId | None = sb.volatile(None)

    @sb.on_operation(Lock)
    def lock(self, ctx, id, op):
        if self.is_busy:
            ctx.reply(id, sb.fail("busy"))
            return
        self.is_busy, self.grants = True, frozenset()
        self.attempt += 1
        for node in self.members:
            ctx.send(node, Ask(self.attempt))
        ctx.set_timer(GiveUp(id), after=100 * sb.MS)

    @sb.on(Ask)
    def receive_ask(self, ctx, src, m):
        if self.voted_for is None:
            self.voted_for = src
            ctx.send(src, Grant(m.attempt))

    @sb.on(Grant)
    def receive_grant(self, ctx, src, m):
        if self.is_busy and m.attempt == self.attempt:
            self.grants |= {src}
            self.holds = 2 * len(self.grants) > len(self.members)

    @sb.on_timer(GiveUp)
    def give_up(self, ctx, t):
        ctx.reply(t.id, sb.ok(self.holds))
        self.is_busy = self.holds = False
        for node in self.members:
            ctx.send(node, Release())

    @sb.on(Release)
    def receive_release(self, ctx, src, m):
        self.voted_for = None


# -- two stalls, which break a declared `eventually` ----------------------------------------------


@sb.operation
class Post:
    pass


@sb.message
class Note:
    number: int


@sb.message
class Seen:
    number: int


@sb.timer
class ResendDue:
    pass


def all_posts_arrive(state):
    """Every node gets every post of every other node."""
    for name, node in state.items():
        for peer in node.peers:
            assert node.received.get(peer, 0) == state[peer].posted, f"{name} lacks posts of {peer}"


@sb.contract(eventually=[all_posts_arrive])
@sb.assumes(crashes="none")
@sb.process
class Bulletin:
    """Resends its latest post until it is acknowledged.

    Bug: the first acknowledgement stops the resending to all peers.
    """

    peers: tuple[sb.NodeId, ...]
    posted: int = sb.volatile(0)
    received: sb.Map[sb.NodeId, int] = sb.volatile(sb.Map())
    unseen_by: frozenset[sb.NodeId] = sb.volatile(frozenset())

    @sb.on_operation(Post)
    def post(self, ctx, id, op):
        self.posted += 1
        self.unseen_by = frozenset(self.peers)
        self.resend(ctx, ResendDue())
        ctx.reply(id, sb.ok(None))

    @sb.on_timer(ResendDue)
    def resend(self, ctx, t):
        for peer in sorted(self.unseen_by):
            ctx.send(peer, Note(self.posted))
        ctx.set_timer(t, after=200 * sb.MS)

    @sb.on(Note)
    def receive_note(self, ctx, src, m):
        self.received = self.received.set(src, max(m.number, self.received.get(src, 0)))
        ctx.send(src, Seen(m.number))

    @sb.on(Seen)
    def receive_seen(self, ctx, src, m):
        if m.number == self.posted:
            self.unseen_by -= {src}
            ctx.cancel_timer(ResendDue())


@sb.operation
class Work:
    pass


@sb.message
class Want:
    pass


@sb.message
class Turn:
    pass


@sb.message
class Done:
    pass


@sb.timer
class WorkDone:
    pass


def all_calls_return(state):
    """Every call returns."""
    for call in state.operations:
        assert call.outcome, f"{call.node} still waits"


@sb.contract(eventually=[all_calls_return])
@sb.assumes(loss=False, duplicates=False, crashes="none")
@sb.process
class Turnstile:
    """The first member lets one call work at a time.

    Bug: it queues a node once, even if that node has two calls waiting.
    """

    members: tuple[sb.NodeId, ...]
    calls: tuple[int, ...] = sb.volatile(())
    queue: tuple[sb.NodeId, ...] = sb.volatile(())

    @sb.on_operation(Work)
    def work(self, ctx, id, op):
        self.calls += (id,)
        ctx.send(self.members[0], Want())

    @sb.on(Want)
    def receive_want(self, ctx, src, m):
        if src not in self.queue:
            self.queue += (src,)
            if len(self.queue) == 1:
                ctx.send(src, Turn())

    @sb.on(Turn)
    def receive_turn(self, ctx, src, m):
        ctx.set_timer(WorkDone(), after=20 * sb.MS)

    @sb.on_timer(WorkDone)
    def finish(self, ctx, t):
        ctx.reply(self.calls[0], sb.ok(None))
        self.calls = self.calls[1:]
        ctx.send(self.members[0], Done())

    @sb.on(Done)
    def receive_done(self, ctx, src, m):
        self.queue = self.queue[1:]
        if self.queue:
            ctx.send(self.queue[0], Turn())
