"""Leadership by role: the checks on leaders, and tenures for the metric ``elections``.

A leader is a process whose ``role`` is the string ``leader`` or an enum member of that name, in any
case. Nodes may stay down; the scenario must leave as many up as the protocol needs.

If no node is ever ``leader`` but some have an unfamiliar role such as ``primary``, that may be the
protocol's name for the leader, so the verdict is Unknown.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import nullcontext, suppress
from enum import Enum
from functools import cached_property
from operator import is_
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain._runtime.watchdog import one_step
from splitbrain.protocols.contract import field_of, has_role, kind_of
from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.checks.inputs.checker_inputs import correct_nodes, stable_from
from splitbrain.scenarios.checks.inputs.command_inputs import command_needs
from splitbrain.sim.check.cluster_state import ClusterState
from splitbrain.sim.check.elections import (
    BECAME,
    STEPPED,
    TERM_FIELDS,
    LeaderEvent,
    term_or_ballot_of,
)
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.invariants import EventuallyAlways
from splitbrain.sim.check.result import Obligation, Ok, Result, Unknown, Violated
from splitbrain.sim.check.step_watchers import add_after_step_callback
from splitbrain.sim.check.stream import NODE_EVENTS, STOPS
from splitbrain.sim.cluster.roles import LeaderLine, LoggedRoles, role_of
from splitbrain.sim.units import format_duration

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.cluster.node import Node

ROLE_MONITOR = "roles"
"""The key of a run's `RoleMonitor` in ``RunResult.attached``."""
ONE_LEADER = Obligation(
    "eventual-leader", "final periods", "the run ended before a leader was due", liveness=True
)
OBLIGATIONS = (ONE_LEADER,)
ELECTION_SAFETY = Obligation("one-leader-per-term", "terms with a leader", "no node ever led")
_DOWN = object()  # stands for the role of a node that is down
_DOCUMENTED_ROLES = {"leader", "candidate", "follower"}
_LEADER_ROLE = 'the role "leader" for the node that leads, or an enum with the member LEADER'


class _LeaderMonitor(EventuallyAlways):
    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster, _exactly_one_leader)
        # `surplus` watches only for several leaders at once. If the leader may be Byzantine, that
        # is the only violation. If roles come from log lines, it makes the check inconclusive.
        is_logged = any(
            getattr(node.process, "role_patterns", ()) for node in cluster.nodes.values()
        )
        is_needed = cluster.byzantine or is_logged
        self.surplus = EventuallyAlways(cluster, _at_most_one_leader) if is_needed else None
        self.string_roles: set[str] = set()
        self._watched = tuple(cluster.non_byzantine_nodes.values())
        self._roles: list[object] = []  # at the last evaluation, if that counted
        # A property may depend on other nodes, but a declared field changes only in its own steps.
        self._places = {
            node.id: place
            for place, node in enumerate(self._watched)
            if isinstance(node.spec.defaults.get("role"), Enum)
        }

    def _on_step(self, node: Node) -> None:
        """Only count a step that keeps its node's role, as nearly all steps do."""
        place = self._places.get(node.id)
        is_watching = self._roles and not (self._unstarted or self._is_stopped)
        if is_watching and place is not None and node.process.role is self._roles[place]:
            self._steps_after_boot += 1
            self._evaluations.append(self.cluster.engine.now)
            return
        super()._on_step(node)
        self._note_role(node)

    @one_step
    def _after_change(self, nodes: tuple[NodeId, ...], events: tuple[int, ...]) -> None:
        """Evaluate the predicate, unless every node has the role that it had last time."""
        roles = self._read_roles()
        if roles and self._roles and all(map(is_, roles, self._roles, strict=False)):
            self._evaluations.append(self.cluster.engine.now)
            return
        super()._after_change(nodes, events)
        self._roles = roles if any(node.up for node in self._watched) else []

    def _read_roles(self) -> list[object]:
        """Return each node's role, or [] if they cannot be read safely outside the predicate."""
        if self._apps.booted or self._apps.commands:
            return []
        try:
            return [
                getattr(node.process, "role", None) if node.up else _DOWN for node in self._watched
            ]
        except Exception:  # raised by a property; the predicate will report it
            return []

    def _note_role(self, node: Node) -> None:
        role = field_of(node.process, "role")
        if type(role) is str and role:  # an enum shows by its members whether it has a leader
            self.string_roles.add(role.lower())


def watch_leaders(cluster: Cluster, parameters: Mapping[str, Any]) -> EventuallyAlways:
    """Install a monitor that records the periods in which there is not exactly one leader.

    Such a period occurs whenever the leader changes.
    """
    return _LeaderMonitor(cluster)


def check_eventual_leader(run: RunResult, parameters: Mapping[str, Any]) -> Result:
    """Check that the cluster elects a stable leader in time.

    From the check's deadline until the end of the run, the same live node must be the only leader.
    """
    monitor: _LeaderMonitor = run.attached["eventual-leader"]
    evidence = Evidence(ONE_LEADER)
    due_us = stable_from(run) + parameters["bound_us"]
    if not any(node in run.scenario.nodes for node, _ in monitor.present.items()):
        why = "no node is up when the run ends, so none can lead; end the crashes with `for`"
        return evidence.undecided(ONE_LEADER, why)
    if not any(map(_can_lead, monitor.present.processes)):
        if needs := command_needs(run, ("role",)):
            return evidence.undecided(ONE_LEADER, f"no node shows a role: expected {needs}", needs)
        needs = 'a field `role`: the string "leader", or an enum with the member LEADER'
        return evidence.undecided(ONE_LEADER, _why_none_can_lead(monitor.present), needs)
    result = monitor.result(due_us)
    if why := _doubt_about_logged_roles(run, monitor, due_us):
        if rivals := _find_rival_lines(run, due_us):
            return _violate_by_rival_lines(evidence, *rivals, due_us)
        return evidence.undecided(ONE_LEADER, why)
    if isinstance(result, Violated) and (why := _unfamiliar_roles(run, monitor.string_roles)):
        return evidence.undecided(ONE_LEADER, why, _LEADER_ROLE)
    byzantine = ", ".join(node for node in run.scenario.nodes if node in run.cluster.byzantine)
    if isinstance(result, Violated) and byzantine and monitor.surplus:
        evidence.undecided(
            ONE_LEADER, f"no correct node is the leader; {byzantine} (Byzantine) may be"
        )
        result = monitor.surplus.result(due_us)
    if isinstance(result, Unknown):
        return evidence.undecided(ONE_LEADER, result.why, due_us=result.due_us)
    evidence.count(ONE_LEADER)
    if isinstance(result, Ok):
        return evidence.verdict(result.why, result.evidence)
    counterexample = result.counterexample
    return evidence.violate(
        ONE_LEADER,
        result.happened,
        counterexample.nodes,
        counterexample.time_us,
        counterexample.event_ids,
        explanation=counterexample.explanation,
    )


def _why_none_can_lead(state: ClusterState) -> str:
    for process in state.processes:
        if isinstance(role := field_of(process, "role"), Enum):
            enum = type(role).__name__
            members = ", ".join(type(role).__members__)
            return (
                f"the field `role` cannot identify a leader: expected the enum {enum} to have the "
                f"member LEADER, but it has only {members}; rename the leader's"
            )
    return (
        "no live process has a field `role` that could identify a leader; add one, or declare "
        '@sb.contract(role="FIELD")'
    )


def _unfamiliar_roles(run: RunResult, roles: set[str]) -> str:
    """Describe the roles of a run without a leader if they may be misnamed, or else return ""."""
    is_watched = "role" in run.scenario.kinds.watched
    if is_watched and roles == {"follower"}:  # as a misspelled comparison would give
        return "`watch` showed only followers: either nobody was elected, or its `role` is wrong"
    if "leader" in roles or roles <= _DOCUMENTED_ROLES:
        return ""
    listed = ", ".join(map(repr, sorted(roles)))
    why = f"no node ever had the role leader, only {listed}: expected {_LEADER_ROLE}"
    if is_watched:
        return f"{why}; `watch` can compare instead, as in role: \"state == 'primary'\""
    return f"{why}; a property named `role` can translate the names"


def _term_of(holder: object) -> object:
    """Return a term, ballot or view, or None. Unlike a number, a ballot may include its owner."""
    values = (field_of(holder, name) for name in TERM_FIELDS)
    return next((value for value in values if type(value) is int or isinstance(value, tuple)), None)


class _Claim(NamedTuple):
    """A node's first step as the leader of a term. ``term`` is None if it is unknown."""

    term: object
    node: str
    at_us: int
    event: int


class TermMonitor:
    """Records when each node first had the role leader in each term.

    Attributes:
        claims: The time and the trace event, by term and node.
        roles: All roles that nodes have had.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.claims: dict[tuple[object, str], tuple[int, int]] = {}
        self.roles: set[str] = set()
        for node in cluster.non_byzantine_nodes.values():
            add_after_step_callback(node, self._after_step)

    def _after_step(self, node: Node) -> None:
        if has_role(node.process, "role") and (role := role_of(node.process)):
            self.roles.add(role)
            if role == "leader":
                claim = _term_of(node.process), node.id
                self.claims.setdefault(claim, (node.cluster.now, node.step_cause))


def check_one_leader_per_term(run: RunResult, parameters: Mapping[str, Any]) -> Result:
    """Check Raft's Election Safety: no two nodes lead in one term, even one after the other."""
    monitor: TermMonitor = run.attached[ELECTION_SAFETY.id]
    evidence = Evidence(ELECTION_SAFETY)
    first_by_term: dict[object, _Claim] = {}
    for claim in _claims_in_order(run, monitor):
        first = first_by_term.setdefault(claim.term, claim)
        if claim.term is not None and first.node != claim.node:
            return evidence.violate(
                ELECTION_SAFETY,
                _describe_second_leader(run, first, claim),
                (first.node, claim.node),
                claim.at_us,
                (first.event, claim.event),
                fields=("role", *TERM_FIELDS),
            )
    processes = [run.cluster.nodes[node].process for node in correct_nodes(run)]
    electors = [
        process
        for process in processes
        if has_role(process, "role") and _term_of(process) is not None
    ]
    # Either some leader's term is unknown, or there is no leader and no node with a role and term.
    if None in first_by_term or not (first_by_term or electors):
        needs = command_needs(run, ("role", "term"))
        needs = needs or "the fields `role` and `term`, or ctx.observe(BecameLeader(term))"
        return evidence.undecided(ELECTION_SAFETY, f"no term is known: expected {needs}", needs)
    if not first_by_term and (why := _unfamiliar_roles(run, monitor.roles)):
        return evidence.undecided(ELECTION_SAFETY, why, _LEADER_ROLE)
    if len(processes) == 1 or len(electors) == 1:
        return evidence.lacks(ELECTION_SAFETY, "only one node has a role, so it had no rival")
    evidence.count(ELECTION_SAFETY, len(first_by_term))
    return evidence.verdict("no term had two leaders")


def _claims_in_order(run: RunResult, monitor: TermMonitor) -> list[_Claim]:
    """Return the claims that roles or observations show, earliest first."""
    claims = dict(monitor.claims)
    # Observations also show a leadership that began and ended within one step.
    for at_us, node, observation, event in run.honest(run.settled):
        if kind_of(observation) == BECAME:
            process_term = _term_of(run.cluster.nodes[node].process)
            observed_term = _term_of(observation)
            if type(process_term) is int or (process_term is None and observed_term):
                claims.setdefault((observed_term, node), (at_us, event))
    records = [_Claim(term, node, at_us, event) for (term, node), (at_us, event) in claims.items()]
    return sorted(records, key=lambda claim: claim.at_us)


def _describe_second_leader(run: RunResult, first: _Claim, second: _Claim) -> str:
    won_at = format_duration(first.at_us)
    why = f"{second.node} leads term {second.term}, which {first.node} won at {won_at}"
    kinds = run.cluster.kinds.values()
    if any((second.node in members) != (first.node in members) for members in kinds):
        why += "; their kinds differ, but this check takes all nodes for one group"
    return why


def _doubt_about_logged_roles(run: RunResult, monitor: _LeaderMonitor, due_us: int) -> str:
    """Return why the roles that commands have printed cannot decide the check, or ""."""
    logged = run.cluster.get_or_create_shared_state(LoggedRoles)
    if not logged.nodes or run.end_us < due_us:
        return ""
    if "leader" not in logged.matched:
        return "no line of output matched a pattern for `leader` in `roles`"
    if len(logged.nodes) > 1 and logged.matched == {"leader"}:
        return "only the pattern for `leader` in `roles` matched, so stepping down is invisible"
    if monitor.surplus and isinstance(monitor.surplus.result(due_us), Violated):
        return (
            "several nodes last printed that they lead; either they do, or `roles` misses the "
            "line with which a leader steps down. To tell which, read their output with "
            "`splitbrain trace RUN --logs`"
        )
    return ""


def _find_rival_lines(run: RunResult, due_us: int) -> tuple[LeaderLine, LeaderLine] | None:
    """Return the first two lines after the deadline in which different nodes claim to lead.

    They violate the check even if ``roles`` misses a step-down between them, because the leader
    must not change after the deadline either.
    """
    latest = None
    for line in run.cluster.get_or_create_shared_state(LoggedRoles).leader_lines:
        if line.at_us < due_us or line.node in run.cluster.byzantine:
            continue
        if latest is not None and latest.node != line.node:
            return latest, line
        latest = line
    return None


def _violate_by_rival_lines(
    evidence: Evidence, first: LeaderLine, second: LeaderLine, due_us: int
) -> Result:
    what = (
        f"{first.node} and {second.node} both printed that they lead after the deadline of "
        f"{format_duration(due_us)}"
    )
    nodes = first.node, second.node
    events = first.event, second.event
    return evidence.violate(ONE_LEADER, what, nodes, second.at_us, events, fields=("role",))


def _leaders(state: ClusterState) -> list[str]:
    return [node for node, process in state.items() if role_of(process) == "leader"]


def _exactly_one_leader(state: ClusterState) -> str | None:
    leaders = _leaders(state)
    if len(leaders) > 1:
        return f"{' and '.join(leaders)} are leaders"
    return None if leaders else "no live node has the role leader"


def _at_most_one_leader(state: ClusterState) -> str | None:
    return _exactly_one_leader(state) if _leaders(state) else None


def _can_lead(process: object) -> bool:
    role = field_of(process, "role", 0)  # 0 if there is no such field; None may become a role
    if isinstance(role, Enum):
        return any(name.lower() == "leader" for name in type(role).__members__)
    return role is None or isinstance(role, str)


def _caches(process: object) -> bool:
    """Return whether reading the role or the term would store it in the process."""
    attributes = (getattr(type(process), name, None) for name in ("role", *TERM_FIELDS))
    return any(isinstance(attribute, cached_property) for attribute in attributes)


class _Leadership(NamedTuple):
    process: object  # tells the node's incarnations apart
    term: int


class RoleMonitor:
    """Derives leader events from ``role``, for protocols that do not emit them.

    A crash removes the events of the steps that it undoes. An ``optional`` monitor must not change
    the run, so it ignores properties that raise.
    """

    def __init__(self, cluster: Cluster, optional: bool = False) -> None:
        self.events: list[LeaderEvent] = []
        self.is_watching = False  # whether any node has a role that can be read
        self._ignored = suppress(Exception) if optional else nullcontext()
        self._leading: dict[str, _Leadership] = {}  # by node
        self._pending: dict[str, list[LeaderEvent]] = {}  # by node: those that await an fsync
        for node in cluster.non_byzantine_nodes.values():
            with self._ignored:
                if not (optional and _caches(node.process)) and has_role(node.process, "role"):
                    add_after_step_callback(node, self._after_step)
                    self.is_watching = True

        def note_stop(node: str, kind: str, event: int) -> None:
            if NODE_EVENTS.get(kind) not in STOPS:
                return
            undone = self._pending.pop(node, [])
            for undone_event in undone:
                self.events.remove(undone_event)
            if self._leading.pop(node, None) or undone:
                self.events.append((cluster.now, node, kind, 0))

        cluster.lifecycle_observers.append(note_stop)

    def _after_step(self, node: Node) -> None:
        process = node.process
        term = None
        with self._ignored:
            term = term_or_ballot_of(process) if role_of(process) == "leader" else None
        before = self._leading.pop(node.id, None)
        if term is not None:
            self._leading[node.id] = _Leadership(process, term)
            if before is None or before.process is not process or before.term != term:
                self._record(node, BECAME, term)
        elif before is not None:
            self._record(node, STEPPED, before.term)

    def _record(self, node: Node, kind: str, term: int) -> None:
        event = node.cluster.now, node.id, kind, term
        self.events.append(event)
        if node.disk is not None:
            pending = self._pending.setdefault(node.id, [])
            pending.append(event)
            node.when_durable(lambda: pending.remove(event))


def final_term(run: RunResult) -> int:
    """Return the highest term that a server is in at the end of a run, or stored before a crash."""
    terms = [0]
    for node in correct_nodes(run):
        with suppress(Exception):  # a property may not be defined for a node that is down
            terms.append(term_or_ballot_of(run.cluster.nodes[node].process))
    return max(terms)
