"""Inputs of the replicated-log invariants: node states, steps and cluster-wide bookkeeping."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.sim.check.replicated_log.disk_losses import is_role_lost
from splitbrain.sim.check.replicated_log.machines import MachineRecord
from splitbrain.sim.check.result import Obligation

if TYPE_CHECKING:
    from splitbrain.sim.cluster.node import Node

_PRUNE_INTERVAL = 4096  # steps between prunings of compacted entries

FIELDS = ("current_term", "voted_for", "role", "log", "commit_index")
"""The fields that a process needs for the Raft invariants to apply to it."""

ATTRIBUTES = (
    *("commit_index", "round", "current_term", "voted_for", "role", "log"),
    *("last_applied", "snapshot", "leader", "match_index", "next_index"),
    *("configurations", "acked", "lease_from_us", "configuration", "machine", "sessions"),
    "handed_over",
)
"""The fields that are compared after each step; None stands for one that a process does not have.

Those that change most often come first. ``machine`` and ``sessions`` change with ``last_applied``.
"""


class State(NamedTuple):
    """A snapshot of a Raft node's fields, taken after its most recent persisted step.

    ``process`` refers to the live process object, which may have changed since the snapshot.
    """

    process: Any
    commit_index: int
    round: int
    term: int
    voted_for: str | None
    role: Any
    log: Any
    applied: int
    snapshot: Any
    leader: str | None
    match: Any  # the field `match_index`
    following: Any  # the field `next_index`
    configurations: Any
    acked: Any
    lease_from_us: int | None
    configuration: Any
    machine: Any
    sessions: Any
    handed_over: bool = False

    @property
    def is_leader(self) -> bool:
        """Whether the node considers itself leader."""
        return bool(self.role._name_ == "LEADER")

    def term_at(self, index: int) -> int | None:
        """Return the term of an entry that is in the log or ends the snapshot, or else None."""
        if self.log.first <= index <= self.log.last_index:
            return int(self.log[index].term)
        if self.snapshot is not None and self.snapshot.last_index == index:
            return int(self.snapshot.last_term)
        return None

    def may_hold(self, index: int, term: int | None) -> bool:
        """Return whether the log or snapshot reaches ``index``, with no term known to differ."""
        own = self.term_at(index)
        if own is not None:
            return term is None or own == term
        is_in_snapshot = self.snapshot is not None and index < self.snapshot.last_index
        return index < self.log.first or is_in_snapshot


Values = tuple[Any, ...]
"""The fields of a `State` as a plain tuple, which costs a third as much and usually suffices."""


class Quorums(NamedTuple):
    """The distinct sets of nodes that have elected a leader, and that have committed an entry."""

    elected: list[set[str]]
    committed: list[set[str]]


class ClusterRecord:
    """Cluster-wide bookkeeping for the Raft invariants.

    Attributes:
        excepted: The names of the rules that the scenario leaves out.
        ignored: Those, and the names of the rules that have failed already.
        compares_quorums: Whether `quorums.QUORUMS_INTERSECT` is checked.
        quorums: The quorums that this rule has recorded, by configuration.
        voter_sets: The voters of each configuration that a node has used.
        leaders: The leader of each term.
        elected_in: The event that made each term's leader.
        unsynced_elections: The steps that made a leader but are not durable, by (term, leader).
        votes: Term → voter → candidate.
        votes_cast: Every (term, voter, candidate), including votes that were later changed.
        committed: Committed entries by index.
        compacted_terms: The terms of the committed entries that only a snapshot has shown.
        applied_early: Index → term → a node that applied that entry before it had committed it.
        snapshot_configurations: Index → each configuration that a snapshot up to it had → a node
            with that snapshot.
        highest: The highest committed index.
        committed_in: The highest index first committed in each term.
        committed_by: The trace event that raised ``highest`` to each index.
        counted_index: The highest commit index of a leader that was found to be on a majority.
        counted_configuration: That leader's configuration.
        removed: The (node, index) of each committed entry that a node has removed by itself.
        places: Index → term → the entry and the term of its predecessor.
        machines: The state machine and sessions after each sampled index.
        latest: Each node's state after its last step.
        acknowledged: How much of each node's log a leader has counted it as holding.
        commit_at_election: Each server's commit index when it last became the leader.
        lossy: For each node whose disk has lost its log or term, the states before the losses.
        tally: The number of checked steps of each kind; see `premises`.
    """

    def __init__(self, nodes: dict[str, Node], excepted: Collection[str] = ()) -> None:
        self.nodes = nodes
        self.excepted = frozenset(excepted)
        self.ignored = set(excepted)
        self.compares_quorums = False
        self.quorums: dict[Any, Quorums] = {}
        self.voter_sets: set[frozenset[str]] = set()
        self.leaders: dict[int, str] = {}
        self.elected_in: dict[int, int] = {}
        self.unsynced_elections: dict[tuple[int, str], Step] = {}
        self.votes: dict[int, dict[str, str]] = {}
        self.votes_cast: set[tuple[int, str, str]] = set()
        self.committed: dict[int, Any] = {}
        self.compacted_terms: dict[int, int] = {}
        self.applied_early: dict[int, dict[int, str]] = {}
        self.snapshot_configurations: dict[int, dict[Any, str]] = {}
        self.highest = 0
        self.committed_in: dict[int, int] = {}
        self.committed_by: dict[int, int] = {}
        self.counted_index = 0
        self.counted_configuration: Any = None
        self.removed: set[tuple[str, int]] = set()
        self.places: dict[int, dict[int, tuple[Any, int]]] = {}
        self.machines = MachineRecord()
        self.latest: dict[str, Values] = {}
        self.compared: dict[str, int] = {}  # node → how far its committed entries were compared
        self.sampled: dict[str, Any] = {}  # node → its sessions at the last sampled index
        self.acknowledged: dict[str, int] = {}
        self.commit_at_election: dict[str, int] = {}
        self.lossy: dict[str, list[State]] = {}
        self._restarts_seen: dict[str, int] = {}
        self.tally: defaultdict[int, int] = defaultdict(int)
        self._steps = 0
        self._forgotten = 0  # the records below this index have been dropped
        self._forgotten_calls: list[object] = []  # the clients' calls in those records

    @property
    def latest_states(self) -> dict[str, State]:
        """Each node's state after its last step."""
        return {node: State(*values) for node, values in self.latest.items()}

    def record_committed(self, log: Any, start: int, last: int) -> int | None:
        """Record the log entries from index ``start`` to ``last`` as committed.

        Return the first index at which a different entry was committed earlier, if there is one.
        """
        committed = self.committed
        for index in range(start, last + 1):
            entry = log[index]
            first = committed.get(index)
            if first is None:
                if self.compacted_terms.get(index, entry.term) != entry.term:
                    return index
                committed[index] = entry
            elif first is not entry and first != entry:
                return index
        return None

    def record_compacted(self, start: int, last: int, term: int) -> tuple[int, int] | None:
        """Record as committed the entries from ``start`` to ``last``, which a node has compacted.

        By log matching, the ``term`` of the last one identifies them all among the entries that any
        log has held. Return an index and its term if another entry was committed there earlier.
        """
        for index in range(last, max(start, self._forgotten) - 1, -1):
            first_term = self.committed_term(index)
            if first_term is not None:
                return None if first_term == term else (index, term)
            place = self.places.get(index, {}).get(term)
            if place is None:  # it was appended in the same step too
                self.compacted_terms[index] = term
                break
            self.committed[index], term = place
            if term < 0:
                break
        return None

    def committed_term(self, index: int) -> int | None:
        """Return the term of the entry that was committed at ``index``, if it is known."""
        entry = self.committed.get(index)
        return self.compacted_terms.get(index) if entry is None else int(entry.term)

    def latest_and_lost_states(self, node: str) -> tuple[State, ...]:
        """Return a node's latest state, and its state before each loss by its disk."""
        return (State(*self.latest[node]), *self.lossy.get(node, ()))

    def record_voters(self, configuration: Any) -> None:
        """Record the voters of a configuration. A server that has yet to join knows none."""
        if configuration.voters:
            self.voter_sets.add(frozenset(configuration.voters))

    def record_acknowledged(self, node: str, index: int) -> None:
        """Record that a leader counts ``node`` as holding its log up to ``index``."""
        if index > self.acknowledged.get(node, 0):
            self.acknowledged[node] = index

    def take_disk_losses(self, node: Node) -> frozenset[str]:
        """Return the fields that a node's disk has lost in the restarts since the last call.

        There are several restarts if the node crashed again before its first step was durable.
        """
        if node.disk is None:
            return frozenset()
        losses = node.disk.lost_by_restart[self._restarts_seen.get(node.id, 0) :]
        self._restarts_seen[node.id] = len(node.disk.lost_by_restart)
        return frozenset().union(*losses)

    def find_first_commit(self, index: int) -> int:
        """Return the trace event in which ``index`` was first committed, or -1."""
        return next((event for last, event in self.committed_by.items() if last >= index), -1)

    def committed_calls(self) -> list[object]:
        """Return the clients' calls that seem committed, in log order, with any retries."""
        return [*self._forgotten_calls, *self._calls_at(range(self._forgotten, self.highest + 1))]

    def _calls_at(self, indexes: range) -> list[object]:
        """Return the clients' calls in the entries that seem committed at ``indexes``.

        ``committed`` may lack an entry that was compacted in the step that committed it. We find it
        in ``places``, by the term that its successor gives, or else guess the highest term.
        """
        calls = []
        term = -1
        for index in reversed(indexes):
            by_term = self.places.get(index)
            if not by_term:
                continue
            if index in self.committed:
                term = self.committed[index].term
            entry, term = by_term.get(term) or by_term[max(by_term)]
            request = getattr(entry, "command", None)
            call = getattr(request, "command", None)  # a no-op or a configuration has none
            if call is not None:
                calls.append(call)
        return calls[::-1]

    def count_step_and_prune(self, kind: int = 0) -> None:
        """Count a checked step, and periodically forget log entries compacted by all nodes."""
        self.tally[kind] += 1
        self._steps += 1
        if not self._steps % _PRUNE_INTERVAL:
            self.drop_compacted_entries()

    def drop_compacted_entries(self) -> None:
        """Drop the entries that every node has compacted, to bound memory use."""
        firsts = [state.log.first for state in self.latest_states.values() if len(state.log)]
        low = min(firsts, default=0) - 1
        compacted = range(self._forgotten, min(low, self.highest))
        self._forgotten_calls += self._calls_at(compacted)  # the history holds them anyway
        for index in compacted:
            self.committed.pop(index, None)
            self.compacted_terms.pop(index, None)
            self.snapshot_configurations.pop(index, None)
            self.places.pop(index, None)
            self.committed_by.pop(index, None)
        self._forgotten = max(self._forgotten, min(low, self.highest))


class Step:
    """One node's state transition, as passed to a log invariant.

    ``now`` is the new state and ``earlier`` the previous one, even across a crash. ``before`` is
    the same as ``earlier``, but None after a crash. A rule sets ``index`` if its violation concerns
    a log entry, and ``other`` to the node that it conflicts with and, if known, that node's event.
    A majority rule sets ``supporters`` to the voters or replicas that were too few. After a
    restart, ``lost_fields`` names the durable fields that the node's disk has lost. A rule that
    fails by applying another one to an earlier step sets ``applied_rule`` to that rule.
    """

    __slots__ = (
        "_kept", "applied_rule", "before", "earlier", "entry", "event", "index", "known",
        "lost_fields", "node", "now", "other", "supporters",
    )  # fmt: skip

    def __init__(
        self, node: Node, earlier: State | None, now: State, known: ClusterRecord, event: int = -1
    ) -> None:
        self.node, self.now, self.known, self.event = node, now, known, event
        self.other: tuple[str, int] | None = None
        self.supporters: Collection[str] = ()
        self.lost_fields: Collection[str] = ()
        self.applied_rule: Rule | None = None
        self.earlier = earlier
        # Item 0 is the process, which a restart replaces with a new object.
        self.before = earlier if earlier is not None and earlier[0] is now[0] else None
        self.index: int | None = None
        self.entry: Any = None
        self._kept: int | None = None

    @property
    def last_unchanged_index(self) -> int:
        """The last index of the log prefix that this step left unchanged."""
        if self._kept is None:
            log, before = self.now.log, self.before
            if before is None:
                self._kept = log.first - 1
            elif before.log is log:
                self._kept = log.last_index
            else:
                self._kept = max(log.first - 1, log.shared_prefix(before.log))
        return self._kept

    @property
    def is_disk_intact(self) -> bool:
        """Whether the node must still have all the durable state that it had before this step."""
        return not self.lost_fields

    def disk_lost(self, *roles: str) -> bool:
        """Return whether this step is a restart in which the disk lost one of these fields."""
        if self.is_disk_intact:
            return False
        return any(is_role_lost(self.now.process, role, self.lost_fields) for role in roles)

    def term_at(self, index: int) -> int | None:
        """Return the term of one of the node's entries, if known, even a compacted one."""
        term, before = self.now.term_at(index), self.before
        if term is None and before is not None and self.now.is_leader and before.is_leader:
            return before.term_at(index)  # a leader only appends
        return term

    def clear_findings(self) -> None:
        """Forget what a failed rule has set, because the remaining rules share the step."""
        self.index = self.entry = self.other = self.applied_rule = None
        self.supporters = ()

    def new_entries(self) -> Iterator[tuple[int, Any]]:
        """Iterate over ``(index, entry)`` for the entries that this step added to the log."""
        log = self.now.log
        return enumerate(log[self.last_unchanged_index + 1 :], self.last_unchanged_index + 1)

    def became_leader(self) -> bool:
        """Return whether the node became leader of a new term in this step."""
        before, now = self.before, self.now
        return now.is_leader and (before is None or not before.is_leader or before.term != now.term)

    def committed_as_leader(self) -> bool:
        """Return whether the node is a leader that advanced its commit index in this step."""
        before, now = self.before, self.now
        return before is not None and now.is_leader and now.commit_index > before.commit_index

    def cite_entry(self, index: int, entry: Any) -> None:
        """Set ``index`` and ``entry``, and ``other`` to a node that has it there, if any does."""
        self.index, self.entry = index, entry
        for node, state in self.known.latest_states.items():
            log = state.log
            if node == self.node.id or index not in range(log.first, log.last_index + 1):
                continue
            if self.other is None and log[index] == entry:
                self.other = (node, -1)


RuleCheck = Callable[[Step], str | None]


class Premise(NamedTuple):
    """The steps that have all of ``flags`` (see `premises`); ``unit`` names them."""

    unit: str
    flags: int

    def count_in(self, tally: Mapping[int, int]) -> int:
        """Return the number of such steps in a tally by kind."""
        return sum(steps for kind, steps in tally.items() if kind & self.flags == self.flags)


_ALL_STEPS = Premise("steps", 0)


@dataclass(frozen=True, slots=True)
class Rule:
    """A named invariant of a replicated log.

    Attributes:
        source: The section of the paper that states it.
        about: The fields whose change triggers the check.
        check: The check; returns a description of the violation, or None.
        needs: The fields that a process must have for the rule to apply, or other requirements
            that `adapter` decides.
        premise: The steps that could violate it, which are its instances.
        text: Its definition, if the name does not say it all.
        is_guarantee: Whether Raft promises it. The other rules are how standard Raft keeps its
            promises, and a safe variant may break one.
    """

    name: str
    source: str
    about: tuple[str, ...]
    check: RuleCheck
    needs: tuple[str, ...] = ()
    premise: Premise = _ALL_STEPS
    text: str = ""
    is_guarantee: bool = False

    def __str__(self) -> str:
        return f"{self.name} ({self.source})"

    def __hash__(self) -> int:
        return hash(self.name)  # every run looks up every rule several times

    @property
    def obligation(self) -> Obligation:
        """The rule as results report it."""
        title, text = str(self), f"{self.text or self.name} ({self.source})"
        return Obligation(self.name, self.premise.unit, title=title, kind=title, text=text)


class RuleTable(list[Rule]):
    """Rules in the order of their definition, which is the order in which they are checked."""

    def define(
        self,
        name: str,
        source: str,
        premise: Premise,
        *about: str,
        needs: str = "",
        text: str = "",
        is_guarantee: bool = False,
    ) -> Callable[[RuleCheck], RuleCheck]:
        """Add the decorated check as a `Rule`. ``needs`` is separated by spaces."""

        def add(check: RuleCheck) -> RuleCheck:
            needed = tuple(needs.split())
            self.append(Rule(name, source, about, check, needed, premise, text, is_guarantee))
            return check

        return add
