"""Two-phase commit: §7.4 of Bernstein, Hadzilacos and Goodman (1987).

Each node keeps the latest record of each transaction in its DT log, which
reaches the disk before the messages of the same step leave. An uncertain
participant asks only the coordinator: cooperative termination is left out.
"""

import splitbrain as sb

START, YES, COMMIT, ABORT = "start", "yes", "commit", "abort"  # log records


@sb.operation
class Begin:
    tx: sb.Payload[str]  # unique


@sb.message
class VoteRequest:
    tx: str


@sb.message
class Vote:
    tx: str
    yes: bool


@sb.message
class Decision:
    tx: str
    outcome: str


@sb.message
class DecisionRequest:
    tx: str


@sb.timer
class Timeout:
    tx: str


# The atomic-commit check reads these four observations.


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


@sb.assumes(early_timers=True)
@sb.process
class Coordinator:
    participant: tuple[sb.NodeId, ...]  # all nodes of this kind
    timeout_us: int = 200 * sb.MS

    dt_log: sb.Map[str, str] = sb.durable(sb.Map())
    awaited: sb.Map[str, frozenset[sb.NodeId]] = sb.volatile(sb.Map())
    callers: sb.Map[str, int] = sb.volatile(sb.Map())

    # Phase 1: collect the votes

    @sb.on_operation(Begin)
    def begin(self, ctx: sb.Context, id: int, op: Begin) -> None:
        self.dt_log = self.dt_log.set(op.tx, START)
        self.awaited = self.awaited.set(op.tx, frozenset(self.participant))
        self.callers = self.callers.set(op.tx, id)
        ctx.observe(Began(op.tx, self.participant))
        for node in self.participant:
            ctx.send(node, VoteRequest(op.tx))
        ctx.set_timer(Timeout(op.tx), after=self.timeout_us)

    @sb.on(Vote)
    def handle_vote(self, ctx: sb.Context, src: sb.NodeId, m: Vote) -> None:
        ctx.observe(Counted(m.tx, src))
        if self.dt_log[m.tx] != START:
            return  # a decision is final
        self.awaited = self.awaited.set(m.tx, self.awaited[m.tx] - {src})
        if not m.yes:
            self.decide(ctx, m.tx, ABORT)
        elif not self.awaited[m.tx]:
            self.decide(ctx, m.tx, COMMIT)

    # Phase 2: announce the decision

    def decide(self, ctx: sb.Context, tx: str, outcome: str) -> None:
        # This record is the commit point. Nobody hears of the decision
        # before it is on disk, so a crash cannot make us contradict it.
        self.dt_log = self.dt_log.set(tx, outcome)
        ctx.observe(Decided(tx, outcome == COMMIT))
        ctx.cancel_timer(Timeout(tx))
        for node in self.participant:
            ctx.send(node, Decision(tx, outcome))
        if tx in self.callers:
            ctx.reply(self.callers[tx], sb.ok(outcome))

    # Timeouts and recovery

    @sb.on_timer(Timeout)
    def on_timeout(self, ctx: sb.Context, timer: Timeout) -> None:
        # Nobody can commit before we do, so it is safe to abort.
        self.decide(ctx, timer.tx, ABORT)

    @sb.on(DecisionRequest)
    def handle_decision_request(
        self, ctx: sb.Context, src: sb.NodeId, m: DecisionRequest
    ) -> None:
        if self.dt_log[m.tx] != START:
            ctx.send(src, Decision(m.tx, self.dt_log[m.tx]))

    def on_start(self, ctx: sb.Context) -> None:
        for tx, record in self.dt_log.items():
            if record == START:  # undecided, so it is still safe to abort
                self.decide(ctx, tx, ABORT)


@sb.contract(may_block="coordinator-down")  # what termination promises
@sb.assumes(early_timers=True)
@sb.process
class Participant:
    coordinator: sb.NodeId
    refuses: tuple[str, ...] = ()  # the transactions on which it votes no
    timeout_us: int = 300 * sb.MS

    dt_log: sb.Map[str, str] = sb.durable(sb.Map())

    # Phase 1: vote

    @sb.on(VoteRequest)
    def handle_vote_request(
        self, ctx: sb.Context, src: sb.NodeId, m: VoteRequest
    ) -> None:
        if m.tx in self.dt_log:
            return  # a duplicate, or the abort arrived first
        yes = m.tx not in self.refuses
        ctx.observe(Voted(m.tx, yes))
        if yes:
            # A yes is a promise to commit if asked, even after a crash.
            self.dt_log = self.dt_log.set(m.tx, YES)
            ctx.set_timer(Timeout(m.tx), after=self.timeout_us)
        else:
            # Nobody can commit without our yes, so we need not wait.
            self.decide(ctx, m.tx, ABORT)
        ctx.send(src, Vote(m.tx, yes))

    # Phase 2: learn the decision

    @sb.on(Decision)
    def handle_decision(
        self, ctx: sb.Context, src: sb.NodeId, m: Decision
    ) -> None:
        if self.dt_log.get(m.tx) not in (COMMIT, ABORT):
            self.decide(ctx, m.tx, m.outcome)

    def decide(self, ctx: sb.Context, tx: str, outcome: str) -> None:
        self.dt_log = self.dt_log.set(tx, outcome)
        ctx.observe(Decided(tx, outcome == COMMIT))
        ctx.cancel_timer(Timeout(tx))

    # Timeouts and recovery

    @sb.on_timer(Timeout)
    def on_timeout(self, ctx: sb.Context, timer: Timeout) -> None:
        # We voted yes and are uncertain: the coordinator may have decided
        # either way. We can only ask, and block for as long as it is down.
        ctx.send(self.coordinator, DecisionRequest(timer.tx))
        ctx.set_timer(timer, after=self.timeout_us)

    def on_start(self, ctx: sb.Context) -> None:
        for tx, record in self.dt_log.items():
            if record == YES:  # still uncertain
                self.on_timeout(ctx, Timeout(tx))
