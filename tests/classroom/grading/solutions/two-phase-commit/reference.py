"""Two-phase commit."""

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
class Decision:
    tx: str
    commit: bool


@sb.message
class Query:
    tx: str


@sb.timer
class Deadline:
    tx: str


@sb.timer
class Retry:
    tx: str


@sb.contract(emits=("Voted", "Decided"))
@sb.process
class TwoPhaseCommit:
    me: sb.NodeId
    peers: tuple[sb.NodeId, ...]
    refuses: tuple[str, ...] = ()
    begun: tuple = sb.durable(())
    prepared: tuple = sb.durable(())
    decisions: sb.Map = sb.durable(sb.Map())
    votes: sb.Map = sb.volatile(sb.Map())

    def on_start(self, ctx):
        for tx in self.begun:
            self.conclude(ctx, tx, False)
        for tx in self.prepared:
            self.query(ctx, Retry(tx))

    def broadcast(self, ctx, message):
        for peer in self.peers:
            ctx.send(peer, message)

    def decide(self, ctx, tx, commit):
        if tx not in self.decisions:
            self.decisions = self.decisions.set(tx, commit)
            ctx.observe(Decided(tx, commit))

    def conclude(self, ctx, tx, commit):
        self.decide(ctx, tx, commit)
        self.broadcast(ctx, Decision(tx, self.decisions[tx]))

    @sb.on_operation(Begin)
    def begin(self, ctx, id, op):
        ctx.reply(id, sb.ok())
        self.begun += (op.tx,)
        ctx.observe(Began(op.tx, self.peers))
        self.broadcast(ctx, Prepare(op.tx))
        ctx.set_timer(Deadline(op.tx), after=500 * sb.MS)

    @sb.on_timer(Deadline)
    def expire(self, ctx, timer):
        self.conclude(ctx, timer.tx, False)

    @sb.on(Prepare)
    def receive_prepare(self, ctx, src, m):
        if m.tx in self.prepared or m.tx in self.decisions:
            return
        yes = m.tx not in self.refuses
        ctx.observe(Voted(m.tx, yes))
        ctx.send(src, Vote(m.tx, yes))
        if yes:
            self.prepared += (m.tx,)
            ctx.set_timer(Retry(m.tx), after=sb.SECOND)
        else:
            self.decide(ctx, m.tx, False)

    @sb.on(Vote)
    def receive_vote(self, ctx, src, m):
        ctx.observe(Counted(m.tx, src))
        self.votes = self.votes.set(m.tx, (*self.votes.get(m.tx, ()), src))
        if not m.yes or len(set(self.votes[m.tx])) == len(self.peers):
            self.conclude(ctx, m.tx, m.yes)

    @sb.on(Decision)
    def receive_decision(self, ctx, src, m):
        self.decide(ctx, m.tx, m.commit)

    @sb.on_timer(Retry)
    def query(self, ctx, timer):
        if timer.tx not in self.decisions:
            self.broadcast(ctx, Query(timer.tx))
            ctx.set_timer(timer, after=sb.SECOND)

    @sb.on(Query)
    def receive_query(self, ctx, src, m):
        if m.tx in self.decisions:
            ctx.send(src, Decision(m.tx, self.decisions[m.tx]))
