"""Finds the steps that show what the faults did: a crash and its restart, a pause, a drop."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import islice, takewhile

from splitbrain.report.explanation.candidates import Candidates
from splitbrain.report.explanation.facts import EventFacts
from splitbrain.sim.trace.validate import WIRE, Event

_MAX_NEEDED_ON_NODES, _MAX_UNTRIED_ON_NODES = 4, 3
_MAX_ELSEWHERE = 2
_MAX_NODES_OF_FAULT = 3
_BOOT_EVENTS = 200  # how far after a recovery to look for the step that reloads the node's state


class FaultSteps:
    """The steps of the faults up to the event ``last``, as event ids, the most important first.

    ``involved`` has the nodes that the violation concerns, the most directly concerned first.

    Attributes:
        needed: The steps of the faults that reruns have shown to be needed.
        others: The restarts after those, the steps of faults that no rerun has tried, and the
            crashes and pauses that the trace attributes to no fault.
    """

    def __init__(self, found: Candidates, involved: Sequence[str], last: int) -> None:
        self._found, self._involved, self._last = found, involved, last
        needed = [*self._of_needed_faults()]
        untried = [] if found.witness.trials.is_complete else [*self._of_untried_faults()]
        self.needed = [event["id"] for event in needed]
        self.others = [number for event in needed for number in self._sequel(event)]
        for event in (*untried, *self._unattributed_outages()):
            self.others += [event["id"], *self._sequel(event)]

    def _of_needed_faults(self) -> Iterator[Event]:
        # A long run needs many of its faults only for their effect on its timing. So those that hit
        # a node that is involved take precedence, and then the latest.
        found = self._found
        on_nodes, elsewhere = [], []
        for fault in reversed(found.faults.began):
            if fault["fault"] in found.witness.trials.needed:
                hits = found.faults.hits_of(fault)
                hits.sort(key=self._involvement, reverse=True)
                if hits and hits[0]["node"] in self._involved:
                    on_nodes.append(hits)
                else:
                    elsewhere.append(hits or [self._affected_message(fault) or fault])
        room = max(1, _MAX_ELSEWHERE - len(on_nodes))
        shown = on_nodes[:_MAX_NEEDED_ON_NODES] + elsewhere[:room]
        yield from (hits[0] for hits in shown)
        if len(shown) == 1:  # there is room for the other nodes that it hit
            yield from shown[0][1:_MAX_NODES_OF_FAULT]

    def _of_untried_faults(self) -> Iterator[Event]:
        """Yield the faults on the nodes involved, lost writes, and the last affected messages."""
        found, trials = self._found, self._found.witness.trials
        on_nodes = (event for node in self._involved for event in self._faults_on(node))
        outages_first = sorted(on_nodes, key=lambda event: event["kind"] not in ("crash", "pause"))
        yield from outages_first[:_MAX_UNTRIED_ON_NODES]
        # Such a crash may long precede the violation: a counter that lost an increment stays low.
        losses = (found.events[number] for number in reversed(found.losses))
        yield from (crash for crash in losses if not found.is_needless(crash))
        untried = (one for one in found.faults.began[::-1] if one["fault"] not in trials.needless)
        yield from islice(filter(None, map(self._affected_message, untried)), _MAX_ELSEWHERE)

    def _unattributed_outages(self) -> list[Event]:
        """Return the last such crash or pause of the first nodes involved.

        Examples are the kill of a real process, and an exit some time after a fault's SIGTERM.
        """
        found = self._found
        latest = {
            event["node"]: event
            for event in found.events.of_kinds(("crash", "pause"), self._last)
            if event["node"] in self._involved and found.faults.behind(event) is None
            if (event["t"], event["node"]) not in found.witness.details.delayed_starts
        }
        return sorted(latest.values(), key=self._involvement, reverse=True)[:_MAX_ELSEWHERE]

    def _faults_on(self, node: str) -> list[Event]:
        """Return the events in which faults acted on a node, the latest first.

        If the run has many faults, those are the node's last crash and last pause, or its last
        fault if it has neither.
        """
        found = self._found
        hits = [
            event
            for event in found.faults.acting_on(node, self._last)
            if not found.is_needless(event) and not self._is_idle_pause(event)
        ]
        if len(found.faults.began) > _MAX_UNTRIED_ON_NODES:
            outages = {one["kind"]: one for one in hits if one["kind"] in ("crash", "pause")}
            hits = [*outages.values()] or hits[-1:]
        return sorted(hits, key=lambda event: event["id"], reverse=True)

    def _affected_message(self, fault: Event) -> Event | None:
        """Return the last event in which a fault dropped, delayed or doubled a message.

        A message about the violation's keys and values is preferred, then one to the node that is
        most involved, and then any with a payload.
        """
        found = self._found

        def rank(one: EventFacts) -> tuple[bool, int, bool, int]:
            involvement = self._involvement(one.event)
            return found.mentions_subject(one), involvement, bool(one.trigger), one.event["id"]

        affected = [
            one
            for number, one in found.pool.items()
            if fault["id"] < number <= self._last and one.event["kind"] in WIRE
            if found.faults.behind(one.event) is fault
        ]
        return max(affected, key=rank).event if affected else None

    def _involvement(self, event: Event) -> int:
        """Rank an event's node: the higher, the more directly the violation concerns it."""
        if event["node"] not in self._involved:
            return 0
        return len(self._involved) - self._involved.index(event["node"])

    def _is_idle_pause(self, event: Event) -> bool:
        """Return whether a pause delayed nothing, so that its node had nothing to do afterwards."""
        events, node = self._found.events, event["node"]
        resumes = events.of_kinds(("resume",), self._found.end) if event["kind"] == "pause" else ()
        end = next((e for e in resumes if e["node"] == node and e["id"] > event["id"]), None)
        if end is None:
            return False
        later = (events[number] for number in range(end["id"] + 1, len(events)))
        at_once = takewhile(lambda other: other["t"] == end["t"], later)
        return not any(other["node"] == node for other in at_once)

    def _sequel(self, event: Event) -> list[int]:
        """Return the step with which a node continued after a fault, if that says anything."""
        if event["kind"] == "crash":
            return self._restart(event)
        if event["kind"] == "pause" and event["node"] not in self._found.servers:
            return self._first_send_after(event)
        if "ppm" in event:  # the next change of the clock's rate ends the drift
            changes = self._found.events.of_kinds(("clock",), self._last)
            own = (one for one in changes if one["node"] == event["node"] and "ppm" in one)
            return [one["id"] for one in own if one["id"] > event["id"]][:1]
        return []

    def _first_send_after(self, pause: Event) -> list[int]:
        events, node = self._found.events, pause["node"]
        later = (events[number] for number in events.containing(node, self._last, pause["id"]))
        for event in later:
            if event["node"] == node and any("send" in one for one in event.get("effects", ())):
                return [event["id"]]
        return []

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
