"""Causal point-to-point delivery (Raynal, Schiper and Toueg, "The Causal Ordering Abstraction and
a Simple Way to Implement It", IPL 1991).

Assumes links that lose nothing but may duplicate and reorder, and no crashes. Each letter carries
its causal past for the property alone; the protocol reads only the matrix.
"""

import splitbrain as sb

Matrix = sb.Map[tuple[sb.NodeId, sb.NodeId], int]
LetterId = tuple[sb.NodeId, sb.NodeId, int]


@sb.operation
class Send:
    to: sb.NodeId
    body: sb.Payload[bytes]


@sb.message
class Letter:
    id: LetterId
    body: bytes
    sent: Matrix
    past: frozenset[LetterId]


def causal_order(state):
    """A letter is delivered once, after all earlier letters to the same node."""
    for node, process in state.items():
        seen = set()
        for letter in process.delivered:
            missing = {id for id in letter.past if id[1] == node} - seen
            assert not missing, f"{node} delivered {letter.id} before {sorted(missing)}"
            assert letter.id not in seen, f"{node} delivered {letter.id} twice"
            seen.add(letter.id)


def all_delivered(state):
    """Every letter is delivered."""
    delivered = sum(len(p.delivered) for p in state.values())
    sent = sum(1 for call in state.operations if call.outcome and call.outcome.kind == "ok")
    assert delivered == sent, f"{delivered} of {sent} letters were delivered"


@sb.contract(always=[causal_order], eventually=[all_delivered])
@sb.assumes(loss=False, crashes="none")
@sb.process
class Causal:
    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    sent: Matrix = sb.volatile(sb.Map())
    counts: sb.Map[sb.NodeId, int] = sb.volatile(sb.Map())
    held: tuple[Letter, ...] = sb.volatile(())
    delivered: tuple[Letter, ...] = sb.volatile(())
    past: frozenset[LetterId] = sb.volatile(frozenset())

    @sb.on_operation(Send)
    def send(self, ctx, id, op):
        if op.to == self.me:
            ctx.reply(id, sb.fail("a node does not write to itself"))
            return
        number = self.sent.get((self.me, op.to), 0) + 1
        letter = Letter((self.me, op.to, number), op.body, self.sent, self.past)
        ctx.send(op.to, letter)
        self.sent = self.sent.set((self.me, op.to), number)
        self.past |= {letter.id}
        ctx.reply(id, sb.ok(number))

    @sb.on(Letter)
    def receive_letter(self, ctx, src, m):
        if m.id[2] > self.counts.get(src, 0) and m not in self.held:
            self.held += (m,)
            self.drain()

    def is_ready(self, letter):
        return all(
            self.counts.get(node, 0) >= letter.sent.get((node, self.me), 0) for node in self.members
        )

    def drain(self):
        while ready := [letter for letter in self.held if self.is_ready(letter)]:
            self.deliver(ready[0])

    def deliver(self, letter):
        sender, _, number = letter.id
        self.held = tuple(other for other in self.held if other != letter)
        self.delivered += (letter,)
        self.past |= letter.past | {letter.id}
        self.counts = self.counts.set(sender, number)
        self.merge(letter.sent.set((sender, self.me), number))

    def merge(self, matrix):
        for link, count in matrix.items():
            self.sent = self.sent.set(link, max(count, self.sent.get(link, 0)))


@sb.process
class SinglePass(Causal):
    """Bug: scans the held letters once."""

    def drain(self):
        for letter in self.held:
            if self.is_ready(letter):
                self.deliver(letter)


@sb.process
class OverwritesMatrix(Causal):
    """Bug: copies the other nodes' rows instead of taking the maximum."""

    def merge(self, matrix):
        for link, count in matrix.items():
            if link[0] != self.me:
                self.sent = self.sent.set(link, count)
