"""Two-phase commit with presumed abort, in which one periodic timer sends every request.

The coordinator logs only commits, and aborts a transaction about which it is asked.
"""

import splitbrain as sb


@sb.operation
class Begin:
    tx: str


@sb.observation
class Began:
    tx: str
    participants: tuple[sb.NodeId, ...]


@sb.observation
class Voted:
    tx: str
    yes: bool


@sb.observation
class Counted:
    tx: str
    participant: sb.NodeId


@sb.observation
class Decided:
    tx: str
    commit: bool


@sb.message
class Prepare:
    tx: str


@sb.message
class Vote:
    tx: str
    yes: bool


@sb.message
class Outcome:
    tx: str
    commit: bool


@sb.message
class Inquiry:
    tx: str
    coordinator: sb.NodeId


@sb.timer
class Tick:
    pass


@sb.timer
class Deadline:
    tx: str


@sb.process
class TwoPhaseCommit:
    me: sb.NodeId
    peers: tuple[sb.NodeId, ...]
    refuses: tuple[str, ...] = ()
    in_doubt: sb.Map = sb.durable(sb.Map())  # the coordinator of each transaction
    outcomes: sb.Map = sb.durable(sb.Map())
    awaited: sb.Map = sb.volatile(sb.Map())
    overdue: frozenset = sb.volatile(frozenset())

    def on_start(self, ctx):
        ctx.set_timer(Tick(), after=300 * sb.MS)

    @sb.on_timer(Tick)
    def tick(self, ctx, timer):
        for tx, voters in self.awaited.items():
            for peer in sorted(voters):
                ctx.send(peer, Prepare(tx))
        for tx, coordinator in self.in_doubt.items():
            for peer in self.peers if tx in self.overdue else ():
                ctx.send(peer, Inquiry(tx, coordinator))
        self.overdue = frozenset(self.in_doubt)
        ctx.set_timer(timer, after=300 * sb.MS)

    @sb.on_operation(Begin)
    def begin(self, ctx, id, op):
        ctx.reply(id, sb.ok())
        ctx.observe(Began(op.tx, self.peers))
        self.awaited = self.awaited.set(op.tx, frozenset(self.peers))
        ctx.set_timer(Deadline(op.tx), after=sb.SECOND)

    def conclude(self, ctx, tx, commit):
        if tx in self.awaited:
            self.awaited = self.awaited.delete(tx)
            if commit:
                self.outcomes = self.outcomes.set(tx, True)
            for peer in self.peers:
                ctx.send(peer, Outcome(tx, commit))
            ctx.observe(Decided(tx, commit))

    @sb.on_timer(Deadline)
    def expire(self, ctx, timer):
        self.conclude(ctx, timer.tx, False)

    @sb.on(Prepare)
    def receive_prepare(self, ctx, src, m):
        if m.tx not in self.outcomes:
            yes = m.tx not in self.refuses
            ctx.send(src, Vote(m.tx, yes))
            ctx.observe(Voted(m.tx, yes))
            self.in_doubt = self.in_doubt.set(m.tx, src)
            if not yes:
                self.receive_outcome(ctx, src, Outcome(m.tx, False))

    @sb.on(Vote)
    def receive_vote(self, ctx, src, m):
        if m.tx in self.awaited:
            ctx.observe(Counted(m.tx, src))
            self.awaited = self.awaited.set(m.tx, self.awaited[m.tx] - {src})
            if not m.yes or not self.awaited[m.tx]:
                self.conclude(ctx, m.tx, m.yes)

    @sb.on(Outcome)
    def receive_outcome(self, ctx, src, m):
        self.outcomes = self.outcomes.set(m.tx, m.commit)
        if m.tx in self.in_doubt:
            self.in_doubt = self.in_doubt.delete(m.tx)
        ctx.observe(Decided(m.tx, m.commit))

    @sb.on(Inquiry)
    def receive_inquiry(self, ctx, src, m):
        self.conclude(ctx, m.tx, False)
        if m.tx in self.outcomes or m.coordinator == self.me:
            ctx.send(src, Outcome(m.tx, self.outcomes.get(m.tx, False)))
