"""Failovers: the time from the loss of a working leader to the first commit of its successor.

Suppose that a partition isolates the leader at 2 s. It considers itself leader until 2.3 s, another
server is elected at 2.2 s, and that one commits at 2.21 s. There was no time without a leader, but
the failover took 210 ms.

A leader *works* once its field ``commit_index`` has risen in its term. If a crash, a pause or a
partition keeps it from a majority, it is lost when that begins. Other faults, such as message loss
or a slow disk, may let it go on for a while. It is then lost at its last commit, or when the fault
began if that is later.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import zip_longest
from typing import TYPE_CHECKING

from splitbrain.protocols.process_state import field_names
from splitbrain.protocols.standing import role_of
from splitbrain.scenarios.checks.consensus.run_facts import facts_of
from splitbrain.sim.check.elections import Leadership, term_or_ballot_of
from splitbrain.sim.check.step_watchers import add_after_step_callback

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.cluster.node import Node
    from splitbrain.sim.faults.records import FaultRecord

COMMIT_MONITOR = "leader-commits"
"""The key of a run's `CommitMonitor` in ``RunResult.attached``."""


@dataclass(slots=True)
class _Commits:
    """The commits of one leader in one term.

    Attributes:
        voters: The servers of which it last needed a majority, or () if its process does not say.
        campaign_us: When it stopped following its predecessor.
        has_handed_over: Whether it gave up the leadership on request.
    """

    first_us: int
    last_us: int
    campaign_us: int
    voters: Sequence[str] = ()
    has_handed_over: bool = False


class CommitMonitor:
    """Records when leaders commit. It reads only plain fields, and so cannot change the run."""

    def __init__(self, cluster: Cluster) -> None:
        self.commits: dict[tuple[str, int], _Commits] = {}  # by node and term
        for node in cluster.non_byzantine_nodes.values():
            fields = field_names(node.process)
            if "commit_index" in fields and "role" in fields:
                add_after_step_callback(node, _NodeWatcher(self.commits, fields).after_step)


class _NodeWatcher:
    def __init__(self, commits: dict[tuple[str, int], _Commits], fields: Sequence[str]) -> None:
        self._commits = commits
        self._is_raft = "handed_over" in fields and "configuration" in fields
        self._index: object = None
        self._role: object = None
        self._role_name: str | None = None
        self._campaign_us = 0
        self._current: _Commits | None = None

    def after_step(self, node: Node) -> None:
        process = node.process
        role, index = process.role, process.commit_index
        if role is not self._role:
            if self._role_name == "follower":
                self._campaign_us = node.cluster.now
            self._role, self._role_name, self._current = role, role_of(process), None
        if self._role_name == "leader":
            if type(index) is int and type(self._index) is int and index > self._index:
                self._note_commit(node)
            if self._is_raft and self._current is not None:
                self._current.has_handed_over = process.handed_over
        self._index = index

    def _note_commit(self, node: Node) -> None:
        now_us = node.cluster.now
        if self._current is None:
            first = _Commits(now_us, now_us, self._campaign_us)
            key = node.id, term_or_ballot_of(node.process)
            self._current = self._commits.setdefault(key, first)
        self._current.last_us = now_us
        if self._is_raft:
            self._current.voters = getattr(node.process.configuration, "voters", ())


def failover_times_us(run: RunResult) -> list[int | None]:
    """Return the length of each failover, or None for one that never ends or has no known start."""
    monitor: CommitMonitor | None = run.attached.get(COMMIT_MONITOR)
    if monitor is None or not monitor.commits:
        return []
    groups = [*run.cluster.kinds.values()] or [run.scenario.nodes]
    return [
        length_us for nodes in groups for length_us in _Group(run, monitor, nodes).failovers_us()
    ]


class _Group:
    """The servers of one kind, which elect a leader among themselves."""

    def __init__(self, run: RunResult, monitor: CommitMonitor, nodes: Sequence[str]) -> None:
        self._run = run
        self._commits = monitor.commits
        self._nodes = nodes
        self._faults = [fault for fault in run.fault_records if fault.acted]
        self._stops = facts_of(run).stops
        self._tenures = [tenure for tenure in facts_of(run).tenures if tenure.node in nodes]

    def failovers_us(self) -> Iterator[int | None]:
        working = [
            # A leader that is cut off may not notice that another one has been elected.
            tenure._replace(to_us=min(tenure.to_us, after.from_us)) if after else tenure
            for tenure, after in zip_longest(self._tenures, self._tenures[1:])
            if (tenure.node, tenure.term) in self._commits
        ]
        for old, new in zip_longest(working, working[1:]):
            successor = self._commits[new.node, new.term] if new else None
            lost_us = self._cut_off_since_us(old, old.to_us)
            if lost_us is None and successor and successor.campaign_us < old.to_us:
                # The fault was over before the election that it had caused.
                lost_us = self._cut_off_since_us(old, successor.campaign_us)
            if lost_us is None:
                is_lost = successor is not None or bool(old.ended)
                fault_us = self._other_fault_us(old) if is_lost else None
                if fault_us is None:
                    continue
                lost_us = self._stopped_committing_us(old, fault_us)
            yield None if successor is None or lost_us is None else successor.first_us - lost_us

    def _cut_off_since_us(self, tenure: Leadership, at_us: int) -> int | None:
        """Return since when a leader has been kept from a majority at a time, or None if not."""
        voters = self._commits[tenure.node, tenure.term].voters or self._nodes
        changes_us = {at for stop in self._stops for at in (stop.from_us, stop.until_us)}
        changes_us |= {at for fault in self._faults for at in (fault.began_us, fault.ended_us)}
        in_tenure = (at for at in changes_us if at is not None and tenure.from_us <= at <= at_us)
        since_us = None
        for change_us in sorted(in_tenure, reverse=True):
            if self._reaches_majority(tenure.node, voters, change_us):
                break
            since_us = change_us
        return since_us

    def _reaches_majority(self, leader: str, voters: Sequence[str], at_us: int) -> bool:
        # A stop includes its first instant, even if the node restarts within that.
        unreached = {
            stop.node
            for stop in self._stops
            if stop.from_us == at_us
            or (stop.from_us < at_us and (stop.until_us is None or at_us < stop.until_us))
        }
        if leader in unreached:
            return False
        for fault in self._faults:
            if fault.is_in_force(at_us):
                unreached.update(voter for voter in voters if _separates(fault, leader, voter))
        return 2 * sum(voter not in unreached for voter in voters) > len(voters)

    def _other_fault_us(self, tenure: Leadership) -> int | None:
        """Return the start of the latest fault that can have cost a leader its tenure, or None."""
        commits = self._commits[tenure.node, tenure.term]
        if commits.has_handed_over:
            return None
        starts_us = [
            fault.began_us
            for fault in self._faults
            # The leader had a majority without the nodes that are stopped.
            if not fault.fault.stops
            and (fault.is_in_force(commits.last_us) or fault.began_us > commits.last_us)
            and fault.began_us <= tenure.to_us
        ]
        return max(starts_us, default=None)

    def _stopped_committing_us(self, tenure: Leadership, fault_us: int) -> int | None:
        """Return when a leader stopped working, or None if no request was there to show it."""
        lost_us = max(fault_us, self._commits[tenure.node, tenure.term].last_us)
        was_asked = any(
            request.invoked_us <= tenure.to_us
            and (request.completed_us is None or request.completed_us > lost_us)
            for request in self._run.history
        )
        return lost_us if was_asked else None


def _separates(fault: FaultRecord, one: str, other: str) -> bool:
    """Return whether a fault is a partition that keeps two nodes apart, in either direction."""
    usage = fault.usage
    if one == other or usage.link_ends is not None:
        return False
    return usage.cuts(one, other) or usage.cuts(other, one)
