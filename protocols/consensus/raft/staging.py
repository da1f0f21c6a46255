"""Catch-up of new servers before they become voters (dissertation §4.2.1).

A voter with an empty log enlarges the quorum but cannot help to commit, which could stall the
cluster. So the leader first replicates to it in rounds. A round ends when the new servers have
every entry that existed at its start, and they are caught up if it took less than an election
timeout. Rounds are timed in log time, because the leader's clock may jump.

A removed server that is still running may have a higher term, and would depose any leader that
contacts it. Terms in non-members' replies are therefore ignored. To catch up such a server, the
leader has itself re-elected in a still higher term.
"""

from __future__ import annotations

from dataclasses import replace

from splitbrain.protocols.api import Context, NodeId
from splitbrain.protocols.client import fail
from splitbrain.protocols.clients.messages import NOT_LEADER
from splitbrain.protocols.consensus.raft.admin import Asker, send_admin_outcome
from splitbrain.protocols.consensus.raft.configuration import Configuration
from splitbrain.protocols.consensus.raft.membership import Membership
from splitbrain.protocols.consensus.raft.progress import Staging
from splitbrain.protocols.consensus.raft.state import LEADER, ElectionTimeout, HeartbeatDue


class StagingVoters(Membership):
    """Brings the logs of joining servers up to date before they may vote."""

    def start_membership_change(self, ctx: Context, asker: Asker, change: Configuration) -> None:
        """Delay a change that adds voters until they have caught up."""
        present = self.configuration
        new = tuple(n for n in change.members() if change.is_voter(n) and not present.is_voter(n))
        if new and self.options.catch_up_rounds:
            self.start_catch_up(ctx, asker, change, new)
        else:
            super().start_membership_change(ctx, asker, change)

    def start_catch_up(
        self, ctx: Context, asker: Asker, change: Configuration, nodes: tuple[NodeId, ...]
    ) -> None:
        """Start replicating the log to the joining ``nodes``, which do not yet count in quorums."""
        self.staging = Staging(change, asker, nodes, nodes, self.last_index, 1, 0)
        known = self.others
        self.set_configuration_and_peers(self.configuration)
        self.init_next_and_match_index(ctx)
        for node in self.others:
            if node not in known:
                self.send_probe(ctx, node)
        self.begin_catch_up_round(ctx, self.staging)

    def begin_catch_up_round(self, ctx: Context, staging: Staging) -> None:
        """Start a round of replicating the log, up to its current end, to the joining servers."""
        target, now_us = self.last_index, self.new_entry_time_us(ctx)
        self.staging = replace(staging, waiting=staging.nodes, target=target, began_us=now_us)
        for node in staging.nodes:
            self.record_catch_up_progress(ctx, node, self.match_index.get(node, target))

    def record_catch_up_progress(self, ctx: Context, peer: NodeId, index: int) -> None:
        """Record how much of the log a joining server has replicated.

        The catch-up round ends once all joining servers have reached the round's target index.
        """
        staging = self.staging
        if staging is None or peer not in staging.waiting or index < staging.target:
            return
        waiting = tuple(node for node in staging.waiting if node != peer)
        self.staging = replace(staging, waiting=waiting)
        if not waiting:
            self.end_catch_up_round(ctx, self.staging)

    def end_catch_up_round(self, ctx: Context, staging: Staging) -> None:
        """Finish a round of catching up the new servers.

        If the round took less than an election timeout, propose the membership change. Otherwise
        start another round or abort the change.
        """
        if self.new_entry_time_us(ctx) - staging.began_us < self.options.election_timeout_us[0]:
            self.staging = None
            self.propose_change(ctx, staging.asker, staging.change)
        elif staging.round >= self.options.catch_up_rounds:
            self.abort_catch_up(ctx, f"{', '.join(staging.nodes)} can't keep up")
        else:
            self.begin_catch_up_round(ctx, replace(staging, round=staging.round + 1))

    # -- giving up ------------------------------------------------------------------------

    def on_heartbeat_timeout(self, ctx: Context, t: HeartbeatDue) -> None:
        """Check the catch-up round's deadline at each heartbeat."""
        super().on_heartbeat_timeout(ctx, t)
        if self.staging is not None:
            self.check_catch_up_timeout(ctx, self.staging)

    def check_catch_up_timeout(self, ctx: Context, staging: Staging) -> None:
        """Abort the membership change if the current catch-up round has timed out."""
        limit = self.options.catch_up_rounds * self.options.election_timeout_us[1]
        if self.new_entry_time_us(ctx) - staging.began_us > limit:
            late = staging.waiting or staging.nodes
            self.abort_catch_up(ctx, f"{', '.join(late)} can't be brought up to date")

    def abort_membership_change(self, ctx: Context) -> None:
        """Fail a change that is not in the log yet, and so can never take effect."""
        if self.staging is not None:
            self.abort_catch_up(ctx, NOT_LEADER)
        super().abort_membership_change(ctx)

    def abort_catch_up(self, ctx: Context, why: str) -> None:
        """Stop replicating the log to the joining servers, and fail the membership change."""
        assert self.staging is not None
        asker, self.staging = self.staging.asker, None
        self.set_configuration_and_peers(self.configuration)
        if self.role is LEADER:
            self.init_next_and_match_index(ctx)
        send_admin_outcome(ctx, asker, fail(why))

    # -- new servers in a later term ------------------------------------------------------

    def handle_wrong_term_or_peer_reply(self, ctx: Context, src: NodeId, term: int) -> None:
        """Let only a member's higher term depose the leader."""
        if self.role is not LEADER or src in self.configuration:
            super().handle_wrong_term_or_peer_reply(ctx, src, term)
        elif term > self.current_term and self.staging is not None and src in self.staging.nodes:
            self.campaign_above_term(ctx, term)

    def campaign_above_term(self, ctx: Context, term: int) -> None:
        """Step down and seek re-election in a term above a joining server's ``term``.

        That server rejects entries from lower terms. The election counts as a leadership transfer,
        so followers vote even though they recently heard from a leader.
        """
        assert self.staging is not None
        staging, self.staging = replace(self.staging, waiting=()), None
        self.become_follower(ctx, term, None)
        self.staging = staging
        self.start_election(ctx, transfer=True)

    def on_election_timeout(self, ctx: Context, t: ElectionTimeout) -> None:
        """Abort the change if the re-election has timed out."""
        if self.staging is not None:
            self.abort_membership_change(ctx)
        super().on_election_timeout(ctx, t)

    def become_follower(self, ctx: Context, term: int, leader: NodeId | None) -> None:
        """Abort the change if the re-election is lost."""
        if self.staging is not None and self.role is not LEADER:
            self.abort_membership_change(ctx)
        super().become_follower(ctx, term, leader)

    def resume_catch_up(self, ctx: Context, staging: Staging) -> None:
        """Resume replicating the log to the joining servers after this leader's re-election.

        The leader must first have committed an entry in its new term.
        """
        if not staging.waiting:
            self.start_catch_up(ctx, staging.asker, staging.change, staging.nodes)
