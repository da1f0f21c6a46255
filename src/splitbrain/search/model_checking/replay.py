"""Replay a path from the model checker on a simulated cluster, producing an ordinary run.

Each step takes one millisecond. The scenario's checks are evaluated again, and the trace has the
standard format. Its header holds everything needed to reproduce the path.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any, ClassVar

from splitbrain.protocols.step import Invoke, Reply, Send, SetTimer, Start, recovered
from splitbrain.protocols.values import MS, NodeId
from splitbrain.scenarios.checks.evaluation import evaluate_checks
from splitbrain.scenarios.checks.registry import attach
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.runs.trace_header import header
from splitbrain.search.model_checking.checks import clients_of
from splitbrain.search.model_checking.models import limits, model_of_scenario
from splitbrain.sim.check.result import Result, Violated
from splitbrain.sim.check.stream import record_stream_order
from splitbrain.sim.cluster import Cluster, OperationRecord
from splitbrain.sim.cluster.network_rules import Envelope as NetworkEnvelope
from splitbrain.sim.cluster.recorder import Recorder
from splitbrain.sim.cluster.replay import RecordedStep, Replayer
from splitbrain.sim.explore.counterexample_paths import replay_in_state_space
from splitbrain.sim.explore.history_variables import executed_effects
from splitbrain.sim.explore.local_states import LocalTransition
from splitbrain.sim.explore.model import Model, without
from splitbrain.sim.explore.result import Path
from splitbrain.sim.explore.state_space import EncodedState, StateSpace
from splitbrain.sim.explore.steps import Envelope, Step
from splitbrain.sim.faults.describe import describe_for_trace
from splitbrain.sim.faults.faults import Crash, Fault, Partition, Twin, node_targets
from splitbrain.sim.faults.inject import Usage
from splitbrain.sim.faults.plan import Plan

STEP_US = 1 * MS
_PATH_EVENTS = ("message", "timer", "operation", "start", "crash", "drop")
SendsByMessage = dict[Envelope, list[tuple[int, int]]]
"""Maps each in-flight message to its sends, as (event id, index among the event's effects)."""


@dataclass(frozen=True, slots=True)
class Search:
    """Serializable options for building a model from a scenario with `model_of_scenario`."""

    options: Mapping[str, Any]
    limits: tuple[str, ...] = ()
    ignore: tuple[str, ...] = ()

    def model(self, scenario: Scenario) -> tuple[Model, list[str]]:
        """Convert a scenario to a model with these options, and return (model, notes).

        The notes tell the user which parts of the scenario the model omits.
        """
        view = without(*self.ignore) if self.ignore else None
        return model_of_scenario(scenario, limits=limits(self.limits), view=view, **self.options)

    def within(self, timeouts: object) -> Search:
        """Return a copy of these options with a new limit on how many timers may fire."""
        return replace(self, options={**self.options, "timeouts": timeouts})

    def to_json(self) -> dict[str, Any]:
        """Return the options as plain data, for the trace header."""
        return {"options": dict(self.options), "limits": self.limits, "ignore": self.ignore}


@dataclass(slots=True, repr=False)
class ExploredRun(RunResult):
    """A run whose schedule was chosen by the model checker."""

    on: ClassVar[str] = "explorer"

    def to_json(self) -> dict[str, Any]:
        """Return a run's data, and mark it, so that no command tries to simulate it again."""
        return {**RunResult.to_json(self), "on": self.on}


def replay_path(
    scenario: Scenario, search: Search, path: Path, *, strict: bool = True
) -> ExploredRun:
    """Replay the steps of ``path`` as a run, and evaluate the scenario's checks.

    Raises:
        ValueError: If the model has no such path. Without ``strict``, the run ends early instead.
    """
    space = StateSpace(search.model(scenario)[0].but(tracks_calls=path.tracks_calls))
    steps = replay_in_state_space(space, path, strict=strict)
    twins = space.model.twins
    faults = Plan((*(_twin(scenario, name) for name in twins.values()), *_faults(steps)))
    cluster = Cluster(seed=1, topology=scenario.topology)
    cluster.kinds = scenario.kinds.named
    cluster.byzantine = dict.fromkeys((*twins, *twins.values()))
    for name in space.names:
        cluster.add(name, space.locals.new_process(name))
    found = {**search.to_json(), "start": path.start, "moves": path.moves}
    if path.tracks_calls:
        found["tracks_calls"] = True
    head = {**header(scenario, 1, faults), "on": "explorer", "explored": found}
    cluster.attach_recorder(Recorder({**head, "nodes": list(space.names)}))
    usage = [Usage(n, fault, 1) for n, fault in enumerate(faults)]
    run = ExploredRun(scenario, 1, faults, cluster, [], usage, (len(steps) + 1) * STEP_US)
    record_stream_order(cluster, run.observations)
    _PathReplayer(run, space).replay(steps)
    run.checks = [
        (name, result) for name, result in evaluate_checks(run) if isinstance(result, Violated)
    ]
    return run


def located_in(run: RunResult, result: Result) -> Result:
    """Give a violation that the search found the time and the events of its replayed path."""
    recorder = run.cluster.recorder
    if not isinstance(result, Violated) or recorder is None:
        return result
    steps = [event for event in recorder.events() if event["t"] and event["kind"] in _PATH_EVENTS]
    counterexample = replace(
        result.counterexample,
        time_us=steps[-1]["t"] if steps else 0,
        event_ids=tuple(event["id"] for event in steps),
    )
    return replace(result, counterexample=counterexample)


def replay_from_header(scenario: Scenario, explored: Mapping[str, Any]) -> ExploredRun:
    """Reproduce a model-checker run from the ``explored`` entry of its trace header."""
    search = Search(explored["options"], tuple(explored["limits"]), tuple(explored["ignore"]))
    path = Path((), None, explored["start"], tuple(explored["moves"]), "tracks_calls" in explored)
    return replay_path(scenario, search, path, strict=False)  # a fix may have removed the path


def _twin(scenario: Scenario, node: NodeId) -> Fault:
    """Create a fault that makes a node Byzantine by running two copies of it from time 0.

    Both copies can communicate with all other nodes.
    """
    others = node_targets(name for name in scenario.nodes if name != node)
    return Twin(at_us=0, targets=node_targets([node]), both_talk_to=others)


def _faults(steps: list[tuple[Step | None, EncodedState]]) -> list[Fault]:
    """Convert a path's crashes and partitions to timed faults."""
    faults: list[Fault] = []
    active: dict[NodeId, int] = {}  # node, or "" for the partition → its fault
    for number, (step, _) in enumerate(steps):
        if step is None:
            continue
        at_us = number * STEP_US
        if step.kind in ("recover", "heal"):
            index = active.pop(step.node)
            faults[index] = replace(faults[index], until_us=at_us)
        elif step.kind == "partition":
            active[""] = len(faults)
            faults.append(Partition(at_us=at_us, groups=(node_targets(step.side),)))
        elif step.kind == "crash" or step.escaped is not None:
            active[step.node] = len(faults)
            faults.append(
                Crash(at_us=at_us, targets=node_targets([step.node]), escape=step.escaped)
            )
    return faults


class _PathReplayer:
    """Applies the steps of a model-checker path to the cluster of ``run``."""

    def __init__(self, run: ExploredRun, space: StateSpace) -> None:
        self.run, self.cluster, self.space = run, run.cluster, space
        self.replayer = Replayer(run.cluster)
        self.sent: SendsByMessage = {}
        self.calls: dict[int, OperationRecord] = {}
        self.causes: dict[NodeId, int] = {}  # node, or "" for the partition → event of its fault
        run.cluster.observers.append(self._observed)
        # As in a simulation, the clients come after the checks, whose states leave them out.
        nodes, clients = run.cluster.nodes, clients_of(space.model, run.scenario)
        removed = {name: nodes.pop(name) for name in clients}
        run.attached = attach(run.cluster, run.scenario)
        nodes.update(removed)

    def _observed(self, now: int, node: NodeId, seen: object) -> None:
        cause = self.cluster.nodes[node].step_cause
        self.run.observations.append((now, node, seen, cause))

    def replay(self, steps: list[tuple[Step | None, EncodedState]]) -> None:
        """Start the nodes, then replay every step of the path."""
        before = steps[0][1]
        for twin, node in self.space.model.twins.items():
            self._fault(node, "fault")
            self.cluster.trace_event(twin, "join", self.causes[node], twin_of=node)
        for slot, name in enumerate(self.space.names):
            done = self._startup_transition(slot, before)
            self.replayer.boot_node(name, self.space.locals.new_process(name), 0)
            self._take(Step("start", name, Start(), done.effects, chosen=done.chosen), 0, 0)
        for position, (step, after) in enumerate(steps[1:], 1):
            assert step is not None
            self.replayer.advance_clock_to(position * STEP_US)
            self._step(step, before, after, position * STEP_US)
            before = after
        self.replayer.advance_clock_to(self.run.end_us)

    def _startup_transition(self, slot: int, initial: EncodedState) -> LocalTransition:
        """Find the outcome of a node's ``on_start`` that leads to an initial state.

        Outcomes that reach the same local state may differ in the messages that they send.
        """
        space, name = self.space, self.space.names[slot]
        in_flight = Counter(space.known_envelopes[number] for number in initial[2])

        def mismatch(done: LocalTransition) -> int:
            sent = Counter(
                Envelope(name, dst, effect.message)
                for effect in done.effects
                if type(effect) is Send
                for dst in space.outcomes.recipients_including_twin(name, effect.dst)
            )
            return (sent - in_flight).total() + (in_flight - sent).total()

        outcomes = space.locals.startup_transitions(slot)
        return min(
            (d for d in outcomes if space.locals.intern(d.local) == initial[1][slot]), key=mismatch
        )

    def _step(self, step: Step, before: EncodedState, after: EncodedState, at_us: int) -> None:
        node = step.node
        known = self.space.locals.known
        if step.kind in ("partition", "heal"):
            self._fault("", "fault" if step.kind == "partition" else "heal")
            return
        slot = self.space.names.index(node)
        if step.kind in ("drop", "lose"):
            assert step.envelope is not None
            event, index = self._source(step.envelope)
            dropped = NetworkEnvelope(*step.envelope, event, index)
            self.cluster.network.drop(
                dropped, "loss" if step.kind == "drop" else "destination down"
            )
            return
        if step.kind == "duplicate":
            assert step.envelope is not None
            self.sent[step.envelope].append(self.sent[step.envelope][0])
            return
        if step.kind == "recover":
            image = dict(known[before[1][slot]].images[0])
            self._fault(node, "heal")
            process = recovered(self.space.model.nodes[node], image)
            self.replayer.boot_node(node, process, at_us, self.causes[node])
            step = step._replace(event=Start())
        if step.event is not None:
            self._take(step, at_us, known[after[1][slot]].now_us)
        if step.kind == "crash" or step.escaped is not None:
            self._fault(node, "fault")
            self.replayer.crash(node, at_us, self.causes[node])

    def _take(self, step: Step, at_us: int, now_us: int) -> None:
        """Replay one node's step, and record the messages it sends and operations it completes."""
        event, index = (-1, 0) if step.envelope is None else self._source(step.envelope)
        if isinstance(step.event, Invoke):
            call = OperationRecord(step.event.id, step.node, step.event.operation, at_us)
            self.calls[call.id] = call
            self.cluster.history.append(call)
        drawn = [e.after[0] for e in step.effects if type(e) is SetTimer and type(e.after) is tuple]
        out = [id(effect) for effect in executed_effects(step)]
        effects = list(enumerate(step.effects))
        lost = {
            n: "crashed inside the step" for n, e in effects if type(e) is Send and id(e) not in out
        }
        assert step.event is not None
        recorded = RecordedStep(at_us, step.event, now_us, step.chosen, drawn, event, index, lost)
        self.replayer.replay_step(step.node, recorded)
        number = self.cluster.nodes[step.node].step_cause
        for position, effect in effects:
            if type(effect) is Send and position not in lost:
                for dst in self.space.outcomes.recipients_including_twin(step.node, effect.dst):
                    in_flight = Envelope(step.node, dst, effect.message)
                    self.sent.setdefault(in_flight, []).append((number, position))
            elif type(effect) is Reply and id(effect) in out and effect.id in self.calls:
                record = self.calls[effect.id]
                if record.outcome is None:
                    record.outcome, record.completed_us = effect.outcome, at_us
                    self.cluster.notify_change(step.node, "history")

    def _source(self, envelope: Envelope) -> tuple[int, int]:
        """Return the send event to record as the origin of a message that is being delivered.

        If equal messages were sent several times, each delivery consumes the oldest send event. The
        last send event is kept, because the network may deliver duplicates of the message.
        """
        sources = self.sent[envelope]
        return sources.pop(0) if len(sources) > 1 else sources[0]

    def _fault(self, about: NodeId, kind: str) -> None:
        """Record the start ("fault") or end ("heal") of a fault in the trace."""
        now, recorder = self.cluster.now, self.cluster.recorder
        assert recorder is not None
        ends = {"fault": "at_us", "heal": "until_us"}[kind]
        targets = node_targets([about]) if about else None
        index, fault = next(
            (n, f)
            for n, f in enumerate(self.run.plan)
            if getattr(f, ends) == now and getattr(f, "targets", None) == targets
        )
        event = recorder.record_event(
            now, None, kind, -1, fault=index, text=describe_for_trace(fault)
        )
        self.causes[about] = event
