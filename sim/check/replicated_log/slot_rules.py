"""Invariants for logs whose slots are decided independently, as in Multi-Paxos.

Source: Lamport, "Paxos Made Simple", ACM SIGACT News 32(4), 2001, §2.1 and §3: only one value is
chosen per slot, a server never learns a value that was not chosen, and all apply them in order.

A process is recognized by its field ``chosen``: a Log of the prefix that it knows to be chosen, a
tuple with None for undecided slots, or a Map by slot. State machines are compared if it also has
``last_applied`` and ``machine``.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.values import Log, Map
from splitbrain.sim.check.replicated_log.state import SAMPLE_INTERVAL
from splitbrain.sim.check.replicated_log.watcher import ReplicatedLogInvariants, missing_raft_fields
from splitbrain.sim.check.result import Ok, Result, Skipped, Unknown, Violated, build_violation
from splitbrain.sim.check.step_watchers import add_after_step_callback

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.cluster.node import Node

FIELDS = ("chosen", "last_applied", "machine", "sessions")
_MACHINES = Skipped("equal logs give equal states", "the fields `last_applied` and `machine`")
_SLOTS = Skipped("one value per slot", "`chosen` as a Log, a tuple or a Map by slot")


class ChosenLogInvariants:
    """Checks after each step that nodes agree on every slot's value; keeps the first violation."""

    def __init__(self, cluster: Cluster) -> None:
        self.steps = 0
        self.broken: Violated | None = None
        self.place: int | None = None
        """The slot for which two different values were chosen, if any."""
        self._chosen: dict[int, tuple[Any, str]] = {}  # slot → value, first node to learn it
        self._machines: dict[int, tuple[Any, Any]] = {}
        self._seen: dict[str, tuple[Any, ...]] = {}  # node → process and FIELDS at the last check
        self._skipped: dict[Skipped, None] = {}
        self._raft = ReplicatedLogInvariants(cluster) if _has_raft_nodes(cluster) else None
        for node in cluster.non_byzantine_nodes.values():
            if _has_chosen_slots(node):
                add_after_step_callback(node, self._after_step)

    def _after_step(self, node: Node) -> None:
        self.steps += 1
        p = node.process
        before = self._seen.get(node.id, (None, None, None))
        if not _has_chosen_slots(node):
            self._skipped[_SLOTS] = None
        elif self.broken is None and (
            before[0] is not p
            or before[1] is not p.chosen
            or before[2] != getattr(p, "last_applied", None)
        ):
            now = (p, *[getattr(p, name, None) for name in FIELDS])
            check = partial(self._check_node_state, node, now, node.step_cause)
            if node.disk is None:
                check()
            else:
                node.when_durable(check)

    def _check_node_state(self, node: Node, now: tuple[Any, ...], event: int) -> None:
        process, log, applied, machine, sessions = now
        before, self._seen[node.id] = self._seen.get(node.id, (None, None)), now
        why = self._find_violation(before, process, log, node.id)
        if type(applied) is not int or not hasattr(process, "machine"):
            self._skipped[_MACHINES] = None
        elif why is None and not applied % SAMPLE_INTERVAL:
            first = self._machines.setdefault(applied, (machine, sessions))
            if first != (machine, sessions):
                why = (
                    f"has a state machine that differs from another server's at slot {applied} (§3)"
                )
        if why is not None and self.broken is None:
            events = (event,) if event >= 0 else ()
            self.broken = build_violation(f"{node.id} {why}", (node.id,), node.cluster.now, events)

    def _find_violation(
        self, before: tuple[Any, ...], process: Any, log: Any, node: str
    ) -> str | None:
        forgotten, learned = _lost_and_learned_slots(before[1], log)
        if before[0] is process and forgotten is not None:
            return f"has forgotten the value chosen for slot {forgotten} (§2.3)"
        for slot, value in learned:
            first, by = self._chosen.setdefault(slot, (value, node))
            if first is not value and first != value:
                self.place = slot
                here, there = _describe_conflicting_values(value, first)
                return f"learned {here} for slot {slot}, but {by} learned {there} (§2.1)"
        return None

    def result(self) -> Result:
        """Return the verdict after the run has ended."""
        if self.broken is not None:
            return self.broken
        if self._raft is not None and isinstance(raft := self._raft.result(), Violated):
            return raft
        skipped = tuple(self._skipped)
        if _SLOTS in skipped:
            return Unknown(f"cannot read the log: expected {_SLOTS.needs}", skipped=skipped)
        if self._raft is not None:
            return Unknown("the Raft and Multi-Paxos logs were not compared; run each kind alone")
        if not self._chosen:
            return Unknown(
                f"{self.steps} steps were checked, but nothing was ever chosen for any log "
                "slot, so agreement was not tested"
            )
        slot_count = len(self._chosen)
        return Ok(
            f"one value was chosen for each of {slot_count:,} slots",
            {"steps": self.steps},
            skipped=skipped,
        )


def _has_chosen_slots(node: Node) -> bool:
    return isinstance(getattr(node.process, "chosen", None), (Log, tuple, Map))


def _lost_and_learned_slots(old: Any, new: Any) -> tuple[int | None, Iterable[tuple[Any, Any]]]:
    """Return the first slot that a Log lost, if any, and the (slot, value) pairs to check."""
    if isinstance(new, Log):
        old = old if isinstance(old, Log) else Log()
        kept = new.shared_prefix(old)
        return kept + 1 if kept < old.last_index else None, enumerate(new[kept + 1 :], kept + 1)
    if isinstance(new, Map):
        changed = new.changed_since(old) if isinstance(old, Map) else None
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
    return value if inner is None else f"{inner.command} of {getattr(inner, 'client', 'a client')}"


def has_chosen_log(process: Any, *, beside_raft: bool) -> bool:
    """Return whether ``chosen`` is a log. Beside Raft servers, a tuple or Map may be a client's."""
    if isinstance(getattr(process, "chosen", None), Log):
        return True
    required = ("chosen", "last_applied", "machine") if beside_raft else ("chosen",)
    return all(hasattr(process, name) for name in required)


def _has_raft_nodes(cluster: Cluster) -> bool:
    return not all(map(missing_raft_fields, cluster.non_byzantine_nodes.values()))


def attach_log_checker(cluster: Cluster) -> ReplicatedLogInvariants | ChosenLogInvariants:
    """Attach the Multi-Paxos or the Raft log checker, depending on the processes' fields."""
    raft = _has_raft_nodes(cluster)
    others = (node for node in cluster.non_byzantine_nodes.values() if missing_raft_fields(node))
    if any(
        _has_chosen_slots(node) and has_chosen_log(node.process, beside_raft=raft)
        for node in others
    ):
        return ChosenLogInvariants(cluster)
    return ReplicatedLogInvariants(cluster)
