"""Checks that no two nodes are in the critical section at the same time.

This is condition I in Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System",
1978. The ``progress`` check covers condition III, that every request is granted.

Nodes emit ``Entered`` and ``Left``, or have a bool ``inside``. The model checker reads only that.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.contract import field_of, has_role, kind_of
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation, Result, Unknown
from splitbrain.sim.check.step_watchers import add_after_step_callback
from splitbrain.sim.check.stream import NODE_EVENTS, STOPS, NodeEvent, merge_by_time

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.cluster.node import Node

ObservationRecord = tuple[int, str, object, int]
"""An emitted observation: ``(time in µs, node, observation, trace event id or -1)``."""

EXCLUSION = Obligation(
    "mutual-exclusion",
    "entries after another node's",
    "fewer than two nodes entered their critical section, so mutual exclusion was not tested",
)
OBLIGATIONS = (EXCLUSION,)


def check_mutual_exclusion(
    observations: Iterable[ObservationRecord], lifecycle: Iterable[tuple[int, str, str]]
) -> Result:
    """Check that no node entered the critical section while another was in it.

    A crash or departure counts as an exit, and a node may enter again while it is inside. Pass a
    run's stream as ``observations``, or else its ``(time in µs, node, kind)`` events as
    ``lifecycle``.
    """
    evidence = Evidence(EXCLUSION)
    stream = merge_by_time(observations, lifecycle)
    nested = _nested_exits(stream)
    inside: dict[str, tuple[int, int]] = {}  # node → the time and event of its entry
    entries: Counter[str] = Counter()
    exits: Counter[str] = Counter()
    contested = 0  # entries since a second node first entered
    lasted = False  # whether any critical section took time
    for position, (at, node, observation, event_id) in enumerate(stream):
        if kind_of(observation) == "Entered":
            entries[node] += 1
            if len(entries) > 1:
                contested += 1
            inside.setdefault(node, (at, event_id))
            if len(inside) > 1:
                holder = next(iter(inside))
                _, holder_event = inside[holder]
                why = f"{node} entered the critical section while {holder} was inside"
                has_exit = any(kind_of(observed) == "Left" for _, _, observed, _ in stream)
                hint = "" if has_exit else f"{why}; no node ever emitted Left()"
                evidence.count(EXCLUSION, contested)
                return evidence.violate(
                    EXCLUSION, why, (holder, node), at, (holder_event, event_id), explanation=hint
                )
        elif kind_of(observation) == "Left" or observation in STOPS:
            if observation not in STOPS:
                exits[node] += 1
            if exits[node] > entries[node]:
                why = f"{node} emitted Left without Entered, so its critical section is unknown"
                evidence.undecided(EXCLUSION, why)
            if node in inside and position not in nested:
                entered_us, _ = inside.pop(node)
                if entered_us < at:
                    lasted = True
    if resumed := _find_resumed_holder(stream):
        evidence.undecided(
            EXCLUSION,
            f"{resumed} emitted Left for an entry from before its crash, and another node was "
            "inside since it recovered; in on_start, emit Entered if it resumes, or else Left",
        )
    if contested and not (lasted or inside):
        why = "every critical section ended at the instant it began, so none could overlap"
        return evidence.lacks(EXCLUSION, f"{why}; emit Left in a later step, such as on a timer")
    evidence.count(EXCLUSION, contested)
    total = entries.total()
    return evidence.verdict(f"none of {total:,} critical sections overlapped", {"entries": total})


def _find_resumed_holder(stream: Sequence[ObservationRecord]) -> str | None:
    """Return a node that may have been inside again after a recovery, while another node was.

    Its ``Left`` matches no entry of the same incarnation, and is later than the recovery.
    """
    depth: Counter[str] = Counter()  # open entries of each node's current incarnation
    inside: set[str] = set()
    recovered_us: dict[str, int] = {}  # when each node last recovered
    left_us: dict[str, int] = {}  # when each node was last inside
    for at, node, observation, _ in stream:
        if observation is NodeEvent.RECOVER:
            recovered_us[node] = at
        elif kind_of(observation) == "Entered":
            depth[node] += 1
            inside.add(node)
        elif kind_of(observation) == "Left" and not depth[node]:  # an exit without an entry
            since = recovered_us.get(node, at)
            if since < at:  # the node may have been inside from its recovery until now
                other_exits_us = [exit_us for other, exit_us in left_us.items() if other != node]
                if inside or any(exit_us > since for exit_us in other_exits_us):
                    return node
                left_us[node] = at
        elif observation in STOPS:
            if node in inside:
                left_us[node] = at
            depth[node] = 0
            inside.discard(node)
        elif kind_of(observation) == "Left":
            left_us[node] = at
            depth[node] -= 1
            inside.discard(node)
    return None


def _nested_exits(stream: Sequence[ObservationRecord]) -> set[int]:
    """Return the position of each ``Left`` inside another pair of ``Entered`` and ``Left``.

    Only the outer ``Left`` distinguishes a re-entrant lock from a repeated ``Entered``.
    """
    nested: set[int] = set()
    # Each node has a stack of its open entries. An entry is represented by the positions of the
    # exits directly within it, which are known to be nested only once its own `Left` comes.
    stacks: dict[str, list[list[int]]] = {}
    for position, (_, node, observation, _) in enumerate(stream):
        if observation in STOPS:
            stacks.pop(node, None)
        elif kind_of(observation) == "Entered":
            stacks.setdefault(node, []).append([])
        elif kind_of(observation) == "Left" and (stack := stacks.get(node)):
            inner_exits = stack.pop()
            nested.update(inner_exits)
            if stack:
                exits_in_outer_entry = stack[-1]
                exits_in_outer_entry.append(position)
    return nested


class Entered:
    """A node's ``inside`` became true."""


class Left:
    """A node's ``inside`` became false, or the node stopped."""


class InsideMonitor:
    """Derives critical sections from the field ``inside``, which the model checker reads too."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._inside: set[str] = set()
        self._changes: list[ObservationRecord] = []
        for node in cluster.non_byzantine_nodes.values():
            add_after_step_callback(node, self._after_step)
        cluster.lifecycle_observers.append(self._on_node_event)

    def check(self, stream: Iterable[ObservationRecord]) -> Result:
        """Check both the observations in ``stream`` and the field; a violation of either counts."""
        emitted = check_mutual_exclusion(stream, ())
        derived = check_mutual_exclusion(self._changes, ())
        if derived.verdict == "violated" and emitted.verdict != "violated":
            return derived
        is_untested = isinstance(emitted, Unknown) and emitted.vacuous
        return derived if is_untested and derived.verdict == "ok" else emitted

    def _after_step(self, node: Node) -> None:
        self._note(node.id, field_of(node.process, "inside") is True, node.step_cause)

    def _on_node_event(self, node: str, kind: str, event: int) -> None:
        if NODE_EVENTS.get(kind) in STOPS:
            self._note(node, inside=False, event=event)

    def _note(self, node: str, inside: bool, event: int) -> None:
        if inside != (node in self._inside):
            if inside:
                self._inside.add(node)
            else:
                self._inside.remove(node)
            self._changes.append((self._cluster.now, node, Entered() if inside else Left(), event))


def at_most_one_in_critical_section(state: Any) -> str | None:
    """Check that at most one live node is in the critical section."""
    inside = [node for node, process in state.items() if is_inside(process)]
    return f"{' and '.join(inside)} are in the critical section" if len(inside) > 1 else None


def any_in_critical_section(state: Any) -> bool:
    """Return whether any node is in the critical section."""
    return any(is_inside(process) for _, process in state.items())


def is_inside(process: Any) -> bool:
    """Return whether a process is in the critical section."""
    return has_role(process, "inside") and bool(process.inside)
