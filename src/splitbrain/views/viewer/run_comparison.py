"""Compares two runs for the viewer: where their traces diverge and how their results differ."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import islice
from typing import Any

from splitbrain.sim.trace.compressed_events import PackedEvents
from splitbrain.sim.trace.diff import MISSING, Difference, diff, json_differences
from splitbrain.sim.trace.read import Trace
from splitbrain.views.trace_lines import TraceLines
from splitbrain.views.viewer.page_data import page_data
from splitbrain.views.viewer.run_loading import AnyRun, Source, source_of
from splitbrain.views.viewer.trace_window import end_of

MAX_DIFFERENCES = 60


def comparison_data(
    run: AnyRun, other: AnyRun, window: tuple[int, int] | None = None
) -> dict[str, Any]:
    """Build the JSON data for the viewer's Compare panel, which shows how two runs differ.

    The result has these keys:

    * ``event``, ``us``: the id and time of the first differing event, or None.
    * ``reason``: an explanation of the difference.
    * ``causes``: the differences between the trace headers.
    * ``fields``: the differences within the first differing event.
    * ``effects``: the differences in verdicts and counts.
    * ``other``: the viewer data of the second run, limited to ``window`` (µs) or, for a very long
      run, to the events around the divergence.

    Each difference is a list [path, value in the first run, value in the second run].
    """
    a, b = source_of(run), source_of(other)
    found = diff(_trace(a), _trace(b), context=0)
    event = None if found is None else found.at
    first = None if found is None else found.a or found.b
    at = None if event is None else {"event": event}
    effects = json_differences(_outcome(a.result), _outcome(b.result))
    return {
        "event": event,
        "us": None if first is None else first["t"],
        "reason": "the runs are identical" if found is None else found.reason,
        "causes": [] if found is None else _difference_rows(found.header),
        "fields": [] if found is None else _difference_rows(found.fields),
        "effects": _difference_rows(effects),
        "other": page_data(b, window=window, at=at).to_json(),
    }


def _trace(source: Source) -> Trace:
    """Load the full trace without validation, since `source_of` has already validated it."""
    end = end_of(source.trace)
    events = PackedEvents()
    for line in islice(TraceLines.of(source.trace), 1, 1 + end["events"]):
        events.append(line)
    return Trace(source.header(), events, end.get("digest", ""), end["t"])


def _outcome(result: Mapping[str, Any] | None) -> dict[str, Any]:
    if result is None:
        return {}
    checks = {one["check"]: one["verdict"] for one in result["checks"]}
    return {"checks": checks, "messages": result.get("messages", {})}


def _difference_rows(found: tuple[Difference, ...]) -> list[list[Any]]:
    return [
        [one.path, _value_or_dash(one.a), _value_or_dash(one.b)] for one in found[:MAX_DIFFERENCES]
    ]


def _value_or_dash(value: Any) -> Any:
    return "–" if value is MISSING else value
