"""The text report of a root-cause analysis."""

from __future__ import annotations

import textwrap
from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby

from splitbrain.report.number_format import NOTHING, duration, format_timestamp
from splitbrain.report.table import columns, table
from splitbrain.search.root_cause.analysis import Decision, Point, Step
from splitbrain.search.root_cause.failure_rates import FailureRate

_WIDTH = 98


def root_cause_lines(found: Decision, commands: Mapping[str, str]) -> Iterator[str]:
    """Yield the report's lines: the conclusion, the failure rates, and follow-up ``commands``."""
    run = found.run
    yield (
        f"{run.scenario.name} seed {run.seed} fails at {format_timestamp(run.time_us)}: {run.kind}"
    )
    yield from ("", *_wrap(_conclusion(found)), "")
    for step in found.steps:
        yield from (*_wrap(_step(step)), "")
    yield from _table(found)
    if why := _attribution(found):
        yield from ("", *_wrap(why))
    if commands:
        yield from ("", *columns([[f"{what}:", line] for what, line in commands.items()]))


def _wrap(text: str) -> list[str]:
    """Wrap text without separating a number from its percent sign."""
    lines = textwrap.wrap(text.replace(" %", "\0%"), _WIDTH)
    return [line.replace("\0", " ") for line in lines]


def _conclusion(found: Decision) -> str:
    if found.event is not None and found.before is not None and found.after is not None:
        ago = duration(found.run.time_us - found.event.time_us)
        return (
            f"DECIDED at {format_timestamp(found.event.time_us)}, {ago} before the failure: "
            f"{found.event.text}. Before it {_percent(found.before.all_anew)} of all "
            f"continuations fail, after it {_percent(found.after.all_anew)}."
        )
    if found.conclusion == "bound to fail":
        share = _percent(found.curve[0].all_anew)
        return (
            f"BOUND TO FAIL: {share} of all continuations fail from the start of the run. "
            "There is no deciding event."
        )
    if found.conclusion == "shared":
        these = "this event" if len(found.steps) == 1 else f"these {len(found.steps)} events"
        return (
            "SHARED by several events: none of them alone made the failure likely. The failure "
            f"rate of continuations rises most at {these}:"
        )
    if found.span is not None:
        first, last = found.span
        return (
            "NO SINGLE EVENT decided the run: the failure rate rises gradually from "
            f"{_percent(first.all_anew)} at "
            f"{format_timestamp(first.time_us)} to {_percent(last.all_anew)} "
            f"at {format_timestamp(last.time_us)}."
        )
    known = "Partial results:" if found.curve else "There are no results yet."
    limit = "time limit" if found.stopped == "the time" else found.stopped
    return f"STOPPED ({limit}) before the analysis finished. {known}"


def _step(step: Step) -> str:
    before, after = _percent(step.before.all_anew), _percent(step.after.all_anew)
    return f"From {before} to {after} at {format_timestamp(step.event.time_us)}: {step.event.text}."


def _table(found: Decision) -> list[str]:
    """Tabulate the failure rates at the start of the run and around each significant event.

    If the analysis found no such event, tabulate all measured rates.
    """
    curve = found.curve
    if not curve:
        return []
    if found.conclusion == "shared":
        curve = (curve[0], *(point for step in found.steps for point in (step.before, step.after)))
    # Adjacent steps share a point. Distinct points may be equal, so compare them by identity.
    rows = [*_timed_rows([point for point in found.curve if any(point is p for p in curve)])]
    if found.before is not None and found.after is not None:
        named = {
            "the start": found.curve[0],
            "before the event": found.before,
            "after the event": found.after,
        }
        rows = [_row(name, point) for name, point in named.items()]
    if all(point.luck_anew is None for point in found.curve):
        return table(("continued from", "failure rate"), [row[:2] for row in rows])
    return table(("continued from", "failure rate", "with the same faults"), rows)


def _timed_rows(points: Sequence[Point]) -> Iterator[list[str]]:
    """Label each point with its time, and number the points that share a timestamp."""
    for time, group in groupby(points, lambda point: format_timestamp(point.time_us)):
        same = list(group)
        for number, point in enumerate(same, 1):
            yield _row(time if len(same) == 1 else f"{time} ({number} of {len(same)})", point)


def _row(name: str, point: Point) -> list[str]:
    return [name, _interval(point.all_anew), _interval(point.luck_anew)]


def _attribution(found: Decision) -> str:
    """Explain whether the fault schedule or other randomness caused the failure."""
    event, before = found.event, found.before
    if event is None or before is None:
        return ""
    if found.by == "faults":
        return (
            f"The faults decided the run: with the same faults, {_percent(before.luck_anew)} of "
            "continuations fail even if all other randomness is resampled before the event."
        )
    note = ""
    if event.sends:
        messages = "message" if event.sends == 1 else f"{event.sends} messages"
        note = f" The latency and loss of the event's {messages} are sampled at send time."
    if found.by is None:
        return f"Continuations keep the scenario's faults and resample all other randomness.{note}"
    return (
        "Randomness decided the run, not the faults: with the same faults, "
        f"{_percent(before.luck_anew)} of continuations fail if all other randomness is resampled "
        f"before the event.{note}"
    )


def _percent(share: FailureRate | None) -> str:
    return NOTHING if share is None else f"{100 * share.value:.0f} %"


def _interval(share: FailureRate | None) -> str:
    """Format a failure rate with its 95 % confidence interval, such as ``5 % (1 to 24)``."""
    if share is None:
        return NOTHING
    if share.runs == 1:  # the run itself, which fails
        return _percent(share)
    low, high = share.interval
    return f"{_percent(share)} ({100 * low:.0f} to {100 * high:.0f})"
