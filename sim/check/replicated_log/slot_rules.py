"""Invariants for logs whose slots are decided independently, as in Multi-Paxos.

Source: Lamport, "Paxos Made Simple", ACM SIGACT News 32(4), 2001, §2.1 and §3: only one value is
chosen per slot, a server never learns a value that was not chosen, and all apply them in order.

A process is recognized by its field ``chosen``: a Log of the prefix that it knows to be chosen, a
tuple with None for undecided slots, or a Map by slot. State machines are compared if it also has
``machine``.

A field ``sessions`` is compared at every 16th slot. In a cluster that has Raft servers, a node with
a Map or tuple ``chosen`` may be a client, so it counts as a server only if it also has ``machine``
and ``last_applied``.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.protocols.contract import field_of, has_role
from splitbrain.protocols.values import MAPS, Log, Map
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.replicated_log.machines import (
    EQUAL_STATES,
    SAMPLE_INTERVAL,
    Applied,
    MachineRecord,
    is_comparable,
)
from splitbrain.sim.check.replicated_log.watcher import (
    READABLE,
    ReplicatedLogInvariants,
    missing_raft_fields,
)
from splitbrain.sim.check.result import Obligation, Result, Violated
from splitbrain.sim.check.step_watchers import add_after_step_callback

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.cluster.node import Node

FIELDS = ("chosen", "last_applied", "machine", "sessions")
_LOG_TYPES = (Log, tuple, *MAPS)
_CHOSEN = Obligation(
    "choice",
    "chosen slots",
    if_none="nothing was ever chosen for any log slot, so agreement was not tested",
)
_ONE_VALUE = Obligation("one value per slot", "values compared")
_FINAL = Obligation("chosen values are final", "log changes")
MACHINES = Obligation(EQUAL_STATES, "state machines compared")
SLOT_OBLIGATIONS = (_CHOSEN, _ONE_VALUE, _FINAL, MACHINES)
_NOT_COMPARED = (
    "no slot's value was ever in `chosen` on two servers, so agreement was not tested: expected "
    "every server to record there what it learns"
)
_READABLE_LOG = "`chosen` as a Log, a tuple or a Map by slot"


class _Snapshot(NamedTuple):
    """A process and its `FIELDS` after a step. A field that it lacks is None."""

    process: Any = None
    chosen: Any = None
    last_applied: Any = None
    machine: Any = None
    sessions: Any = None


_NEVER_SEEN = _Snapshot()


class ChosenLogInvariants:
    """Checks after each step that nodes agree on every slot's value; keeps the first violation."""

    def __init__(self, cluster: Cluster, excepted: Collection[str] = ()) -> None:
        self.steps = 0
        self.broken: Violated | None = None
        self.place: int | None = None
        """The slot for which two different values were chosen, if any."""
        self._cluster = cluster
        self._chosen: dict[int, tuple[Any, str, int]] = {}  # slot → value, first learner, its event
        self._values_compared = self._log_changes = 0
        self._machines = MachineRecord()
        self._applied: dict[str, tuple[int, Any]] = {}  # node → its last index and state machine
        self._seen: dict[str, _Snapshot] = {}  # by node, as of its last check
        self._with_machine: set[str] = set()
        self._servers = 0
        self._lacks_log = False
        self._raft = None
        if _has_raft_nodes(cluster):
            self._raft = ReplicatedLogInvariants(cluster, excepted=excepted)
        for node in cluster.non_byzantine_nodes.values():
            if _has_chosen_slots(node):
                self._servers += 1
                roles = frozenset(name for name in FIELDS if has_role(node.process, name))
                add_after_step_callback(node, partial(self._after_step, roles))

    def _after_step(self, roles: frozenset[str], node: Node) -> None:
        """Check a node's step once it is durable. ``roles`` are the `FIELDS` that the node has."""
        self.steps += 1
        process = node.process
        before = self._seen.get(node.id, _NEVER_SEEN)
        if self.broken is not None or _is_unchanged(before, process, roles):
            return
        if not isinstance(process.chosen, _LOG_TYPES):
            self._lacks_log = True
            return
        values = [getattr(process, name, None) if name in roles else None for name in FIELDS]
        now = _Snapshot(process, *values)
        check = partial(self._check_node_state, node.id, now, node.step_cause, "machine" in roles)
        if node.disk is None:
            check()
        else:
            node.when_durable(check)

    def _check_node_state(self, node: str, now: _Snapshot, event: int, has_machine: bool) -> None:
        process, log, applied, machine, sessions = now
        before = self._seen.get(node, _NEVER_SEEN)
        self._seen[node] = now
        self._check_slots(before.chosen, log, node, event, is_restart=before.process is not process)
        if not has_machine or not is_comparable(machine):
            return
        self._with_machine.add(node)
        if type(applied) is not int:
            self._machines.record_unindexed(node, count_chosen_slots(log), machine)
            return
        self._applied[node] = applied, machine
        if self._machines.is_sampled(applied):
            sampled_sessions = sessions if applied % SAMPLE_INTERVAL == 0 else None
            state = Applied(node, machine, sampled_sessions, event)
            self._compare_machines(self._machines, applied, state)

    def _check_slots(self, old: Any, log: Any, node: str, event: int, *, is_restart: bool) -> None:
        forgotten, learned = _lost_and_learned_slots(old, log)
        if not is_restart and old is not log and isinstance(log, Log):
            self._log_changes += 1
            if forgotten is not None:
                why = f"has forgotten the value chosen for slot {forgotten} (§2.3)"
                self._violate(_FINAL, why, (node,), (event,), forgotten)
        for slot, value in learned:
            first, learner, first_event = self._chosen.setdefault(slot, (value, node, event))
            if learner != node:
                self._values_compared += 1
            if first is not value and first != value and self.broken is None:
                self.place = slot
                here, there = _describe_conflicting_values(value, first)
                why = f"learned {here} for slot {slot}, but {learner} learned {there} (§2.1)"
                events = (first_event, event)
                self._violate(_ONE_VALUE, why, (learner, node), events, slot, first, value)

    def _compare_machines(self, record: MachineRecord, slot: int, state: Applied) -> None:
        if other := record.find_conflict(slot, state):
            why = f"has a different state at slot {slot} (§3): {state.describe_conflict(other)}"
            self._violate(MACHINES, why, (other.node, state.node), (other.event, state.event), slot)

    def _violate(
        self,
        rule: Obligation,
        what: str,
        nodes: tuple[str, ...],
        events: tuple[int, ...],
        slot: int,
        *values: Any,
    ) -> None:
        why = f"{nodes[-1]} {what}"
        now = self._cluster.now
        fields = ["machine" if rule is MACHINES else "chosen"]
        result = Evidence().violate(
            rule, why, dict.fromkeys(nodes), now, events, fields=fields, keys=[slot], values=values
        )
        if self.broken is None and isinstance(result, Violated):
            self.broken = result

    def result(self) -> Result:
        """Return the verdict after the run has ended."""
        evidence = Evidence()
        final = self._machines.start_final_comparison()
        for node, (slot, machine) in self._applied.items():
            self._compare_machines(final, slot, Applied(node, machine))
        servers = self._servers
        one_value = _ONE_VALUE._replace(if_none=_NOT_COMPARED) if servers > 1 else _ONE_VALUE
        evidence.count(_CHOSEN, len(self._chosen))
        evidence.count(one_value, self._values_compared)
        evidence.count(_FINAL, self._log_changes)
        final.report(evidence, MACHINES, len(self._with_machine), self._cluster.history)
        if self.broken is not None:
            evidence.include(self.broken, READABLE)
        if self._lacks_log:
            why = f"cannot read the log: expected {_READABLE_LOG}"
            evidence.undecided(_ONE_VALUE, why, _READABLE_LOG)
        if self._seen.keys() - self._with_machine:
            evidence.skip(MACHINES, "the fields `last_applied` and `machine`")
        if self._raft is not None:
            why = "the Raft and Multi-Paxos logs were not compared; run each kind alone"
            evidence.undecided(READABLE, why)
            evidence.include(self._raft.result(), READABLE)
        summary = f"one value was chosen for each of {len(self._chosen):,} slots"
        return evidence.verdict(summary, {"steps": self.steps})


def _is_unchanged(before: _Snapshot, process: Any, roles: frozenset[str]) -> bool:
    """Return whether a process has neither learned nor applied anything since a snapshot."""
    if before.process is not process or before.chosen is not process.chosen:
        return False
    if "last_applied" in roles and before.last_applied != getattr(process, "last_applied", None):
        return False
    # A step that applies nothing may still change the machine, which is a bug.
    machine = getattr(process, "machine", None) if "machine" in roles else None
    return before.machine is machine or bool(before.machine == machine)


def _has_chosen_slots(node: Node) -> bool:
    return isinstance(field_of(node.process, "chosen"), _LOG_TYPES)


def count_chosen_slots(log: Any) -> int:
    """Return how many slots a value of ``chosen`` has decided, including compacted ones."""
    if isinstance(log, Log):
        return log.last_index
    values = log.values() if isinstance(log, MAPS) else log
    return sum(value is not None for value in values)


def _lost_and_learned_slots(old: Any, new: Any) -> tuple[int | None, Iterable[tuple[Any, Any]]]:
    """Return the first slot that a Log lost, if any, and the (slot, value) pairs to check."""
    if isinstance(new, Log):
        old = old if isinstance(old, Log) else Log()
        kept = new.shared_prefix(old)
        first_lost = kept + 1 if kept < old.last_index else None
        return first_lost, enumerate(new[kept + 1 :], start=kept + 1)
    if isinstance(new, MAPS):
        changed = new.changed_since(old) if isinstance(new, Map) and isinstance(old, Map) else None
        slots = new if changed is None else sorted(changed, key=str)
        pairs = [(slot, new.get(slot)) for slot in slots]
    else:
        pairs = list(enumerate(new, 1))
    return None, [(slot, value) for slot, value in pairs if value is not None]


def _describe_conflicting_values(*values: Any) -> tuple[Any, ...]:
    """Describe two different values that were chosen for the same log slot.

    Only their client commands are shown, unless the commands are equal.
    """
    commands = tuple(map(_describe_command, values))
    return commands if commands[0] != commands[1] else values


def _describe_command(value: Any) -> Any:
    """Describe the client command wrapped in ``value``; return ``value`` if there is none."""
    inner = value
    while inner is not None and not hasattr(inner, "command"):
        inner = getattr(inner, "request", getattr(inner, "value", None))
    client = getattr(inner, "client", None)  # a no-op has none
    return value if client is None else f"{inner.command} of {client}"


def has_chosen_log(process: Any, *, beside_raft: bool) -> bool:
    """Return whether ``chosen`` is a log. Beside Raft servers, a tuple or Map may be a client's."""
    if isinstance(field_of(process, "chosen"), Log):
        return True
    required = ("chosen", "last_applied", "machine") if beside_raft else ("chosen",)
    return all(has_role(process, name) for name in required)


def _has_raft_nodes(cluster: Cluster) -> bool:
    return any(not missing_raft_fields(node) for node in cluster.non_byzantine_nodes.values())


def attach_log_checker(
    cluster: Cluster, excepted: Collection[str] = ()
) -> ReplicatedLogInvariants | ChosenLogInvariants:
    """Attach the Multi-Paxos or the Raft log checker, depending on the processes' fields."""
    raft = _has_raft_nodes(cluster)
    others = (node for node in cluster.non_byzantine_nodes.values() if missing_raft_fields(node))
    if any(
        _has_chosen_slots(node) and has_chosen_log(node.process, beside_raft=raft)
        for node in others
    ):
        return ChosenLogInvariants(cluster, excepted)
    return ReplicatedLogInvariants(cluster, excepted=excepted)
