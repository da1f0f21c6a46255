"""Two Raft servers with simple bugs, for testing violation reports."""

from __future__ import annotations

from splitbrain.protocols.api import Context, process
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.consensus.raft.server import RaftServer


@process(clock=True)
class LocalRead(RaftServer):
    """A leader that answers reads without asking whether it still leads (against §8)."""

    def answer_or_queue_read(self, ctx: Context, request: Request) -> None:
        """Serve the read from local state immediately."""
        self.answer_read(ctx, request)


@process(clock=True)
class CommitsAlone(RaftServer):
    """A leader that commits what it alone has stored (against §5.3)."""

    def advance_commit_index(self, ctx: Context) -> None:
        """Commit the whole log without waiting for a majority."""
        self.commit_to(ctx, self.last_index)
