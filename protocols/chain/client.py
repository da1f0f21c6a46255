"""The client of a chain: it sends updates to the head, and queries to the tail."""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, process, volatile
from splitbrain.protocols.clients.session_client import SessionClient

__all__ = ["ChainClient"]


@process
class ChainClient(SessionClient):
    """A chain replication client that remembers the chain's head and tail.

    The inherited ``leader`` field holds the server to contact: the tail for a query, or the head
    for an update.
    """

    queries: bool = volatile(False)  # the current call is a query
    other_end: NodeId | None = volatile(None)

    def begin_next_call(self, ctx: Context) -> None:
        """Start the next call, at the tail for a query or at the head for an update."""
        if self.calls:
            queries = self.is_command_read_only(self.calls.open[self.calls.first].command)
            if queries != self.queries:
                self.queries = queries
                self.leader, self.other_end = self.other_end, self.leader
        super().begin_next_call(ctx)
