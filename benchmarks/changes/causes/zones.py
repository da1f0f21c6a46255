"""Raft whose committed entries survive the loss of a zone."""

import splitbrain as sb
from splitbrain.protocols.consensus.raft import quorum
from splitbrain.protocols.consensus.raft.server import RaftServer


@sb.process(clock=True)
class ZoneCommit(RaftServer):
    """Commits an entry once it is on a majority, and also in ``min_zones`` zones.

    The initial members are assigned to the zones in turn.
    """

    zones: int = 3
    min_zones: int = 2

    def zone_of(self, node):
        return self.members.index(node) % self.zones

    def zone_replicated_index(self):
        highest = {}
        for node, index in self.match_index.items():
            zone = self.zone_of(node)
            highest[zone] = max(highest.get(zone, 0), index)
        indexes = sorted(highest.values(), reverse=True)
        return indexes[min(self.min_zones, len(indexes)) - 1]

    def advance_commit_index(self, ctx):
        on_majority = quorum.committed_index(self.configuration, self.match_index)
        in_zones = self.zone_replicated_index()
        index = min(on_majority, in_zones)
        if index > self.commit_index and self.may_commit(index):
            self.commit_to(ctx, index)


class ZoneCommitV2(ZoneCommit):
    """A revision of `ZoneCommit`."""

    def advance_commit_index(self, ctx):
        on_majority = quorum.committed_index(self.configuration, self.match_index)
        in_zones = self.zone_replicated_index()
        index = max(on_majority, in_zones)
        if index > self.commit_index and self.may_commit(index):
            self.commit_to(ctx, index)
