"""Consensus through passive disks (Gafni and Lamport, "Disk Paxos", Distributed Computing 2003).

Assumes lossy links, nodes that crash and recover, and a majority of disks that stay up. Unlike in
the paper, a processor keeps its own block durably, a disk writes one block and reads all in one
request, and a disk ignores a write that a later one of the same processor has overtaken.
"""

import splitbrain as sb

Ballot = tuple[int, sb.NodeId]


@sb.operation
class Propose:
    value: sb.Payload[bytes]


@sb.message
class Block:
    mbal: Ballot = (0, "")
    bal: Ballot = (0, "")
    inp: bytes | None = None


@sb.message
class Write:
    block: Block


@sb.message
class Contents:
    written: Block
    blocks: tuple[Block, ...]


@sb.timer
class Retry:
    pass


def agreement(state):
    """Only one value is ever output."""
    outputs = {c.outcome.value for c in state.operations if c.outcome and c.outcome.kind == "ok"}
    assert len(outputs) <= 1, f"outputs: {sorted(outputs)}"


def termination(state):
    """Every call returns, unless its node crashes."""
    for call in state.operations:
        assert call.outcome or call.crashed, f"{call.call} at {call.node} hangs"


@sb.process
class Disk:
    me: sb.NodeId
    blocks: sb.Map[sb.NodeId, Block] = sb.durable(sb.Map())

    @sb.on(Write)
    def receive_write(self, ctx, src, m):
        old = self.blocks.get(src, Block())
        if (m.block.mbal, m.block.bal) >= (old.mbal, old.bal):
            self.blocks = self.blocks.set(src, m.block)
            ctx.send(src, Contents(m.block, tuple(self.blocks.values())))


@sb.contract(always=[agreement], eventually=[termination])
@sb.process
class Processor:
    me: sb.NodeId
    disk: tuple[sb.NodeId, ...]
    block: Block = sb.durable(Block())
    highest: int = sb.volatile(0)
    replies: sb.Map[sb.NodeId, Contents] | None = sb.volatile(None)
    calls: sb.Map[int, bytes] = sb.volatile(sb.Map())

    def write(self, ctx, block):
        self.block, self.replies = block, sb.Map()
        for disk in self.disk:
            ctx.send(disk, Write(block))

    @sb.on_operation(Propose)
    def propose(self, ctx, id, op):
        self.calls = self.calls.set(id, op.value)
        if len(self.calls) == 1:
            self.start_ballot(ctx, Retry())

    @sb.on_timer(Retry)
    def start_ballot(self, ctx, timer):
        if self.calls:
            ballot = (max(self.highest, self.block.mbal[0]) + 1, self.me)
            self.write(ctx, Block(ballot, self.block.bal, self.block.inp))
            ctx.set_timer(timer, after=(150 * sb.MS, 400 * sb.MS))

    def is_preempted(self, blocks):
        return any(block.mbal > self.block.mbal for block in blocks)

    @sb.on(Contents)
    def receive_contents(self, ctx, src, m):
        if self.replies is None or m.written != self.block:
            return
        self.highest = max(self.highest, *(block.mbal[0] for block in m.blocks))
        if self.is_preempted(m.blocks):
            self.replies = None
            return
        self.replies = self.replies.set(src, m)
        if len(self.replies) <= len(self.disk) / 2:
            return
        if self.block.bal < self.block.mbal:
            seen = [b for r in self.replies.values() for b in r.blocks if b.inp is not None]
            value = self.adopt(seen) if seen else min(self.calls.values())
            self.write(ctx, Block(self.block.mbal, self.block.mbal, value))
        else:
            for id in self.calls:
                ctx.reply(id, sb.ok(self.block.inp))
            self.calls, self.replies = sb.Map(), None

    def adopt(self, blocks):
        return max(blocks, key=lambda block: block.bal).inp


@sb.process
class AdoptsByMbal(Processor):
    """Bug: adopts the value of the block with the highest mbal, not bal."""

    def adopt(self, blocks):
        return max(blocks, key=lambda block: block.mbal).inp


@sb.process
class SkipsSecondRead(Processor):
    """Bug: looks for a higher ballot only in phase 1."""

    def is_preempted(self, blocks):
        return self.block.bal < self.block.mbal and super().is_preempted(blocks)
