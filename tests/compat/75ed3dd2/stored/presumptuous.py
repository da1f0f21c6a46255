"""A subclass of the bundled Raft server that violates the rule "who leads knows it"."""

import splitbrain as sb
from splitbrain.protocols.consensus.raft.server import RaftServer


@sb.process
class Presumptuous(RaftServer):
    def on_start(self, ctx):
        super().on_start(ctx)
        if self.me == "n2":
            self.leader = self.me
