"""Two-phase commit in which a restart aborts stalled transactions early."""

import splitbrain as sb
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit


@sb.message
class Restarted:
    """The sender has recovered from a crash, and is now in incarnation ``boots``."""

    boots: int


@sb.process
class RestartNotices(TwoPhaseCommit):
    """Aborts a transaction as soon as a participant that owes it a vote has restarted.

    That participant has probably lost the Prepare. Waiting for the vote timeout would only keep
    the other participants' locks held.
    """

    incarnations: sb.Map[sb.NodeId, int] = sb.volatile(sb.Map())
    early_aborts: int = sb.volatile(0)

    def on_start(self, ctx):
        super().on_start(ctx)
        if self.boots > 1:
            for node in self.members:
                if node != self.me:
                    ctx.send(node, Restarted(self.boots))

    @sb.on(Restarted)
    def receive_restarted(self, ctx, src, m):
        if m.boots <= self.incarnations.get(src, 0):
            return
        self.incarnations = self.incarnations.set(src, m.boots)
        for tx in self.transactions_stalled_by(src):
            self.early_aborts += 1
            self.decide(ctx, tx, False, f"{src} restarted")

    def transactions_stalled_by(self, node):
        stalled = []
        for tx, pending in self.table.items():
            if node in pending.waiting:
                stalled.append(tx)
        return stalled
