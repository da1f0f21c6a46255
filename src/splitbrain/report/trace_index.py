"""Lazy access to an in-memory trace, so that a report decodes only the events it needs."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any, NotRequired, TypedDict, overload

import msgspec

from splitbrain.sim.cluster.recorder import Recorder, encode_json
from splitbrain.sim.trace.validate import ENVIRONMENT, NODE, Event


class _StateChange(TypedDict):
    id: int
    t: int
    node: str | None
    kind: str
    delta: NotRequired[Any]


_decode = msgspec.json.Decoder().decode
_decode_change: Callable[[bytes], Any] = msgspec.json.Decoder(_StateChange).decode
# Matches the line of a fault or a node event by its fourth field, without decoding it.
_RARE = re.compile(f'(?:[^,]*,){{3}}"kind":"(?:{"|".join(NODE + ENVIRONMENT)})"'.encode())


class LazyEvents(Sequence[Event]):
    """The events of a recorder or of a trace's lines, decoded from JSON on access."""

    def __init__(self, recorder: Recorder | Iterable[bytes] | None) -> None:
        lines = recorder.lines() if isinstance(recorder, Recorder) else recorder or ()
        self._lines = list(lines)
        self.header: dict[str, Any] = _decode(self._lines.pop(0)) if self._lines else {}
        self._rare: list[Event] = []  # the faults and node events among the scanned lines
        self._scanned = 0  # how many lines `of_kinds` has searched so far
        if self._lines and self._lines[-1].startswith(b'{"end":'):
            self._lines.pop()

    @property
    def lines(self) -> Sequence[bytes]:
        """The events as JSON text, for a reader that decodes only a part of each."""
        return self._lines

    def __len__(self) -> int:
        return len(self._lines)

    @overload
    def __getitem__(self, index: int) -> Event: ...
    @overload
    def __getitem__(self, index: slice) -> list[Event]: ...
    def __getitem__(self, index: int | slice) -> Event | list[Event]:
        if isinstance(index, slice):
            return [*map(_decode, self._lines[index])]
        event: Event = _decode(self._lines[index])
        return event

    def with_deltas(self, deltas: Mapping[int, dict[str, Any]]) -> LazyEvents:
        """Return a copy in which some events, by id, change further fields."""
        copy = LazyEvents([encode_json(self.header), *self._lines])
        for number in deltas.keys() & range(len(self)):
            event = self[number]
            delta = event.get("delta", {}) | deltas[number]
            copy._lines[number] = encode_json({**event, "delta": delta})
        return copy

    def amend(self, word: str, change: Callable[[Event], None]) -> None:
        """Apply ``change`` to each event whose JSON text contains ``word``, in this index only."""
        for number in self.containing(word, len(self)):
            event = self[number]
            change(event)
            self._lines[number] = encode_json(event)

    def naming(self, words: Collection[Any]) -> Iterator[Event]:
        """Yield the events whose JSON text contains any of the given strings or numbers."""
        texts = [msgspec.json.encode(word) for word in words]
        for line in self._lines:
            for text in texts:  # any() would take twice as long
                if text in line:
                    yield _decode(line)
                    break

    def containing(self, word: Any, last: int, first: int = 0) -> list[int]:
        """Return the ids, from ``first`` to ``last``, of the events whose JSON contains a value."""
        text = encode_json(word).strip(b'"')
        numbered_lines = enumerate(self._lines[first : last + 1], first)
        return [event_id for event_id, line in numbered_lines if text in line]

    def of_kinds(self, kinds: tuple[str, ...], last: int) -> list[Event]:
        """Return the events of some kinds, up to the id ``last``. Only faults and node events."""
        unread = self._lines[self._scanned : last + 1]
        self._rare += (_decode(line) for line in unread if _RARE.match(line))
        self._scanned += len(unread)
        return [event for event in self._rare if event["kind"] in kinds and event["id"] <= last]

    def state_changes(self, nodes: Collection[str], last: int) -> Iterator[Event]:
        """Yield the events of some nodes up to the id ``last``, without payloads and effects."""
        return (e for e in map(_decode_change, self._lines[: last + 1]) if e["node"] in nodes)
