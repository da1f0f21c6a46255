"""Two-phase commit that sends its decisions in batches."""

import splitbrain as sb
from splitbrain.protocols.commit.messages import Decide
from splitbrain.protocols.commit.transactions import Tx
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit


@sb.message
class Decisions:
    """The outcomes of several transactions."""

    committed: tuple[Tx, ...]
    aborted: tuple[Tx, ...]


@sb.timer
class FlushDue:
    """Time to send the decisions that are queued for ``node``."""

    node: sb.NodeId


@sb.process
class DecisionBatches(TwoPhaseCommit):
    """Collects the decisions for each participant, and sends them in one message."""

    linger_us: int = 20 * sb.MS
    outbox: sb.Map[sb.NodeId, tuple[Decide, ...]] = sb.volatile(sb.Map())

    def send_decision(self, ctx, outcome, nodes):
        for node in nodes:
            if node == self.me:
                self.send_or_handle_locally(ctx, node, outcome)
                continue
            if node not in self.outbox:
                ctx.set_timer(FlushDue(node), after=self.linger_us)
            self.outbox = self.outbox.set(node, (*self.outbox.get(node, ()), outcome))

    @sb.on_timer(FlushDue)
    def flush_decisions(self, ctx, t):
        queued = self.outbox[t.node]
        self.outbox = self.outbox.delete(t.node)
        committed = tuple(decision.tx for decision in queued if decision.commit)
        aborted = tuple(decision.tx for decision in queued if not decision.commit)
        ctx.send(t.node, Decisions(committed, aborted))

    @sb.on(Decisions)
    def receive_decisions(self, ctx, src, m):
        for tx in m.committed:
            self.receive_decide(ctx, src, Decide(tx, True))
        for tx in m.aborted:
            self.receive_decide(ctx, src, Decide(tx, False))


class DecisionBatchesV2(DecisionBatches):
    """A revision of `DecisionBatches`."""

    def flush_decisions(self, ctx, t):
        queued = self.outbox[t.node]
        self.outbox = self.outbox.delete(t.node)
        committed = tuple(decision.tx for decision in queued)
        aborted = tuple(decision.tx for decision in queued if not decision.commit)
        ctx.send(t.node, Decisions(committed, aborted))
