"""Reads the commit indexes of Raft classes as ``watch`` reads a program's, for `catch_up`.

This runs after every step of a campaign. So a change is only noted as a plain tuple, and becomes a
`Reading` if the check asks for it.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Collection, Iterator
from operator import itemgetter
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.protocols.api import Log
from splitbrain.protocols.contract import declaration_of, field_of, has_role
from splitbrain.protocols.standing import role_of
from splitbrain.scenarios.process.class_under_test import under_test
from splitbrain.sim.check.catch_up import Following
from splitbrain.sim.check.elections import term_or_ballot_of
from splitbrain.sim.check.step_watchers import add_after_step_callback
from splitbrain.sim.check.watched_logs import Reading

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.cluster.node import Node

_UNREAD_LOG: Log[Any] = Log()


class _Standing(NamedTuple):
    """A server in one role of one incarnation. Its ``term`` matters only if it leads."""

    node: str
    process: object
    leads: bool
    term: int


def _membership_field(process: object) -> str:
    """Return the field that says which servers are members, or "" if all of them are."""
    # The bundled Raft's `others` says only whom a leader sends to, and a bug may omit a member.
    # Its configuration can be trusted, because `replicated-log` compares it with the log.
    if under_test(type(process)).family == "raft":
        return "configuration"
    # Another Raft may change its membership in any way, so its list of peers is all that we have.
    return "" if declaration_of(type(process)).membership == "fixed" else "others"


class CommitReadings:
    """Each change of a server's commit index or role, and perhaps of its log.

    Attributes:
        servers: The nodes that are read.
        advanced_us: When each server last booted, or changed its commit index.
        joined_us: For each server that was no member at some time of a leader's term, when it
            became one, or None if it ended that term as none.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.servers: list[str] = []
        self.advanced_us: dict[str, int] = {}
        self.joined_us: dict[Following, int | None] = {}
        self._cluster = cluster
        # The time, the trace event, the standing, the commit index and the log, if it is read.
        self._changes: list[tuple[int, int, _Standing, int, Log[Any] | None]] = []

    def watch(self, *, has_bound: bool) -> None:
        """Start reading. Without a bound, read only the bundled Raft's servers, for a note."""
        for node in self._cluster.non_byzantine_nodes.values():
            process = node.process
            is_bundled_raft = under_test(type(process)).family == "raft"
            if node.id in self.servers or not (has_bound or is_bundled_raft):
                continue
            if has_role(process, "role") and type(field_of(process, "commit_index")) is int:
                self.servers.append(node.id)
                # Only the bundled Raft's log is read, because another one may have any form.
                reader = self._reader(has_bound and is_bundled_raft, _membership_field(process))
                add_after_step_callback(node, reader)

    def _reader(self, reads_log: bool, membership_field: str) -> Callable[[Node], None]:
        """Return the function that reads one server after each of its steps."""
        process: Any = None
        standing: _Standing
        role = log = membership = None
        commit_index = 0

        def after_step(node: Node) -> None:
            nonlocal process, standing, role, commit_index, log, membership
            now: Any = node.process
            has_new_role = now is not process or now.role is not role
            has_advanced = now is not process or now.commit_index != commit_index
            if not (has_new_role or has_advanced or (reads_log and now.log is not log)):
                return
            if type(now.commit_index) is not int:  # the contract of `replicated-log` reports that
                return
            process, role, commit_index = now, now.role, now.commit_index
            log = now.log if reads_log else None
            at_us = self._cluster.now
            if has_new_role:
                standing = _Standing(node.id, now, role_of(now) == "leader", term_or_ballot_of(now))
            if has_advanced:
                self.advanced_us[node.id] = at_us
            if standing.leads and membership_field:
                previous = membership
                membership = getattr(now, membership_field, None)
                if has_new_role or membership is not previous:
                    self._note_members(standing, membership)
            self._changes.append((at_us, node.step_cause, standing, commit_index, log))

        return after_step

    def _note_members(self, leader: _Standing, membership: object) -> None:
        members: Collection[object] = self.servers
        if isinstance(membership, tuple):
            members = membership
        elif hasattr(membership, "members"):
            members = membership.members()
        for node in self.servers:
            following = Following(leader.node, leader.term, node)
            if node not in members:
                self.joined_us[following] = None
            elif self.joined_us.get(following, 0) is None:
                self.joined_us[following] = self._cluster.now

    def readings(self, *, with_logs: bool, from_us: int = 0) -> Iterator[Reading]:
        """Yield the readings in order, beginning with each server's last one before a time."""
        start = bisect_left(self._changes, from_us, key=itemgetter(0))
        standing_of = itemgetter(2)
        earlier = {standing_of(change).node: change for change in self._changes[:start]}
        changes = [*sorted(earlier.values(), key=itemgetter(0)), *self._changes[start:]]
        latest: dict[str, tuple[_Standing, int]] = {}
        for at_us, event, standing, commit_index, log in changes:
            before, committed_before = latest.get(standing.node, (None, 0))
            if not with_logs and standing is before and commit_index == committed_before:
                continue
            latest[standing.node] = standing, commit_index
            shown = log if with_logs else None
            yield Reading(
                at_us,
                standing.node,
                event,
                _UNREAD_LOG if shown is None else shown,
                commit_index,
                standing.term,
                standing.leads,
                is_after_boot=before is None or before.process is not standing.process,
                is_placed=shown is not None,
                has_leader_role=standing.leads,
            )
