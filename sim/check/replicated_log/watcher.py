"""Checks replicated-log invariants after every step of a node.

Only invariants that depend on a changed field are evaluated.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from itertools import compress
from operator import attrgetter, is_not
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.spec import spec_of
from splitbrain.sim.check.replicated_log.adapter import (
    OPTIONAL_RULES,
    RaftAdapter,
    UnreadableStateError,
    needs_adapter,
)
from splitbrain.sim.check.replicated_log.cluster_rules import CLUSTER_RULES
from splitbrain.sim.check.replicated_log.fast_path import passes_fast_path
from splitbrain.sim.check.replicated_log.member_rules import MEMBER_RULES
from splitbrain.sim.check.replicated_log.node_rules import NODE_RULES
from splitbrain.sim.check.replicated_log.state import (
    ATTRIBUTES,
    FIELDS,
    ClusterRecord,
    Rule,
    State,
    Step,
    Values,
)
from splitbrain.sim.check.result import Ok, Result, Skipped, Unknown, Violated, build_violation
from splitbrain.sim.check.step_watchers import add_after_step_callback

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.cluster.node import Node


RULES: tuple[Rule, ...] = (*NODE_RULES, *CLUSTER_RULES, *MEMBER_RULES)
"""All Raft invariants, in the order in which they are checked."""

RuleRunner = Callable[["Node", Values, tuple[Rule, ...], int], None]


class _ClassRules:
    """The log invariants that apply to one process class."""

    def __init__(self, process: Any, rules: Sequence[Rule]) -> None:
        names = set(spec_of(type(process)).declared)
        self.rules = tuple(
            rule for rule in rules if rule.name in OPTIONAL_RULES or names.issuperset(rule.needs)
        )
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

    __slots__ = ("ask", "fast", "kind", "known", "steps", "values")

    def __init__(
        self, kind: _ClassRules, known: ClusterRecord, ask: RuleRunner, *, fast: bool
    ) -> None:
        self.kind, self.known, self.ask = kind, known, ask
        self.fast = fast  # whether the fast path applies
        self.steps = 0
        self.values: Values = (None,) * len(State._fields)

    def after_step(self, node: Node) -> None:
        """Check the log invariants after a step of this node.

        The full check is skipped if no monitored field changed, or if the fast path shows that the
        step is valid.

        This is a hot path, so the loop over `ATTRIBUTES` is unrolled and fields are compared by
        identity: a field holds the same object until it is assigned.
        """
        self.steps += 1
        if node.disk is not None:
            self._check_when_durable(node)
            return
        p, before = node.process, self.values
        (
            process, commit, number, term, vote, role, log, applied, snapshot, leader, match,
            following, configurations, acked, lease, configuration, _, _,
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
            ):
                return
            now = (
                p, p.commit_index, p.round, term, vote, role, p.log, p.last_applied, snapshot,
                leader, p.match_index, p.next_index, configurations, p.acked, p.lease_from_us,
                configuration, p.machine, p.sessions,
            )  # fmt: skip
            if passes_fast_path(self.known, node.id, before, now):
                self.values = self.known.latest[node.id] = now
                return
        self._check_affected_rules(node, (p, *_read(p)), node.step_cause)

    def _check_when_durable(self, node: Node) -> None:
        """Check a step once its writes are durable, since a crash before then would undo it."""
        now, event = (node.process, *_read(node.process)), node.step_cause
        node.when_durable(lambda: self._check_affected_rules(node, now, event))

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
        if selected:
            self.ask(node, now, selected, event)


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
    return [name for name in FIELDS if not hasattr(node.process, name)]


class ReplicatedLogInvariants:
    """Checks the Raft invariants on a cluster's nodes and keeps the first violation.

    ``broken`` is that violation, ``rule`` the violated rule and ``index`` the log index, if any.
    """

    def __init__(self, cluster: Cluster, rules: Sequence[Rule] = RULES) -> None:
        self.cluster = cluster
        self.rules = tuple(rules)
        self.known = ClusterRecord(cluster.non_byzantine_nodes)
        self.broken: Violated | None = None
        self.rule: Rule | None = None
        self.index: int | None = None
        self._watched: list[_NodeMonitor] = []
        self._adapters: dict[str, RaftAdapter] = {}
        self._entries: dict[tuple[int, int], Any] = {}
        self._unreadable: Unknown | None = None
        self._servers = [
            name for name, node in cluster.nodes.items() if not missing_raft_fields(node)
        ]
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
        # The rules relate all servers, so one unreadable state ends the check for all of them.
        if self._unreadable is None:
            try:
                return self._adapters[node.id].read_state(node.process)
            except UnreadableStateError as error:
                why = f"cannot read the state of {node.id}: {error}"
                self._unreadable = self._unchecked_verdict(why, error.needs)
        return None

    def _unchecked_verdict(self, why: str, needs: str) -> Unknown:
        return Unknown(why, skipped=tuple(Skipped(r.name, needs) for r in self.rules if r.source))

    def _skipped_rules(self) -> tuple[Skipped, ...]:
        needs = {
            rule: need for one in self._adapters.values() for rule, need in one.skipped.items()
        }
        return tuple(Skipped(r.name, needs[r.name]) for r in self.rules if r.name in needs)

    def result(self) -> Result:
        """Return the verdict after the run has ended."""
        self._compare_final_states()
        result = self._compute_verdict()
        return replace(result, skipped=result.skipped or self._skipped_rules())

    def _compute_verdict(self) -> Result:
        if self.broken is not None:
            return self.broken
        if self._unreadable is not None:
            return self._unreadable
        if not self._servers:
            missing = min(
                map(missing_raft_fields, self.cluster.nodes.values()), key=len, default=FIELDS
            )
            names = ", ".join(f"`{name}`" for name in missing)
            why = f"no node has the fields of a replicated log: nothing was checked; add {names}"
            return self._unchecked_verdict(why, f"{names}, as fields or properties")
        if not self._watched:
            return Unknown("all nodes with a replicated log are Byzantine: nothing was checked")
        if not self.known.highest:
            return Unknown(
                f"{self.steps} steps were checked, but nothing was ever committed, so the "
                "safety of the replicated log was not tested"
            )
        if self._adapters and not self.known.leaders:
            why = "entries were committed, but no node's `role` was ever leader"
            return self._unchecked_verdict(why, "a `role` named leader while a server leads")
        skipped = len(self._skipped_rules())
        rules = max(len(watched.kind.rules) for watched in self._watched) - skipped
        named = sum(bool(rule.source) for rule in self.rules)
        which = f"all {named - skipped} evaluated" if skipped else "all"
        facts = {"steps": self.steps, "committed": self.known.highest}
        more = {"terms": len(self.known.leaders), "rules": rules}
        return Ok(f"{which} invariants of the replicated log held", {**facts, **more})

    @property
    def steps(self) -> int:
        """The number of steps checked."""
        return sum(watched.steps for watched in self._watched)

    @property
    def states(self) -> dict[str, State]:
        """The latest state of each node, or its state at the first violation if one occurred."""
        return self.known.latest_states

    def _run_rules(self, node: Node, now: Values, selected: tuple[Rule, ...], event: int) -> None:
        if self.broken is not None:
            return
        known = self.known
        earlier, known.latest[node.id] = known.latest.get(node.id), now
        before = None if earlier is None else State(*earlier)
        step = Step(node, before, State(*now), known)
        if (adapter := self._adapters.get(node.id)) is not None:
            selected = tuple(rule for rule in selected if rule.name not in adapter.skipped)
        for rule in selected:
            what = rule.check(step)
            if what is not None:
                self._record_violation(node, rule, what, step.index, event)
                return
        known.count_step_and_prune()

    def _record_violation(
        self, node: Node, rule: Rule, what: str, index: int | None, event: int
    ) -> None:
        why, now = f"{rule}: {node.id} {what}", self.cluster.engine.now
        self.rule, self.index = rule, index
        self.broken = build_violation(why, (node.id,), now, (event,))
        for watched in self._watched:  # freeze the recorded states
            watched.fast = False

    def _compare_final_states(self) -> None:
        """Check, after the run, that servers at the same applied index have equal states."""
        name = "equal logs give equal states"
        rule = next((rule for rule in self.rules if rule.name == name), None)
        if rule is None or name in dict(self._skipped_rules()):
            return
        first: dict[int, State] = {}
        for node, state in self.known.latest_states.items():
            if self.broken is not None or state.machine is None:
                return
            other = first.setdefault(state.applied, state)
            if (other.machine, other.sessions) != (state.machine, state.sessions):
                what = (
                    "has a state machine that differs from another server's at index "
                    f"{state.applied}"
                )
                last = self.cluster.nodes[node]
                self._record_violation(last, rule, what, state.applied, last.step_cause)
