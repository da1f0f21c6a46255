"""Finds the steps without which an explanation has a gap, however the ranking scores them.

These are the step that sent the message which caused the violation, the last writes of the values
that the violation quotes, and the latest faults on the nodes that it involves.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from splitbrain.report.explanation.candidates import Candidates
from splitbrain.report.explanation.facts import Cell, Fact
from splitbrain.report.explanation.leads import answering_steps, wrong_answer
from splitbrain.report.explanation.relevance import is_idle_pause
from splitbrain.sim.trace.validate import STEPS, Event

_MAX_FAULTS, _MAX_VALUES = 3, 3
_BOOT_EVENTS = 200  # how far after a recovery to look for the step that reloads the node's state


class Chain:
    """The links that lead to a violation, as event ids.

    Attributes:
        answers: The steps that produced the results of the conflicting operations.
        results: For each of those, the step and the index of its effect that carried the result.
        messages: The deliveries on which the failing step or the wrong answer acted.
        writes: The last step that stored each value that the violation quotes, and its key.
        faults: The steps that show what faults did to the nodes involved, the most direct first.
    """

    def __init__(self, found: Candidates) -> None:
        self._found = found
        self.answers = [*answering_steps(found)]
        self.results = [*self._results()]
        failing = [found.events[n] for n in (*wrong_answer(found), *found.named[-1:])]
        self._last = found.end if found.is_stalled else max((e["id"] for e in failing), default=0)
        self.messages = [
            event
            for event in failing
            if event["kind"] == "message" and event["cause"] is not None
            if event["src"] in found.servers
        ]
        values = (spellings - found.servers for spellings in found.values[:_MAX_VALUES])
        self.writes = [number for value in values for number in self._last_write(value)]
        # Add the last change to an entry of a map or log that the violation is about.
        self.writes += [
            number
            for number, one in found.pool.items()
            if number <= self._last
            if any(key not in found.servers for _, key in found.subject_cells(one))
        ][-1:]
        if found.witness.liveness:  # other nodes' progress does not explain why these are stuck
            self.writes = [n for n in self.writes if found.events[n]["node"] in found.suspects]
        nodes = [*(e["node"] for e in failing), *(e["src"] for e in self.messages)]
        nodes += found.witness.nodes
        nodes += (found.events[number]["node"] for number in self.answers)
        hits = {node: self._faults_on(node) for node in nodes if node in found.servers}
        for node in (found.events[number]["node"] for number in self.writes):
            hits.setdefault(node, [one for one in self._faults_on(node) if one["kind"] == "crash"])
        self.faults = [*self._fault_steps(hits.values())]

    @property
    def steps(self) -> list[int]:
        """All links, the most important first."""
        senders = (event["cause"] for event in self.messages)
        return [
            *dict.fromkeys((*self._found.witness.ignored, *senders, *self.writes, *self.faults))
        ]

    def _results(self) -> Iterator[tuple[int, int]]:
        for operation in self._found.witness.operations:
            if operation.completed is None:
                continue
            event = self._found.events[operation.completed]
            replies = (one.get("reply") for one in event.get("effects", ()))
            index = next((n for n, reply in enumerate(replies) if reply == operation.id), 0)
            while event["id"] not in self.answers and "src" in event and event["cause"] is not None:
                event, index = self._found.events[event["cause"]], event["index"]
            if event["id"] in self.answers and index < len(event.get("effects", ())):
                yield event["id"], index

    def _last_write(self, spellings: set[Fact]) -> list[int]:
        """Return the last step that put a value into a part of a server's state that lacked it."""
        holds: dict[tuple[str, Cell], bool] = {}
        writes = []
        for number, one in self._found.pool.items():
            node = one.event["node"]
            if number <= self._last and node in self._found.servers and one.event["kind"] in STEPS:
                for cell, facts in one.written.items():
                    has_value = not spellings.isdisjoint(facts)
                    if has_value and not holds.get((node, cell)):
                        writes.append(number)
                    holds[node, cell] = has_value
        return writes[-1:]

    def _faults_on(self, node: str) -> list[Event]:
        hits = self._found.faults.acting_on(node, self._last)
        return [event for event in hits if not is_idle_pause(self._found, event)]

    def _fault_steps(self, hits: Iterable[list[Event]]) -> Iterator[int]:
        """Yield up to `_MAX_FAULTS` fault events, with the restart that follows each crash.

        If the run has more faults than that, consider only each node's last crash and last pause,
        or its last fault if it has neither.
        """
        are_few = len(self._found.faults.began) <= _MAX_FAULTS
        ranked: list[tuple[bool, int, int]] = []
        for place, events in enumerate(hits):
            outages = {one["kind"]: one for one in events if one["kind"] in ("crash", "pause")}
            latest = [*outages.values()] or events[-1:]
            ranked += ((not outages, place, -one["id"]) for one in (events if are_few else latest))
        for number in [*dict.fromkeys(-negative for *_, negative in sorted(ranked))][:_MAX_FAULTS]:
            yield number
            if (event := self._found.events[number])["kind"] == "crash":
                yield from self._restart(event)

    def _restart(self, crash: Event) -> list[int]:
        """Return the step in which a crashed node set up its state or changed its files again."""
        found, node = self._found, crash["node"]
        recoveries = found.events.of_kinds(("recover",), self._last)
        begin = next(
            (e["id"] for e in recoveries if e["node"] == node and e["id"] > crash["id"]), 0
        )
        later = found.events[begin : min(begin + _BOOT_EVENTS, self._last + 1)] if begin else []
        boot = [begin]
        for event in later:
            # A program may wait for its boot delay and its disk before it has read its state.
            is_boot = event["kind"] == "start" or (
                node in found.hidden and event["kind"] == "timer"
            )
            if is_boot and event["node"] == node and event["cause"] in boot:
                one = found.facts(event["id"])
                if one.cells or one.observed or found.events[begin].get("delta"):
                    return [event["id"]]
                boot.append(event["id"])
        return []
