"""Seeded bugs in Raft's membership changes."""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId
from splitbrain.protocols.consensus.raft import quorum
from splitbrain.protocols.consensus.raft.configuration import Configuration
from splitbrain.protocols.consensus.raft.membership import ChangeMembership
from splitbrain.protocols.consensus.raft.server import RaftServer

__all__ = [
    "ChangesBeforeOwnTerm",
    "ChangesOverlap",
    "ForgetsConfiguration",
    "KeepsTruncatedConfiguration",
    "NewMajorityAlone",
    "NoTimeForNewVoters",
    "OnlyVotersStand",
    "StrangersDepose",
]


class NewMajorityAlone(RaftServer):
    """Requires only a majority of the new voters during joint consensus (§6).

    A disjoint majority of the old voters can make conflicting decisions.
    """

    def advance_commit_index(self, ctx: Context) -> None:
        index = quorum.majority_match_index(self.configuration.voters, self.match_index)
        if self.may_commit(index):
            self.commit_to(ctx, index)

    def count_vote(self, ctx: Context, voter: NodeId, *, granted: bool) -> None:
        if voter in self.configuration.voters:
            super().count_vote(ctx, voter, granted=granted)


class ChangesBeforeOwnTerm(RaftServer):
    """A new leader changes the membership before it has committed anything in its term.

    This is the single-server change bug that Ongaro reported on raft-dev in July 2015.
    """

    def reason_to_reject_change(self, operation: ChangeMembership) -> str | None:
        refused = super().reason_to_reject_change(operation)
        return None if refused and "committed nothing" in refused else refused


class ChangesOverlap(RaftServer):
    """Starts a membership change before the previous one is committed (dissertation §4.1).

    After two overlapping single-server changes, old and new majorities need not intersect.
    """

    def reason_to_reject_change(self, operation: ChangeMembership) -> str | None:
        refused = super().reason_to_reject_change(operation)
        return None if refused and "under way" in refused else refused


class KeepsTruncatedConfiguration(RaftServer):
    """Keeps using a configuration whose log entry was truncated (dissertation §4.1).

    The server should fall back to the previous configuration in its log.
    """

    def revert_configurations_from(self, index: int) -> None:
        """Do nothing, so that a truncated configuration entry stays in use (the seeded bug)."""


class ForgetsConfiguration(RaftServer):
    """Ignores the configuration entries in its log after a restart (dissertation §4.1).

    It reverts to the snapshot's configuration, or to the initial one.
    """

    def load_configurations(self) -> None:
        super().load_configurations()
        self.configurations = self.configurations[:1]
        self.set_configuration_and_peers(self.configurations[0][1])


class OnlyVotersStand(RaftServer):
    """A server never campaigns while its own removal is uncommitted (dissertation §4.2.2).

    It may be the only server whose log can win, which leaves the cluster without a leader.
    """

    @property
    def promotable(self) -> bool:
        return self.configuration.is_voter(self.me)


class StrangersDepose(RaftServer):
    """A non-member's higher term deposes the leader that is catching it up (dissertation §4.2.1).

    A removed server that keeps running without PreVote always has a higher term, so it can never be
    added again.
    """

    def handle_wrong_term_or_peer_reply(self, ctx: Context, src: NodeId, term: int) -> None:
        self.adopt_higher_term(ctx, term)


class NoTimeForNewVoters(RaftServer):
    """CheckQuorum counts newly added voters before they can have replied (dissertation §6.2).

    A healthy leader steps down right after a membership change.
    """

    def on_configuration_appended(
        self, ctx: Context, index: int, configuration: Configuration
    ) -> None:
        self.adopt_logged_configuration(index, configuration)
        self.init_next_and_match_index(ctx)
