"""The trace events of a run in memory, decoded only when a plot asks for them."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import islice
from typing import TYPE_CHECKING

import msgspec

if TYPE_CHECKING:
    from splitbrain.sim.cluster.recorder import Recorder
    from splitbrain.sim.trace.validate import Event


@dataclass(frozen=True, slots=True)
class RecordedEvents:
    """A value for `RunView.recorded` that can also be searched without decoding every event."""

    recorder: Recorder

    def __call__(self) -> list[Event]:
        """Decode all events. They take several times the memory of the trace."""
        return self.recorder.events()

    def containing(self, text: bytes) -> Iterator[Event]:
        """Decode, one at a time, the events whose JSON contains ``text``."""
        lines = islice(self.recorder.lines(), 1, None)
        return (msgspec.json.decode(line) for line in lines if text in line)
