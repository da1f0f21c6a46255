"""Membership changes, as facts: the requests, and the configurations that they put in force.

Suppose that the only voter n1 is asked at 2 s to add n2, which is down until 6 s. In Raft, a server
uses a configuration as soon as it is in its log, so n1 needs n2's vote from 2 s on, although the
change commits only after 6 s. The configuration *in force* is therefore the field ``configuration``
of the latest leader. It goes back to an earlier one if the next leader lacks the entry. For a
protocol without that field, a configuration counts from its observation ``ConfigurationChanged``.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.protocols.contract import field_of
from splitbrain.report.run_timeline.facts import Fact, format_nodes, group_by
from splitbrain.report.run_timeline.faults import RoleAt, intervention_fact
from splitbrain.report.run_timeline.operations import MEMBERSHIP_CHANGE
from splitbrain.report.run_timeline.values import as_data
from splitbrain.sim.check.observation_kinds import documented_kind
from splitbrain.sim.trace.replay import StateReplay

if TYPE_CHECKING:
    from splitbrain.report.run_timeline.record import RunRecord
    from splitbrain.report.run_timeline.states import RoleChange
    from splitbrain.sim.cluster import OperationRecord

_MAX_REQUESTS = 4
# What each class of change asks for, with one node and with several.
_CHANGES = {
    "AddVoter": ("make {} a voter", "make {} voters"),
    "AddLearner": ("make {} a learner", "make {} learners"),
    "Remove": ("remove {}", "remove {}"),
    "Update": ("update {}", "update {}"),
}


class Members(NamedTuple):
    """A configuration. It is joint if it has ``outgoing`` voters, whose majority it needs too."""

    voters: tuple[str, ...] = ()
    outgoing: tuple[str, ...] = ()
    learners: tuple[str, ...] = ()


class Adoption(NamedTuple):
    """The time from which a node uses a configuration."""

    at_us: int
    node: str
    members: Members


def request_facts(record: RunRecord, role_at: RoleAt) -> Iterator[Fact]:
    """Yield each request that was not rejected, as a fault: it may cost the cluster its majority.

    If there are many, the configurations stand for those that succeeded.
    """
    requests = [one for one in record.history if type(one.call).__name__ == MEMBERSHIP_CHANGE]
    left_out = ("fail", "ok") if len(requests) > _MAX_REQUESTS else ("fail",)
    for request in requests:
        changes = _changes_of(request)
        if not changes or (request.outcome and request.outcome.kind in left_out):
            continue
        role = role_at(request.node, request.invoked_us)
        asked = f"{request.node} ({role})" if role else request.node
        clauses = [
            _describe_change(kind, [change["node"] for change in same])
            for kind, same in group_by(changes, lambda change: change["$"]).items()
        ]
        text = f"{asked} is asked to {' and '.join(clauses)}"
        nodes = tuple(dict.fromkeys(change["node"] for change in changes))
        yield intervention_fact(request.invoked_us, nodes, text, "membership change")


def _changes_of(request: OperationRecord) -> list[dict[str, Any]]:
    """Return a request's changes as a trace has them. A user's class of that name has none."""
    changes = as_data(request.call).get("changes")
    if not isinstance(changes, list):
        return []
    return [
        one
        for one in changes
        if isinstance(one, dict) and one.get("$") in _CHANGES and "node" in one
    ]


def _describe_change(kind: str, nodes: Sequence[str]) -> str:
    singular, plural = _CHANGES[kind]
    return (singular if len(nodes) == 1 else plural).format(format_nodes(nodes))


def find_configurations(record: RunRecord) -> list[tuple[int, str, Any]]:
    """Return when and where each configuration was first committed, and the configuration."""
    first: dict[object, tuple[int, str, Any]] = {}
    for at, node, seen, _ in record.honest:
        if documented_kind(seen, ["ConfigurationChanged"]):
            first.setdefault(field_of(seen, "index"), (at, node, field_of(seen, "configuration")))
    return [*first.values()]


def _members_of(configuration: Any) -> Members:
    """Read a configuration, which is a record or its form in a trace."""

    def read(name: str) -> tuple[str, ...]:
        is_traced = isinstance(configuration, dict)
        nodes = configuration.get(name) if is_traced else field_of(configuration, name)
        is_list = isinstance(nodes, list | tuple | set | frozenset)
        return tuple(sorted(map(str, nodes))) if is_list else ()

    return Members(read("voters"), read("voters_outgoing"), read("learners"))


def find_adoptions(record: RunRecord) -> list[Adoption]:
    """Return each node's first value of the field ``configuration``, and the changes of it."""
    if not record.states.roles:
        return []
    replay = StateReplay(record.initial_states())
    current: dict[str, Members] = {}
    adoptions = []
    for event in record.events_with(b'"configuration":', b'"kind":"start"', b'"kind":"crash"'):
        node, delta = event["node"], event.get("delta", {})
        own_delta = {name: delta[name] for name in delta if name == "configuration"}
        replay.apply({**event, "delta": own_delta})
        if node in record.group_of and (own_delta or event["kind"] == "start"):
            members = _members_of(replay.fields(node).get("configuration"))
            if members != current.get(node):
                current[node] = members
                adoptions.append(Adoption(event["t"], node, members))
    return adoptions


def find_configurations_in_force(record: RunRecord) -> list[Adoption]:
    """Return the changes of the configuration in force, without the first configuration.

    A joint one is left out if its leader goes on to the next, and no fault is in the way.
    """
    adoptions = record.cached(find_adoptions)
    if not has_changes(adoptions):
        # Without a trace, only the commits are known, which are too late for the bundled Raft.
        commits = () if record.is_bundled else find_configurations(record)
        observed = (Adoption(at_us, node, _members_of(one)) for at_us, node, one in commits)
        return [one for one in observed if not one.members.outgoing]
    changes = [*_follow_leaders(record, adoptions)]
    steps = {
        change
        for (change, leader), (following, next_leader) in pairwise(changes)
        if change.members.outgoing and leader == next_leader
        if not _is_disturbed(record, change.at_us, following.at_us)
    }
    return [change for change, _ in changes if change not in steps]


def has_changes(adoptions: Sequence[Adoption]) -> bool:
    """Return whether any node has changed its configuration."""
    return len(adoptions) > len({adoption.node for adoption in adoptions})


def _follow_leaders(
    record: RunRecord, adoptions: Sequence[Adoption]
) -> Iterator[tuple[Adoption, RoleChange]]:
    """Yield each change of the latest leader's configuration, with that leader's election."""
    own: dict[str, Members] = {}  # by node
    leaders: dict[int, RoleChange] = {}  # by group, as is `in_force`
    in_force: dict[int, Members] = {}
    roles: dict[str, str] = {}
    # At equal times, the adoptions come first: a leader may append its own removal and step down.
    events: list[Adoption | RoleChange] = [*adoptions, *record.states.roles]
    for event in sorted(events, key=lambda event: event.at_us):
        group = record.group_of[event.node]
        if isinstance(event, Adoption):
            own[event.node] = event.members
        else:
            roles[event.node] = event.role
            if event.role == "leader" and event.term >= leaders.get(group, event).term:
                leaders[group] = event
        leader = leaders.get(group)
        if leader is None or leader.node != event.node or roles[event.node] != "leader":
            continue
        members = own.get(event.node, Members())
        if in_force.setdefault(group, members) != members:
            in_force[group] = members
            yield Adoption(event.at_us, event.node, members), leader


def _is_disturbed(record: RunRecord, from_us: int, to_us: int) -> bool:
    """Return whether a node is stopped, or a partition in force, at any time of a period."""
    periods = [(stop.from_us, stop.until_us) for stop in record.facts.stops]
    periods += [(cut.began_us, cut.ended_us) for cut in record.partitions]
    return any(start < to_us and (end is None or end > from_us) for start, end in periods)


def membership_facts(record: RunRecord) -> Iterator[Fact]:
    """Yield each configuration when it takes effect."""
    for number, (at, node, members) in enumerate(find_configurations_in_force(record)):
        text = f"the voters become {format_nodes(members.voters)}"
        if members.outgoing:
            text += f" jointly with {format_nodes(members.outgoing)}"
        if members.learners:
            text += f", and the learners {format_nodes(members.learners)}"
        yield Fact(at, "membership", _describe_memberships, (node,), text=text, key=number)


def _describe_memberships(facts: Sequence[Fact]) -> str:
    last = facts[-1].text
    return f"{len(facts)} membership changes; {last}" if len(facts) > 1 else last
