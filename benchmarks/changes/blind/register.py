"""A multi-writer ABD register whose nodes crash and recover, and one seeded bug.

Follows Attiya, Bar-Noy and Dolev (JACM 1995), and Lynch and Shvartsman (FTCS 1997). Every node
holds a replica, and runs its own calls one at a time.
"""

import splitbrain as sb

Tag = tuple[int, sb.NodeId, int]  # sequence number, writer, writer's incarnation
PhaseId = tuple[int, int]  # incarnation, count


@sb.operation
class Write:
    value: sb.Payload[str]


@sb.operation
class Read:
    pass


@sb.message
class Version:
    tag: Tag
    value: str | None


@sb.message
class Query:
    phase: PhaseId


@sb.message
class Store:
    phase: PhaseId
    version: Version


@sb.message
class Reply:
    phase: PhaseId
    version: Version


@sb.timer
class Resend:
    pass


@sb.contract(always=["linearizable"])
@sb.assumes(early_timers=True)
@sb.process
class Register:
    """A replica. Each call queries a majority, and then stores a version on a majority."""

    me: sb.NodeId
    members: tuple[sb.NodeId, ...]

    version: Version = sb.durable(Version((0, "", 0), None))
    incarnation: int = sb.durable(0)

    calls: tuple[tuple[int, str | None], ...] = sb.volatile(())  # a read has no value
    phases: int = sb.volatile(0)
    request: Query | Store | None = sb.volatile(None)
    replies: sb.Map[sb.NodeId, Version] = sb.volatile(sb.Map())

    def on_start(self, ctx: sb.Context) -> None:
        self.incarnation += 1

    @sb.on_operation(Write)
    def write(self, ctx: sb.Context, id: int, op: Write) -> None:
        self.calls += ((id, op.value),)
        self.start_next_call(ctx)

    @sb.on_operation(Read)
    def read(self, ctx: sb.Context, id: int, op: Read) -> None:
        self.calls += ((id, None),)
        self.start_next_call(ctx)

    def start_next_call(self, ctx: sb.Context) -> None:
        if self.calls and self.request is None:
            self.request = Query(self.begin_phase())
            self.send_request(ctx, Resend())

    def begin_phase(self) -> PhaseId:
        self.phases += 1
        self.replies = sb.Map()
        return (self.incarnation, self.phases)

    @sb.on_timer(Resend)
    def send_request(self, ctx: sb.Context, timer: Resend) -> None:
        if self.request is None:
            return
        for node in self.members:
            if node not in self.replies:
                ctx.send(node, self.request)
        ctx.set_timer(timer, after=100 * sb.MS)

    @sb.on(Query)
    def receive_query(self, ctx: sb.Context, src: sb.NodeId, m: Query) -> None:
        ctx.send(src, Reply(m.phase, self.version))

    @sb.on(Store)
    def receive_store(self, ctx: sb.Context, src: sb.NodeId, m: Store) -> None:
        if m.version.tag > self.version.tag:
            self.version = m.version
        ctx.send(src, Reply(m.phase, self.version))

    @sb.on(Reply)
    def receive_reply(self, ctx: sb.Context, src: sb.NodeId, m: Reply) -> None:
        if self.request is None or m.phase != self.request.phase:
            return
        self.replies = self.replies.set(src, m.version)
        if 2 * len(self.replies) <= len(self.members):
            return
        id, value = self.calls[0]
        if isinstance(self.request, Query):
            version = max(self.replies.values(), key=lambda reply: reply.tag)
            if value is not None:
                version = Version(self.tag_after(version.tag), value)
            self.request = Store(self.begin_phase(), version)
            self.send_request(ctx, Resend())
        else:
            result = self.request.version.value if value is None else None
            ctx.reply(id, sb.ok(result))
            self.calls, self.request = self.calls[1:], None
            self.start_next_call(ctx)

    def tag_after(self, highest: Tag) -> Tag:
        # A write that our last crash interrupted may be on a minority that the query missed. It
        # can have the same sequence number, so the incarnation must tell the two apart.
        return (highest[0] + 1, self.me, self.incarnation)


@sb.process
class ReusesTag(Register):
    """Bug: a writer keeps the tags of crash-stop ABD, so it can use one again after a restart."""

    def tag_after(self, highest: Tag) -> Tag:
        return (highest[0] + 1, self.me, 0)
