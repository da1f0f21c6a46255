"""A trace recorder for a run that is shown while it grows."""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from typing import Any

import msgspec

from splitbrain.sim.cluster.recorder import Recorder, encode_json
from splitbrain.sim.cluster.trace_buffer import TraceBuffer

HEADER = -1


class _LineBuffer(TraceBuffer):
    def __init__(self) -> None:
        super().__init__()
        self.listed: list[bytes] = []

    def append_lines(self, block: bytes) -> None:
        super().append_lines(block)
        self.listed += block.splitlines(keepends=True)


class LineRecorder(Recorder):
    """A recorder that lists its lines without splitting the trace again, and can amend one."""

    _kept: _LineBuffer

    def __init__(self, header: Mapping[str, Any]) -> None:
        super().__init__(header)
        self._kept = _LineBuffer()

    def lines(self) -> list[bytes]:
        """Return the header and event lines."""
        self.flush()
        return self._kept.listed[:]

    def amend_event(self, number: int, **changes: Any) -> None:
        """Change some keys of an earlier event, or of the `HEADER`."""
        lines = self.lines()
        lines[number + 1] = encode_json(msgspec.json.decode(lines[number + 1]) | changes) + b"\n"
        trace = b"".join(lines)
        self._hash, self._kept = hashlib.blake2b(trace, digest_size=16), _LineBuffer()
        self._kept.append_lines(trace)
