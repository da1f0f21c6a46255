"""The requests that a replica waits for, and the view-change timer that they start (§4.4).

A replica cannot tell a faulty primary from a slow one. It suspects the primary when the oldest
request that it knows of has not been executed in time.
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, Map, Signed
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.consensus.pbft.state import PbftState, PrimaryLate
from splitbrain.protocols.consensus.raft.sessions import FRESH, classify_request


class PendingRequests(PbftState):
    """Queues requests until they are executed, and times the oldest one."""

    def add_pending_request(self, ctx: Context, request: Signed[Request]) -> None:
        """Record a pending request; if it is the only one, start the view-change timer.

        See the PBFT paper, §4.4.
        """
        new, before = request.value, self.waiting.get(request.value.client)
        if self.is_in_normal_operation and not self.waiting:
            self.start_view_change_timer(ctx)
        if before is None:
            self.queue = (*self.queue, new)
        elif (new.session, new.sequence) < (before.value.session, before.value.sequence):
            return
        self.waiting = self.waiting.set(new.client, request)

    def is_new_request(self, request: Request) -> bool:
        """Return whether ``request`` is neither executed nor acknowledged by its client."""
        return classify_request(self.sessions, request, 0, 0) is FRESH

    def start_view_change_timer(self, ctx: Context) -> None:
        """Start the view-change timer, doubled for each view that made no progress.

        See the PBFT paper, §4.5.2.
        """
        ctx.set_timer(PrimaryLate(), after=self.view_timeout_us << self.idle_views)

    def drop_executed_requests(self, ctx: Context) -> None:
        """Remove executed requests from the queue of pending client requests.

        Restart the view-change timer only if the oldest pending request was executed (Castro's
        thesis, §2.3.5). Otherwise a primary could starve one client by serving the others.
        """
        self.waiting = Map(
            item for item in self.waiting.items() if self.is_new_request(item[1].value)
        )
        queue = {
            first.client: first
            for first in self.queue
            if first.client in self.waiting and self.is_new_request(first)
        }
        served = not self.queue or self.queue[0].client not in queue
        for client, request in self.waiting.items():
            queue.setdefault(client, request.value)
        self.queue = tuple(queue.values())
        if self.is_in_normal_operation and served:
            self.idle_views = 0
            if self.waiting:
                self.start_view_change_timer(ctx)
            else:
                ctx.cancel_timer(PrimaryLate())
