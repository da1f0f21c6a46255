"""Raft with a small message that announces each commit."""

import splitbrain as sb
from splitbrain.protocols.consensus.raft.server import RaftServer, Role


@sb.message
class CommitNotice:
    """The leader of ``term`` has committed the entry at ``index``, which is of ``entry_term``."""

    term: int
    index: int
    entry_term: int


@sb.process(clock=True)
class CommitNotices(RaftServer):
    """Announces commits at once, so that followers need not wait for the next AppendEntries."""

    announced: int = sb.volatile(0)

    def advance_commit_index(self, ctx):
        super().advance_commit_index(ctx)
        if self.role is Role.LEADER and self.commit_index > self.announced:
            self.announce_commit(ctx)

    def announce_commit(self, ctx):
        self.announced = self.commit_index
        notice = CommitNotice(self.current_term, self.commit_index, self.term_at(self.commit_index))
        for peer in self.others:
            ctx.send(peer, notice)

    def step_down(self, ctx):
        super().step_down(ctx)
        self.announced = 0

    @sb.on(CommitNotice)
    def receive_commit_notice(self, ctx, src, m):
        if m.term < self.current_term:
            return
        if m.term > self.current_term or self.leader != src:
            self.become_follower(ctx, m.term, src)
        self.postpone_election(ctx)
        # A follower that is behind learns the commit index together with the entries.
        if m.index <= self.last_index:
            self.commit_to(ctx, m.index)
