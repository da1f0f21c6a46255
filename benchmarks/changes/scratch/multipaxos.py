"""A key-value store on Multi-Paxos.

Lamport, "Paxos Made Simple", ACM SIGACT News 32(4), 2001, §3.

Every node is proposer, acceptor and learner. The paper leaves the election open; here a node runs
phase 1 when it has heard from no leader for a random time. The seeded bugs at the end are
model-labelled.
"""

import splitbrain as sb
from splitbrain.protocols.machines import MACHINES, Machine

Ballot = tuple[int, sb.NodeId]


@sb.message
class NoOp:
    """The value of a slot that holds no request."""


Value = sb.Request | NoOp


@sb.message
class Prepare:
    """Phase 1a, for all slots from `first` on."""

    ballot: Ballot
    first: int


@sb.message
class Accept:
    """Phase 2a: a proposal."""

    ballot: Ballot
    slot: int
    value: Value


@sb.message
class Promise:
    """Phase 1b, with the latest proposal that the sender has accepted for each slot."""

    ballot: Ballot
    accepted: tuple[Accept, ...]


@sb.message
class Accepted:
    """Phase 2b."""

    ballot: Ballot
    slot: int


@sb.message
class Rejected:
    """The sender has promised the higher `ballot`."""

    ballot: Ballot


@sb.message
class Heartbeat:
    """The leader of `ballot` knows the values of all slots up to `decided`."""

    ballot: Ballot
    decided: int


@sb.message
class Fetch:
    """Asks for the chosen values from slot `first` on."""

    first: int


@sb.message
class Decisions:
    """The chosen values from slot `first` on."""

    first: int
    values: tuple[Value, ...]


@sb.timer
class HeartbeatDue:
    """The leader should send a heartbeat and repeat its open proposals."""


@sb.timer
class ElectionDue:
    """No leader has been heard from for too long."""


@sb.process
class MultiPaxos:
    """A server that runs one instance of Paxos for each slot of its log."""

    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    heartbeat_us: int = 100 * sb.MS
    election_timeout_us: int = 400 * sb.MS

    ballot: Ballot = sb.durable((0, ""))  # the highest that this node has promised
    accepted: sb.Map[int, Accept] = sb.durable(sb.Map())
    role: str = sb.volatile("follower")
    promises: sb.Map[sb.NodeId, Promise] = sb.volatile(sb.Map())
    next_slot: int = sb.volatile(1)
    votes: sb.Map[int, frozenset[sb.NodeId]] = sb.volatile(sb.Map())  # by open slot
    chosen: sb.Log[Value] = sb.volatile(sb.Log())
    machine: Machine = sb.volatile(MACHINES["kv"]())
    responses: sb.Map[sb.NodeId, sb.Response] = sb.volatile(sb.Map())

    @property
    def majority(self) -> int:
        return len(self.members) // 2 + 1

    @property
    def first_undecided(self) -> int:
        return self.chosen.last_index + 1

    def on_start(self, ctx: sb.Context) -> None:
        ctx.set_timer(HeartbeatDue(), after=self.heartbeat_us)
        self.postpone_election(ctx)

    def postpone_election(self, ctx: sb.Context) -> None:
        ctx.set_timer(ElectionDue(), after=(self.election_timeout_us, 2 * self.election_timeout_us))

    def broadcast(self, ctx: sb.Context, message: object) -> None:
        for node in self.members:
            if node != self.me:
                ctx.send(node, message)

    # Acceptor

    def promise(self, ballot: Ballot) -> None:
        if ballot > self.ballot:
            self.ballot, self.role = ballot, "follower"
            self.promises, self.votes = sb.Map(), sb.Map()

    def admit(self, ctx: sb.Context, src: sb.NodeId, ballot: Ballot) -> bool:
        if ballot < self.ballot:
            ctx.send(src, Rejected(self.ballot))
            return False
        self.postpone_election(ctx)
        return True

    def report(self, first: int) -> Promise:
        return Promise(self.ballot, tuple(a for a in self.accepted.values() if a.slot >= first))

    @sb.on(Prepare)
    def receive_prepare(self, ctx: sb.Context, src: sb.NodeId, m: Prepare) -> None:
        if self.admit(ctx, src, m.ballot):
            self.promise(m.ballot)
            ctx.send(src, self.report(m.first))

    @sb.on(Accept)
    def receive_accept(self, ctx: sb.Context, src: sb.NodeId, m: Accept) -> None:
        if self.admit(ctx, src, m.ballot):
            self.promise_on_accept(m.ballot)
            self.accepted = self.accepted.set(m.slot, m)
            ctx.send(src, Accepted(m.ballot, m.slot))

    def promise_on_accept(self, ballot: Ballot) -> None:
        # We may have missed the Prepare, and no lower ballot may replace what we accept now.
        self.promise(ballot)

    # Proposer

    @sb.on_timer(ElectionDue)
    def campaign(self, ctx: sb.Context, timer: ElectionDue) -> None:
        self.postpone_election(ctx)
        if self.role != "leader":
            self.promise((self.ballot[0] + 1, self.me))
            self.role = "candidate"
            self.broadcast(ctx, Prepare(self.ballot, self.first_undecided))
            self.receive_promise(ctx, self.me, self.report(self.first_undecided))

    @sb.on(Rejected)
    def receive_rejected(self, ctx: sb.Context, src: sb.NodeId, m: Rejected) -> None:
        if m.ballot > self.ballot:
            self.promise(m.ballot)
            self.postpone_election(ctx)

    @sb.on(Promise)
    def receive_promise(self, ctx: sb.Context, src: sb.NodeId, m: Promise) -> None:
        if self.role != "candidate" or m.ballot != self.ballot:
            return
        self.promises = self.promises.set(src, m)
        if len(self.promises) < self.majority:
            return
        reported = [a for promise in self.promises.values() for a in promise.accepted]
        latest = {a.slot: a.value for a in sorted(reported, key=lambda a: a.ballot)}
        self.role, self.promises = "leader", sb.Map()
        self.next_slot = max([self.chosen.last_index, *latest]) + 1
        for slot in range(self.first_undecided, self.next_slot):
            if slot in latest:
                self.propose(ctx, slot, latest[slot])
            else:
                self.fill_gap(ctx, slot)

    def fill_gap(self, ctx: sb.Context, slot: int) -> None:
        self.propose(ctx, slot, NoOp())

    def propose(self, ctx: sb.Context, slot: int, value: Value) -> None:
        proposal = Accept(self.ballot, slot, value)
        self.accepted = self.accepted.set(slot, proposal)
        self.votes = self.votes.set(slot, frozenset())
        self.broadcast(ctx, proposal)
        self.receive_accepted(ctx, self.me, Accepted(self.ballot, slot))

    @sb.on(Accepted)
    def receive_accepted(self, ctx: sb.Context, src: sb.NodeId, m: Accepted) -> None:
        if m.ballot != self.ballot or m.slot not in self.votes:
            return
        self.votes = self.votes.set(m.slot, self.votes[m.slot] | {src})
        while len(self.votes.get(self.first_undecided, ())) >= self.majority:
            self.votes = self.votes.delete(self.first_undecided)
            self.learn(ctx, self.accepted[self.first_undecided].value)

    @sb.on_timer(HeartbeatDue)
    def send_heartbeat(self, ctx: sb.Context, timer: HeartbeatDue) -> None:
        if self.role == "leader":
            self.broadcast(ctx, Heartbeat(self.ballot, self.chosen.last_index))
            for slot, voters in self.votes.items():
                if len(voters) < self.majority:
                    self.broadcast(ctx, self.accepted[slot])
        ctx.set_timer(timer, after=self.heartbeat_us)

    # Learner

    @sb.on(Heartbeat)
    def receive_heartbeat(self, ctx: sb.Context, src: sb.NodeId, m: Heartbeat) -> None:
        if not self.admit(ctx, src, m.ballot):
            return
        self.promise(m.ballot)
        while self.first_undecided <= m.decided:
            proposal = self.accepted.get(self.first_undecided)
            if proposal is None or not self.is_chosen(proposal, m):
                ctx.send(src, Fetch(self.first_undecided))
                return
            self.learn(ctx, proposal.value)

    def is_chosen(self, proposal: Accept, heartbeat: Heartbeat) -> bool:
        # A leader proposes one value per slot, and learns only what it has proposed itself.
        return proposal.ballot == heartbeat.ballot

    @sb.on(Fetch)
    def receive_fetch(self, ctx: sb.Context, src: sb.NodeId, m: Fetch) -> None:
        if m.first < self.first_undecided:
            ctx.send(src, Decisions(m.first, self.chosen[m.first :]))

    @sb.on(Decisions)
    def receive_decisions(self, ctx: sb.Context, src: sb.NodeId, m: Decisions) -> None:
        # A leader that learned a higher ballot's value would break the rule of `is_chosen`.
        if self.role == "follower":
            for slot, value in enumerate(m.values, m.first):
                if slot == self.first_undecided:
                    self.learn(ctx, value)

    def learn(self, ctx: sb.Context, value: Value) -> None:
        self.chosen = self.chosen.append(value)
        if isinstance(value, NoOp):
            return
        if not self.was_executed(value):
            self.machine, result = self.machine.apply(value.command)
            response = sb.Response(value.session, value.sequence, sb.ok(result))
            self.responses = self.responses.set(value.client, response)
        if self.role == "leader":
            self.respond(ctx, value)

    # Clients

    @sb.on(sb.Request)
    def receive_request(self, ctx: sb.Context, src: sb.NodeId, m: sb.Request) -> None:
        if self.role != "leader":
            hint = None if self.ballot[1] in ("", self.me) else self.ballot[1]
            ctx.send(src, sb.Response(m.session, m.sequence, sb.fail(sb.NOT_LEADER), hint))
        elif self.was_executed(m):
            self.respond(ctx, m)
        elif all(self.accepted[slot].value != m for slot in self.votes):
            self.next_slot += 1
            self.propose(ctx, self.next_slot - 1, m)

    def was_executed(self, m: sb.Request) -> bool:
        last = self.responses.get(m.client)
        return last is not None and (m.session, m.sequence) <= (last.session, last.sequence)

    def respond(self, ctx: sb.Context, m: sb.Request) -> None:
        last = self.responses[m.client]
        if (m.session, m.sequence) == (last.session, last.sequence):
            ctx.send(m.client, last)


class AcceptKeepsPromise(MultiPaxos):
    """Bug: a follower accepts a higher ballot without raising its promise."""

    def promise_on_accept(self, ballot: Ballot) -> None:
        if self.role != "follower":
            self.promise(ballot)


class LeavesGaps(MultiPaxos):
    """Bug: a new leader proposes nothing for a slot that no promise mentions."""

    def fill_gap(self, ctx: sb.Context, slot: int) -> None:
        pass


class LearnsStaleProposal(MultiPaxos):
    """Bug: takes whatever it has accepted for a decided slot to be the chosen value."""

    def is_chosen(self, proposal: Accept, heartbeat: Heartbeat) -> bool:
        return proposal.ballot <= heartbeat.ballot
