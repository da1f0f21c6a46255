"""Builds the viewer data of a run in progress, and reads only the events that have changed.

Usually the trace grows at its end. But an action changes the header, a heal changes the text of an
earlier fault event, and an action after a rewind replaces all later events.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from copy import deepcopy
from dataclasses import replace
from typing import Any, NamedTuple

import msgspec

from splitbrain.protocols.standing import STANDING_FIELDS
from splitbrain.report.run_timeline import fault_words
from splitbrain.report.run_timeline.narration import narrate
from splitbrain.report.run_timeline.record import RunRecord, record_trace
from splitbrain.sim.cluster.recorder import encode_json
from splitbrain.views.shown_facts import shown_facts
from splitbrain.views.viewer.event_columns import CHANGES, OBSERVES, REPLIES, Line
from splitbrain.views.viewer.guarantees import Guarantees
from splitbrain.views.viewer.in_flight_messages import InFlightTracker
from splitbrain.views.viewer.page_data import PageData, TraceScan, page_data
from splitbrain.views.viewer.page_versions import Chunk, Layout, PageVersion
from splitbrain.views.viewer.run_loading import Source
from splitbrain.views.viewer.trace_window import MAX_PAGE_EVENTS, TraceWindow

BLOCK_EVENTS = 128
"""The number of events in a chunk of the trace, or of a column."""
CHECKPOINT_EVENTS = 1024
"""The distance between the points at which a scan can resume."""
MAX_VERSIONS = 256
"""How many versions a page can lag behind before it has to load everything."""
FOLLOWED_FIELDS = frozenset({*STANDING_FIELDS, "log", "raft_log", "commit_index", "voted_for"})
"""The state fields that the narration and `LeaderTracker` read."""
_ROUTINE_KINDS = frozenset({"message", "timer", "drop"})
_SUMMARY_CHUNK_BYTES = 2048
_VOTE_REQUEST = b'"last_log_term":'

Narration = Sequence[Mapping[str, Any]]


class _Changes(msgspec.Struct):
    delta: dict[str, msgspec.Raw]


_decode = msgspec.json.Decoder(Line).decode
_decode_changes = msgspec.json.Decoder(_Changes).decode


class _Checkpoint(NamedTuple):
    column_sizes: tuple[int, ...]
    in_flight: InFlightTracker


class _TracedRun(NamedTuple):
    """What was last read from the trace alone. It holds for as long as ``key`` stays the same."""

    key: object
    record: RunRecord
    narration: Narration


def _answers_vote_request(event: Line, lines: Sequence[bytes]) -> bool:
    return event.cause is not None and _VOTE_REQUEST in lines[event.cause + 1]


class _ResumableScan(TraceScan):
    """A scan that begins without events. ``notable`` lists the events that summaries need."""

    def __init__(self, header: bytes, beginnings: Mapping[str, Any]) -> None:
        super().__init__(Source(header + b'{"end":{"t":0}}\n', beginnings=beginnings), None, None)
        self.notable: list[int] = []
        self._checkpoints: list[_Checkpoint] = []

    def resume(self, earlier: _ResumableScan, lines: Sequence[bytes], unchanged: int) -> None:
        """Take over an earlier scan at its last checkpoint within the ``unchanged`` events."""
        start = self.header.get("nodes"), self.initial_states
        if start != (earlier.header.get("nodes"), earlier.initial_states):
            return
        self._checkpoints = earlier._checkpoints[: unchanged // CHECKPOINT_EVENTS]
        if self._checkpoints:
            self.columns = earlier.columns
            self.columns.truncate(self._checkpoints[-1].column_sizes)
            self._in_flight = deepcopy(self._checkpoints[-1].in_flight)
        for number in earlier.notable:  # the summaries depend on the header, so collect them again
            if number < len(self.columns.t):
                self._summarize(_decode(lines[number + 1]), number, lines[number + 1])

    def extend(self, lines: Sequence[bytes]) -> None:
        """Read the events that follow those already read."""
        for number in range(len(self.columns.t), len(lines) - 1):
            event = _decode(line := lines[number + 1])
            marks = self.columns.add(event, number, line)
            self._in_flight.add(event, number, line)
            if (
                event.kind not in _ROUTINE_KINDS
                or marks & (REPLIES | OBSERVES)
                or _VOTE_REQUEST in line  # a refusal may change no state
                or _answers_vote_request(event, lines)  # and neither does a vote that is late
                or (marks & CHANGES and not FOLLOWED_FIELDS.isdisjoint(_decode_changes(line).delta))
            ):
                self._summarize(event, number, line)
            if (number + 1) % CHECKPOINT_EVENTS == 0:
                self._checkpoints.append(_Checkpoint(self.columns.sizes, deepcopy(self._in_flight)))

    def _summarize(self, event: Line, number: int, line: bytes) -> None:
        self.notable.append(number)
        self._leaders.add(event, number)
        self._collect(event, line, number, self.columns.marks[number])

    def about_until(
        self, end_us: int, narration: Narration, guarantees: Guarantees | None, record: RunRecord
    ) -> dict[str, Any]:
        """Return `about` for the events read so far."""
        count = len(self.columns.t)
        self.end, self.part = {"t": end_us, "events": count}, TraceWindow(0, count, 0, end_us)
        self.source = replace(
            self.source, narration=narration, guarantees=guarantees, record=record
        )
        return {**self.about(check_history=False), "columns": self.columns.layout}


class GrowingPage:
    """Builds successive versions of a run's viewer data. It is not thread-safe.

    ``lines`` are always the whole trace so far, header first, without an end line. Unless
    ``beginnings`` gives the nodes' initial states, they are built from the header.
    """

    def __init__(self, beginnings: Mapping[str, Any] | None = None) -> None:
        self._beginnings = beginnings or {}
        self._scan: _ResumableScan | None = None
        self._lines: list[bytes] = []
        self._blocks: dict[int, list[Chunk]] = {}  # by first event: the lines, and each column
        self._traced: _TracedRun | None = None
        self._versions: dict[str, Mapping[str, Layout]] = {}

    def update(
        self,
        lines: Sequence[bytes],
        end_us: int,
        narration: Narration | None = None,
        guarantees: Guarantees | None = None,
        record: RunRecord | None = None,
    ) -> PageVersion | PageData:
        """Return the next version. A missing ``narration`` or ``record`` comes from the trace.

        A ``record`` must have been passed to `narrate` before its run went on.
        """
        scan = self._read(lines)
        if record is None:
            record = self._read_trace(scan, end_us).record
        if narration is None:
            narration = self._read_trace(scan, end_us).narration
        if len(lines) - 1 > MAX_PAGE_EVENTS:  # the page shows a window of the run
            trace = b"".join((*lines, b'{"end":{"t":%d}}\n' % end_us))
            source = Source(trace, beginnings=self._beginnings, narration=narration)
            return page_data(replace(source, guarantees=guarantees, record=record), quick=True)
        about = scan.about_until(end_us, narration, guarantees, record)
        blocks = [self._block(scan, first) for first in range(0, len(lines) - 1, BLOCK_EVENTS)]
        columns = [block[1 + place] for place in range(len(about["columns"])) for block in blocks]
        parts = {
            "index": [*_summary_chunks(about), *columns],
            "trace": [Chunk.of(lines[0]), *(block[0] for block in blocks)],
        }
        version = PageVersion(about, parts, self._versions)
        self._versions.pop(version.checksum, None)
        self._versions[version.checksum] = version.layouts
        if len(self._versions) > MAX_VERSIONS:
            del self._versions[next(iter(self._versions))]
        return version

    def narrate(self, lines: Sequence[bytes], record: RunRecord) -> Narration:
        """Narrate the ``record`` of the run in progress whose trace is ``lines``."""
        notable = self._notable_lines(self._read(lines))
        # The narration of transactions refers to routine messages, so it needs the whole trace.
        needed = lines if record.facts.transactions else notable
        record = replace(record, lines=lambda: needed, all_lines=lambda: lines)
        # These are cached, so that `update` does not read a run that has gone on meanwhile.
        shown_facts(record)
        record.undone_steps()
        record.cached(fault_words)
        return narrate(record, is_over=False)

    def _read_trace(self, scan: _ResumableScan, end_us: int) -> _TracedRun:
        last = self._lines[scan.notable[-1] + 1] if scan.notable else None
        key = scan, last, last and _decode(last).t < end_us  # a heal is narrated once it is past
        if self._traced is None or key != self._traced.key:
            lines = self._notable_lines(scan)
            # Finding the steps that a crash lost requires every write, including the routine ones.
            if any(b'"lost_writes":' in line for line in lines):
                lines = self._lines
            record = record_trace(lines, end_us, None, scan.initial_states)
            self._traced = _TracedRun(key, record, self.narrate(self._lines, record))
        return self._traced

    def _notable_lines(self, scan: _ResumableScan) -> list[bytes]:
        return [self._lines[0], *(self._lines[number + 1] for number in scan.notable)]

    def _read(self, given: Sequence[bytes]) -> _ResumableScan:
        lines, old = list(given), self._lines
        scan, self._scan = self._scan, None  # a scan that raises must not be continued
        if scan is None or lines[: len(old)] != old:
            earlier, scan = scan, _ResumableScan(lines[0], self._beginnings)
            if earlier is not None:
                scan.resume(earlier, lines, _count_unchanged(old, lines))
            self._blocks = {
                first: block
                for first, block in self._blocks.items()
                if first < len(scan.columns.t) and _lines_of(old, first) == _lines_of(lines, first)
            }
        scan.extend(lines)
        self._scan, self._lines = scan, lines
        return scan

    def _block(self, scan: _ResumableScan, first: int) -> list[Chunk]:
        if first in self._blocks:
            return self._blocks[first]
        lines, columns = _lines_of(self._lines, first), scan.columns.packed(first, BLOCK_EVENTS)
        block = [Chunk.of(data) for data in (b"".join(lines), *columns)]
        if len(lines) == BLOCK_EVENTS:
            self._blocks[first] = block
        return block


def _lines_of(lines: Sequence[bytes], first: int) -> Sequence[bytes]:
    return lines[first + 1 : first + 1 + BLOCK_EVENTS]


def _count_unchanged(old: Sequence[bytes], new: Sequence[bytes]) -> int:
    """Count the leading events that are equal. Faults and heals need only have equal columns."""
    for number, (before, after) in enumerate(zip(old[1:], new[1:], strict=False)):
        if before != after:
            event = _decode(after)
            if event.kind not in ("fault", "heal") or event != _decode(before):
                return number
    return min(len(old), len(new)) - 1


def _summary_chunks(about: Mapping[str, Any]) -> list[Chunk]:
    """Cut the JSON line of ``about`` so that a list that grows changes only its last chunk."""
    members = [encode_json({key: value})[1:-1] for key, value in about.items()]
    # JSON has no raw newlines, so they can mark the cuts: after each member and each inner list.
    text = b"{" + b",\n".join(members).replace(b'],"', b'],\n"') + b"}"
    return [
        Chunk.of(part[start : start + _SUMMARY_CHUNK_BYTES])
        for part in (*text.split(b"\n"), b"\n")
        for start in range(0, len(part), _SUMMARY_CHUNK_BYTES)
    ]
