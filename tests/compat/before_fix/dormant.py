"""Two subclasses whose bug is that they never take the initiative."""

import splitbrain as sb
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.consensus.raft.state import ElectionTimeout
from splitbrain.protocols.dissemination.rumor import RumorMongering

IS_FIXED = False


class Gossip(RumorMongering):
    def on_start(self, ctx):
        if IS_FIXED:
            super().on_start(ctx)


class Raft(RaftServer):
    @sb.on_timer(ElectionTimeout)
    def on_election_timeout(self, ctx, t):
        if IS_FIXED:
            super().on_election_timeout(ctx, t)
