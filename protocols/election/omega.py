"""The eventual leader elector Ω: each node follows the first member that it does not suspect.

Claim
  With an eventually perfect failure detector (◇P), all live nodes eventually and permanently follow
  the same live node. Until then they may disagree or change leaders.
Paper
  Chandra, Hadzilacos, Toueg, "The Weakest Failure Detector for Solving Consensus", Journal of the
  ACM 43(4), 1996, section 3, defines Ω: it is necessary and sufficient for consensus.
Assumptions
  Those of the detector, which can be any that listens to heartbeats.
Left out
  Building Ω from a detector weaker than ◇P, which requires exchanging suspicions.
Invariants
  The leader is this node, or a node that the failure detector ``detectors[0]`` does not suspect.
How to run it
  ``Omega(me="n1", peers=("n2", "n3"), members=("n1", "n2", "n3"))`` on three nodes.
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, process
from splitbrain.protocols.detectors.estimator import Estimator
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.protocols.election.leading import Electing

__all__ = ["Omega"]


@process(clock=True)
class Omega(PushHeartbeat, Electing):
    """A heartbeat failure detector that elects a leader using the first of its ``detectors``."""

    def on_start(self, ctx: Context) -> None:
        """Start the failure detector and choose the first unsuspected member as leader."""
        super().on_start(ctx)
        self.elect_leader(ctx)

    def update_suspicion(self, ctx: Context, name: str, peer: NodeId, estimator: Estimator) -> None:
        """Update the suspicion of ``peer``, then re-evaluate the leader."""
        super().update_suspicion(ctx, name, peer, estimator)
        self.elect_leader(ctx)

    def suspect_peer_or_postpone(self, ctx: Context, name: str, peer: NodeId) -> None:
        """Suspect ``peer``, then re-evaluate the leader."""
        super().suspect_peer_or_postpone(ctx, name, peer)
        self.elect_leader(ctx)

    def elect_leader(self, ctx: Context) -> None:
        """Choose the first unsuspected member as leader. A node never suspects itself."""
        leader = self.first_trusted_member()
        if leader != self.leader:
            self.accept_leader(ctx, leader, self.term + 1)

    def first_trusted_member(self) -> NodeId:
        """Return the first node in ``members`` that is not suspected of having crashed.

        If several failure detectors are configured, only ``detectors[0]`` is consulted.
        """
        name = self.detectors[0][0]
        return next(
            node for node in self.members if node == self.me or (name, node) not in self.suspected
        )
