"""A client that sends some of its calls to one given server, as ``etcdctl --endpoints`` does."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from splitbrain.protocols.api import Context, Map, NodeId, process
from splitbrain.protocols.client import fail
from splitbrain.protocols.clients.messages import SESSION_EXPIRED
from splitbrain.protocols.clients.session_client import SessionClient

NO_SERVER: Final = "no server has that role"
"""The reason reported for a call that was meant for a role, such as the leader in an election."""


@process
class DirectedClient(SessionClient):
    """A client without failover for the operations in ``directions``.

    It sends such an operation once, and waits for the response until its deadline. A retry
    elsewhere would hide what that server does, such as a deposed leader that answers a read.

    Attributes:
        directions: The server of an operation, by its id. The caller adds an entry before it
            invokes the operation. With None, the operation fails without being sent.
    """

    directions: Mapping[int, NodeId | None] = Map()

    @property
    def operation(self) -> int:
        """The id of the current call."""
        return self.calls.open[self.ticket].id

    def start_attempt(self, ctx: Context, server: NodeId) -> None:
        """Send a directed call to its own server, whichever leader was suggested."""
        if self.operation not in self.directions:
            super().start_attempt(ctx, server)
        elif (own_server := self.directions[self.operation]) is None:
            self.complete_call(ctx, fail(NO_SERVER))
        else:
            self.send_request(ctx, own_server)

    def is_out_of_attempts(self) -> bool:
        """Repeat a directed call only in a new session, since its server has not considered it."""
        if self.operation in self.directions:
            return self.reason != SESSION_EXPIRED
        return super().is_out_of_attempts()
