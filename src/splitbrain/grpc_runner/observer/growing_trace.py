"""Replays the records of a running cluster as they come, and checks the run so far."""

from __future__ import annotations

from splitbrain.grpc_demo.persistent_cluster.recording_folder import ProcessRecord, RecordingFolder
from splitbrain.grpc_demo.recording import CutRecord, IncarnationRecord, LimitRecord, StepRecord
from splitbrain.grpc_runner.observer.clients import ObservedClients
from splitbrain.grpc_runner.observer.feed import Feed
from splitbrain.grpc_runner.observer.line_recorder import HEADER, LineRecorder
from splitbrain.grpc_runner.observer.network import ObservedNetwork
from splitbrain.grpc_runner.recordings import with_drawn_delays
from splitbrain.grpc_runner.replay import SAME_STEPS, RealRun
from splitbrain.protocols.clients.messages import Request, Response
from splitbrain.protocols.step import Receive, Send, durable_state, recovered
from splitbrain.scenarios.checks.evaluation import evaluate_checks
from splitbrain.scenarios.checks.recovery import recovers
from splitbrain.scenarios.checks.registry import attach
from splitbrain.scenarios.loader import parse_scenario_plan
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.runs.trace_header import header
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.stream import record_stream_order
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.network_rules import Envelope
from splitbrain.sim.cluster.replay import RecordedStep, Replayer
from splitbrain.sim.faults.plan import Plan

_LONGEST_FLIGHT_US = 10_000_000
_UNRECORDED = "{} ran without recording, as nodes of earlier releases do"


class GrowingTrace:
    """The run of the nodes of ``scenario`` that record themselves in ``folder``.

    Attributes:
        run: The run so far. `check` sets its plan and its checks.
        feed: The source of the records.
        stopped: Why the trace has stopped growing, or "".
        doubt: Why no check can be trusted, or "".
    """

    def __init__(self, folder: RecordingFolder, scenario: Scenario, latency_us: int) -> None:
        self.feed = Feed(folder, scenario.nodes)
        self.stopped = self.doubt = ""
        self._folder, self._has_all_writes = folder, True
        self._signals: list[dict[str, str]] = []  # crashes, restarts and pauses, as plan entries
        self._make = scenario.maker()
        self._cluster = cluster = Cluster(seed=0, topology=scenario.topology)
        cluster.kinds = scenario.kinds.named
        for node in scenario.nodes:
            cluster.add(node, self._make(node)).up = False
        self._recorder = LineRecorder({**header(scenario, 0, Plan(())), "on": "grpc"})
        cluster.attach_recorder(self._recorder)
        self.run = RealRun(scenario, 0, Plan(()), cluster, [], [], 0)
        self._replayer = Replayer(cluster)
        self._network = ObservedNetwork(self.run, self._recorder, latency_us)
        self._clients = ObservedClients(cluster, self._recorder)
        self._incarnations: dict[str, IncarnationRecord] = {}
        self._began_us: int | None = None
        cluster.observers.append(self._observe)
        record_stream_order(cluster, self.run.observations)
        self.run.attached = attach(cluster, scenario)

    def _observe(self, now_us: int, node: str, seen: object) -> None:
        self.run.observations.append((now_us, node, seen, self._cluster.nodes[node].step_cause))

    def lines(self) -> list[bytes]:
        """Return the lines of the trace so far, header first."""
        return self._recorder.lines()

    def lacks_nodes(self) -> bool:
        """Return whether a node has joined that is not in the scenario."""
        return not self.stopped and any(n not in self._cluster.nodes for n in self._folder.nodes())

    def check(self) -> None:
        """Evaluate the scenario's checks on the run so far."""
        run = self.run
        # The partitions come first in the plan, because the trace refers to them by index.
        partitions = (one.fault for one in run.usage)
        run.plan = Plan((*partitions, *parse_scenario_plan(self._signals, run.scenario)))
        # A live run has no known time at which its faults end, so recovery cannot be required.
        omitted = {recovers.NAME}
        if not (self._has_all_writes and run.history):
            omitted.add("linearizable")
        run.checks = [one for one in evaluate_checks(run) if one[0] not in omitted]
        run.stall = ""
        if why := self.doubt:
            run.checks = [(name, Evidence().undecided(SAME_STEPS, why)) for name, _ in run.checks]

    def _distrust(self, why: str) -> None:
        self.doubt = self.doubt or why
        self._omit_linearizability()

    def _omit_linearizability(self) -> None:
        """Stop checking linearizability, because a read may return a write that was not recorded.

        The viewer repeats the check if the trace's header lists it, so remove it there too.
        """
        if self._has_all_writes:
            self._has_all_writes = False
            scenario = {**self._recorder.header["scenario"], "checks": ["replicated-log"]}
            self._recorder.amend_event(HEADER, scenario=scenario)

    def extend(self) -> None:
        """Extend the trace to almost the present."""
        entries, until_us = self.feed.take()
        for node, record in entries:
            if self._began_us is None and isinstance(record, IncarnationRecord):
                self._began_us = record.at_us
            self._advance(record.at_us)
            if self.stopped:
                return
            match record:
                case StepRecord():
                    self._step(node, record)
                case IncarnationRecord():
                    self._boot(node, record)
                case ProcessRecord():
                    self._change_process(record)
                case CutRecord():
                    self._network.set_cut(node, record.cut)
                case LimitRecord():
                    limit = f"{record.limit_bytes / 1e6:g} MB"
                    self.stopped = f"the recording of {node} has reached its limit of {limit}"
        if not self.feed.has_ended:  # it may have ended days ago
            self._advance(until_us)

    def _advance(self, machine_us: int) -> None:
        """Advance the clock, and handle the message and client deadlines that pass on the way.

        The clock never goes back, so a record that was flushed late gets the current time.
        """
        if self._began_us is None or self.stopped:
            return
        until_us = machine_us - self._began_us
        while True:
            times = ((one.next_due_us(), one) for one in (self._network, self._clients))
            due = [(us, one) for us, one in times if us is not None and us <= until_us]
            if not due:
                break
            due_us, observer = min(due, key=lambda pair: pair[0])
            self._replayer.advance_clock_to(due_us)
            observer.check_next()
        self._replayer.advance_clock_to(until_us)
        self.run.end_us = self._cluster.now

    # -- processes ----------------------------------------------------------------------------

    def _boot(self, node: str, record: IncarnationRecord) -> None:
        self._crash(node)
        before, stored = self._cluster.nodes[node].process, record.process.log.last_index
        if node in self._incarnations:
            self._add_to_plan("recover", node)
            # A sole voter commits and answers in the step that appends the entry, before the fsync.
            if before.configuration.voters == (node,) and before.commit_index > stored:
                self._distrust(f"{node}, the only voter, was killed before it had stored an entry")
        elif stored:  # the log has entries from before the recording began
            self._omit_linearizability()
        # A reader of the trace assumes that the node boots with the durable state traced so far.
        # Data from before the recording, or a write that a kill cut short, makes the real state
        # differ. Passing the assumed state as the baseline puts the difference into the trace.
        assumed = recovered(self._make(node), durable_state(before))
        self._replayer.boot_node(node, record.process, self._cluster.now, baseline=assumed)
        self._incarnations[node] = record

    def _crash(self, node: str) -> None:
        if self._cluster.nodes[node].up:
            self._replayer.crash(node, self._cluster.now)
            self._add_to_plan("crash", node)
            self._network.release(node)
            self._network.set_cut(node, [])

    def _set_paused(self, node: str, is_paused: bool) -> None:
        if self._cluster.nodes[node].up and is_paused != (node in self._network.paused):
            if is_paused:
                self._network.paused.add(node)
            else:
                self._network.release(node)
            kind = "pause" if is_paused else "resume"
            self._cluster.trace_event(node, kind)
            self._add_to_plan(kind, node)

    def _add_to_plan(self, kind: str, node: str) -> None:
        self._signals.append({"at": f"{self._cluster.now}us", kind: node})

    def _change_process(self, record: ProcessRecord) -> None:
        incarnation = self._incarnations.get(record.node)
        if record.state == "unrecorded":
            self._distrust(_UNRECORDED.format(record.node))
        elif incarnation is None or incarnation.pid != record.pid:
            return
        elif record.state == "dead":
            self._crash(record.node)
        else:
            self._set_paused(record.node, record.state == "paused")

    # -- steps --------------------------------------------------------------------------------

    def _step(self, node: str, record: StepRecord) -> None:
        self._set_paused(node, False)  # a step can be the first sign that a pause has ended
        event, nodes = record.event, self._cluster.nodes
        cause, index, client = -1, 0, None
        if isinstance(event, Receive):
            if event.src not in nodes and isinstance(event.message, Request):
                cause = self._clients.request(node, event.message)
                client = self._clients.name(node, event.src, event.message)
            elif sent := self._network.take(event.src, node, event.message):
                cause, index = sent.cause, sent.index
            elif event.src not in self._incarnations or self._has_been_down(event.src):
                # No recorded process can have sent this message.
                self._distrust(_UNRECORDED.format(event.src))
        inputs = event, record.now_us, record.chosen, record.drawn, cause, index
        effects = self._replayer.replay_step(node, RecordedStep(self._cluster.now, *inputs))
        recorded = self._incarnations[node].codec.decode(record.effects)
        if effects != with_drawn_delays(recorded, record.drawn):
            self.stopped = f"a step of {node} differs on replay, so it may run another release"
            self._distrust(self.stopped)
            return
        line = self._recorder.pending[-1]  # the step's event, which is not encoded yet
        if client is not None:
            line.src = client
        sends = [
            Envelope(node, effect.dst, effect.message, line.id, index)
            for index, effect in enumerate(effects)
            if isinstance(effect, Send)
        ]
        for one in sends:
            if one.dst in nodes:
                self._network.send(one)
            elif isinstance(one.message, Response):
                line.effects[one.index]["send"] = self._clients.name(node, one.dst, one.message)
                self._clients.respond(one)

    def _has_been_down(self, node: str) -> bool:
        """Return whether a node has been down for so long that no message can come from it."""
        if self._cluster.nodes[node].up:
            return False
        crashed_us = next(us for us, name, _ in reversed(self._cluster.lifecycle) if name == node)
        return self._cluster.now - crashed_us > _LONGEST_FLIGHT_US
