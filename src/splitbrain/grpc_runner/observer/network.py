"""Infers what became of each message between real nodes, and which partition is in force."""

from __future__ import annotations

from collections import deque
from typing import Any

from splitbrain.grpc_demo.recording import Cut
from splitbrain.grpc_runner.observer.line_recorder import LineRecorder
from splitbrain.scenarios.loader import parse_scenario_plan
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.cluster.network_rules import Envelope
from splitbrain.sim.faults.describe import describe_for_trace
from splitbrain.sim.faults.usage import Usage, groups_of_cut

MARGIN_US = 50_000
"""The time allowed beyond the latency before checking whether a message has arrived."""
PATIENCE_US = 2_000_000
"""A message counts as lost if it is this late while both ends run.

Such a loss needs no partition or crash, because a long pause can break a connection.
"""


class ObservedNetwork:
    """Records the drops and partitions of ``run``, whose messages take ``latency_us``.

    Attributes:
        paused: The nodes that are paused. Their messages wait.
    """

    def __init__(self, run: RunResult, recorder: LineRecorder, latency_us: int) -> None:
        self.paused: set[str] = set()
        self._run, self._recorder, self._hop_us = run, recorder, latency_us + MARGIN_US
        self._in_flight: dict[tuple[str, str, Any], list[Envelope]] = {}
        # Each entry is the time of the next check, the message, and how late it will be by then.
        self._due: deque[tuple[int, Envelope, int]] = deque()
        self._held: list[Envelope] = []  # messages whose sender or receiver is paused
        self._cuts: dict[str, Cut] = {}  # the rules of each node
        self._shown: Cut = []  # the partition that is in force in the trace
        self._fault_event = -1  # of the latest partition
        self._fault_entry: dict[str, Any] = {}

    def send(self, envelope: Envelope) -> None:
        """Put a message in flight, unless its sender's rules drop it."""
        if self._is_cut(envelope, envelope.src):
            self._run.cluster.network.drop(envelope, self._partition_reason())
        else:
            key = envelope.src, envelope.dst, envelope.message
            self._in_flight.setdefault(key, []).append(envelope)
            self._due.append((self._run.cluster.now + self._hop_us, envelope, 0))

    def take(self, src: str, dst: str, message: Any) -> Envelope | None:
        """Remove the oldest such message from those in flight, and return it."""
        waiting = self._in_flight.get((src, dst, message))
        if waiting and len(waiting) == 1:
            del self._in_flight[src, dst, message]
        return waiting.pop(0) if waiting else None

    def release(self, node: str) -> None:
        """Stop holding messages for a node that has resumed or died."""
        self.paused.discard(node)
        self._due += ((self._run.cluster.now + self._hop_us, one, 0) for one in self._held)
        self._held.clear()

    def next_due_us(self) -> int | None:
        """Return the next time at which to call `check_next`."""
        return self._due[0][0] if self._due else None

    def check_next(self) -> None:
        """Drop the message that is due, unless it has arrived or still can."""
        due_us, envelope, late_us = self._due.popleft()
        key = envelope.src, envelope.dst, envelope.message
        if not any(one is envelope for one in self._in_flight.get(key, ())):
            return
        if self._is_cut(envelope, envelope.dst):
            reason = self._partition_reason()
        elif not self._run.cluster.nodes[envelope.dst].up:
            reason = "destination down"
        elif not self.paused.isdisjoint(key[:2]):
            self._held.append(envelope)
            return
        elif late_us >= PATIENCE_US:
            reason = "connection lost"
        else:
            self._due.append((due_us + self._hop_us, envelope, late_us + self._hop_us))
            return
        self._in_flight[key] = [one for one in self._in_flight[key] if one is not envelope]
        if not self._in_flight[key]:
            del self._in_flight[key]
        self._run.cluster.network.drop(envelope, reason)

    def _is_cut(self, envelope: Envelope, at: str) -> bool:
        rules = self._cuts.get(at, ())
        return any(envelope.src in senders and envelope.dst in lost for senders, lost in rules)

    def _partition_reason(self) -> str:
        return f"partition ({len(self._run.usage) - 1})"

    def set_cut(self, node: str, cut: Cut) -> None:
        """Replace a node's rules.

        Nodes get their rules one after another, and a link is cut if either end has the rule. A
        partition therefore lasts from when the first node has it until the last has lost it.
        """
        known = self._run.scenario.nodes
        pairs = ([[name for name in end if name in known] for end in pair] for pair in cut)
        self._cuts[node] = cut = [pair for pair in pairs if all(pair) and pair[0] != pair[1]]
        if cut != self._shown and (cut or not any(self._cuts.values())):
            if self._shown:
                self._heal()
            if cut:
                self._partition(cut)
            self._shown = cut

    def _partition(self, cut: Cut) -> None:
        run, now_us, index = self._run, self._run.cluster.now, len(self._run.usage)
        groups = groups_of_cut(cut)
        sides = [senders for senders, _ in cut] if groups else {"from": cut[0][0], "to": cut[0][1]}
        entry = {"at": f"{now_us}us", "partition": sides}
        (fault,) = parse_scenario_plan([entry], run.scenario)
        run.usage.append(Usage(index, fault, 1, is_injected=True, groups=groups))
        self._fault_entry, text = entry, describe_for_trace(fault)
        self._fault_event = self._recorder.record_event(
            now_us, None, "fault", -1, fault=index, text=text, entry=entry, cut=cut
        )

    def _heal(self) -> None:
        run, now_us, usage = self._run, self._run.cluster.now, self._run.usage[-1]
        entry = {**self._fault_entry, "for": f"{max(1, now_us - usage.start_time_us)}us"}
        (usage.fault,) = parse_scenario_plan([entry], run.scenario)
        text = describe_for_trace(usage.fault)
        # Readers of a trace take a fault's end from its first event.
        self._recorder.amend_event(self._fault_event, text=text, entry=entry)
        self._recorder.record_event(now_us, None, "heal", -1, fault=usage.index, text=text)
