"""Finds the steps that the trace links to a violation.

These are the step that sent the message which caused the violation, the last writes of the values
that the violation quotes, and the faults. Some violations are an absence, which leaves no event.
The links then follow what is missing:

* For a lost value or a job that never ran: the last steps of up to two servers that had it, and the
  steps or crashes that erased it.
* For an operation that failed or timed out: its first and last attempts, and where the last one's
  messages ended.
"""

from __future__ import annotations

from collections.abc import Iterator

from splitbrain.report.explanation.attempts import deliveries_of
from splitbrain.report.explanation.candidates import Candidates
from splitbrain.report.explanation.facts import Cell, Fact
from splitbrain.report.explanation.fault_steps import FaultSteps
from splitbrain.report.explanation.leads import (
    answering_steps,
    last_changes,
    last_loss_on_link,
    last_sightings,
    wrong_answer,
)
from splitbrain.sim.trace.validate import STEPS, Event

_MAX_VALUES = 3
_LAST_ATTEMPT_STEPS = 3


class Chain:
    """The links that lead to a violation, as event ids.

    Attributes:
        answers: The steps that produced the results of the conflicting operations.
        results: For each of those, the step and the index of its effect that carried the result.
        messages: The deliveries on which the failing step or the wrong answer acted.
        writes: The last step that stored each value that the violation quotes, and its key.
        last: The last event that can have contributed. Nothing after a wrong result caused it.
        lost_on_link: The last message that a lossy link kept from a node that needed it, if any.
        faults: The steps that show what the faults did.
        steps: All links, the most important first.
    """

    def __init__(self, found: Candidates) -> None:
        self._found = found
        self.answers = [*answering_steps(found)]
        self.results = [*self._results()]
        failing = [found.events[n] for n in (*wrong_answer(found), *found.named[-1:])]
        self.last = found.end
        if not found.is_stalled:
            self.last = max((*found.named, *self.answers), default=found.end)
        self.messages = [
            event
            for event in failing
            if event["kind"] == "message" and event["cause"] is not None
            if event["src"] in found.servers
        ]
        self.writes = self._writes()
        self.lost_on_link = last_loss_on_link(found, self.last)
        involved = [
            *(event["node"] for event in failing),
            *(event["src"] for event in self.messages),
            *found.witness.nodes,
            *(found.events[number]["node"] for number in (*self.answers, *self.writes)),
        ]
        faults = FaultSteps(found, [*dict.fromkeys(involved)], self.last)
        self.faults = [*faults.needed, *faults.others]
        links = (
            *found.witness.ignored,
            *self._earlier_deliveries(failing),
            *self._deliveries_of_requests(),
            *faults.needed,
            *(event["cause"] for event in self.messages),
            *self.writes,
            *self._last_removal(),
            *self.lost_on_link,
            *self._last_drop(),
            *found.attempts[:1],
            *found.attempts[1:][-_LAST_ATTEMPT_STEPS:],
            *faults.others,
            *self._changes_and_losses(),
        )
        self.steps = [*dict.fromkeys(links)]

    def _writes(self) -> list[int]:
        found = self._found
        values = (spellings - found.servers for spellings in found.values[:_MAX_VALUES])
        writes = [number for value in values for number in self._last_write(value)]
        # Add the last change to an entry of a map or log that the violation is about.
        writes += [
            number
            for number, one in found.pool.items()
            if number <= self.last
            if any(key not in found.servers for _, key in found.subject_cells(one))
        ][-1:]
        if found.witness.liveness:  # other nodes' progress does not explain why these are stuck
            return [number for number in writes if found.events[number]["node"] in found.suspects]
        return writes

    def _last_removal(self) -> list[int]:
        """Return the last step that removed an entry of a map that the violation is about."""
        found = self._found
        if found.is_unanswered:
            return []
        removals = [
            number
            for number, one in found.pool.items()
            if number < self.last and one.removed
            if any(c in one.removed and c[1] not in found.servers for c in found.subject_cells(one))
        ]
        return removals[-1:]

    def _last_drop(self) -> list[int]:
        """Return the last dropped message that carried a value which the violation quotes.

        The seed may also fail without the fault that dropped it, but this run did have that fault.
        """
        found = self._found
        values = {fact for spellings in found.values for fact in spellings} - found.servers
        drops = [
            number
            for number, one in found.pool.items()
            if number <= self.last and one.event["kind"] == "drop"
            if not values.isdisjoint(one.facts)
        ]
        return drops[-1:]

    def _changes_and_losses(self) -> list[int]:
        """Return the last changes of the offending state, and what became of a missing value."""
        found = self._found
        if found.is_unanswered:
            return []
        changes = last_changes(found, self.answers, self.last)
        sightings = last_sightings(found, self.last, changes)
        if found.witness.liveness:
            return sightings
        return [*reversed(changes), *self._previous_change(), *sightings]

    def _previous_change(self) -> list[int]:
        """Return the failing node's change of the offending state before the failing step."""
        found = self._found
        if not found.named:
            return []
        failing = found.events[found.named[-1]]
        earlier = [
            number
            for number, one in found.pool.items()
            if number < failing["id"] and one.event["node"] == failing["node"]
            if found.changes_field(one)
        ]
        return earlier[-1:]

    def _earlier_deliveries(self, failing: list[Event]) -> Iterator[int]:
        """Yield the first delivery of each message that a failing step received again."""
        for event in failing:
            fates = self._found.earlier_fates(event)
            yield from [one["id"] for one in fates if one["kind"] == "message"][:1]

    def _deliveries_of_requests(self) -> Iterator[int]:
        """Yield the first and last step that stored a conflicting request, if there are several.

        A client that gets no answer is right to retry. Then only the first delivery is of interest.
        """
        found = self._found
        for operation in found.witness.operations:
            deliveries = deliveries_of(operation, found.events, found.end)
            if found.witness.liveness:
                yield from deliveries[:1]
                continue
            stored = [number for number in deliveries if found.facts(number).cells]
            if len(stored) > 1:
                yield from (stored[0], stored[-1])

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
            if number <= self.last and node in self._found.servers and one.event["kind"] in STEPS:
                for cell, facts in one.written.items():
                    has_value = not spellings.isdisjoint(facts)
                    if has_value and not holds.get((node, cell)):
                        writes.append(number)
                    holds[node, cell] = has_value
        return writes[-1:]
