"""The text and JSON output of ``splitbrain tune``."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import asdict
from datetime import UTC, datetime, timedelta
from textwrap import wrap

from splitbrain.protocols.values import MS, SECOND
from splitbrain.report.table import table
from splitbrain.report.tuning_advice import advice, name, number, rate, span, validation, warnings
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
    one = tuning.recording
    return (
        f"{one.probes - one.unsent:,} probes, {format_duration(one.interval_us)} apart, over "
        f"{span(one.duration_us)}; {one.lost - one.unsent:,} lost; "
        f"median round trip {number(one.median_rtt_us / MS)} ms"
    )


def tuning_lines(tuning: Tuning) -> Iterator[str]:
    """Yield the outages, the table, the advice and the limits of the evidence."""
    yield describe_recording(tuning)
    yield from (f"  {note}" for note in (*_accounting(tuning.recording), *tuning.recording.notes))
    yield ""
    yield from _outage_lines(tuning)
    header = ("setting", "detection", "max pause", "false positives", "per day (95 % CI)", "")
    yield from table(header, [_row(one, tuning) for one in tuning.candidates], right=(1, 2, 3))
    yield ""
    yield from _advice_lines(tuning)
    yield from ("", "Assumptions:")
    for text in (*_ASSUMPTIONS, *SYSTEMS[tuning.system].assumptions):
        yield from wrap(text, 100, initial_indent="  - ", subsequent_indent="    ")


def tuning_json(tuning: Tuning) -> dict[str, object]:
    """Return the same information as `tuning_lines`, as plain data."""
    recording, keys = tuning.recording, ("interval_us", "duration_us", "median_rtt_us", "notes")
    return {
        "schema": "splitbrain.tune/1",
        "system": tuning.system,
        "recording": {
            "probes": recording.probes - recording.unsent,
            "lost": recording.lost - recording.unsent,
            "silence_us": recording.lost * recording.interval_us,
            **{key: getattr(recording, key) for key in keys},
            "lines": asdict(recording.lines),
            "columns": dict(recording.columns),
        },
        "goal": asdict(tuning.goal),
        "verdict": tuning.verdict,
        "action": tuning.action,
        "advice": advice(tuning),
        "shortcomings": tuning.shortcomings,
        "recommended": tuning.recommended and _candidate_json(tuning.recommended, tuning),
        "refuted": tuning.refuted and _candidate_json(tuning.refuted, tuning),
        "outages": [one._asdict() for one in tuning.outages[:_LISTED_OUTAGES]],
        "settings": [_candidate_json(one, tuning) for one in tuning.candidates],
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


def _candidate_json(one: Candidate, tuning: Tuning) -> dict[str, object]:
    rates = {key: asdict(getattr(one, key)) for key in ("overall", "training", "held_out")}
    keys = ("series", "value", "config", "default", "current")
    return {
        **{key: getattr(one.setting, key) for key in keys},
        "objection": one.objection,
        "detection_us": one.detection_us,
        "pause_us": one.pause_us,
        "resolved": one.resolved,
        "false_positives": rates if one.resolved or one is tuning.recommended else None,
    }


def _outage_lines(tuning: Tuning) -> Iterator[str]:
    if tuning.outages:
        yield f"Longest outages (of {len(tuning.outages):,}):"
        rows = (
            (span(one.duration_us), _elapsed(one.start_us), _clock(one) or "")
            for one in tuning.outages[:_LISTED_OUTAGES]
        )
        dated = any(map(_clock, tuning.outages[:_LISTED_OUTAGES]))
        yield from table(
            ("length", "since start", "at (UTC, unless logged without a zone)" if dated else ""),
            rows,
            right=(0, 1),
        )
        yield ""


def _elapsed(us: int) -> str:
    minutes, seconds = divmod(max(0, us) // SECOND, 60)
    return f"{minutes // 60}:{minutes % 60:02}:{seconds:02}"


def _clock(outage: Outage) -> str | None:
    if outage.clock_us is None or not 0 <= outage.clock_us < 100_000 * DAY:
        return None
    time = datetime(1970, 1, 1, tzinfo=UTC) + timedelta(microseconds=outage.clock_us)
    return f"{time:%Y-%m-%d %H:%M:%S}"


def _row(one: Candidate, tuning: Tuning) -> tuple[str, ...]:
    marks = (
        "default" if one.setting.default else "",
        "current" if one.setting.current else "",
        "recommended" if one is tuning.recommended else "",
        "refuted" if one is tuning.refuted else "",
        one.objection,
    )
    counts = (number(one.overall.count), rate(one.overall)) if one.resolved else ("?", "too coarse")
    times = (f"{us / SECOND:.2f} s" for us in (one.detection_us, one.pause_us))
    return name(one), *times, *counts, ", ".join(filter(None, marks))


def _advice_lines(tuning: Tuning) -> Iterator[str]:
    goal, chosen = tuning.goal, tuning.recommended
    parts = [f"false positives at most {goal.false_positives_per_day:.3g} per day"]
    if goal.detection_us:
        parts.append(f"detection within {format_duration(goal.detection_us)}")
    if goal.pause_us:
        parts.append(f"pauses of {format_duration(goal.pause_us)} tolerated")
    yield from (f"Goal: {', '.join(parts)}", "", *_wrap(advice(tuning)), "")
    if chosen is not None:
        yield from (f"In {SYSTEMS[tuning.system].location}:", "")
        yield from (f"    {line}" for line in chosen.setting.config.splitlines())
        yield ""
    if chosen is not None and chosen.resolved:
        yield f"False positives in the first two thirds: {rate(chosen.training)} per day"
        yield f"False positives in the last third:       {rate(chosen.held_out)} per day"
    yield from _wrap(f"{tuning.verdict.upper()}: {validation(tuning)}")
    for warning in warnings(tuning):
        yield from _wrap(warning)


def _wrap(text: str) -> list[str]:
    return wrap(text, 100, break_on_hyphens=False)  # keep keys and options copyable
