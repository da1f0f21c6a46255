"""History variables: the invocations, responses and observations that a property needs.

They are part of the explored state, so a property should record as little as possible. Entries
whose order is irrelevant to the property, such as invocations by different clients, commute.
Histories that differ only in the order of such entries are stored in one canonical order (the
normal form of a Mazurkiewicz trace).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Any, Literal

from splitbrain.protocols.step import Effect, Invoke, Observe, Reply, Send
from splitbrain.protocols.values import NodeId
from splitbrain.sim.explore.hashing import hash_to_16_bytes, hash_to_int128
from splitbrain.sim.explore.steps import Step


@dataclass(frozen=True, slots=True)
class Entry:
    """A recorded invocation, response or observation.

    ``what`` is the operation, outcome or observation; ``id`` is the call id, or 0 for observations.
    """

    kind: Literal["call", "reply", "observation"]
    node: NodeId
    what: Any
    id: int = 0


Entries = tuple[Entry, ...]


def executed_effects(step: Step) -> Iterator[Effect]:
    """Yield the effects of a step that actually happened.

    After a mid-step crash these are the first ``step.escaped`` messages, the replies that precede
    the first unsent message, and all observations, which are emitted immediately.
    """
    if step.escaped is None:
        yield from step.effects
        return
    sends = 0
    for effect in step.effects:
        if isinstance(effect, Send):
            sends += 1
        has_escaped = isinstance(effect, Send | Reply) and sends <= step.escaped
        if has_escaped or isinstance(effect, Observe):
            yield effect


def step_entries(step: Step) -> Iterator[Entry]:
    """Yield the history events of a step: its client invocation, observations and responses.

    Responses that leave the operation's outcome unknown are skipped.
    """
    if isinstance(step.event, Invoke):
        yield Entry("call", step.node, step.event.operation, step.event.id)
    for effect in executed_effects(step):
        if isinstance(effect, Observe):
            yield Entry("observation", step.node, effect.observation)
        elif isinstance(effect, Reply) and effect.outcome.kind != "info":
            yield Entry("reply", step.node, effect.outcome, effect.id)


@dataclass(frozen=True, slots=True)
class HistoryVariable:
    """Defines the events that a property records as part of the model-checked state.

    Attributes:
        read: Extracts the entries to record from a step.
        ordered: Whether the order of two entries matters to the property.
        ready: Whether a history contains enough to be checked.
        missing: The message to report if no history is ever ready.
        gaps: Yields (reason, refuted) for evidence that a history lacks or supplies. The verdict is
            Unknown if some history has a gap that no history refutes.
    """

    read: Callable[[Step], Iterable[Entry]]
    ordered: Callable[[Entry, Entry], bool]
    ready: Callable[[Entries], bool]
    missing: str
    gaps: Callable[[Entries], Iterable[tuple[str, bool]]] | None = None


class HistoryTable:
    """Assigns integer ids to the histories and events that one history variable records.

    History id 0 is the empty history.
    """

    def __init__(self, memory: HistoryVariable) -> None:
        self.memory = memory
        self.entries: list[Entry] = []
        self.hashes: list[int] = []  # of the histories
        self._digests: list[bytes] = []  # of the entries
        self._entry_ids: dict[bytes, int] = {}  # by digest
        self._histories: list[tuple[int, ...]] = []  # each as its entry ids
        self._history_ids: dict[tuple[int, ...], int] = {}
        self._id_after_append: dict[tuple[int, tuple[int, ...]], int] = {}
        self._order_matters: dict[tuple[int, int], bool] = {}
        self.intern(())

    def entry_ids_for_step(self, step: Step) -> tuple[int, ...]:
        """Return the ids of the entries that this history variable records for a step."""
        return tuple(map(self._intern_entry, self.memory.read(step)))

    def _intern_entry(self, entry: Entry) -> int:
        digest = hash_to_16_bytes(entry)
        entry_id = self._entry_ids.get(digest)
        if entry_id is None:
            entry_id = len(self.entries)
            self._entry_ids[digest] = entry_id
            self.entries.append(entry)
            self._digests.append(digest)
        return entry_id

    def entries_of(self, number: int) -> Entries:
        """Return the events of the history with the given id, in canonical order."""
        return tuple(self.entries[entry_id] for entry_id in self._histories[number])

    def hash_of_entries(self, entries: Iterable[Entry]) -> int:
        """Return the hash of the history formed by appending these entries in order."""
        entry_ids = tuple(map(self._intern_entry, entries))
        return self.hashes[self.id_after_append(0, entry_ids)]

    def intern(self, history: tuple[int, ...]) -> int:
        """Return the id of a history, which is given as its entry ids in canonical order."""
        history_id = self._history_ids.get(history)
        if history_id is None:
            history_id = len(self._histories)
            self._history_ids[history] = history_id
            self._histories.append(history)
            digests = [self._digests[entry_id] for entry_id in history]
            self.hashes.append(hash_to_int128("told", *digests))
        return history_id

    def id_after_append(self, number: int, new: tuple[int, ...]) -> int:
        """Return the id of the history that results from appending the ``new`` entries.

        As in a simulation, only the first response to a call counts. Responses to unrecorded calls
        and repeated observations are ignored.
        """
        if not new:
            return number
        history_id = self._id_after_append.get((number, new))
        if history_id is None:
            history = self._histories[number]
            for entry_id in new:
                if entry_id not in history and self._should_record(entry_id, history):
                    index = self._insertion_index(entry_id, history)
                    history = (*history[:index], entry_id, *history[index:])
            history_id = self.intern(history)
            self._id_after_append[number, new] = history_id
        return history_id

    def _should_record(self, new: int, history: tuple[int, ...]) -> bool:
        """Return False for a reply, unless the history has its call and no reply to that yet."""
        entry = self.entries[new]
        if entry.kind != "reply":
            return True
        recorded = (self.entries[entry_id] for entry_id in history)
        kinds = [old.kind for old in recorded if old.id == entry.id and old.node == entry.node]
        return "call" in kinds and "reply" not in kinds  # an observation has the id of call 0

    def _insertion_index(self, new: int, history: tuple[int, ...]) -> int:
        """Return the index at which to insert an event to keep the history in canonical order.

        The canonical order makes histories equal if they differ only in the order of commuting
        events. The new event goes after every event with which it does not commute, and then before
        the first remaining event that has a greater hash.
        """
        start = len(history)
        while start and not self.entry_order_matters(history[start - 1], new):
            start -= 1
        for index in range(start, len(history)):
            if self._digests[history[index]] > self._digests[new]:
                return index
        return len(history)

    def entry_order_matters(self, a: int, b: int) -> bool:
        """Return whether swapping two history entries could affect the property being checked."""
        matters = self._order_matters.get((a, b))
        if matters is None:
            matters = self.memory.ordered(self.entries[a], self.entries[b])
            self._order_matters[a, b] = matters
        return matters
