"""Collects the events that may explain a violation, and weighs the facts that it is about."""

from __future__ import annotations

import math
from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Mapping
from functools import cached_property
from statistics import median
from typing import Any

from splitbrain.report.explanation.attempts import find_backlog, follow_failed_operation
from splitbrain.report.explanation.facts import (
    HOST_STATES,
    PACKET,
    Cell,
    EventFacts,
    Fact,
    canonical,
    facts_in,
    kind_of_event,
)
from splitbrain.report.explanation.faults import FaultIndex
from splitbrain.report.explanation.values import INCIDENTAL
from splitbrain.report.explanation.witness import Witness
from splitbrain.report.trace_index import LazyEvents
from splitbrain.scenarios.process.command_executables import EXECUTABLES
from splitbrain.sim.trace.validate import WIRE, Event

_DISRUPTIONS = ("crash", "pause", "clock", "disk", "leave", "join")
# Limits on the events that are decoded, which bound the cost for a long trace.
_RECENT, _AROUND_WITNESS, _PER_SEARCH = 700, 60, 100
_MAX_LOSSES = 3


class Candidates:
    """The part of a trace from which the steps of an explanation are selected.

    Attributes:
        named: The events that the check named.
        operation_ends: The events that invoke or complete the witness operations.
        end: The last event that can have contributed to the violation.
        is_stalled: Whether the check noticed the violation only after the last witness event.
        is_unanswered: Whether an operation got no answer. What was done to its key then has no part
            in the violation.
        servers: The nodes other than the scenario's clients.
        suspects: The servers that the check named, unless only as the callers of operations.
        hidden: For each node that runs a program, its host's fields, which are of no interest.
        has_traced: Whether the run has traced servers, most of whose steps say nothing to a reader.
        losses: The last crashes of servers that discarded writes to the disk, in ascending order.
        attempts: What became of an offending operation that has no result.
        backlog: The queue in which those attempts waited, if there was one.
        pool: The candidates, by event id in ascending order.
        subject: The weight of each fact that the violation is about, up to 1.
        values: For each of the witness's values, the facts that stand for it.
        central: Those of them that are the witness's keys and values.
    """

    def __init__(
        self, witness: Witness, events: LazyEvents, initial_states: Mapping[str, Any]
    ) -> None:
        self.witness, self.events, valid = witness, events, range(len(events))
        self.named = [number for number in dict.fromkeys(witness.events) if number in valid]
        ends = (number for one in witness.operations for number in (one.invoked, one.completed))
        self.operation_ends = sorted({n for n in ends if n is not None and n in valid})
        self.end = bisect_right(events, witness.time_us, key=lambda event: event["t"]) - 1
        if witness.liveness:  # an operation that missed its deadline may end much later
            self.operation_ends = [number for number in self.operation_ends if number <= self.end]
        anchors = [*self.operation_ends, *self.named]
        # A check that waits for a deadline or for the end of the run has no event at that time.
        self.is_stalled = not anchors or events[max(anchors)]["t"] < witness.time_us
        if not self.is_stalled:
            self.end = max(anchors)
        self.is_unanswered = witness.liveness and bool(witness.operations)
        joined = (event["node"] for event in events.of_kinds(("join",), self.end))
        fields = {n: one.get("declared", one["fields"]).keys() for n, one in initial_states.items()}
        plain = {node: {*names} for node, names in fields.items() if names in HOST_STATES}
        self.hidden = {n: HOST_STATES[0] for n in fields if fields[n] >= HOST_STATES[0]} | plain
        self.servers = {*events.header["nodes"], *joined} - self._client_programs({*plain})
        self.suspects = self.servers & {*witness.nodes} - {op.client for op in witness.operations}
        self.faults = FaultIndex(events, self.end)
        crashes = (e for e in events.of_kinds(("crash",), self.end) if e["node"] in self.servers)
        self.losses = [e["id"] for e in crashes if _discards_writes(e, events)][-_MAX_LOSSES:]
        self.attempts = follow_failed_operation(witness, events)
        self.backlog = find_backlog(witness, events, self.attempts)
        decoded = (events[number] for number in sorted(self._search(anchors)))
        self.has_traced = EXECUTABLES in events.header
        self.pool = {event["id"]: self._facts_of(event) for event in decoded}
        self.subject = self._weigh_subject(anchors)
        self.central = {fact for fact, weight in self.subject.items() if weight > INCIDENTAL}
        self._by_message: defaultdict[Any, list[Event]] = defaultdict(list)
        latencies = []
        for event in (one.event for one in self.pool.values() if "src" in one.event):
            self._by_message[_message_id(event)].append(event)
            if event["kind"] == "message" and event["cause"] in self.pool:
                latencies.append(event["t"] - self.pool[event["cause"]].event["t"])
        self.late_us = 0 if self.backlog else 5 * median(latencies or [0]) + 1000

    def facts(self, number: int) -> EventFacts:
        """Return the facts of any event, also of one that is no candidate."""
        return self.pool.get(number) or self._facts_of(self.events[number])

    def _facts_of(self, event: Event) -> EventFacts:
        return EventFacts(event, self.hidden.get(event["node"], ()), has_stderr=self.has_traced)

    def kind_of(self, event: Event) -> Hashable:
        """Return what an event has in common with those that differ only in their values."""
        return kind_of_event(event, self.hidden.get(event["node"], ()))

    def changes_field(self, one: EventFacts) -> bool:
        """Return whether a step changes one of the witness's fields."""
        return any(path.partition(".")[0] in self.witness.fields for path, _ in one.cells)

    def is_routine(self, one: EventFacts) -> bool:
        """Return whether a step of a traced server shows nothing that concerns the violation.

        Servers keep writing files and logs, and exchange bytes that mean nothing to a reader.
        """
        event = one.event
        if not self.has_traced or event["kind"] not in ("message", "timer") or one.cells:
            return False
        if one.errors:
            return False
        # If the protocol encodes the keys and values, any request may be about them.
        is_request = one.trigger == PACKET and event["src"] not in self.servers
        return not self.mentions_subject(one) and (self._is_readable or not is_request)

    def mentions_subject(self, one: EventFacts) -> bool:
        """Return whether an event mentions one of the violation's keys or values."""
        return not (self.central - self.servers).isdisjoint(one.facts)

    @cached_property
    def _is_readable(self) -> bool:
        packets = (one for one in self.pool.values() if one.trigger == PACKET)
        return any(map(self.mentions_subject, packets))

    def subject_cells(self, one: EventFacts) -> list[Cell]:
        """Return the entries of maps and logs that a step changes and the violation is about."""
        return [cell for cell in one.cells if cell[1] and canonical(cell[1]) in self.central]

    def earlier_fates(self, event: Event) -> list[Event]:
        """Return what happened to a delivered message before: delays, or another delivery."""
        same = self._by_message[_message_id(event)] if event["kind"] == "message" else []
        return [other for other in same if other["id"] < event["id"]]

    def has_left(self, step: Event, index: int) -> bool:
        """Return whether the network has handled the message that is this effect of a step."""
        return bool(self._by_message.get((step["id"], index, step["effects"][index].get("send"))))

    def is_needless(self, event: Event) -> bool:
        """Return whether an event is the work of a fault without which the seed fails too."""
        fault = self.fault_behind(event) or self.faults.behind_restart(event)
        return fault is not None and fault["fault"] in self.witness.trials.needless

    def fault_behind(self, event: Event) -> Event | None:
        """Return the fault that caused an event, or that affected the message it delivers."""
        fates = (other for other in self.earlier_fates(event) if other["kind"] in WIRE)
        return next(filter(None, map(self.faults.behind, (event, *fates))), None)

    def _client_programs(self, programs: set[str]) -> set[str]:
        """Return the programs that only invoke operations, if the violation is in their history.

        A worker accepts no connections either, but it belongs to the system under test.
        """
        if not self.witness.operations or not programs:
            return set()
        recent = (self.events[n] for n in self.events.containing("syn-ack", self.end)[-_RECENT:])
        listeners = {one["src"] for one in recent if _is_acceptance(one)}
        calls = (self.events[n] for n in self.events.containing("operation", self.end)[-_RECENT:])
        callers = {one["node"] for one in calls if one["kind"] == "operation"}
        callers.update(one.client for one in self.witness.operations)
        return (programs & callers) - listeners if listeners else set()

    def _search(self, anchors: list[int]) -> set[int]:
        events, witness, end = self.events, self.witness, self.end
        found = {*range(max(0, end - _RECENT), end + 1), *anchors}
        if self.backlog:
            found.update((self.backlog.first["id"], self.backlog.last["id"]))
        found.update(self.attempts, self.losses, (number - 1 for number in self.losses))
        for number in anchors:
            last = min(end, number + _AROUND_WITNESS)
            found.update(range(max(0, number - _AROUND_WITNESS), last))
            for _ in range(_AROUND_WITNESS):
                if (number := events[number]["cause"]) is None:
                    break
                found.add(number)
        if end > _RECENT:
            found.update(e["id"] for e in events.of_kinds(_DISRUPTIONS, end)[-_PER_SEARCH:])
            found.update(max(0, e["id"] - 1) for e in events.of_kinds(("crash",), end)[-9:])
            for word in (*witness.values[:3], *witness.keys[:3], *witness.fields[:3], "observe"):
                numbers = events.containing(word, end)
                found.update(numbers[: _PER_SEARCH // 5], numbers[-_PER_SEARCH:])
            if EXECUTABLES in events.header:
                found.update(events.containing("role", end)[-_PER_SEARCH:])
        return found

    def _weigh_subject(self, anchors: list[int]) -> dict[Fact, float]:
        """Weigh the witness's keys and values, and its events' other facts, by their rarity."""
        occurrences = Counter(fact for one in self.pool.values() for fact in one.facts)
        shared = {fact for number in anchors for fact in self.pool[number].facts}
        nodes = {one.event["node"] for one in self.pool.values()}
        weights = dict.fromkeys(shared - nodes, INCIDENTAL)
        keys = [_spellings(key, shared, occurrences) for key in self.witness.keys]
        self.values = [_spellings(value, shared, occurrences) for value in self.witness.values]
        for given, weight in ((keys, 0.8), (self.values, 1.0)):
            weights.update((fact, weight) for spellings in given for fact in spellings)
        size, subject = math.log(len(self.pool) + 20), {}
        for fact in weights.keys() & occurrences:
            weight = weights[fact] * min(1, 1.4 - math.log(occurrences[fact]) / size)
            subject[fact] = weight if weights[fact] == INCIDENTAL else max(weight, 1.1 * INCIDENTAL)
        return subject


def _discards_writes(crash: Event, events: LazyEvents) -> bool:
    # A program's losses are in its last step, where the simulator reports nothing else.
    match events[max(0, crash["id"] - 1)]:
        case {"value": {"$": "Shutdown"}, "effects": effects, "node": node} if (
            node == crash["node"]
        ):
            return any(one.get("observe", {}).get("stream") == "simulator" for one in effects)
    return bool(crash.get("lost_writes"))


def _is_acceptance(event: Event) -> bool:
    match event:
        case {"src": _, "value": {"$": "TcpControl", "kind": "syn-ack"}}:
            return True
    return False


def _message_id(event: Event) -> tuple[Any, ...]:
    return event["cause"], event["index"], event["node"]


def _spellings(value: Any, shared: Collection[Fact], known: Collection[Fact]) -> set[Fact]:
    """Return the facts that stand for a key or value.

    Index 2 is not term 2, so a number counts only as a key, and in the fields that hold it in the
    witness events. Their plurals count too, since messages are often batched.
    """
    if type(value) is not int:
        whole = canonical(value)
        return {whole} if whole in known else {f for f in facts_in(value) if isinstance(f, str)}
    names = {fact[0] for fact in shared if isinstance(fact, tuple) and fact[1] == value}
    return {str(value), *((name + end, value) for name in names for end in ("", "s"))}
