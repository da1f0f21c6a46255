"""A client that is bound to one server, as each of Jepsen's clients is bound to one node."""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, process
from splitbrain.protocols.clients.session_client import SessionClient


@process
class PinnedClient(SessionClient):
    """A client that sends every request to the first of its ``servers``."""

    def start_attempt(self, ctx: Context, server: NodeId) -> None:
        """Send the request to the client's own server, whichever leader was suggested."""
        super().start_attempt(ctx, self.servers[0])
