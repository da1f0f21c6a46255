"""Explains why no operation succeeded for a while: the servers could not form a majority.

A link counts as broken if it delivered nothing, and a fault that still blocks it has dropped one of
its messages. A random loss proves nothing, since the next message might have arrived. A link that
carried no message counts as working, and a path may lead through other servers.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from splitbrain._runtime.text import join_first
from splitbrain.protocols.contract import declaration_of
from splitbrain.report.diagnosis.model import Cause
from splitbrain.report.diagnosis.voters import Voters, voters_in_force
from splitbrain.report.number_format import format_timestamp
from splitbrain.scenarios.checks.consensus.run_facts import facts_of
from splitbrain.scenarios.checks.inputs.failed_operations import has_succeeded
from splitbrain.scenarios.runs.failed_admin_operations import is_administrative
from splitbrain.sim.node_lists import format_nodes
from splitbrain.sim.reasons import decode_drop_reason

if TYPE_CHECKING:
    from splitbrain.report.diagnosis.silence import Finding, Past
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.check.elections import Leadership
    from splitbrain.sim.cluster import OperationRecord
    from splitbrain.sim.faults.records import FaultRecord

_MAX_LISTED = 4


class _Obstacle(NamedTuple):
    """What kept the servers from forming a majority, as a `Cause`'s reason and in words."""

    reason: str
    text: str


def explain_missing_majority(run: RunResult, past: Past, call: OperationRecord) -> Cause | None:
    """Explain why neither ``call`` nor any later operation has succeeded."""
    since_us = call.invoked_us
    until_us = past.until_us
    later_calls = (other for other in run.history if other.invoked_us >= since_us)
    if any(has_succeeded(other) and (other.completed_us or 0) <= until_us for other in later_calls):
        return None
    tenures = facts_of(run).tenures
    servers = _servers(run, tenures)
    configurations = voters_in_force(run, servers, since_us, until_us)
    changes_members = any(
        is_administrative(other) and hasattr(other.call, "changes") for other in run.history
    )
    needs_majority = _needs_majority(run, servers, configurations, changes_members)
    min_servers = 2 if needs_majority else 3  # a pair is usually a primary and its backup
    if len(servers) < min_servers:
        return None

    blocking = {record.index for record in run.fault_records if blocks_messages(record, until_us)}
    links = _Links(past, servers, configurations, since_us, blocking)
    leader = _only_leader(tenures, since_us, until_us)
    obstacle = (
        _find_no_majority(links, changes_members and bool(configurations))
        or _find_deaf_leader(links, leader)
        or _find_waiting_disks(past, links, leader, call)
    )
    if obstacle is None:
        return None
    period = f"from {format_timestamp(since_us)} to {format_timestamp(until_us)}"
    return Cause(
        "no-majority",
        obstacle.reason,
        f"no operation invoked {period} succeeded in that time, and {obstacle.text}",
        call.node,
        is_circumstantial=not needs_majority,
    )


def blocks_messages(record: FaultRecord, at_us: int) -> bool:
    """Return whether a fault is in force at a time, and lets none of its messages through."""
    fault = record.fault
    return (
        fault.affects == "network" and fault.without_end == "blocks" and record.is_in_force(at_us)
    )


def _servers(run: RunResult, tenures: Sequence[Leadership]) -> Sequence[str]:
    """Return the nodes of the leaders' kind, or without a leader those that clients talk to."""
    kinds = run.scenario.kinds
    if tenures:
        first_leader = tenures[0].node
        for kind in kinds.each:
            if first_leader in kind.nodes:
                return kind.nodes
    return kinds.servers


def _only_leader(tenures: Sequence[Leadership], since_us: int, until_us: int) -> str | None:
    """Return the node that led throughout a period, if no other led in any part of it."""
    begun = (tenure for tenure in tenures if tenure.from_us <= until_us)
    overlapping = [tenure for tenure in begun if not tenure.ended or tenure.to_us > since_us]
    if len(overlapping) != 1:
        return None
    (only,) = overlapping
    return only.node if only.from_us <= since_us and only.to_us >= until_us else None


def _needs_majority(
    run: RunResult, servers: Sequence[str], configurations: Sequence[Voters], changes_members: bool
) -> bool:
    """Return whether the servers run Raft, whose quorums are majorities, and who votes is known.

    No trace shows the size of a quorum, and terms or ballots do not imply it: Flexible Paxos may
    commit with two of five servers.
    """
    processes = [run.cluster.nodes[node].process for node in servers if node in run.cluster.nodes]
    has_non_voters = len(processes) < len(servers) or any(map(_lists_members, processes))
    are_voters_known = bool(configurations) or not (has_non_voters or changes_members)
    return all(map(_has_raft_fields, processes)) and are_voters_known


def _lists_members(process: object) -> bool:
    return bool(getattr(process, "voters", None) or getattr(process, "learners", None))


def _has_raft_fields(process: object) -> bool:
    declared = declaration_of(type(process)).fields
    names = (declared.get(role, role) for role in ("voted_for", "commit_index"))
    return all(name is not None and hasattr(process, name) for name in names)


class _Links:
    """Which servers could reach each other, from ``since_us`` to the end of ``past``.

    ``blocking`` has the indexes of the faults whose drops show that a link is broken. Without
    ``configurations``, all servers vote.

    Attributes:
        outages: The servers that were down or paused all that time.
        up: The other servers.
    """

    def __init__(
        self,
        past: Past,
        servers: Sequence[str],
        configurations: Sequence[Voters],
        since_us: int,
        blocking: Collection[int],
    ) -> None:
        self._servers = servers
        self._configurations = configurations or [Voters(tuple(servers))]
        self.outages: dict[str, Finding] = {}
        for node in servers:
            outage = past.outage(node)
            if outage and past.events[outage.event or 0]["t"] <= since_us:
                self.outages[node] = outage
        self.up = [node for node in servers if node not in self.outages]
        first = past.first_at(since_us)
        dropped = set()
        delivered = set()
        for event_id in range(first, past.last + 1):
            event = past.events[event_id]
            if event["kind"] == "drop" and decode_drop_reason(event["reason"]).fault in blocking:
                dropped.add((event["src"], event["node"]))
            elif event["kind"] == "message" and (event["cause"] or 0) >= first:
                delivered.add((event["src"], event["node"]))
        self._broken = dropped - delivered

    def is_majority(self, nodes: Sequence[str]) -> bool:
        """Return whether some nodes are a quorum of any configuration that is in force."""
        return any(voters.has_majority_in(nodes) for voters in self._configurations)

    def describe_voters(self, *, may_have_changed: bool) -> str:
        first, *others = self._configurations
        do_all_vote = not (others or first.outgoing) and {*first.incoming} == {*self._servers}
        if do_all_vote and not may_have_changed:
            return f"the {len(self._servers)} servers"
        return f"the voters in force ({', or else '.join(map(str, self._configurations))})"

    def connected_to(self, node: str, *, is_inbound: bool) -> list[str]:
        """Return a node, and the servers that can reach it or else those that it can reach."""
        connected = [node]
        remaining = [other for other in self.up if other != node]
        for member in connected:  # grows during the loop
            cut_off = []
            for other in remaining:
                link = (other, member) if is_inbound else (member, other)
                if link in self._broken:
                    cut_off.append(other)
                else:
                    connected.append(other)
            remaining = cut_off
        return connected

    def groups(self) -> Iterator[list[str]]:
        """Yield the groups of running servers in which each can reach every other."""
        remaining = self.up
        while remaining:
            senders = self.connected_to(remaining[0], is_inbound=True)
            receivers = self.connected_to(remaining[0], is_inbound=False)
            group = set(senders) & set(receivers)
            yield [node for node in remaining if node in group]
            remaining = [node for node in remaining if node not in group]

    def describe_outages(self) -> Iterator[str]:
        by_reason: dict[str, list[str]] = defaultdict(list)
        for node, outage in self.outages.items():
            if any(node in one.incoming or node in one.outgoing for one in self._configurations):
                by_reason[outage.reason].append(node)
        for reason, nodes in by_reason.items():
            yield f"{format_nodes(nodes)} {'was' if len(nodes) == 1 else 'were'} {reason}"


def _find_no_majority(links: _Links, changes_members: bool) -> _Obstacle | None:
    groups = [*links.groups()]
    if any(map(links.is_majority, groups)):
        return None
    facts = [*links.describe_outages()]
    if links.is_majority(links.up):
        sides = [format_nodes(group) for group in groups[:_MAX_LISTED]]
        if len(groups) > _MAX_LISTED:
            sides.append("…")
        facts.append(f"dropped messages separated {' | '.join(sides)}")
    voters = links.describe_voters(may_have_changed=changes_members)
    what = f"no majority of {voters} was up and connected"
    return _Obstacle("disconnected", f"{what}: {'; '.join(facts)}")


def _find_deaf_leader(links: _Links, leader: str | None) -> _Obstacle | None:
    if leader is None or leader not in links.up:
        return None
    heard = links.connected_to(leader, is_inbound=True)
    if links.is_majority(heard):
        return None
    unheard = format_nodes(node for node in links.up if node not in heard)
    facts = [*links.describe_outages(), f"the messages to it from {unheard} were dropped"]
    what = f"the leader {leader} could not hear a majority"
    return _Obstacle("deaf-leader", f"{what}: {'; '.join(facts)}")


def _find_waiting_disks(
    past: Past, links: _Links, leader: str | None, call: OperationRecord
) -> _Obstacle | None:
    """Find servers whose messages wait for an fsync: the leader, or too many for a majority."""
    waiting_since_us: dict[str, int] = {}
    for step in past.steps_waiting_for_disk():
        if step["node"] in links.up:
            waiting_since_us.setdefault(step["node"], step["t"])
    others = [node for node in links.up if node not in waiting_since_us]
    if leader not in waiting_since_us and links.is_majority(others):
        return None
    # Every write waits for a moment. This one must have begun when the call first reached its node.
    reached_us = _first_arrivals_us(past, call)
    has_held_up_call = any(
        node in reached_us and since_us <= reached_us[node]
        for node, since_us in waiting_since_us.items()
    )
    if not has_held_up_call:
        return None
    facts = [*links.describe_outages(), _describe_disks(waiting_since_us)]
    return _Obstacle("disk", "; ".join(facts))


def _first_arrivals_us(past: Past, call: OperationRecord) -> dict[str, int]:
    """Return when the first request of a call that reached each node arrived there."""
    arrivals_us = {}
    for request in past.sent_by(call.node, past.first_at(call.invoked_us)):  # the earliest is last
        if request.has_arrived:
            arrival = request.last_event
            arrivals_us[arrival["node"]] = arrival["t"]
    return arrivals_us


def _describe_disks(waiting_since_us: Mapping[str, int]) -> str:
    in_order = sorted(waiting_since_us, key=lambda node: waiting_since_us[node])
    disks = [f"of {node} since {format_timestamp(waiting_since_us[node])}" for node in in_order]
    return f"messages have waited for the disk {join_first(disks, _MAX_LISTED)}"
