"""Checks user-defined predicates on the state of a simulated cluster.

A predicate can be required to hold after every step, from some deadline onwards, or at the end of
the run. For example:

    def one_holder(state):
        holders = [node for node, process in state.items() if process.holding]
        return len(holders) <= 1 or f"{' and '.join(holders)} hold the lock"

The same function works as an invariant in the model checker, which checks every reachable state.

A reply that waits for an fsync leaves after its step, and perhaps no step follows. So a predicate
that reads the history is also evaluated when a call gets its outcome between steps, one that
reads the disks when an fsync ends, and one that reads the messages when one is lost or copied.

A predicate is first evaluated when all nodes have booted. `Always` also takes a predicate of
``(before, after, step)``; see `step_invariants`.
"""

from __future__ import annotations

import sys
from array import array
from bisect import bisect_left
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from copy import copy
from dataclasses import dataclass
from functools import partial
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

from splitbrain._runtime.error_attribution import definition, describe_error
from splitbrain._runtime.watchdog import one_step
from splitbrain._user_warnings import warn_user
from splitbrain.protocols.contract import is_step_predicate
from splitbrain.protocols.values import NodeId
from splitbrain.sim.check.cluster_state import ClusterState
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.half_updates import HalfUpdates, copy_containers
from splitbrain.sim.check.messages_in_flight import watch_messages
from splitbrain.sim.check.predicates import evaluate_predicate
from splitbrain.sim.check.probes.type_probe import TypeProbe
from splitbrain.sim.check.result import Obligation, Result
from splitbrain.sim.check.step_invariants import (
    FIRST_BOOT,
    NodeStep,
    StepInvariant,
    refuse_programs,
)
from splitbrain.sim.check.step_watchers import add_after_step_callback
from splitbrain.sim.programs.lifecycle import AppUsage
from splitbrain.sim.programs.real_clock import RealClockWatch
from splitbrain.sim.programs.starting import InvariantErrors
from splitbrain.sim.units import format_duration as shown

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Changed, Cluster
    from splitbrain.sim.cluster.node import Node

INVARIANT = Obligation(
    "invariant",
    "states",
    if_none="the predicate never saw a live node or an operation: nothing was checked",
)
_EVENTUAL_INVARIANT = INVARIANT._replace(liveness=True)
ACTIVITY = Obligation(
    "activity",
    "steps after boot",
    if_none="no node took a step after booting: nothing was checked, because no timer fired, and "
    "no message or call reached a running node",
)
OBLIGATIONS = (ACTIVITY, INVARIANT)


def present_state(cluster: Cluster) -> ClusterState:
    """Return a view of a cluster that follows its changes. It leaves out the Byzantine nodes."""
    nodes = tuple(cluster.non_byzantine_nodes.values())
    return ClusterState(nodes, cluster.history, cluster.kinds, partial(watch_messages, cluster))


Predicate = Callable[[ClusterState], Any]
"""A property of a `ClusterState`: returns True or None if it holds, else False or a message."""


class PredicateCheck:
    """Base class of checks that evaluate a user's predicate on the cluster's state.

    It follows the steps and crashes of the nodes that existed when it was created, from the moment
    when they have all booted.
    """

    def __init__(self, cluster: Cluster, predicate: Predicate) -> None:
        self.cluster = cluster
        self.predicate = predicate
        nodes = cluster.non_byzantine_nodes
        self._type_probe = TypeProbe(predicate, (type(node.process) for node in nodes.values()))
        self.present = present_state(cluster)
        self._evaluations = array("q")  # the time of each evaluation that was not vacuous
        # Whether this check was created before any node booted, and so sees the whole run.
        self._from_boot = not any(node.up for node in nodes.values())
        self._unstarted = dict(nodes) if self._from_boot else {}  # before their first step
        self._steps_after_boot = 0
        self._has_read = False  # whether any evaluation has read the state
        self._is_stopped = False
        self._was_excused = False  # whether the last evaluation's answer was ignored
        self._restarting: set[NodeId] = set()  # commands that the predicate has not read again
        self._apps = cluster.get_or_create_shared_state(AppUsage)
        self._half_updates = HalfUpdates(self._apps)
        self._startup_errors = InvariantErrors(cluster, "an invariant")
        self._last_answer: str | None = None
        self._real_clock = RealClockWatch("the invariant")
        self._last_crash_or_recovery_us = -1
        for node in nodes.values():
            add_after_step_callback(node, self._on_step)
        cluster.lifecycle_observers.append(self._on_node_event)
        cluster.change_observers.append(self._on_change_between_steps)

    def stop(self) -> None:
        """Ignore further steps, because the run continues for another purpose."""
        self._is_stopped = True

    def type_findings(self) -> dict[str, Any]:
        """Return which of the predicate's comparisons the types of the fields rule out."""
        return self._type_probe.findings(self.cluster.history) if self._has_read else {}

    def _on_step(self, node: Node) -> None:
        if self._is_stopped:
            return
        if node.id in self._unstarted:  # this step is the node's boot
            del self._unstarted[node.id]
        else:
            self._steps_after_boot += 1
        if not (self._unstarted and self._is_booting()):
            self._after_change((node.id,), (node.step_cause,))

    def _is_booting(self) -> bool:
        # Nodes boot in order, so all have booted once the last is up. Waiting for its first step
        # instead would let a slow node delay the checks.
        last_to_boot = next(reversed(self._unstarted.values()))
        return not last_to_boot.up

    def _on_node_event(self, node: NodeId, kind: str, event: int) -> None:
        if self._is_stopped or node not in self.present._nodes:
            return
        if kind in ("crash", "recover"):
            self._last_crash_or_recovery_us = self.cluster.now
        if kind == "recover":
            self._steps_after_boot -= 1  # `_on_step` will count the next step, which is a boot
            if node in self._apps.commands:
                self._restarting.add(node)
        if kind not in ("crash", "leave"):
            return
        self._unstarted.pop(node, None)
        if not (self._unstarted and self._is_booting()):
            self._after_change((node,), (event,))

    def _on_change_between_steps(self, node: NodeId, changed: Changed) -> None:
        if self._is_stopped or (self._unstarted and self._is_booting()):
            return
        host = self.present._nodes.get(node)
        events = (host.step_cause,) if host is not None and host.up else ()
        self._between_steps(changed, (node,), events)

    def _between_steps(
        self, changed: Changed, nodes: tuple[NodeId, ...], events: tuple[int, ...]
    ) -> None:
        if changed in self.present._inputs:
            with self._extra_evaluation():
                self._after_change(nodes, events)

    @contextmanager
    def _extra_evaluation(self) -> Iterator[None]:
        """Within this context, an evaluation counts as no step."""
        steps = len(self._evaluations)
        yield
        del self._evaluations[steps:]

    def _after_change(self, nodes: tuple[NodeId, ...], events: tuple[int, ...]) -> None:
        """React to a step or crash of ``nodes``."""

    @one_step
    def evaluate_predicate(self) -> str | None:
        """Evaluate the predicate now; return a failure message, or None if it holds."""
        state = self.present
        state._missed = state._received = False
        self._was_excused = False
        if self._type_probe.has_fields:
            self._type_probe.inspect(node.process for node in state._nodes.values() if node.up)
        apps = self._apps
        # Only nodes that run programs have threads, a patched clock or a slow start to allow for.
        if not (apps.booted or apps.commands or apps.preempted):
            why = evaluate_predicate(self.predicate, state, warn=self.cluster.warn)
        elif not apps.preempted:
            why = self._call_predicate()
        else:
            try:
                why = self._call_among_threads()
            except Exception as error:
                if not self._half_updates.excuses(describe_error(error), self.cluster.now):
                    raise
                self._was_excused = True
                return None
            if self._half_updates.excuses(why, self.cluster.now):
                self._was_excused = True
                return None
        # Once the predicate has read the real clock, its answers mean nothing, which `_evidence`
        # reports. A period of failure must end here, or it would seem to last to the run's end.
        if self._real_clock.problem:
            why = None
        self._has_read |= state._received or state._missed
        is_vacuous = state._missed and not state._received
        if not is_vacuous:
            self._evaluations.append(self.cluster.engine.now)
        elif why is not None and not any(node.up for node in state._nodes.values()):
            why += " (no node is up; if that is allowed, return True for an empty state)"
        return why

    def _call_among_threads(self) -> str | None:
        """Call the predicate, and discard its writes to ``memory`` if a thread is preempted.

        That thread may be halfway through an update, which the predicate must not remember.
        """
        state = self.present
        memory = state.memory
        is_preempted = any(self._apps.preempted.values())
        if is_preempted:
            state.memory = copy_containers(memory)
        try:
            return self._call_predicate()
        finally:
            are_discarded = is_preempted and state.memory != memory
            self._half_updates.note_writes(are_discarded=are_discarded, now_us=self.cluster.now)
            if is_preempted:
                state.memory = memory

    def _call_predicate(self) -> str | None:
        """Call the predicate, allowing for a command that is still starting and cannot be read.

        The predicate's last answer then stands, unless it can be evaluated on the other nodes.
        """
        state = self.present
        if not self._apps.commands:
            return self._call_on(state)
        call = partial(self._call_on, state)
        self._last_answer = self._startup_errors.evaluate(call, self._last_answer)
        if not self._startup_errors.is_failing:
            self._restarting.clear()
            return self._last_answer
        # Make this evaluation vacuous, so that it does not count.
        state._missed = True
        state._received = False
        if self._restarting:  # try again without these nodes, to check the others
            others = self._state_with_restarting_nodes_down()
            with suppress(Exception):
                self._last_answer = self._call_on(others)
                state._missed, state._received = others._missed, others._received
        return self._last_answer

    def _state_with_restarting_nodes_down(self) -> ClusterState:
        state = self.present
        nodes: dict[NodeId, Any] = dict(state._nodes)
        for name, node in state._nodes.items():
            if name in self._restarting:
                nodes[name] = SimpleNamespace(
                    id=name, up=False, local_time=node.local_time, process=node.process, disk=None
                )
        others = copy(state)
        others._nodes = nodes
        others._missed = others._received = False
        return others

    def _call_on(self, state: ClusterState) -> str | None:
        call = partial(evaluate_predicate, self.predicate, state, warn=self.cluster.warn)
        if not (self._apps.booted or self._apps.commands):  # only programs have the clock patched
            return call()
        return self._real_clock.call(call)

    def _hint_on_unsynced_changes(self) -> str:
        """Point out `ClusterState.stored`, if the predicate may have mistaken memory for disk."""
        nodes = [node for node, is_unsynced in self.present._unsynced.items() if is_unsynced]
        if not nodes:
            return ""
        return (
            f"the invariant read changes that {', '.join(nodes)} had not synced; if it is about "
            "what is on disk, use state.stored(node) instead of state.durable(node)"
        )

    def _hint_on_crashed_nodes(self, at_us: int) -> str:
        """Point out unseen durable state, if a violation coincides with a crash or recovery."""
        state = self.present
        is_unrelated = self._last_crash_or_recovery_us != at_us
        if is_unrelated or state._has_read_durable or is_step_predicate(self.predicate):
            return ""
        down = [
            name
            for name, node in state._nodes.items()
            if not node.up and node.guest is None and node.spec.durable
        ]
        if not down:
            return ""
        return (
            f"the invariant does not see nodes that are down ({', '.join(down)}); if what they "
            "have stored counts, read state.all or state.durable(node), which cover them too"
        )

    def _evidence(self, from_us: int, rule: Obligation = INVARIANT) -> Evidence:
        """Count the evaluations from ``from_us`` on."""
        evidence = Evidence()
        apps = self._apps
        nodes = self.present._nodes
        # Steps before this check was created are unknown. Without handlers, boot is all there is.
        if self._from_boot and any(node.spec.has_handlers for node in nodes.values()):
            evidence.count(ACTIVITY, max(0, self._steps_after_boot - apps.delayed_boots))
        evidence.count(rule, len(self._evaluations) - bisect_left(self._evaluations, from_us))
        if self._real_clock.problem:
            evidence.undecided(rule, self._real_clock.problem)
        if apps.read and not apps.assigned:
            why = "an invariant reads `app`, but no node ever assigned `node.app`"
            evidence.undecided(rule, why)
        has_held = bool(evidence[rule])
        if why := self._startup_errors.describe_lasting_error():
            evidence.undecided(rule, why)
        elif not has_held and self._startup_errors.is_failing:
            evidence.undecided(rule, self._startup_errors.last_error)
        for why in self._half_updates.unresolved(from_us, self.cluster.now, has_held=has_held):
            evidence.undecided(rule, why)
        code = getattr(self.predicate, "__code__", None)
        # A predicate that uses no names, such as `lambda state: True`, is constant on purpose.
        uses_names = code is not None and bool(code.co_names)
        if self._evaluations and not self._has_read and uses_names:
            text = f"the invariant never read the state ({definition(self.predicate)})"
            warn_user(text)
        # Warn of a node without `app` only if another node of its class has assigned one.
        specs_with_app = [node.spec for name, node in nodes.items() if name in apps.assigned]
        unassigned = (apps.read & apps.booted) - apps.assigned
        lacking = [
            name
            for name, node in nodes.items()
            if name in unassigned and node.spec in specs_with_app
        ]
        if lacking:
            text = f"an invariant reads `app`, but {', '.join(lacking)} never assigned `node.app`"
            warn_user(text)
        return evidence


@dataclass(frozen=True, slots=True)
class _Change:
    """A step or crash after which a predicate was evaluated."""

    at_us: int
    nodes: tuple[NodeId, ...]
    events: tuple[int, ...]


@dataclass(slots=True)
class _ViolationPeriod:
    """A period during which a predicate was false; ``until_us`` is None while it lasts.

    ``complaint`` is what the predicate said last, and ``complaint_start`` is the change with which
    it began to say that. A complaint has no identity but its words.
    """

    start: _Change
    complaint: str
    complaint_start: _Change
    until_us: int | None = None

    @property
    def from_us(self) -> int:
        return self.start.at_us

    def has_settled_by(self, at_us: int) -> bool:
        """Return whether the complaint has kept its words from a time on.

        One that quotes a counter or a clock changes with routine steps, which explain nothing.
        """
        # The evaluation at the end of the run follows no change, and has no nodes.
        return self.complaint_start.at_us <= at_us and bool(self.complaint_start.nodes)


class Always(PredicateCheck):
    """Checks an invariant after every step and crash from ``from_us`` on.

    ``broken`` is the first violation.
    """

    def __init__(self, cluster: Cluster, predicate: Predicate, from_us: int = 0) -> None:
        super().__init__(cluster, predicate)
        self.from_us = from_us
        self.broken: Result | None = None
        self._of_steps: StepInvariant | None = None
        self._step: NodeStep | None = None  # what `_of_steps` is to be asked about
        if is_step_predicate(predicate):
            self._watch_steps()
        if from_us:  # like a fault's time, it counts from the end of start-up
            self.from_us = sys.maxsize  # check nothing until that end is known
            cluster.startup.when_complete(lambda us: setattr(self, "from_us", us + from_us))

    @property
    def steps(self) -> int:
        """The number of states in which the invariant was evaluated."""
        return len(self._evaluations)

    def _watch_steps(self) -> None:
        nodes = self.present._nodes
        refuse_programs(node.process for node in nodes.values())
        for name, node in nodes.items():
            self.cluster.instrument_node(name)
            node.avoids_shortcuts = True  # they do not say which event a step has handled
            node.refresh_fast_path_flags()
        self._of_steps = StepInvariant(self.predicate)
        self._of_steps.skip_to(self.present)

    def _on_step(self, node: Node) -> None:
        if self._of_steps is not None:
            assert node.stepping is not None
            if node.id in self._unstarted:
                self._step = NodeStep(FIRST_BOOT, node.id)
                if self._is_booting():  # then `_check` does not get this step
                    self._of_steps.skip_to(self.present)
            else:
                self._step = NodeStep.of_event(node.id, node.stepping.event)
        super()._on_step(node)
        self._step = None

    def _on_node_event(self, node: NodeId, kind: str, event: int) -> None:
        if self._of_steps is not None and kind in ("crash", "leave"):
            self._step = NodeStep("crash", node)
        super()._on_node_event(node, kind, event)
        self._step = None

    def _after_change(self, nodes: tuple[NodeId, ...], events: tuple[int, ...]) -> None:
        self._check(nodes, events, self.cluster.engine.now)

    @one_step
    def _evaluate_step(self, of_steps: StepInvariant, at_us: int) -> str | None:
        step = self._step
        if step is None:
            return None
        if step.kind == FIRST_BOOT or at_us < self.from_us:
            of_steps.skip_to(self.present)
            return None
        self._evaluations.append(self.cluster.engine.now)
        self._has_read = True  # it may need no more than the step
        return of_steps.evaluate(self.present, step, self.cluster.warn)

    def _check(self, nodes: tuple[NodeId, ...], events: tuple[int, ...], at_us: int) -> None:
        if self.broken is None:
            if self._of_steps is not None:
                why = self._evaluate_step(self._of_steps, at_us)
            else:
                why = self.evaluate_predicate() if at_us >= self.from_us else None
            if why is not None:
                hint = self._hint_on_crashed_nodes(at_us) or self._hint_on_unsynced_changes()
                self.broken = self._evidence(0).violate(
                    INVARIANT, why, nodes, at_us, events, explanation=hint
                )

    def result(self) -> Result:
        """Return the verdict after the run has ended."""
        if self.from_us:
            self._after_change((), ())  # there may have been no step since
        if self.broken is not None:
            return self.broken
        evidence = self._evidence(0)
        if self.cluster.now < self.from_us:
            evidence.undecided(
                INVARIANT,
                f"the run ended before {shown(self.from_us)}: nothing was checked, because "
                "the invariant applies only from that time on",
                due_us=self.from_us,
            )
        since = f" from {shown(self.from_us)} on" if self.from_us else ""
        summary = f"the invariant held after each of {self.steps:,} steps{since}"
        return evidence.verdict(summary, {"steps": self.steps})


class EventuallyAlways(PredicateCheck):
    """Checks that a predicate eventually becomes true and stays true (◇□ in temporal logic).

    The predicate is evaluated after every step and crash. Because a run is finite, `result` takes a
    deadline from which the predicate must hold.
    """

    def __init__(self, cluster: Cluster, predicate: Predicate) -> None:
        super().__init__(cluster, predicate)
        self.breaches: list[_ViolationPeriod] = []

    def _after_change(self, nodes: tuple[NodeId, ...], events: tuple[int, ...]) -> None:
        why = self.evaluate_predicate()
        now = self.cluster.engine.now
        if self._was_excused:  # no evidence either way, so it neither starts nor ends a period
            return
        lasting = bool(self.breaches) and self.breaches[-1].until_us is None
        if why is None and lasting:
            self.breaches[-1].until_us = now
        elif why is not None and lasting:
            breach = self.breaches[-1]
            if why != breach.complaint:
                breach.complaint = why
                breach.complaint_start = _Change(now, nodes, events)
        elif why is not None:
            change = _Change(now, nodes, events)
            self.breaches.append(_ViolationPeriod(change, why, change))

    def _between_steps(
        self, changed: Changed, nodes: tuple[NodeId, ...], events: tuple[int, ...]
    ) -> None:
        last = self.breaches[-1] if self.breaches and self.breaches[-1].until_us is None else None
        super()._between_steps(changed, nodes, events)
        # A reply or a write that takes no time is part of its step, as it is without a disk.
        if last is not None and last.until_us == last.from_us and last.start.nodes == nodes:
            self.breaches.pop()

    def breach_from(self, at_us: int) -> _ViolationPeriod | None:
        """Return the first period in which the predicate was false at a time or later."""
        for breach in self.breaches:
            if breach.until_us is None or breach.until_us >= at_us:
                return breach
        return None

    def result(self, due_us: int, rule: Obligation = _EVENTUAL_INVARIANT) -> Result:
        """Check that the predicate held from ``due_us`` until now, the end of the run."""
        if self.cluster.now < due_us:
            return Evidence().undecided(
                rule,
                f"the run ended before {shown(due_us)}, when the property must start to hold",
                due_us=due_us,
            )
        self._after_change((), ())  # there may have been no step since the deadline
        evidence = self._evidence(due_us, rule)
        for breach in self.breaches:
            if breach.until_us is None or breach.until_us > due_us:
                until = "the end" if breach.until_us is None else shown(breach.until_us)
                times = (
                    f"the property must hold from {shown(due_us)} on, and did not from "
                    f"{shown(breach.from_us)} to {until}"
                )
                at_us = max(breach.from_us, due_us)
                change = breach.complaint_start if breach.has_settled_by(at_us) else breach.start
                return evidence.violate(
                    rule, breach.complaint, change.nodes, at_us, change.events, explanation=times
                )
        since_us = max((breach.until_us or 0 for breach in self.breaches), default=0)
        summary = f"the property held from {shown(since_us)} until the end"
        return evidence.verdict(summary, {"since_us": since_us})


class Finally(PredicateCheck):
    """Checks a predicate once, at the end of the run."""

    def result(self) -> Result:
        """Evaluate the predicate on the current state and return the verdict."""
        del self._evaluations[:]  # the run may have been checked before
        why = self.evaluate_predicate()
        evidence = self._evidence(0)
        if why is not None:
            evidence.violate(INVARIANT, why, (), self.cluster.now)
        return evidence.verdict("the property held at the end")
