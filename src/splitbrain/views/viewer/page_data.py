"""Builds the data embedded in a viewer page: metadata, a columnar index and the trace.

The trace is embedded unchanged, so it can be downloaded from the page and replayed.
"""

from __future__ import annotations

import base64
import gzip
import zlib
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from itertools import chain
from typing import Any

import msgspec

from splitbrain.report.run_timeline import current_timeline, fault_words
from splitbrain.report.run_timeline.narration import narrate
from splitbrain.report.run_timeline.record import RunRecord, record_trace
from splitbrain.sim.cluster.recorder import encode_json
from splitbrain.sim.trace.read import iter_events
from splitbrain.sim.trace.validate import TraceError, check_header
from splitbrain.sim.units import format_duration
from splitbrain.sim.validation import FieldError
from splitbrain.views.diagram_labels import ANSWER_WORDS, LOSS_WORDS, STATE_LABELS
from splitbrain.views.lane_states import lane_states
from splitbrain.views.message_colours import message_colours
from splitbrain.views.shown_facts import shown_facts
from splitbrain.views.trace_lines import TraceLines
from splitbrain.views.viewer.chart_series import LIFECYCLE_KINDS, SeriesCollector
from splitbrain.views.viewer.detector_comparison import detector_comparison
from splitbrain.views.viewer.event_columns import OBSERVES, REPLIES, Columns, Line, event_flags
from splitbrain.views.viewer.guarantees import guarantees_data
from splitbrain.views.viewer.in_flight_messages import InFlightTracker
from splitbrain.views.viewer.initial_state import StateReplayer, build_initial_states
from splitbrain.views.viewer.leaders import Change, LeaderTracker, with_computed_standings
from splitbrain.views.viewer.linearization import linearization_data
from splitbrain.views.viewer.network import network_data
from splitbrain.views.viewer.operations_and_faults import OperationAndFaultCollector
from splitbrain.views.viewer.run_loading import AnyRun, Source, source_of
from splitbrain.views.viewer.subject import subject_data
from splitbrain.views.viewer.trace_window import end_of, select_window
from splitbrain.views.viewer.transaction_table import transaction_table

_LEVEL = 6


@dataclass(frozen=True, slots=True)
class PageData:
    """The data embedded in a viewer page.

    Attributes:
        about: Run metadata and summaries, as JSON-compatible values.
        index: ``about`` as one JSON line followed by the event columns, gzipped.
        trace: The trace lines, gzipped.
    """

    about: dict[str, Any]
    index: bytes
    trace: bytes

    @property
    def size_bytes(self) -> int:
        """The size of the data after base64 encoding."""
        return (len(self.index) + len(self.trace)) * 4 // 3

    def to_json(self, known: str = "") -> dict[str, str]:
        """Return the index and trace in base64, as the viewer's ``sb.load`` expects them.

        Unlike a `PageVersion`, they are complete whichever version is ``known`` to the page.
        """
        parts = {"index": self.index, "trace": self.trace}
        return {name: base64.b64encode(part).decode() for name, part in parts.items()}


def page_data(
    run: AnyRun,
    *,
    quick: bool = False,
    window: tuple[int, int] | None = None,
    at: Mapping[str, int] | None = None,
) -> PageData:
    """Build the viewer data for ``run``. The output is deterministic.

    Args:
        run: A run result, run folder or trace file.
        quick: Skip consistency checking and use fast compression, for a run in progress.
        window: The time range to include, in µs. By default, a very long run is limited to the
            events around ``at`` or around the first violation.
        at: The point of interest, ``{"event": id}`` or ``{"us": time}``.

    Raises:
        FieldError: If ``window`` or ``at`` is beyond the end of the run.
    """
    source = source_of(run)
    try:
        return _build_page_data(source, quick=quick, window=window, at=at)
    except (
        ArithmeticError,
        AttributeError,
        LookupError,
        RecursionError,
        TypeError,
        ValueError,
    ) as why:
        if not source.file or isinstance(why, FieldError):
            raise
        raise _trace_error(source.file, why) from None


def _trace_error(file: str, why: Exception) -> TraceError:
    """Convert a failure to load a trace into a TraceError, with a line number if possible."""
    if isinstance(why, TraceError):
        return why.with_location(
            why.line or 1, file
        )  # an error without a line number is in the header
    try:
        for _ in iter_events(file):
            pass
    except TraceError as error:
        return error
    text, _, place = str(why).partition(" - at `$.")
    return TraceError("the viewer cannot read this trace", place.rstrip("`"), hint=text, path=file)


def _build_page_data(
    source: Source,
    *,
    quick: bool,
    window: tuple[int, int] | None,
    at: Mapping[str, int] | None,
) -> PageData:
    _check_in_run(end_of(source.trace), window, at or {})
    reading = TraceScan(source, window, at)
    level = 1 if quick else _LEVEL
    about = reading.about(check_history=not quick)
    about["columns"] = reading.columns.layout
    packed = b"".join(reading.columns.packed(0, about["count"]))
    line = encode_json(about)
    trace = source.packed if about["whole"] else None
    return PageData(
        about,
        gzip.compress(line + b"\n" + packed, level, mtime=0),
        trace or reading.packed(level),
    )


def _check_in_run(
    end: Mapping[str, Any], window: tuple[int, int] | None, at: Mapping[str, int]
) -> None:
    """Raise FieldError if the time window or position to display is past the end of the run."""
    for name, us in (("window", 0 if window is None else window[0]), ("at", at.get("us", 0))):
        if us > end["t"]:
            allowed = f"a time within the run, which ends at {format_duration(end['t'])}"
            raise FieldError(format_duration(us), allowed, path=(name,))
    if at.get("event", 0) >= max(1, end["events"]):
        raise FieldError(at["event"], f"an event id from 0 to {end['events'] - 1}", path=("at",))


class TraceScan:
    """Collects all viewer data in one pass over a trace, up to the end of the selected window."""

    def __init__(
        self, source: Source, window: tuple[int, int] | None, at: Mapping[str, int] | None
    ) -> None:
        self.source = source
        self._text = TraceLines.of(source.trace)
        self.header = check_header(source.header())
        self.end = end_of(source.trace)
        self.initial_states = source.beginnings or build_initial_states(self.header)
        self.explanation = None
        if source.result and source.result.get("verdict") != "ok":
            from splitbrain.report.explanation.explainer import explain_stored  # slow to import

            self.explanation = explain_stored(source.result, self._text, self.initial_states)
        violation = {"us": self.explanation.time_us} if self.explanation else {}
        self.part = select_window(source.trace, window, at or violation)
        self.columns = Columns([*self.header.get("nodes", ()), *self.initial_states])
        self._leaders = LeaderTracker(self.initial_states)
        self._collector = OperationAndFaultCollector(self.header, source.result)
        self._series = SeriesCollector(self.header)
        self._past = StateReplayer(self.initial_states)
        self._in_flight = InFlightTracker()
        self._start = self._stop = 0  # byte range of the window's lines
        self._read()

    def _lines(self) -> Iterator[bytes]:
        lines = iter(self._text)
        self._start = self._stop = len(next(lines))
        for _, line in zip(range(self.part.last), lines, strict=False):
            self._stop += len(line)
            yield line

    def _read(self) -> None:
        decode = msgspec.json.Decoder(Line).decode
        first = self.part.first
        for number, line in enumerate(self._lines()):
            try:
                event = decode(line)
            except msgspec.ValidationError as error:
                why, _, field = str(error).partition(" - at `$.")
                raise TraceError(
                    "bad event in the trace", field[:-1], hint=why, line=number + 2
                ) from None
            if number < first:
                self._past.add(line)
                self._start = self._stop
                marks = event_flags(event, line)
            else:
                marks = self.columns.add(event, number, line)
                self._in_flight.add(event, number, line)
            place = max(-1, number - first)
            self._leaders.add(event, place)
            self._collect(event, line, place, marks)

    def _collect(self, event: Line, line: bytes, place: int, marks: int) -> None:
        if event.kind == "operation" or marks & REPLIES:
            self._collector.operation(line, place)
        if event.kind in ("fault", "heal"):
            self._collector.fault(line, place)
        elif event.kind == "start":
            self._series.add_start(line)
        elif event.kind in LIFECYCLE_KINDS and event.node is not None:
            self._series.add_lifecycle_event(event.t, event.node, event.kind)
            self._collector.node_event(event.t, event.node, event.kind, event.cause)
        if marks & OBSERVES:
            self._series.add_observations(line)

    def packed(self, level: int) -> bytes:
        """Return the trace header and the events of the selected time window, gzipped."""
        packer = zlib.compressobj(level, wbits=16 + zlib.MAX_WBITS)
        parts = chain([self._text.line(0)[1]], self._text.parts(self._start, self._stop))
        return b"".join((*map(packer.compress, parts), packer.flush()))

    def _read_record(self) -> RunRecord:
        if self.source.record is not None:
            return self.source.record
        return record_trace(self._text, self.end["t"], self.source.result, self.initial_states)

    def _narration(self, record: RunRecord) -> dict[str, Any]:
        if self.source.narration is not None:
            return {"narration": self.source.narration, "timeline": []}
        timeline = current_timeline(record, self.source.result)
        return {"narration": narrate(record), "timeline": timeline.to_json()}

    def _leader_changes(self, record: RunRecord, undone_steps: Collection[int]) -> list[Change]:
        first = self.part.first
        traced = self._leaders.changes_without({event - first for event in undone_steps})
        events = range(first, first + len(self.columns.t))
        return with_computed_standings(traced, record.untraced.standings, events, undone_steps)

    def about(self, *, check_history: bool) -> dict[str, Any]:
        """Return the run's metadata and summaries as JSON-compatible values."""
        part, columns, collector = self.part, self.columns, self._collector
        whole = len(columns.t) == self.end["events"]
        operations = collector.operations if whole else collector.operations_since(part.from_us)
        record = self._read_record()
        facts, undone_steps = shown_facts(record), record.undone_steps()
        checks = (self.source.result or {}).get("checks", ())
        labels = record.cached(fault_words)
        violated = {check["check"] for check in checks if "counterexample" in check}
        types = columns.types.listed
        sent = {kind for kind, src in zip(columns.type, columns.src, strict=True) if src >= 0}
        return {
            "header": self.header,
            "result": self.source.result,
            **self._narration(record),
            "explanation": self.explanation and self.explanation.to_json(),
            "guarantees": self.source.guarantees or guarantees_data(checks, self.explanation),
            "story": "" if self.explanation else self.source.story,
            "nodes": columns.nodes.listed,
            "kinds": columns.kinds.listed,
            "types": types,
            "message_colours": message_colours(types[kind] for kind in sent if kind >= 0),
            "details": columns.details.listed,
            "words": {"answers": ANSWER_WORDS, "losses": LOSS_WORDS, "states": STATE_LABELS},
            "count": len(columns.t),
            "whole": whole,
            "first": part.first,
            "from_us": part.from_us,
            "end_us": part.until_us,
            "script_end_us": record.script_end_us,
            "all": {"events": self.end["events"], "end_us": self.end["t"]},
            "digest": self.end.get("digest") if self.end["events"] else None,
            "beginnings": self.initial_states,
            "subject": subject_data(self.header, self.initial_states, operations),
            "network": network_data(self.header),
            "before": self._past.nodes if part.first else None,
            "leaders": self._leader_changes(record, undone_steps),
            "leaders_in_memory": self._leader_changes(record, ()) if undone_steps else None,
            "term_word": record.untraced.term_word,
            "faults": [
                {**one, "label": labels.get(one["index"], one["label"])} for one in collector.faults
            ],
            "flying": self._in_flight.messages(part.first),
            "history": operations,
            "judged": linearization_data(self.header, operations, violated)
            if check_history and whole
            else None,
            "series": self._series.series(facts, part.until_us, part.first, undone_steps),
            "comparison_of_detectors": detector_comparison(record),
            "lanes": lane_states(facts, part.until_us),
            "commit": transaction_table(facts, part.first),
        }
