"""A correct Raft whose leader replicates an entry while it writes it."""

import splitbrain as sb
from splitbrain.protocols.consensus.raft.server import Role
from splitbrain.protocols.seeded_bugs.raft.storage import EntriesOvertakeDisk


@sb.message
class Stored:
    """A leader's note to itself. It waits for the disk, and so tells what has been written."""

    term: int
    index: int


class WritesInParallel(EntriesOvertakeDisk):
    """Dissertation §10.2.1, done right: the leader's match index is what its disk has."""

    def append_entry(self, ctx, command):
        stored = self.match_index[self.me]
        super().append_entry(ctx, command)
        self.match_index = self.match_index.set(self.me, stored)
        ctx.send(self.me, Stored(self.current_term, self.last_index))

    @sb.on(Stored)
    def receive_stored(self, ctx, src, m):
        if self.role is Role.LEADER and m.term == self.current_term:
            self.match_index = self.match_index.set(src, max(m.index, self.match_index[src]))
            self.advance_commit_index(ctx)
