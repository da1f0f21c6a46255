"""Checks the Raft invariants on the steps that `monitors` passes on, and derives the verdict.

The first violation decides the verdict. If that rule is not a guarantee, checking goes on, so that
the report can say whether a guarantee broke later.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.protocols.contract import declaration_of, has_role
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.replicated_log.acknowledgement_rules import ACKNOWLEDGEMENT_RULES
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
from splitbrain.sim.check.replicated_log.inference import MembershipEvidence, read_other_attributes
from splitbrain.sim.check.replicated_log.lost_entries import check_lost_entries
from splitbrain.sim.check.replicated_log.machines import EQUAL_STATES, MachineRecord
from splitbrain.sim.check.replicated_log.member_rules import MEMBER_RULES
from splitbrain.sim.check.replicated_log.monitors import AdaptedMonitor, ClassRules, NodeMonitor
from splitbrain.sim.check.replicated_log.node_rules import NODE_RULES
from splitbrain.sim.check.replicated_log.premises import (
    FOLLOWER_COMMITS,
    LEADER_COMMITS,
    classify_step,
)
from splitbrain.sim.check.replicated_log.quorums import (
    COMMITTED_ON_MAJORITY,
    MAJORITY_RULES,
    QUORUMS_INTERSECT,
)
from splitbrain.sim.check.replicated_log.state import (
    FIELDS,
    ClusterRecord,
    Rule,
    State,
    Step,
    Values,
)
from splitbrain.sim.check.replicated_log.tolerated_rules import always_tolerated, is_safe_breach
from splitbrain.sim.check.result import Obligation, Result, Violated
from splitbrain.sim.check.step_watchers import add_after_step_callback
from splitbrain.sim.units import format_duration

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.cluster.node import Node


RULES: tuple[Rule, ...] = (*NODE_RULES, *CLUSTER_RULES, *MEMBER_RULES, *ACKNOWLEDGEMENT_RULES)
"""All Raft invariants, in the order in which they are checked."""
_MAJORITY_RULE = next(rule for rule in RULES if rule.name == COMMITTED_ON_MAJORITY)

COMMITTED = Obligation(
    "commit",
    "committed entries",
    if_none="nothing was ever committed, so the safety of the replicated log was not tested",
)
READABLE = Obligation("readable-state", "servers")
"""Left undecided if the servers' state cannot be read, so that no rule applies."""
UNREAD_LOG = "unread_log"
"""The fact that gives the reason instead, if the names of their fields were only guessed."""
_NOT_REPLICATED = (
    "no follower ever advanced its `commit_index`, and no majority was counted, so committed "
    "entries were never compared between two servers"
)

_CLASS_RULES: dict[tuple[type, tuple[Rule, ...]], ClassRules] = {}
"""A cache that all clusters share, keyed by the process class and the rules to check."""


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


class _Obstacle(NamedTuple):
    """Why no rule could be evaluated, and what the rules need."""

    why: str
    needs: str


class Consequences(NamedTuple):
    """The violations of a run in which the first rule to fail was not a guarantee.

    Attributes:
        rules: The names of the rules that failed, other than guarantees.
        guarantee: The first violation of a guarantee, in words, or "" if there was none.
        has_disjoint_quorums: Whether ``rules`` include `QUORUMS_INTERSECT`.
    """

    rules: tuple[str, ...]
    guarantee: str
    has_disjoint_quorums: bool


class ReplicatedLogInvariants:
    """Checks the Raft invariants on a cluster's nodes and keeps the first violation.

    The rules named in ``excepted`` cannot fail. They still run, because others need their records.
    If a search has guessed the servers' names, ``tolerated`` collects the rules that were broken in
    a way that may be safe; see `tolerated_rules`.
    """

    def __init__(
        self, cluster: Cluster, rules: Sequence[Rule] = RULES, excepted: Collection[str] = ()
    ) -> None:
        self.cluster = cluster
        self.rules = tuple(rules)
        self.excepted = tuple(excepted)
        self.tolerated: set[str] = set()
        classes = (type(node.process) for node in cluster.nodes.values())
        guessed = {name for cls in classes for name in declaration_of(cls).guessed}
        self._is_guessed = not guessed.isdisjoint(FIELDS)
        # A guess at an optional field must not weaken the rules that apply without it.
        by_guess = (rule for rule in rules if self._is_guessed or guessed.intersection(rule.needs))
        excepted = [*excepted, *always_tolerated(by_guess)]
        self.known = ClusterRecord(cluster.non_byzantine_nodes, excepted)
        if not MAJORITY_RULES.isdisjoint(excepted):
            self.rules += (QUORUMS_INTERSECT,)
            self.known.compares_quorums = True
        self._failure: _Failure | None = None
        self._broken_guarantee: _Failure | None = None
        self._has_stopped = False
        # A majority rule that failed without a declared membership; later steps may excuse it.
        self._doubtful: _Failure | None = None
        self._voters_field: str | None = None  # the field that excuses it, once one is found
        self._watched: list[NodeMonitor] = []
        self._adapters: dict[str, RaftAdapter] = {}
        self._entries: dict[tuple[int, int], Any] = {}  # shared by the adapters; by (index, term)
        self._unreadable: _Obstacle | None = None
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
            _CLASS_RULES[key] = ClassRules(node.process, self.rules)
        monitor_class = AdaptedMonitor if needs_adapter(type(node.process)) else NodeMonitor
        monitor = monitor_class(
            _CLASS_RULES[key], self.known, self._run_rules, fast=self.rules == RULES
        )
        if isinstance(monitor, AdaptedMonitor):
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
                why = f"cannot read the state of {node.id}: {error}"
                self._unreadable = _Obstacle(why, error.needs)
        return None

    @property
    def steps(self) -> int:
        """The number of steps checked."""
        return sum(watched.steps for watched in self._watched)

    @property
    def broken(self) -> Violated | None:
        """The first violation so far."""
        first = self._first_failure()
        if first is None:
            return None
        result = _violate(Evidence(), first.rule.obligation, first)
        return result if isinstance(result, Violated) else None

    @property
    def rule(self) -> Rule | None:
        """The rule that was violated first."""
        first = self._first_failure()
        return None if first is None else first.rule

    @property
    def index(self) -> int | None:
        """The log index that the first violation concerns, if any."""
        first = self._first_failure()
        return None if first is None else first.log_index

    @property
    def states(self) -> dict[str, State]:
        """The latest state of each node, or its state at the first violation if one occurred."""
        first = self._first_failure()
        return self.known.latest_states if first is None else first.states

    def _first_failure(self) -> _Failure | None:
        if self._doubtful is not None and self._voters_field is None:
            self._voters_field = self._membership.find_field(self._doubtful.supporters)
        if self._doubtful is None or self._voters_field:  # such a field excuses the doubtful one
            return self._failure
        return self._doubtful

    def consequences(self) -> Consequences | None:
        """Return what else broke, or None if the first rule to fail was a guarantee.

        It is also None if checking stopped early, since a guarantee may then have broken unseen.
        Call `result` first.
        """
        first, later = self._first_failure(), self._broken_guarantee
        if first is None or first.rule.is_guarantee:
            return None
        if later is None and (self._has_stopped or self._unreadable):
            return None
        failed = self.known.ignored - self.known.excepted
        if self._voters_field:  # that field has excused the majority rules
            failed -= MAJORITY_RULES
        guarantee = ""
        if later is not None:
            guarantee = f"{later.rule}: at {format_duration(later.time_us)}, {later.detail}"
        return Consequences(tuple(sorted(failed)), guarantee, QUORUMS_INTERSECT.name in failed)

    def _run_rules(self, node: Node, now: Values, selected: tuple[Rule, ...], event: int) -> None:
        if self._has_stopped:
            return
        try:
            self._check_step(node, now, selected, event)
        except Exception:
            # A rule may rely on the one that has failed, and that must not cost us the verdict.
            if self._failure is None:
                raise
            self._stop()

    def _stop(self) -> None:
        self._has_stopped = True
        for watched in self._watched:  # freeze the recorded states
            watched.fast = False

    def _check_step(self, node: Node, now: Values, selected: tuple[Rule, ...], event: int) -> None:
        known = self.known
        earlier = known.latest.get(node.id)
        known.latest[node.id] = now
        before = None if earlier is None else State(*earlier)
        step = Step(node, before, State(*now), known, event)
        if step.before is None:
            step.lost_fields = known.take_disk_losses(node)
        if before is None or before.configuration is not step.now.configuration:
            known.record_voters(step.now.configuration)
        adapter = self._adapters.get(node.id)
        unmet = None if adapter is None else adapter.unmet  # needs that this server does not meet
        if unmet and "last_applied" in unmet and "machine" not in unmet:
            known.machines.record_unindexed(node.id, step.now.commit_index, step.now.machine)
        known.count_step_and_prune(classify_step(step))
        for rule in selected:
            if unmet and rule.needs and not unmet.isdisjoint(rule.needs):
                continue
            what = rule.check(step)
            if what is None:
                continue
            if self._record_failure(rule, what, step):
                return
            step.clear_findings()
        # This comes last, because a rule that fails in the same step names the cause of the loss.
        if what := check_lost_entries(step):
            self._record_failure(_MAJORITY_RULE, what, step)

    def _record_failure(self, rule: Rule, what: str, step: Step) -> bool:
        """Record that a rule failed, and return whether that ends the check."""
        broken = step.applied_rule or rule
        is_tolerated = self._is_tolerated(broken, step)
        if broken.name in self.known.ignored and not is_tolerated:
            return False
        for name, adapter in self._adapters.items():
            if adapter.offset_field is not None:
                problem = describe_sliced_log(adapter.offset_field)
                why = f"cannot read the state of {name}: {problem}"
                self._unreadable = _Obstacle(why, NEEDS["compaction"])
                return True
        if is_tolerated:
            self.tolerated.add(broken.name)
            return False
        is_excepted = rule.name in self.known.excepted
        failure = self._build_failure(broken if is_excepted else rule, what, step)
        if broken.is_guarantee:
            self._failure = self._failure or failure
            self._broken_guarantee = failure._replace(rule=broken)
            self._stop()
            return True
        self.known.ignored.add(broken.name)
        is_declared = declaration_of(type(step.now.process)).membership is not None
        if "members" in rule.needs and step.node.id in self._adapters and not is_declared:
            if self._failure is None:
                self._doubtful = self._doubtful or failure
            self._first_failure()  # look for the voters now, since they may change back
        else:
            self._failure = self._failure or failure
        return False

    def _is_tolerated(self, broken: Rule, step: Step) -> bool:
        if broken.name in self.known.excepted:
            return broken.name not in self.excepted
        return self._is_guessed and is_safe_breach(broken, step)

    def _build_failure(self, rule: Rule, what: str, step: Step) -> _Failure:
        node = step.node.id
        witnesses = [(node, step.event)]
        if step.other:
            witnesses.insert(0, step.other)
        nodes = tuple(dict.fromkeys(witness for witness, _ in witnesses))
        events = tuple(event for _, event in witnesses)
        index = step.index
        if index in self.known.committed and step.entry == self.known.committed[index]:
            events = (self.known.find_first_commit(index), *events)
        return _Failure(
            rule=rule,
            detail=f"{node} {what}",
            nodes=nodes,
            time_us=self.cluster.engine.now,
            events=events,
            log_index=index,
            states=self.known.latest_states,
            supporters=frozenset(step.supporters),
            entries=self._disputed_entries(step),
        )

    def _disputed_entries(self, step: Step) -> tuple[Any, ...]:
        """Return the entry that a failed rule names, and the node's own entry at that index."""
        log = step.now.log
        own = log[step.index] if step.index in range(log.first, log.last_index + 1) else None
        entries = [entry for entry in (step.entry, own) if entry is not None]
        if step.node.id in self._adapters:  # an adapter's entry wraps the one that the trace shows
            entries = [getattr(entry, "source", entry) for entry in entries]
        return tuple(entries)

    def _compare_final_states(self, rule: Rule) -> MachineRecord:
        """Check that the servers which end at the same applied index have equal states."""
        final = self.known.machines.start_final_comparison()
        for name, state in self.known.latest_states.items():
            node = self.cluster.nodes[name]
            adapter = self._adapters.get(name)
            if self._has_stopped or (adapter and not adapter.unmet.isdisjoint(rule.needs)):
                continue
            step = Step(node, None, state, self.known, node.step_cause)
            if what := compare_applied_state(step, final, state.applied, state):
                self._record_failure(rule, what, step)
        return final

    def result(self) -> Result:
        """Return the verdict after the run has ended."""
        evidence = self._collect_evidence()
        if self._is_guessed and self._unreadable and self._first_failure() is None:
            return self._unread_result(self._unreadable.why)
        skipped = len(self._skipped_rules())
        applicable = max((len(watched.class_rules.rules) for watched in self._watched), default=0)
        # A rule without a source only does bookkeeping, and is not reported as an invariant.
        named = sum(bool(rule.source) for rule in self.rules)
        left_out = skipped + len(self.excepted) + len(self.tolerated)
        which = f"all {named - left_out} evaluated" if left_out else "all"
        summary = f"{which} invariants of the replicated log held"
        facts: dict[str, object] = {
            "steps": self.steps,
            "committed": self.known.highest,
            "terms": len(self.known.leaders),
            "rules": applicable - left_out,
        }
        if self.excepted:
            summary += f"; excepted: {', '.join(self.excepted)}"
            facts["excepted"] = self.excepted
        return evidence.verdict(summary, facts)

    def _unread_result(self, why: str) -> Result:
        """Pass with a caveat, since nobody has asked for a log that this check can read."""
        evidence = Evidence()
        evidence.count(READABLE, len(self._watched))
        caveat = f"the logs were compared only until the guessed names stopped fitting: {why}"
        facts = {UNREAD_LOG: why, "caveat": caveat}
        return evidence.verdict("no invariant broke while the logs could be read", facts)

    def _collect_evidence(self) -> Evidence:
        evidence = Evidence()
        evidence.count(COMMITTED, self.known.highest)
        skipped = self._skipped_rules()
        obligations = self._count_instances(evidence, skipped)
        first = self._first_failure()
        if first is not None:
            _violate(evidence, obligations[first.rule], first)
        elif (obstacle := self._find_obstacle()) is not None:
            evidence.undecided(READABLE, obstacle.why)
            skipped = {}
            if obstacle.needs:
                skipped = {rule: obstacle.needs for rule in self.rules if rule.source}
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

    def _count_instances(
        self, evidence: Evidence, skipped: Collection[Rule]
    ) -> dict[Rule, Obligation]:
        """Record how often each rule was tested, and return the obligation that stands for it."""
        obligations = {}
        applicable = {rule for watched in self._watched for rule in watched.class_rules.rules}
        for rule in self.rules:
            obligation = rule.obligation
            instances = rule.premise.count_in(self.known.tally)
            if rule.name == STATE_MACHINE_SAFETY and not self._has_compared_commits(skipped):
                obligation = obligation._replace(if_none=_NOT_REPLICATED)
                instances = 0
            is_left_out = rule in skipped or self._is_waived(rule.name)
            is_evaluated = rule.source and rule in applicable and not is_left_out
            if rule.name == EQUAL_STATES:
                machines = self._compare_final_states(rule)
                if is_evaluated and not self._find_obstacle():  # which explains the verdict better
                    servers = len(self._watched)
                    history = self.cluster.history
                    obligation = machines.report(evidence, obligation, servers, history)
            elif is_evaluated:
                evidence.count(obligation, instances)
            obligations[rule] = obligation
        return obligations

    def _is_waived(self, name: str) -> bool:
        return name in self.excepted or name in self.tolerated

    def _has_compared_commits(self, skipped: Collection[Rule]) -> bool:
        """Return whether a commit was checked against another server, or there is no other."""
        counts_replicas = not self._is_waived(COMMITTED_ON_MAJORITY) and not any(
            "members" in rule.needs for rule in skipped
        )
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
        skipped = {}
        for rule in self.rules:
            lacking = [need for need in rule.needs if need in unmet]
            if rule.name == EQUAL_STATES and "machine" not in lacking:
                continue  # `MachineRecord` can do without the rest
            if lacking and rule.name not in self.excepted:
                skipped[rule] = NEEDS[lacking[0]]
        return skipped

    def _find_obstacle(self) -> _Obstacle | None:
        """Return why no rule could be evaluated and what they need, or None if they could."""
        if not self._servers:
            missing = min(
                map(missing_raft_fields, self.cluster.nodes.values()), key=len, default=FIELDS
            )
            names = ", ".join(f"`{name}`" for name in missing)
            why = (
                f"no node has the fields of a replicated log: nothing was checked; add {names}. If "
                "the protocol is not Raft, add only a field or property `chosen`: the committed "
                "commands in log order, as a tuple or an sb.Log"
            )
            return _Obstacle(why, f"{names}, as fields or properties")
        if not self._watched:
            why = "all nodes with a replicated log are Byzantine: nothing was checked"
            return _Obstacle(why, needs="")
        if self._adapters and self.known.highest and not (self.known.leaders or self._unreadable):
            why = "entries were committed, but no node's `role` was ever leader"
            return _Obstacle(why, "a `role` named leader while a server leads")
        return self._unreadable


def _violate(evidence: Evidence, obligation: Obligation, failure: _Failure) -> Result:
    fields = failure.rule.about
    keys = []
    if failure.log_index is not None:
        fields = (*fields, "log")
        keys = [failure.log_index]
    elif "current_term" in fields:
        keys = [failure.states[failure.nodes[-1]].term]
    return evidence.violate(
        obligation,
        failure.detail,
        failure.nodes,
        failure.time_us,
        failure.events,
        fields=fields,
        keys=keys,
        values=failure.entries,
    )
