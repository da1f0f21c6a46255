"""Checks replicated-log invariants after every step of a node.

Only invariants that depend on a changed field are evaluated.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from functools import partial
from itertools import compress
from operator import attrgetter, is_not
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.protocols.contract import declaration_of, has_role
from splitbrain.protocols.spec import spec_of
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.replicated_log.adapter import (
    NEEDS,
    RaftAdapter,
    UnreadableStateError,
    describe_sliced_log,
    needs_adapter,
)
from splitbrain.sim.check.replicated_log.cluster_rules import (
    CLUSTER_RULES,
    STATE_MACHINE_SAFETY,
    compare_applied_state,
)
from splitbrain.sim.check.replicated_log.fast_path import passes_fast_path
from splitbrain.sim.check.replicated_log.inference import MembershipEvidence, read_other_attributes
from splitbrain.sim.check.replicated_log.machines import EQUAL_STATES, MachineRecord
from splitbrain.sim.check.replicated_log.member_rules import MEMBER_RULES
from splitbrain.sim.check.replicated_log.node_rules import NODE_RULES
from splitbrain.sim.check.replicated_log.premises import (
    FOLLOWER_COMMITS,
    LEADER_COMMITS,
    classify_step,
)
from splitbrain.sim.check.replicated_log.state import (
    ATTRIBUTES,
    FIELDS,
    ClusterRecord,
    Rule,
    State,
    Step,
    Values,
)
from splitbrain.sim.check.result import Obligation, Result, Violated
from splitbrain.sim.check.step_watchers import add_after_step_callback

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.cluster.node import Node


RULES: tuple[Rule, ...] = (*NODE_RULES, *CLUSTER_RULES, *MEMBER_RULES)
"""All Raft invariants, in the order in which they are checked."""

COMMITTED = Obligation(
    "commit",
    "committed entries",
    if_none="nothing was ever committed, so the safety of the replicated log was not tested",
)
READABLE = Obligation("readable-state", "servers")
"""Left undecided if the servers' state cannot be read, so that no rule applies."""
_NOT_REPLICATED = (
    "no follower ever advanced its `commit_index`, and no majority was counted, so committed "
    "entries were never compared between two servers"
)

RuleRunner = Callable[["Node", Values, tuple[Rule, ...], int], None]


class _ClassRules:
    """The log invariants that apply to one process class."""

    def __init__(self, process: Any, rules: Sequence[Rule]) -> None:
        names = {*spec_of(type(process)).declared, *NEEDS}
        self.rules = tuple(rule for rule in rules if names.issuperset(rule.needs))
        self.selected: dict[tuple[bool, ...], tuple[Rule, ...]] = {}

    def rules_affected_by_change(
        self, before: tuple[Any, ...], after: tuple[Any, ...]
    ) -> tuple[Rule, ...]:
        """Return the invariants that need rechecking because a field they depend on has changed.

        ``before`` and ``after`` are the node's field values before and after a step.
        """
        pattern = tuple(map(is_not, before[1:], after[1:]))
        selected = self.selected.get(pattern)
        if selected is None:
            changed = set(compress(ATTRIBUTES, pattern))
            selected = tuple(rule for rule in self.rules if not changed.isdisjoint(rule.about))
            self.selected[pattern] = selected
        return selected


_CLASS_RULES: dict[
    tuple[type, tuple[Rule, ...]], _ClassRules
] = {}  # by class and rules, for all clusters


_read = attrgetter(*ATTRIBUTES)


class _NodeMonitor:
    """Monitors one node, keeping its field values as of its last step."""

    __slots__ = ("ask", "fast", "kind", "known", "steps", "unsynced", "values")

    def __init__(
        self, kind: _ClassRules, known: ClusterRecord, ask: RuleRunner, *, fast: bool
    ) -> None:
        self.kind, self.known, self.ask = kind, known, ask
        self.fast = fast  # whether the fast path applies
        self.steps = 0
        self.values: Values = (None,) * len(State._fields)
        self.unsynced: Values = self.values  # with a disk: those that wait for the fsync

    def after_step(self, node: Node) -> None:
        """Check the log invariants after a step of this node.

        The full check is skipped if no monitored field changed, or if the fast path shows that the
        step is valid.

        This is a hot path, so the loop over `ATTRIBUTES` is unrolled and fields are compared by
        identity: a field holds the same object until it is assigned.
        """
        self.steps += 1
        p, has_disk = node.process, node.disk is not None
        before: Values = self.unsynced if has_disk else self.values
        (
            process, commit, number, term, vote, role, log, applied, snapshot, leader, match,
            following, configurations, acked, lease, configuration, machine, sessions, handed_over,
        ) = before  # fmt: skip
        if (
            self.fast
            and p is process
            and p.role is role
            and p.current_term is term
            and p.leader is leader
            and p.voted_for is vote
            and p.snapshot is snapshot
            and p.configurations is configurations
            and p.configuration is configuration
            and p.handed_over is handed_over
        ):
            if (
                p.log is log
                and p.commit_index is commit
                and p.last_applied is applied
                and p.match_index is match
                and p.acked is acked
                and p.round is number
                and p.next_index is following
                and p.lease_from_us is lease
                and (not has_disk or (p.machine is machine and p.sessions is sessions))
            ):
                return
            now = (
                p, p.commit_index, p.round, term, vote, role, p.log, p.last_applied, snapshot,
                leader, p.match_index, p.next_index, configurations, p.acked, p.lease_from_us,
                configuration, p.machine, p.sessions, handed_over,
            )  # fmt: skip
            if has_disk:
                self._when_durable(self._check_routine_step, node, now)
                return
            if passes_fast_path(self.known, node.id, before, now, node.step_cause):
                self.values = self.known.latest[node.id] = now
                return
        if has_disk:
            now = (p, *_read(p))
            if (p.role is not role or p.current_term != term) and p.role._name_ == "LEADER":
                election = Step(node, None, State(*now), self.known, node.step_cause)
                self.known.unsynced_elections[p.current_term, node.id] = election
            self._when_durable(self._check_affected_rules, node, now)
        else:
            self._check_affected_rules(node, (p, *_read(p)), node.step_cause)

    def _when_durable(self, check: Callable[..., None], node: Node, now: Values) -> None:
        """Check a step once its writes are durable, since a crash before then would undo it."""
        self.unsynced = now
        node.when_durable(partial(check, node, now, node.step_cause))

    def _check_routine_step(self, node: Node, now: Values, event: int) -> None:
        """Check a step that has changed only fields which the fast path covers."""
        known, before = self.known, self.values
        if self.fast and now != before and passes_fast_path(known, node.id, before, now, event):
            self.values = known.latest[node.id] = now
        else:
            self._check_affected_rules(node, now, event)

    def _check_affected_rules(self, node: Node, now: Values, event: int) -> None:
        """Check the log invariants that depend on a field changed by the node's step."""
        before = self.values
        if now[0] is not before[0]:
            selected = self.kind.rules
        elif now == before:
            return
        else:
            selected = self.kind.rules_affected_by_change(before, now)
        self.values = now
        self.ask(node, now, selected, event)  # even without rules: the final comparison needs `now`


class _AdaptedMonitor(_NodeMonitor):
    """Monitors a node whose state needs converting; ``read`` returns None if that fails."""

    __slots__ = ("read",)
    read: Callable[[Node], State | None]

    def after_step(self, node: Node) -> None:
        """Check the log invariants once this node's step is durable."""
        self.steps += 1
        if (now := self.read(node)) is not None:
            event = node.step_cause
            node.when_durable(lambda: self._check_affected_rules(node, now, event))


def missing_raft_fields(node: Node) -> list[str]:
    """Return the fields that a node lacks for the Raft invariants to apply to it."""
    return [name for name in FIELDS if not has_role(node.process, name)]


class _Failure(NamedTuple):
    """A failed rule, with the nodes' ``states`` at that time."""

    rule: Rule
    detail: str
    nodes: tuple[str, ...]
    time_us: int
    events: tuple[int, ...]
    log_index: int | None
    states: dict[str, State]
    supporters: frozenset[str]
    entries: tuple[Any, ...]


class ReplicatedLogInvariants:
    """Checks the Raft invariants on a cluster's nodes and keeps the first violation."""

    def __init__(self, cluster: Cluster, rules: Sequence[Rule] = RULES) -> None:
        self.cluster = cluster
        self.rules = tuple(rules)
        self.known = ClusterRecord(cluster.non_byzantine_nodes)
        self._failure: _Failure | None = None
        # A majority rule that failed without a declared membership; later steps may excuse it.
        self._doubtful: _Failure | None = None
        self._voters_field: str | None = None
        self._watched: list[_NodeMonitor] = []
        self._adapters: dict[str, RaftAdapter] = {}
        self._entries: dict[tuple[int, int], Any] = {}
        self._unreadable: tuple[str, str] | None = None  # why, and what the rules need
        self._servers = [
            name for name, node in cluster.nodes.items() if not missing_raft_fields(node)
        ]
        self._membership = MembershipEvidence(self._servers, self.known)
        for node in cluster.non_byzantine_nodes.values():
            if not missing_raft_fields(node):
                self._watch_node(node)

    def _watch_node(self, node: Node) -> None:
        key = (type(node.process), self.rules)
        if key not in _CLASS_RULES:
            _CLASS_RULES[key] = _ClassRules(node.process, self.rules)
        adapted = needs_adapter(type(node.process))
        monitor = (_AdaptedMonitor if adapted else _NodeMonitor)(
            _CLASS_RULES[key], self.known, self._run_rules, fast=self.rules == RULES
        )
        if isinstance(monitor, _AdaptedMonitor):
            self._adapters[node.id] = RaftAdapter(node.process, self._servers, self._entries)
            monitor.read = self._read_through_adapter
        self._watched.append(monitor)
        add_after_step_callback(node, monitor.after_step)

    def _read_through_adapter(self, node: Node) -> State | None:
        if node.id not in self._membership.at_boot:
            self._membership.at_boot[node.id] = read_other_attributes(node.process)
        # The rules relate all servers, so one unreadable state ends the check for all of them.
        if self._unreadable is None:
            try:
                return self._adapters[node.id].read_state(node.process)
            except UnreadableStateError as error:
                self._unreadable = f"cannot read the state of {node.id}: {error}", error.needs
        return None

    @property
    def steps(self) -> int:
        """The number of steps checked."""
        return sum(watched.steps for watched in self._watched)

    @property
    def broken(self) -> Violated | None:
        """The first violation so far."""
        first = self._first_failure()
        found = first and _violate(Evidence(), first.rule.obligation, first)
        return found if isinstance(found, Violated) else None

    @property
    def rule(self) -> Rule | None:
        """The rule that was violated first."""
        return first.rule if (first := self._first_failure()) else None

    @property
    def index(self) -> int | None:
        """The log index that the first violation concerns, if any."""
        return first.log_index if (first := self._first_failure()) else None

    @property
    def states(self) -> dict[str, State]:
        """The latest state of each node, or its state at the first violation if one occurred."""
        return first.states if (first := self._first_failure()) else self.known.latest_states

    def _first_failure(self) -> _Failure | None:
        if self._doubtful is not None and self._voters_field is None:
            self._voters_field = self._membership.find_field(self._doubtful.supporters)
        return self._failure if self._voters_field else self._doubtful or self._failure

    def _run_rules(self, node: Node, now: Values, selected: tuple[Rule, ...], event: int) -> None:
        if self._failure is not None:
            return
        known = self.known
        earlier, known.latest[node.id] = known.latest.get(node.id), now
        before = None if earlier is None else State(*earlier)
        step = Step(node, before, State(*now), known, event)
        unmet = adapter.unmet if (adapter := self._adapters.get(node.id)) else None
        if unmet and self._doubtful:
            unmet = unmet | {"members"}
        if unmet and "last_applied" in unmet and "machine" not in unmet:
            known.machines.record_unindexed(node.id, step.now.commit_index, step.now.machine)
        known.count_step_and_prune(classify_step(step))
        for rule in selected:
            if unmet and rule.needs and not unmet.isdisjoint(rule.needs):
                continue
            what = rule.check(step)
            if what is not None and self._record_failure(rule, what, step):
                return

    def _record_failure(self, rule: Rule, what: str, step: Step) -> bool:
        """Record that a rule failed, and return whether that ends the check."""
        node, now, states = step.node.id, self.cluster.engine.now, self.known.latest_states
        for name, adapter in self._adapters.items():
            if adapter.offset_field is not None:
                why = (
                    f"cannot read the state of {name}: {describe_sliced_log(adapter.offset_field)}"
                )
                self._unreadable = why, NEEDS["compaction"]
                return True
        witnesses = [*filter(None, [step.other]), (node, step.event)]
        nodes, events = zip(*witnesses, strict=True)
        nodes, supporters = tuple(dict.fromkeys(nodes)), frozenset(step.supporters)
        index, log = step.index, step.now.log
        if index in self.known.committed and step.entry == self.known.committed[index]:
            events = (self.known.find_first_commit(index), *events)
        own = log[index] if index in range(log.first, log.last_index + 1) else None
        # An adapter's entry wraps the one that the trace shows.
        entries = tuple(
            getattr(e, "source", e) if node in self._adapters else e
            for e in (step.entry, own)
            if e is not None
        )
        failure = _Failure(
            rule, f"{node} {what}", nodes, now, events, index, states, supporters, entries
        )
        is_declared = declaration_of(type(step.now.process)).membership is not None
        if "members" in rule.needs and node in self._adapters and not is_declared:
            self._doubtful = self._doubtful or failure
            self._first_failure()  # look for the voters now, since they may change back
            step.index = None  # the remaining rules share the step
            return False
        self._failure = failure
        for watched in self._watched:  # freeze the recorded states
            watched.fast = False
        return True

    def _compare_final_states(self, rule: Rule) -> MachineRecord:
        """Check that the servers which end at the same applied index have equal states."""
        final = self.known.machines.start_final_comparison()
        for name, state in self.known.latest_states.items():
            node, adapter = self.cluster.nodes[name], self._adapters.get(name)
            if self._failure or (adapter and not adapter.unmet.isdisjoint(rule.needs)):
                continue
            step = Step(node, None, state, self.known, node.step_cause)
            if what := compare_applied_state(step, final, state.applied, state):
                self._record_failure(rule, what, step)
        return final

    def result(self) -> Result:
        """Return the verdict after the run has ended."""
        evidence = self._collect_evidence()
        skipped = len(self._skipped_rules())
        rules = max((len(watched.kind.rules) for watched in self._watched), default=0) - skipped
        named = sum(bool(rule.source) for rule in self.rules)
        which = f"all {named - skipped} evaluated" if skipped else "all"
        facts = {"steps": self.steps, "committed": self.known.highest}
        more = {"terms": len(self.known.leaders), "rules": rules}
        return evidence.verdict(f"{which} invariants of the replicated log held", facts | more)

    def _collect_evidence(self) -> Evidence:
        evidence = Evidence()
        evidence.count(COMMITTED, self.known.highest)
        skipped, obligations = self._skipped_rules(), {}
        applicable = {rule for watched in self._watched for rule in watched.kind.rules}
        for rule in self.rules:
            obligation, instances = rule.obligation, rule.premise.count_in(self.known.tally)
            if rule.name == STATE_MACHINE_SAFETY and not self._has_compared_commits(skipped):
                obligation, instances = obligation._replace(if_none=_NOT_REPLICATED), 0
            is_evaluated = rule.source and rule in applicable and rule not in skipped
            if rule.name == EQUAL_STATES:
                machines = self._compare_final_states(rule)
                if is_evaluated and not self._find_obstacle():  # which explains the verdict better
                    servers, history = len(self._watched), self.cluster.history
                    obligation = machines.report(evidence, obligation, servers, history)
            elif is_evaluated:
                evidence.count(obligation, instances)
            obligations[rule] = obligation
        if (first := self._first_failure()) is not None:
            _violate(evidence, obligations[first.rule], first)
        elif (obstacle := self._find_obstacle()) is not None:
            why, needs = obstacle
            evidence.undecided(READABLE, why)
            skipped = {rule: needs for rule in self.rules if rule.source and needs}
        elif self._doubtful is not None:
            why = (
                f"{self._doubtful.detail}, but `{self._voters_field}` suggests that not all "
                'servers vote. If they all do, declare @sb.contract(membership="fixed"), which '
                'makes this a violation. Declaring membership="changing" switches the majority '
                "rules off"
            )
            evidence.undecided(self._doubtful.rule.obligation, why)
        for rule, needs in skipped.items():
            evidence.skip(rule.obligation, needs)
        return evidence

    def _has_compared_commits(self, skipped: Collection[Rule]) -> bool:
        """Return whether a commit was checked against another server, or there is no other."""
        counts_replicas = not any("members" in rule.needs for rule in skipped)
        return (
            len(self._watched) == 1
            or FOLLOWER_COMMITS.count_in(self.known.tally) > 0
            or (counts_replicas and LEADER_COMMITS.count_in(self.known.tally) > 0)
        )

    def _skipped_rules(self) -> dict[Rule, str]:
        """Map each rule that some server does not support to what the rule needs."""
        unmet = {need for adapter in self._adapters.values() for need in adapter.unmet}
        if self._doubtful and self._first_failure() is not self._doubtful:
            unmet.add("members")
        lacking = {rule: [need for need in rule.needs if need in unmet] for rule in self.rules}
        return {
            rule: NEEDS[needs[0]]
            for rule, needs in lacking.items()
            if needs and (rule.name != EQUAL_STATES or "machine" in needs)  # see `MachineRecord`
        }

    def _find_obstacle(self) -> tuple[str, str] | None:
        """Return why no rule could be evaluated and what they need, or None if they could."""
        if not self._servers:
            missing = min(
                map(missing_raft_fields, self.cluster.nodes.values()), key=len, default=FIELDS
            )
            names = ", ".join(f"`{name}`" for name in missing)
            why = f"no node has the fields of a replicated log: nothing was checked; add {names}"
            return why, f"{names}, as fields or properties"
        if not self._watched:
            return "all nodes with a replicated log are Byzantine: nothing was checked", ""
        if self._adapters and self.known.highest and not (self.known.leaders or self._unreadable):
            why = "entries were committed, but no node's `role` was ever leader"
            return why, "a `role` named leader while a server leads"
        return self._unreadable


def _violate(evidence: Evidence, obligation: Obligation, found: _Failure) -> Result:
    fields, keys = found.rule.about, []
    if found.log_index is not None:
        fields, keys = (*fields, "log"), [found.log_index]
    elif "current_term" in fields:
        keys = [found.states[found.nodes[-1]].term]
    where = found.nodes, found.time_us, found.events
    return evidence.violate(
        obligation, found.detail, *where, fields=fields, keys=keys, values=found.entries
    )
