"""The sentences in which ``splitbrain tune`` gives its advice, the reasons and the caveats."""

from __future__ import annotations

from collections.abc import Iterator
from math import floor, log10

from splitbrain.protocols.values import MS, SECOND
from splitbrain.sim.units import format_duration
from splitbrain.tuning.recommendation import DAY, Candidate, Rate, Tuning, max_recording_us


def advice(tuning: Tuning) -> str:
    """Say what to do, and why."""
    baseline, chosen = tuning.baseline, tuning.recommended
    if chosen is None:
        meanwhile = " Leave your settings as they are for now." if baseline else ""
        return _advice_without_setting(tuning) + meanwhile
    if baseline is None:
        return f"USE {name(chosen)}: it meets the goal, and detects a crash in {_delay(chosen)}."
    if chosen is baseline:
        return (
            f"KEEP YOUR SETTINGS: the recording does not show that {_baseline_name(baseline)} "
            "misses the goal."
        )
    return (
        f"CHANGE TO {name(chosen)}, because {_shortcomings(tuning, baseline)}. Detecting a crash "
        f"then takes {_delay(chosen)} instead of {_delay(baseline)}."
    )


def _advice_without_setting(tuning: Tuning) -> str:
    goal, baseline = tuning.goal, tuning.baseline
    rtt = f"{number(tuning.recording.median_rtt_us / MS)} ms"
    if tuning.mostly_down:
        return "FIX THE NETWORK: the link was down, or too slow for the probes, for too long."
    if tuning.action == "record-again":
        which = "any setting" if tuning.is_too_coarse else "a setting that is fast enough"
        return f"RECORD AGAIN: the probes are too far apart to test {which}."
    if tuning.action == "relax-goal":
        return f"RELAX THE GOAL: {_conflict(tuning)}."
    if not tuning.eligible:
        return f"FIX THE NETWORK: no setting suits a round trip of {rtt}."
    cause = "late or missing heartbeats"
    if tuning.outages:
        cause += f" (the longest outage lasted {span(tuning.outages[0].duration_us)})"
    problem = f"{_shortcomings(tuning, baseline)}, and " if baseline else ""
    text = f"FIX THE NETWORK: {problem}no acceptable setting tolerates this link's {cause}."
    limit, slowest_us = goal.false_positives_per_day, max(o.timeout_us for o in tuning.eligible)
    enough = [
        one
        for one in tuning.candidates
        if one.timeout_us > slowest_us and max(one.training.per_day, one.held_out.per_day) <= limit
    ]
    if enough:
        one = min(enough, key=lambda one: one.detection_us)
        text += (
            f" That would take {name(one)} ({one.objection or 'slower than --detect-within'}), "
            f"and every real crash would go unnoticed for {_delay(one)}."
        )
    return text


def _conflict(tuning: Tuning) -> str:
    """Explain why no setting meets the detection time and the pause, whatever the losses."""
    goal = tuning.goal
    allowed = [one for one in tuning.candidates if not one.objection]
    tolerant = [one for one in allowed if one.pause_us >= (goal.pause_us or 0)]
    if not allowed or (tolerant and not goal.detection_us):
        return (
            "every slower setting has an objection; --detect-within states how slow is acceptable"
        )
    if not tolerant:
        longest = span(max(one.pause_us for one in allowed))
        return f"no acceptable setting tolerates a pause above {longest}; shorten the pauses"
    baseline = tuning.baseline
    if baseline and "detection" not in tuning.shortcomings:
        return f"{_shortcomings(tuning, baseline)}, and slower settings exceed --detect-within"
    fastest = span(min(one.detection_us for one in tolerant))
    pause = f" that tolerates a pause of {format_duration(goal.pause_us)}" if goal.pause_us else ""
    return f"the fastest acceptable setting{pause} needs {fastest}, more than --detect-within"


def _shortcomings(tuning: Tuning, baseline: Candidate) -> str:
    count = baseline.overall.count if baseline.resolved else tuning.outages_beyond(baseline)
    events = "gives {} false positive" if baseline.resolved else "is too short for {} outage"
    if count != 1:
        events += "s"
    rtt = number(tuning.recording.median_rtt_us / MS)
    texts = {
        "false-positives": f"{events.format(number(count))} in {span(tuning.split.recorded_us)}",
        "round-trip": f"does not suit a round trip of {rtt} ms ({baseline.objection})",
        "pause": f"tolerates pauses of only {span(baseline.pause_us)}",
        "detection": f"needs {_delay(baseline)} to detect a crash, more than --detect-within",
    }
    return f"{_baseline_name(baseline)} {' and '.join(texts[one] for one in tuning.shortcomings)}"


def validation(tuning: Tuning) -> str:
    """Explain the verdict."""
    if tuning.recommended is None:
        return "no setting is recommended."
    if tuning.refuted:
        return (
            f"{name(tuning.refuted)} met the goal in the first two thirds but misses it in the "
            "last. The advice therefore uses the whole recording; record again to validate it."
        )
    if tuning.verdict == "confirmed":
        return "the last third of the recording meets the goal."
    if not tuning.recommended.resolved:
        return "the probes are too far apart to show short outages that would affect this setting."
    if tuning.recommended.training.per_day > tuning.goal.false_positives_per_day:
        return "the rate in the first two thirds of the recording is above the goal."
    return "the last third of the recording neither confirms nor refutes the goal."


def warnings(tuning: Tuning) -> Iterator[str]:
    """Yield the caveats of the advice, then those of the recording."""
    yield from _setting_warnings(tuning)
    if tuning.recommended:
        yield from _outage_warnings(tuning, tuning.recommended)
    if tuning.mostly_down:
        yield (
            "In the first two thirds or the last third, most probes were lost or exceeded the "
            "system's probe timeout. An outage counts once, so the rates are too low. Remove the "
            "time in which the peer was down; for a slow link, give --current a longer probe "
            "timeout or interval."
        )
    yield from _recording_warnings(tuning)


def _setting_warnings(tuning: Tuning) -> Iterator[str]:
    goal, baseline, chosen = tuning.goal, tuning.baseline, tuning.recommended
    if baseline and baseline.objection and "round-trip" not in tuning.shortcomings:
        yield f"Objection to {_baseline_name(baseline)}: {baseline.objection}."
    if chosen is None:
        return
    if chosen.resolved and chosen.overall.per_day > goal.false_positives_per_day:
        yield (
            f"The observed rate, {rate(chosen.overall)} false positives per day, is above the "
            "goal, but may be chance. Look into the outages, and record for longer."
        )
    if chosen is baseline:
        return
    if goal.pause_us is None and (baseline is None or chosen.pause_us < baseline.pause_us):
        yield (
            f"A process pause above {span(chosen.pause_us)} can cause a false positive, and ping "
            "cannot see pauses. Before you apply this, give your longest with --max-pause."
        )
    elif baseline and tuning.shortcomings == ("false-positives",) and baseline.overall.count <= 2:
        yield (
            "This change rests on one or two outages. If their cause can be removed, fix the "
            "network and keep your settings."
        )


def _outage_warnings(tuning: Tuning, chosen: Candidate) -> Iterator[str]:
    slowest_us = max(one.timeout_us for one in (chosen, *tuning.eligible))
    if tuning.outages and tuning.outages[0].duration_us > slowest_us:
        yield (
            f"No acceptable setting tolerates the longest outage, of "
            f"{span(tuning.outages[0].duration_us)}. It needs a repair of the network, not a "
            "longer timeout."
        )
    if cut_off := tuning.cut_off_outages(chosen):
        yield (
            f"Restarts of the recorder cut off {len(cut_off):,} of the outages, so the rates may "
            "be too low. Record in one long run."
        )


def _recording_warnings(tuning: Tuning) -> Iterator[str]:
    goal, recorded_us = tuning.goal, tuning.split.recorded_us
    needed_us, interval_us = goal.days_needed * DAY, tuning.recording.interval_us
    if recorded_us < needed_us:
        confirmable = number(goal.false_positives_per_day * needed_us / recorded_us)
        text = f"The recording is too short: it can confirm about {confirmable} per day at best. "
        yield text + (_size_limit(tuning, interval_us) or f"This goal needs {span(needed_us)}.")
    if periods := [one.setting.period_us for one in tuning.candidates if not one.resolved]:
        yield (
            f"The recording is too coarse for {len(periods)} of the settings. Record with ping -i "
            f"{min(periods) / SECOND:g} to test them. {_size_limit(tuning, min(periods))}"
        ).rstrip()


def _size_limit(tuning: Tuning, interval_us: int) -> str:
    """Say how long to record if the recording that would confirm the goal would be refused."""
    goal, limit_us = tuning.goal, max_recording_us(interval_us)
    if goal.days_needed * DAY <= limit_us:
        return ""
    step = 10.0 ** (floor(log10(limit_us / DAY)) - 1)
    days = floor(limit_us / DAY / step) * step  # rounded down, so that a recording this long fits
    confirmable = goal.false_positives_per_day * goal.days_needed / days
    return (
        f"With probes {format_duration(interval_us)} apart, record for at most {days:g} days: tune "
        f"reads no more. That can confirm about {number(confirmable)} per day, but not this goal."
    )


def name(one: Candidate) -> str:
    """Name a candidate as the table does."""
    return f"{one.setting.series} {one.setting.value}"


def _delay(one: Candidate) -> str:
    return span(one.detection_us)


def _baseline_name(one: Candidate) -> str:
    return f"{'your setting' if one.setting.current else 'the default'} ({name(one)})"


def rate(one: Rate) -> str:
    """Format a daily rate and its interval."""
    return f"{number(one.per_day)} ({number(one.low)} to {number(one.high)})"


def number(value: float) -> str:
    """Format a number with about three significant digits, and without an exponent."""
    return f"{value:,.0f}" if value >= 100 else f"{round(value, 4):.3g}"


def span(us: float) -> str:
    """Format a length of time in a unit of which it has at least two."""
    units = ((DAY, "days"), (3600 * SECOND, "hours"), (60 * SECOND, "minutes"))
    size, unit = next((unit for unit in units if us >= 2 * unit[0]), (SECOND, "s"))
    return f"{number(us / size)} {unit}"
