"""Two changed protocols that are safe, and stop serving."""

from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit


class WaitsForAll(RaftServer):
    """Commits an entry only once every server has it."""

    def may_commit(self, index):
        is_everywhere = all(matched >= index for matched in self.match_index.values())
        return super().may_commit(index) and is_everywhere


class AbortsAfterRestart(TwoPhaseCommit):
    """Aborts every transaction that it coordinates once it has restarted."""

    def on_all_voted_yes(self, ctx, tx):
        if self.boots > 1:
            self.decide(ctx, tx, False, "restarted")
        else:
            super().on_all_voted_yes(ctx, tx)
