"""The text and JSON output of ``splitbrain tune``."""

from __future__ import annotations

import textwrap
from collections.abc import Iterator
from dataclasses import asdict
from datetime import UTC, datetime, timedelta

from splitbrain._runtime.text import wrap
from splitbrain.protocols.values import MS, SECOND
from splitbrain.report.table import table
from splitbrain.report.tuning_advice import (
    advice,
    name,
    number,
    per_period,
    rate,
    span,
    validation,
    warnings,
)
from splitbrain.sim.recordings.recording import Recording
from splitbrain.sim.units import format_duration
from splitbrain.tuning.recommendation import DAY, Candidate, Tuning
from splitbrain.tuning.replay import Outage
from splitbrain.tuning.systems import SYSTEMS

_ASSUMPTIONS = (
    "Ping sees no GC pauses, disk stalls or overload: state your longest pause with --max-pause.",
    "One-way heartbeats get every loss, and half the round trip unless --round-trip is given.",
    "Rates are for this one link. A cluster has many.",
    "Intervals assume independent false positives; they are too narrow if outages cluster.",
)
_LISTED_OUTAGES = 5


def describe_recording(tuning: Tuning) -> str:
    """Summarize the recording in one line."""
    recording = tuning.recording
    return (
        f"{recording.probes - recording.unsent:,} probes, "
        f"{format_duration(recording.interval_us)} apart, over "
        f"{span(recording.duration_us)}; {recording.lost - recording.unsent:,} lost; "
        f"median round trip {number(recording.median_rtt_us / MS)} ms"
    )


def tuning_lines(tuning: Tuning) -> Iterator[str]:
    """Yield the outages, the table, the advice and the limits of the evidence."""
    yield describe_recording(tuning)
    yield from (f"  {note}" for note in (*_accounting(tuning.recording), *tuning.recording.notes))
    yield ""
    yield from _outage_lines(tuning)
    rate_heading = f"per {tuning.goal.period} (95 % CI)"
    header = ("setting", "detection", "max pause", "false positives", rate_heading, "")
    yield from table(
        header, [_row(candidate, tuning) for candidate in tuning.candidates], right=(1, 2, 3)
    )
    yield ""
    yield from _advice_lines(tuning)
    yield from ("", "Assumptions:")
    for text in (*_ASSUMPTIONS, *SYSTEMS[tuning.system].assumptions):
        yield from textwrap.wrap(text, 100, initial_indent="  - ", subsequent_indent="    ")


def tuning_json(tuning: Tuning) -> dict[str, object]:
    """Return the same information as `tuning_lines`, as plain data."""
    recording = tuning.recording
    return {
        "schema": "splitbrain.tune/1",
        "system": tuning.system,
        "recording": {
            "probes": recording.probes - recording.unsent,
            "lost": recording.lost - recording.unsent,
            "silence_us": recording.lost * recording.interval_us,
            "interval_us": recording.interval_us,
            "duration_us": recording.duration_us,
            "median_rtt_us": recording.median_rtt_us,
            "notes": recording.notes,
            "lines": asdict(recording.lines),
            "columns": dict(recording.columns),
        },
        "goal": asdict(tuning.goal),
        "confirmable_per_day": tuning.confirmable_per_day,
        "verdict": tuning.verdict,
        "action": tuning.action,
        "advice": advice(tuning),
        "shortcomings": tuning.shortcomings,
        "recommended": tuning.recommended and _candidate_json(tuning.recommended, tuning),
        "refuted": tuning.refuted and _candidate_json(tuning.refuted, tuning),
        "outages": [outage._asdict() for outage in tuning.outages[:_LISTED_OUTAGES]],
        "settings": [_candidate_json(candidate, tuning) for candidate in tuning.candidates],
        "warnings": list(warnings(tuning)),
        "assumptions": [*_ASSUMPTIONS, *SYSTEMS[tuning.system].assumptions],
    }


def _accounting(recording: Recording) -> Iterator[str]:
    lines = recording.lines
    yield f"lines: {lines.replies:,} replies, {lines.losses:,} losses, {lines.ignored:,} ignored"
    if recording.unsent:
        yield (
            f"silence: {span(recording.lost * recording.interval_us)} in all, because the time in "
            "which the recorder sent nothing counts as an outage"
        )
    if recording.columns:
        yield "columns: " + ", ".join(f"{role}={name}" for role, name in recording.columns.items())


def _candidate_json(candidate: Candidate, tuning: Tuning) -> dict[str, object]:
    rates = {key: asdict(getattr(candidate, key)) for key in ("overall", "training", "held_out")}
    keys = ("series", "value", "config", "default", "current")
    return {
        **{key: getattr(candidate.setting, key) for key in keys},
        "objection": candidate.objection,
        "detection_us": candidate.detection_us,
        "pause_us": candidate.pause_us,
        "resolved": candidate.resolved,
        "false_positives": rates if candidate.resolved or candidate is tuning.recommended else None,
    }


def _outage_lines(tuning: Tuning) -> Iterator[str]:
    if not tuning.outages:
        return
    yield f"Longest outages (of {len(tuning.outages):,}):"
    listed = tuning.outages[:_LISTED_OUTAGES]
    rows = [
        (span(outage.duration_us), _elapsed(outage.start_us), _clock(outage) or "")
        for outage in listed
    ]
    clock_heading = "at (UTC, unless logged without a zone)" if any(map(_clock, listed)) else ""
    yield from table(("length", "since start", clock_heading), rows, right=(0, 1))
    yield ""


def _elapsed(us: int) -> str:
    minutes, seconds = divmod(max(0, us) // SECOND, 60)
    return f"{minutes // 60}:{minutes % 60:02}:{seconds:02}"


def _clock(outage: Outage) -> str | None:
    # A larger value is no plausible date, and could overflow `datetime`.
    if outage.clock_us is None or not 0 <= outage.clock_us < 100_000 * DAY:
        return None
    time = datetime(1970, 1, 1, tzinfo=UTC) + timedelta(microseconds=outage.clock_us)
    return f"{time:%Y-%m-%d %H:%M:%S}"


def _row(candidate: Candidate, tuning: Tuning) -> tuple[str, ...]:
    marks = (
        "default" if candidate.setting.default else "",
        "current" if candidate.setting.current else "",
        "recommended" if candidate is tuning.recommended else "",
        "refuted" if candidate is tuning.refuted else "",
        candidate.objection,
    )
    counts = ("?", "too coarse")
    if candidate.resolved:
        counts = (number(candidate.overall.count), rate(candidate.overall, tuning.goal))
    times = (f"{us / SECOND:.2f} s" for us in (candidate.detection_us, candidate.pause_us))
    return name(candidate), *times, *counts, ", ".join(filter(None, marks))


def _advice_lines(tuning: Tuning) -> Iterator[str]:
    goal, chosen = tuning.goal, tuning.recommended
    parts = [f"false positives at most {per_period(goal.false_positives_per_day, goal)}"]
    if goal.detection_us:
        parts.append(f"detection within {format_duration(goal.detection_us)}")
    if goal.pause_us:
        parts.append(f"pauses of {format_duration(goal.pause_us)} tolerated")
    yield from (f"Goal: {', '.join(parts)}", "", *wrap(advice(tuning), 100, hanging=""), "")
    if chosen is not None:
        yield from (f"In {SYSTEMS[tuning.system].location}:", "")
        yield from (f"    {line}" for line in chosen.setting.config.splitlines())
        yield ""
    if chosen is not None and chosen.resolved:
        unit = f"per {goal.period}"
        yield f"False positives in the first two thirds: {rate(chosen.training, goal)} {unit}"
        yield f"False positives in the last third:       {rate(chosen.held_out, goal)} {unit}"
    yield from wrap(f"{tuning.verdict.upper()}: {validation(tuning)}", 100, hanging="")
    for warning in warnings(tuning):
        yield from wrap(warning, 100, hanging="")
