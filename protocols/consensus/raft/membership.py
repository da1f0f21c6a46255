"""Cluster membership changes (§6; dissertation §4): by joint consensus, or one server at a time.

A change is safe if the old and the new configuration can never form disjoint majorities. Adding or
removing one voter guarantees that. Any larger change passes through a joint configuration, in which
elections and commitment need a majority of the old voters and one of the new (see ``quorum``).

A server uses the latest configuration in its log, committed or not. Committing a configuration thus
proves that a majority already uses it, and that the previous one can decide nothing any more.
"""

from __future__ import annotations

from collections.abc import Mapping
from itertools import pairwise
from typing import Any

from splitbrain.protocols.api import Context, operation
from splitbrain.protocols.client import fail, info, ok
from splitbrain.protocols.clients.messages import NOT_LEADER, STEPPED_DOWN
from splitbrain.protocols.consensus.raft.admin import Asker, send_admin_outcome
from splitbrain.protocols.consensus.raft.check_quorum import CheckQuorum
from splitbrain.protocols.consensus.raft.configuration import (
    AddLearner,
    AddVoter,
    Change,
    Configuration,
    Remove,
)
from splitbrain.protocols.consensus.raft.entries import Entry
from splitbrain.protocols.consensus.raft.observations import ConfigurationChanged
from splitbrain.protocols.consensus.raft.state import LEADER

CHANGE_IN_PROGRESS = "another change is under way"
NOTHING_COMMITTED = "the leader has committed nothing in its term yet"
TRANSIENT_REASONS = (NOT_LEADER, CHANGE_IN_PROGRESS, NOTHING_COMMITTED)
"""The transient reasons for rejecting a membership change, after which a retry may succeed."""


@operation
class ChangeMembership:
    """Change the cluster's membership. Completes once the new configuration is committed.

    Attributes:
        changes: AddVoter, AddLearner and Remove values; in a scenario, as in ``[{add: n5}]``.
        joint: Whether to use joint consensus (§4.3). None uses it for more than one change.
        auto_leave: Whether to leave the joint configuration as soon as it is committed. Otherwise
            submit empty ``changes`` to leave it.
    """

    changes: tuple[object, ...]
    joint: bool | None = None
    auto_leave: bool = True

    @staticmethod
    def scenario_arguments(given: Mapping[str, Any]) -> dict[str, Any]:
        """Parse scenario arguments like ``changes: [{add: n4}]``. Raise ValueError if malformed."""
        changes = given.get("changes", ())
        listed = changes if isinstance(changes, list | tuple) else (changes,)
        return {**given, "changes": tuple(map(_parse_change, listed))}


_CHANGES: Mapping[str, type[Change]] = {"add": AddVoter, "learner": AddLearner, "remove": Remove}


def _parse_change(raw: object) -> Change:
    if isinstance(raw, Change):
        return raw
    pairs = list(raw.items()) if isinstance(raw, Mapping) else []
    if len(pairs) != 1 or pairs[0][0] not in _CHANGES or not isinstance(pairs[0][1], str):
        raise ValueError(
            f"change {raw!r} is invalid, expected: {{add: n4}}, {{learner: n4}} or {{remove: n4}}, "
            "that is, a mapping from one kind of membership change to a node name"
        )
    word, node = pairs[0]
    return _CHANGES[word](node)


def initial_configuration(server: CheckQuorum) -> Configuration:
    """Return the configuration that a server's parameters give it."""
    if server.voters is not None:
        return Configuration(server.voters, server.learners)
    return Configuration(set(server.members) - set(server.learners), server.learners)


class Membership(CheckQuorum):
    """Keeps the configuration in step with the log, and changes it on request."""

    # -- the configuration in use ---------------------------------------------------------

    def load_configurations(self) -> None:
        """Load the latest configuration from the log, the snapshot or the parameters."""
        if self.snapshot is not None:
            base = (self.snapshot.last_index, self.snapshot.configuration)
        else:
            base = (0, initial_configuration(self))
        later = [
            (index, entry.command)
            for index, entry in enumerate(self.log, self.log.first)
            if index > base[0] and isinstance(entry.command, Configuration)
        ]
        self.configurations = (base, *later)
        self.set_configuration_and_peers(self.configurations[-1][1])

    def set_configuration_and_peers(self, configuration: Configuration) -> None:
        """Make ``configuration`` the active one and recompute the peer list."""
        staged = () if self.staging is None else self.staging.nodes
        members = configuration.members()
        self.configuration = configuration
        everybody = (*members, *(node for node in staged if node not in members))
        self.others = tuple(node for node in everybody if node != self.me)

    def append_entry(self, ctx: Context, command: object) -> None:
        """Let a configuration take effect as soon as the leader appends it."""
        super().append_entry(ctx, command)
        if type(command) is Configuration:
            self.on_configuration_appended(ctx, self.log.last_index, command)

    def on_configuration_appended(
        self, ctx: Context, index: int, configuration: Configuration
    ) -> None:
        """Adopt the leader's new configuration, and start replicating to its members."""
        self.adopt_logged_configuration(index, configuration)
        self.init_next_and_match_index(ctx)
        self.reset_quorum_timer(ctx)  # the new voters have had no time to reply

    def append_new_entries(self, index: int, entries: tuple[Entry, ...]) -> None:
        """Let a configuration take effect as soon as a follower appends it."""
        super().append_new_entries(index, entries)
        for entry_index, entry in enumerate(entries, index):
            if type(entry.command) is Configuration:
                self.adopt_logged_configuration(entry_index, entry.command)

    def adopt_logged_configuration(self, index: int, configuration: Configuration) -> None:
        """Use the configuration at log index ``index`` from now on (dissertation §4.1)."""
        self.configurations = (*self.configurations, (index, configuration))
        self.set_configuration_and_peers(configuration)

    def delete_conflicting_entries(self, index: int) -> None:
        """Undo the configurations among the deleted entries."""
        super().delete_conflicting_entries(index)
        self.revert_configurations_from(index)

    def revert_configurations_from(self, index: int) -> None:
        """Fall back to the last configuration before ``index`` (dissertation §4.1)."""
        if self.configurations[-1][0] >= index:
            self.configurations = tuple(c for c in self.configurations if c[0] < index)
            self.set_configuration_and_peers(self.configurations[-1][1])

    @property
    def promotable(self) -> bool:
        """Whether this server is a voter, or its removal is not yet committed."""
        # A removed server may be the only one whose log is recent enough to win, so it must be able
        # to campaign. Its own vote does not count (dissertation §4.2.2, figure 4.6).
        if super().promotable:
            return True
        changes = pairwise(self.configurations)
        return any(
            old.is_voter(self.me) and at > self.commit_index for (_, old), (at, _) in changes
        )

    # -- changing it ----------------------------------------------------------------------

    def change_membership(self, ctx: Context, asker: Asker, operation: ChangeMembership) -> None:
        """Validate a membership change and submit it."""
        refused = self.reason_to_reject_change(operation)
        if refused:
            send_admin_outcome(ctx, asker, fail(refused))
            if self.role is LEADER and self.transfer is None:
                self.ensure_entry_in_own_term(ctx)  # or a retry would be rejected too
            return
        try:
            change = self.next_configuration(operation)
        except ValueError as error:
            send_admin_outcome(ctx, asker, fail(str(error)))
            return
        self.start_membership_change(ctx, asker, change)

    def start_membership_change(self, ctx: Context, asker: Asker, change: Configuration) -> None:
        """Start a valid membership change."""
        self.propose_change(ctx, asker, change)

    def reason_to_reject_change(self, operation: ChangeMembership) -> str | None:
        """Return the reason why a membership change cannot start now, or None if it can."""
        if self.role is not LEADER:
            return NOT_LEADER
        if self.transfer is not None:
            return f"leadership is being transferred to {self.transfer.to}"
        # Majorities overlap only between consecutive configurations, so allow one change at a time.
        if self.staging is not None or self.configurations[-1][0] > self.commit_index:
            return CHANGE_IN_PROGRESS
        if self.configuration.voters_outgoing and operation.changes:
            return "the configuration is joint: leave it first (no changes)"
        # An earlier leader's uncommitted change may exist in a log that this leader has not seen.
        # Committing in this term ensures that it can never take over (Ongaro, raft-dev, July 2015).
        if not self.has_committed_in_own_term:
            return NOTHING_COMMITTED
        return None

    def next_configuration(self, operation: ChangeMembership) -> Configuration:
        """Return the configuration that ``operation`` leads to. Raise ValueError if invalid."""
        present, changes = self.configuration, operation.changes
        if present.voters_outgoing or not changes:
            return present.leave_joint()
        joint = len(changes) > 1 if operation.joint is None else operation.joint
        if joint:
            return present.enter_joint(operation.auto_leave, changes)
        return present.apply_simple_change(changes)

    def propose_change(self, ctx: Context, asker: Asker, change: Configuration) -> None:
        """Append the new configuration to the log, where it takes effect immediately."""
        self.change_asker = (self.last_index + 1, asker)
        self.propose(ctx, change)

    def on_configuration_committed(
        self, ctx: Context, index: int, configuration: Configuration
    ) -> None:
        """Complete the membership request, and step down if no longer a voter."""
        ctx.observe(ConfigurationChanged(index, configuration))
        asked = self.change_asker
        leaves = configuration.voters_outgoing and configuration.auto_leave
        if asked is not None and asked[0] == index and not leaves:
            self.change_asker = None
            send_admin_outcome(ctx, asked[1], ok())
        # A removed leader stays until now, because it has to commit its own removal (§6).
        leading = self.role is LEADER and index == self.configurations[-1][0]
        if leading and not configuration.is_voter(self.me):
            self.become_follower(ctx, self.current_term, None)

    def leave_joint_if_due(self, ctx: Context) -> None:
        """Propose leaving joint consensus once the joint configuration is committed.

        This applies only if the configuration has ``auto_leave`` set (dissertation §4.3).
        """
        index, present = self.configurations[-1]
        if self.role is not LEADER or index > self.commit_index or not present.auto_leave:
            return
        if self.change_asker is not None:
            self.change_asker = (self.last_index + 1, self.change_asker[1])
        self.propose(ctx, present.leave_joint())

    def step_down(self, ctx: Context) -> None:
        """Abandon a membership change in progress."""
        super().step_down(ctx)
        self.abort_membership_change(ctx)

    def abort_membership_change(self, ctx: Context) -> None:
        """Report a proposed change as indeterminate, because the next leader may commit it."""
        if self.change_asker is not None:
            send_admin_outcome(ctx, self.change_asker[1], info(STEPPED_DOWN))
            self.change_asker = None
