"""The sentences in which ``splitbrain tune`` gives its advice, the reasons and the caveats."""

from __future__ import annotations

from collections.abc import Iterator
from math import floor, log10

from splitbrain.protocols.values import MS, SECOND
from splitbrain.sim.units import format_duration
from splitbrain.tuning.recommendation import (
    DAY,
    PERIOD_DAYS,
    Candidate,
    Goal,
    Rate,
    Tuning,
    lowest_confirmable_rate,
    max_recording_us,
)


def advice(tuning: Tuning) -> str:
    """Say what to do and why, and whether the recording is too short to confirm that."""
    baseline, chosen = tuning.baseline, tuning.recommended
    if chosen is None:
        meanwhile = " Leave your settings as they are for now." if baseline else ""
        return _advice_without_setting(tuning) + meanwhile
    text = _advice_with_setting(tuning, chosen)
    return f"{text} {_describe_reach(tuning)}" if tuning.is_too_short else text


def _describe_reach(tuning: Tuning) -> str:
    goal = tuning.goal
    is_refused = goal.days_needed * DAY > max_recording_us(tuning.recording.interval_us)
    others = ", and so is any that tune reads at this probe interval" if is_refused else ""
    return (
        "This recording is too short to confirm the goal of "
        f"{per_period(goal.false_positives_per_day, goal)}{others}. It can confirm about "
        f"{per_period(tuning.confirmable_per_day, goal)} at best."
    )


def _advice_with_setting(tuning: Tuning, chosen: Candidate) -> str:
    baseline = tuning.baseline
    if baseline is None:
        where = " in this recording" if tuning.is_too_short else ""
        return (
            f"USE {name(chosen)}: it meets the goal{where}, and detects a crash in "
            f"{_delay(chosen)}."
        )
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
    baseline = tuning.baseline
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
    if tolerant := _fastest_tolerant_setting(tuning):
        objection = tolerant.objection or "slower than --detect-within"
        text += (
            f" That would take {name(tolerant)} ({objection}), "
            f"and every real crash would go unnoticed for {_delay(tolerant)}."
        )
    return text


def _fastest_tolerant_setting(tuning: Tuning) -> Candidate | None:
    """Return the fastest setting beyond the acceptable ones that has few enough false positives."""
    limit = tuning.goal.false_positives_per_day
    slowest_us = max(candidate.timeout_us for candidate in tuning.eligible)
    tolerant = [
        candidate
        for candidate in tuning.candidates
        if candidate.timeout_us > slowest_us
        and max(candidate.training.per_day, candidate.held_out.per_day) <= limit
    ]
    return min(tolerant, key=lambda candidate: candidate.detection_us, default=None)


def _conflict(tuning: Tuning) -> str:
    """Explain why no setting meets the detection time and the pause, whatever the losses."""
    goal = tuning.goal
    allowed = [candidate for candidate in tuning.candidates if not candidate.objection]
    tolerant = [candidate for candidate in allowed if candidate.pause_us >= (goal.pause_us or 0)]
    if not allowed or (tolerant and not goal.detection_us):
        return (
            "every slower setting has an objection; --detect-within states how slow is acceptable"
        )
    if not tolerant:
        longest = span(max(candidate.pause_us for candidate in allowed))
        return f"no acceptable setting tolerates a pause above {longest}; shorten the pauses"
    baseline = tuning.baseline
    if baseline and "detection" not in tuning.shortcomings:
        return f"{_shortcomings(tuning, baseline)}, and slower settings exceed --detect-within"
    fastest = span(min(candidate.detection_us for candidate in tolerant))
    pause = f" that tolerates a pause of {format_duration(goal.pause_us)}" if goal.pause_us else ""
    return f"the fastest acceptable setting{pause} needs {fastest}, more than --detect-within"


def _shortcomings(tuning: Tuning, baseline: Candidate) -> str:
    if baseline.resolved:
        count = baseline.overall.count
        mistakes = f"gives {number(count)} false positive"
    else:
        count = tuning.outages_beyond(baseline)
        mistakes = f"is too short for {number(count)} outage"
    if count != 1:
        mistakes += "s"
    rtt = number(tuning.recording.median_rtt_us / MS)
    texts = {
        "false-positives": f"{mistakes} in {span(tuning.split.recorded_us)}",
        "round-trip": f"does not suit a round trip of {rtt} ms ({baseline.objection})",
        "pause": f"tolerates pauses of only {span(baseline.pause_us)}",
        "detection": f"needs {_delay(baseline)} to detect a crash, more than --detect-within",
    }
    clauses = " and ".join(texts[shortcoming] for shortcoming in tuning.shortcomings)
    return f"{_baseline_name(baseline)} {clauses}"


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
            f"The observed rate, {rate(chosen.overall, goal)} false positives per {goal.period}, "
            "is above the goal, but may be chance. Look into the outages, and record for longer."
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
    slowest_us = max(candidate.timeout_us for candidate in (chosen, *tuning.eligible))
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
    if tuning.is_too_short:
        if tuning.recommended is None:  # otherwise the advice says so
            yield _describe_reach(tuning)
        needed = span(tuning.goal.days_needed * DAY)
        size_limit = _size_limit(tuning, tuning.recording.interval_us)
        yield size_limit or f"To confirm this goal, record for at least {needed}."
    unresolved = [candidate for candidate in tuning.candidates if not candidate.resolved]
    if periods := [candidate.setting.period_us for candidate in unresolved]:
        yield (
            f"The recording is too coarse for {len(periods)} of the settings. Record with ping -i "
            f"{min(periods) / SECOND:g} to test them. {_size_limit(tuning, min(periods))}"
        ).rstrip()


def _size_limit(tuning: Tuning, interval_us: int) -> str:
    """Say how long to record if the recording that would confirm the goal would be refused."""
    goal = tuning.goal
    limit_us = max_recording_us(interval_us)
    if goal.days_needed * DAY <= limit_us:
        return ""
    step = 10.0 ** (floor(log10(limit_us / DAY)) - 1)  # for two significant digits
    days = floor(limit_us / DAY / step) * step  # rounded down, so that a recording this long fits
    confirmable = per_period(lowest_confirmable_rate(days), goal)
    return (
        f"With probes {format_duration(interval_us)} apart, record for at most {days:g} days: tune "
        f"reads no more. That can confirm about {confirmable}, but not this goal."
    )


def name(one: Candidate) -> str:
    """Name a candidate as the table does."""
    return f"{one.setting.series} {one.setting.value}"


def _delay(candidate: Candidate) -> str:
    return span(candidate.detection_us)


def _baseline_name(baseline: Candidate) -> str:
    whose = "your setting" if baseline.setting.current else "the default"
    return f"{whose} ({name(baseline)})"


def rate(one: Rate, goal: Goal) -> str:
    """Format a rate and its interval in the goal's unit, without naming that unit."""
    days = PERIOD_DAYS[goal.period]
    return f"{number(one.per_day * days)} ({number(one.low * days)} to {number(one.high * days)})"


def per_period(per_day: float, goal: Goal) -> str:
    """Format a daily rate in the goal's unit, as in ``1 per month``."""
    value = per_day * PERIOD_DAYS[goal.period]
    digits = number(value) if value >= 0.01 else f"{value:.3g}"  # `number` would round it to 0
    return f"{digits} per {goal.period}"


def number(value: float) -> str:
    """Format a number with about three significant digits, and without an exponent."""
    return f"{value:,.0f}" if value >= 100 else f"{round(value, 4):.3g}"


def span(us: float) -> str:
    """Format a length of time in a unit of which it has at least two."""
    for unit_us, unit in ((DAY, "days"), (3600 * SECOND, "hours"), (60 * SECOND, "minutes")):
        if us >= 2 * unit_us:
            return f"{number(us / unit_us)} {unit}"
    return f"{number(us / SECOND)} s"
