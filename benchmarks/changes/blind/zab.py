"""Zab (Junqueira, Reed and Serafini, DSN 2011), and one seeded bug.

Any node that times out starts discovery, and messages carry whole histories. As in ZooKeeper, a
follower keeps its history and its current epoch in two files, which it writes one after the other.
"""

from typing import Any

import splitbrain as sb

Zxid = tuple[int, int]  # epoch, position


@sb.operation
class Broadcast:
    value: sb.Payload[str]


@sb.message
class Transaction:
    zxid: Zxid
    value: str


History = tuple[Transaction, ...]


@sb.message
class NewEpoch:
    epoch: int


@sb.message
class AckEpoch:
    epoch: int
    current_epoch: int
    history: History


@sb.message
class FollowerInfo:
    epoch: int


@sb.message
class NewLeader:
    epoch: int
    history: History


@sb.message
class Proposal:
    epoch: int
    history: History
    committed: int


@sb.message
class Ack:
    epoch: int
    length: int


@sb.message
class Forward:
    value: str


@sb.timer
class Election:
    pass


@sb.timer
class Heartbeat:
    pass


@sb.timer
class FirstFileWritten:
    leader: sb.NodeId


def last_zxid(history: History) -> Zxid:
    """Return the zxid of the last transaction, or (0, 0) if there is none."""
    return history[-1].zxid if history else (0, 0)


def total_order(state: Any) -> None:
    """All nodes deliver the same transaction at each position."""
    for node, process in state.items():
        longest = state.memory.get("longest", ())
        for mine, first in zip(process.delivered, longest, strict=False):
            assert mine == first, f"{node} delivered {mine} in place of {first}"
        state.memory["longest"] = max(longest, process.delivered, key=len)


@sb.contract(always=[total_order])
@sb.assumes(early_timers=True)
@sb.process
class Zab:
    """A node that leads or follows. A call returns once its node has delivered the value."""

    me: sb.NodeId
    peers: tuple[sb.NodeId, ...]
    write_time_us: int = 5 * sb.MS

    accepted_epoch: int = sb.durable(0)
    current_epoch: int = sb.durable(0)
    history: History = sb.durable(())

    role: str = sb.volatile("looking")  # or "candidate", "leader", "follower"
    syncing: NewLeader | None = sb.volatile(None)  # the node does nothing else meanwhile
    epoch_acks: sb.Map[sb.NodeId, AckEpoch] = sb.volatile(sb.Map())
    acked: sb.Map[sb.NodeId, int] = sb.volatile(sb.Map())
    delivered: History = sb.volatile(())
    calls: sb.Map[int, str] = sb.volatile(sb.Map())

    def on_start(self, ctx: sb.Context) -> None:
        self.reset_election_timer(ctx)

    def reset_election_timer(self, ctx: sb.Context) -> None:
        ctx.set_timer(Election(), after=(150 * sb.MS, 300 * sb.MS))

    def quorum(self) -> int:
        return (len(self.peers) + 1) // 2 + 1

    # Discovery

    @sb.on_timer(Election)
    def campaign(self, ctx: sb.Context, timer: Election) -> None:
        self.reset_election_timer(ctx)
        if self.role == "leader" or self.syncing is not None:
            return
        self.accepted_epoch += 1
        self.role, self.epoch_acks = "candidate", sb.Map()
        for peer in self.peers:
            ctx.send(peer, NewEpoch(self.accepted_epoch))
        own = AckEpoch(self.accepted_epoch, self.current_epoch, self.history)
        self.receive_ack_epoch(ctx, self.me, own)

    @sb.on(NewEpoch)
    def receive_new_epoch(self, ctx: sb.Context, src: sb.NodeId, m: NewEpoch) -> None:
        if m.epoch > self.accepted_epoch and self.syncing is None:
            self.accepted_epoch, self.role = m.epoch, "looking"
            self.reset_election_timer(ctx)
            ctx.send(src, AckEpoch(m.epoch, self.current_epoch, self.history))

    @sb.on(AckEpoch)
    def receive_ack_epoch(self, ctx: sb.Context, src: sb.NodeId, m: AckEpoch) -> None:
        if self.role != "candidate" or m.epoch != self.accepted_epoch:
            return
        self.epoch_acks = self.epoch_acks.set(src, m)
        if len(self.epoch_acks) < self.quorum():
            return
        best = max(self.epoch_acks.values(), key=lambda a: (a.current_epoch, last_zxid(a.history)))
        self.history, self.current_epoch = best.history, m.epoch
        self.role, self.acked = "leader", sb.Map()
        for peer in self.peers:
            ctx.send(peer, NewLeader(m.epoch, self.history))
        ctx.set_timer(Heartbeat(), after=50 * sb.MS)

    # Synchronization

    @sb.on(FollowerInfo)
    def receive_follower_info(self, ctx: sb.Context, src: sb.NodeId, m: FollowerInfo) -> None:
        if self.role == "leader" and m.epoch == self.current_epoch:
            ctx.send(src, NewLeader(m.epoch, self.history))

    @sb.on(NewLeader)
    def receive_new_leader(self, ctx: sb.Context, src: sb.NodeId, m: NewLeader) -> None:
        if m.epoch < self.accepted_epoch or self.syncing is not None:
            return
        self.accepted_epoch, self.role, self.syncing = m.epoch, "looking", m
        self.reset_election_timer(ctx)
        self.write_first_file(m)
        ctx.set_timer(FirstFileWritten(src), after=self.write_time_us)

    @sb.on_timer(FirstFileWritten)
    def finish_sync(self, ctx: sb.Context, timer: FirstFileWritten) -> None:
        assert self.syncing is not None
        self.write_second_file(self.syncing)
        self.role, self.syncing = "follower", None
        ctx.send(timer.leader, Ack(self.current_epoch, len(self.history)))

    def write_first_file(self, m: NewLeader) -> None:
        # Discovery prefers the highest current epoch, so that epoch must never be on disk without
        # its leader's history.
        self.adopt_history(m)

    def write_second_file(self, m: NewLeader) -> None:
        self.current_epoch = m.epoch

    def adopt_history(self, m: NewLeader) -> None:
        # A late NewLeader must not erase what we have since acknowledged to the same leader.
        from_this_leader = last_zxid(self.history)[0] == m.epoch
        if not from_this_leader or len(m.history) > len(self.history):
            self.history = m.history

    # Broadcast

    @sb.on_operation(Broadcast)
    def broadcast(self, ctx: sb.Context, id: int, op: Broadcast) -> None:
        self.calls = self.calls.set(id, op.value)
        self.receive_forward(ctx, self.me, Forward(op.value))

    @sb.on(Forward)
    def receive_forward(self, ctx: sb.Context, src: sb.NodeId, m: Forward) -> None:
        established = self.role == "leader" and len(self.acked) + 1 >= self.quorum()
        if established and all(t.value != m.value for t in self.history):
            self.history += (Transaction((self.current_epoch, len(self.history)), m.value),)
            self.send_proposals(ctx)

    @sb.on_timer(Heartbeat)
    def heartbeat(self, ctx: sb.Context, timer: Heartbeat) -> None:
        if self.role != "leader":
            return
        for value in self.calls.values():
            self.receive_forward(ctx, self.me, Forward(value))
        self.send_proposals(ctx)
        ctx.set_timer(timer, after=50 * sb.MS)

    def send_proposals(self, ctx: sb.Context) -> None:
        for peer in self.peers:
            ctx.send(peer, Proposal(self.current_epoch, self.history, len(self.delivered)))

    @sb.on(Proposal)
    def receive_proposal(self, ctx: sb.Context, src: sb.NodeId, m: Proposal) -> None:
        if m.epoch < self.accepted_epoch or self.syncing is not None:
            return
        self.reset_election_timer(ctx)
        if self.role != "follower" or m.epoch != self.current_epoch:
            ctx.send(src, FollowerInfo(m.epoch))
            return
        self.history = max(self.history, m.history, key=len)
        self.deliver(ctx, m.committed)
        ctx.send(src, Ack(m.epoch, len(self.history)))
        for value in self.calls.values():
            ctx.send(src, Forward(value))

    @sb.on(Ack)
    def receive_ack(self, ctx: sb.Context, src: sb.NodeId, m: Ack) -> None:
        if self.role != "leader" or m.epoch != self.current_epoch:
            return
        self.acked = self.acked.set(src, max(m.length, self.acked.get(src, 0)))
        lengths = sorted([len(self.history), *self.acked.values()], reverse=True)
        if len(lengths) >= self.quorum():
            self.deliver(ctx, lengths[self.quorum() - 1])

    def deliver(self, ctx: sb.Context, committed: int) -> None:
        self.delivered += self.history[len(self.delivered) : committed]
        for id, value in self.calls.items():
            if any(t.value == value for t in self.delivered):
                ctx.reply(id, sb.ok(None))
                self.calls = sb.Map({i: v for i, v in self.calls.items() if i != id})


@sb.process
class WritesEpochFirst(Zab):
    """Bug: a follower writes its current epoch before the new leader's history."""

    def write_first_file(self, m: NewLeader) -> None:
        self.current_epoch = m.epoch

    def write_second_file(self, m: NewLeader) -> None:
        self.adopt_history(m)
