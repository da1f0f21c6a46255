"""A client that sends some of its calls to one given server, as ``etcdctl --endpoints`` does."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from splitbrain.protocols.api import Context, Map, NodeId, on_timer, process
from splitbrain.protocols.client import fail
from splitbrain.protocols.clients.messages import SESSION_EXPIRED
from splitbrain.protocols.clients.session_client import TIMEOUT, SessionClient
from splitbrain.protocols.clients.timers import RequestTimeout

NO_SERVER: Final = "no server has that role"
"""The reason reported for a call that was meant for a role, such as the leader in an election."""


@process
class DirectedClient(SessionClient):
    """A client without failover for the operations in ``directions``.

    It resends such an operation to the same server after each timeout, until the deadline, and
    takes a refusal as final. A retry elsewhere would hide what that server does, such as a deposed
    leader that answers a read.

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
            ctx.set_timer(RequestTimeout(), after=self.options.timeout_us)

    @on_timer(RequestTimeout)
    def on_request_timeout(self, ctx: Context, t: RequestTimeout) -> None:
        """Resend a directed call. It keeps its session and sequence number (Raft paper, §8)."""
        if self.operation not in self.directions:
            super().on_request_timeout(ctx, t)
        elif self.is_out_of_attempts():
            self.abandon_call(ctx)
        else:
            own_server, self.asked = self.asked[0], ()
            self.start_attempt(ctx, own_server)

    def is_out_of_attempts(self) -> bool:
        """Repeat a directed call only if its server is silent, or has not considered the call."""
        if self.operation in self.directions and self.reason not in (TIMEOUT, SESSION_EXPIRED):
            return True
        return super().is_out_of_attempts()
