"""Seeded bugs for PBFT. Sections refer to Castro and Liskov, OSDI 1999."""

from __future__ import annotations

from splitbrain.protocols.api import Context, process
from splitbrain.protocols.consensus.pbft.certificates import Votes
from splitbrain.protocols.consensus.pbft.client import PbftClient
from splitbrain.protocols.consensus.pbft.messages import Vote
from splitbrain.protocols.consensus.pbft.replica import Pbft

__all__ = ["BelievesOneReply", "ForgetsPrepared", "IgnoresLaterViews", "SkipsCommits"]


@process
class ForgetsPrepared(Pbft):
    """Omits its prepared certificates from VIEW-CHANGE messages (§4.4).

    The new view can assign a different request to a sequence number that some replicas executed.
    """

    def prepared_certificates(self) -> tuple[Votes, ...]:
        return ()


@process
class SkipsCommits(Pbft):
    """Executes a request as soon as it has prepared, skipping the commit phase (§4.2).

    If it has prepared at too few replicas, a view change can discard it.
    """

    def send_commit(self, ctx: Context, vote: Vote) -> None:
        super().send_commit(ctx, vote)
        if vote.sequence > self.last_applied:
            self.committed = self.committed.set(vote.sequence, vote.proposal)
            self.execute_committed(ctx)


@process
class IgnoresLaterViews(Pbft):
    """Starts the view-change timer only on 2f + 1 VIEW-CHANGEs for exactly its view (§4.5.2).

    Replicas retransmit only their latest VIEW-CHANGE. If f are down and one has moved on to a later
    view, the view change deadlocks. An earlier release of splitbrain had this bug.
    """

    def has_view_change_quorum(self, views: list[int]) -> bool:
        return views.count(self.view) >= self.quorum_size


@process
class CredulousClient(PbftClient):
    """A PBFT client that accepts the first reply instead of waiting for f + 1."""

    @property
    def reply_quorum_size(self) -> int:
        return 1


@process(client=CredulousClient)
class BelievesOneReply(Pbft):
    """Clients accept the first reply instead of f + 1 matching ones (§4.1).

    A single Byzantine replica can give them a wrong result.
    """
