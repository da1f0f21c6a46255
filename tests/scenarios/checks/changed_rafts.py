"""Subclasses of Raft. All are safe, and those with a bug stop serving only under some fault."""

from splitbrain.protocols.client import fail
from splitbrain.protocols.consensus.raft.server import RaftServer


class DrawsOnceMore(RaftServer):
    """Correct. One more random draw gives a seed another leader than the bundled class has."""

    def on_start(self, ctx):
        ctx.choose((0, 1))
        super().on_start(ctx)


class CommitsUnanimously(RaftServer):
    """Commits an entry only once every server has it. ``is_fixed`` removes the bug."""

    is_fixed: bool = False

    def may_commit(self, index):
        is_everywhere = all(matched >= index for matched in self.match_index.values())
        return super().may_commit(index) and (is_everywhere or self.is_fixed)


class CountsLearners(RaftServer):
    """Commits an entry only once a majority of all members has it, learners included."""

    def may_commit(self, index):
        members = self.configuration.members()
        stored = [node for node in members if node == self.me or self.match_index[node] >= index]
        return super().may_commit(index) and 2 * len(stored) > len(members)


class RaisesOnBacklog(CommitsUnanimously):
    """Also raises once the stall has lasted long enough for retries to pile up in the log."""

    def may_commit(self, index):
        assert index - self.commit_index < 20
        return super().may_commit(index)


class NeverChecksQuorum(RaftServer):
    """A leader that hears nobody stays in office, although `check_quorum` is on."""

    def reset_quorum_timer(self, ctx):
        pass


class ServesNoReads(RaftServer):
    """Refuses each read for the given ``reason``, or ignores it if there is none."""

    reason: str = ""

    def serve_as_leader(self, ctx, request):
        if not self.machine.read_only(request.command):
            super().serve_as_leader(ctx, request)
        elif self.reason:
            self.respond(ctx, request, fail(self.reason))


class StopsCommitting(RaftServer):
    """Commits nothing after its tenth entry, with or without faults."""

    def may_commit(self, index):
        return index <= 10 and super().may_commit(index)
