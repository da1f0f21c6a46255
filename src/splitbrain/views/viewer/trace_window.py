"""Selects the range of trace events to embed in a viewer page.

A browser can handle a few hundred thousand events. For a longer run, the page contains the
requested time window or the events around the point of interest, plus the node states at its start.

A page with only part of a run shows no linearization and offers no trace to download, and its
vector clocks start at its first event. Its explanation is still complete, and says which steps lie
outside the page.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

import msgspec

from splitbrain.views.trace_lines import TraceLines

MAX_PAGE_EVENTS = 200_000
"""Maximum number of events in a viewer page, unless a time window is given explicitly."""
FRACTION_BEFORE = 0.7
"""Fraction of the embedded events that precede the point of interest."""

_decode = msgspec.json.Decoder().decode


class TraceWindow(NamedTuple):
    """A half-open range of event ids, ``first`` to ``last``, and its time range in µs."""

    first: int
    last: int
    from_us: int
    until_us: int


def end_of(trace: bytes | TraceLines) -> dict[str, Any]:
    """Return a trace's end time ``t``, its number of ``events`` and its ``digest``, if any."""
    lines = TraceLines.of(trace)
    start, text = lines.last()
    line = _decode(text)
    if "end" not in line:
        return {"t": line.get("t", 0), "events": line.get("id", -1) + 1}
    before = _decode(lines.line(start - 1)[1])
    return {"events": before.get("id", -1) + 1, **line["end"]}


def select_window(
    trace: bytes | TraceLines,
    window: tuple[int, int] | None,
    middle: Mapping[str, int],
    max_events: int = MAX_PAGE_EVENTS,
) -> TraceWindow:
    """Select the range of trace events to embed in a viewer page.

    If the time range ``window`` (µs) is given, select its events. Otherwise select at most
    ``max_events`` events around the point of interest ``middle``.
    """
    trace = TraceLines.of(trace)
    end = end_of(trace)
    count, end_us = end["events"], end["t"]
    if window is not None:
        from_us, until_us = max(0, window[0]), min(end_us, window[1])
        return TraceWindow(
            _event_at(trace, from_us), _event_at(trace, until_us + 1), from_us, until_us
        )
    if count <= max_events:
        return TraceWindow(0, count, 0, end_us)
    at = middle["event"] if "event" in middle else _event_at(trace, middle.get("us", 0))
    first = max(0, min(count - max_events, at - round(max_events * FRACTION_BEFORE)))
    last = first + max_events
    until_us = end_us if last == count else _time_of(trace, last)
    return TraceWindow(first, last, _time_of(trace, first) if first else 0, until_us)


def _event_at(trace: TraceLines, us: int) -> int:
    """Return the id of the first event at or after time ``us``, or the event count if none."""
    line = _bisect_events(trace, lambda event: bool(event["t"] >= us))
    return int(end_of(trace)["events"] if line is None else line["id"])


def _time_of(trace: TraceLines, number: int) -> int:
    line = _bisect_events(trace, lambda event: bool(event["id"] >= number))
    return int(end_of(trace)["t"] if line is None else line["t"])


def _bisect_events(
    trace: TraceLines, fits: Callable[[dict[str, Any]], bool]
) -> dict[str, Any] | None:
    """Find the first event that satisfies the monotonic predicate ``fits``, by binary search."""
    low = len(trace.line(0)[1])  # skip the header
    last, line = trace.last()
    stop = high = last if line.startswith(b'{"end"') else trace.size
    while low < high:
        start, line = trace.line((low + high) // 2)
        if fits(_decode(line)):
            high = start
        else:
            low = start + len(line)
    return None if low >= stop else _decode(trace.line(low)[1])
