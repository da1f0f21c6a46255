"""Lazy access to an in-memory trace, so that a report decodes only the events it needs."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import islice
from typing import Any, overload

import msgspec

from splitbrain.sim.cluster.recorder import Recorder
from splitbrain.sim.trace.validate import Event

_decode = msgspec.json.Decoder().decode


class LazyEvents(Sequence[Event]):
    """The events of a recorder or of a trace's lines, decoded from JSON on access."""

    def __init__(self, recorder: Recorder | Iterable[bytes] | None) -> None:
        lines = recorder.lines() if isinstance(recorder, Recorder) else recorder or ()
        self._lines = list(islice(lines, 1, None))
        if self._lines and self._lines[-1].startswith(b'{"end":'):
            self._lines.pop()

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

    def naming(self, words: Collection[Any]) -> Iterator[Event]:
        """Yield the events whose JSON text contains any of the given strings or numbers."""
        texts = [msgspec.json.encode(word) for word in words]
        for line in self._lines:
            for text in texts:  # any() would take twice as long
                if text in line:
                    yield _decode(line)
                    break
