"""Reads the commit indexes of Raft classes as ``watch`` reads a program's, for `catch_up`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.protocols.api import Log
from splitbrain.protocols.contract import field_of
from splitbrain.protocols.standing import role_of
from splitbrain.scenarios.process.profiles import profile_of
from splitbrain.sim.check.elections import term_or_ballot_of
from splitbrain.sim.check.step_watchers import add_after_step_callback
from splitbrain.sim.check.watched_logs import Reading

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.cluster.node import Node

_UNREAD_LOG: Log[Any] = Log()


class _Seen(NamedTuple):
    """What a node's latest reading was taken from."""

    process: object
    commit_index: int
    role: object
    log: object


class CommitReadings:
    """A reading for each change of a server's commit index or role, and perhaps of its log.

    Attributes:
        servers: The nodes that are read.
        advances: Each server's reading at its latest boot or commit.
        readings: The readings of all servers, in the order in which they were taken.
        outsiders: The servers that some leader did not replicate to, since they were no members.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.advances: dict[str, Reading] = {}
        self.readings: list[Reading] = []
        self.outsiders: set[str] = set()
        self._cluster = cluster
        self.servers: list[str] = []
        self._seen: dict[str, _Seen] = {}
        self._with_logs: set[str] = set()

    def watch(self, *, has_bound: bool) -> None:
        """Start to read. Without a bound there is only a note to give, so we read less."""
        for node in self._cluster.non_byzantine_nodes.values():
            is_bundled_raft = profile_of(type(node.process)) is not None
            if has_bound and is_bundled_raft:  # another class's entries may have any form
                self._with_logs.add(node.id)
            is_wanted = has_bound or is_bundled_raft
            has_commit_index = type(field_of(node.process, "commit_index")) is int
            if is_wanted and has_commit_index and node.id not in self.servers:
                self.servers.append(node.id)
                add_after_step_callback(node, self._after_step)

    def _after_step(self, node: Node) -> None:
        process: Any = node.process
        commit_index, role = process.commit_index, getattr(process, "role", None)
        log = process.log if node.id in self._with_logs else None
        seen = self._seen.get(node.id)
        if seen is None or seen.process is not process:
            is_after_boot = True
        elif seen.commit_index == commit_index and seen.role is role and seen.log is log:
            return
        else:
            is_after_boot = False
        self._seen[node.id] = _Seen(process, commit_index, role, log)
        leads = role_of(process) == "leader"
        has_log = isinstance(log, Log)
        reading = Reading(
            at_us=self._cluster.now,
            node=node.id,
            event=node.step_cause,
            log=log if isinstance(log, Log) else _UNREAD_LOG,
            commit_index=commit_index,
            term=term_or_ballot_of(process) if leads else 0,  # only a leader's term matters
            leads=leads,
            is_after_boot=is_after_boot,
            is_placed=has_log,
            has_leader_role=leads,
        )
        self.readings.append(reading)
        if seen is None or is_after_boot or seen.commit_index != commit_index:
            self.advances[node.id] = reading
        followers = getattr(process, "others", None) if leads else None
        if isinstance(followers, tuple) and len(followers) < len(self.servers) - 1:
            self.outsiders |= set(self.servers) - {node.id, *followers}
