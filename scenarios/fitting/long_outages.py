"""Keeps one long timer from stretching an aimed case's long outage.

``fuzz-2pc`` cuts a coordinator off for two minutes, so that its participants inquire 600 times.
Suppose that a subclass waits 30 s for votes, 300 times as long as the scenario does, but inquires
every second. The outage would then last for ten hours and 36,000 inquiries. So we shorten it before
the times are multiplied. What precedes and follows it keeps its length, because the time bounds
apply there.
"""

from __future__ import annotations

from fractions import Fraction
from typing import Any

from splitbrain.scenarios.reading.draw_syntax import NEEDS, Settings
from splitbrain.sim.units import format_duration, parse_duration


def with_shorter_outage(case: Settings, share: Fraction, usual_duration_us: int) -> Settings:
    """Shorten a case's fault that outlasts a usual run to ``share`` of its length."""
    needs = case.get(NEEDS, {})
    if "duration" not in needs:
        return case
    spans = [span for fault in case.get("faults+", ()) if (span := _span_us(fault))]
    start_us, end_us = max(spans, key=lambda span: span[1] - span[0], default=(0, 0))
    if end_us - start_us <= usual_duration_us:
        return case

    def moved_us(time_us: int) -> int:
        within_us = min(max(time_us, start_us), end_us) - start_us
        return time_us - round(within_us * (1 - share))

    def moved(entry: Settings) -> dict[str, Any]:
        instants = (key for key in ("at", "until", "duration") if key in entry)
        times_us = {key: moved_us(parse_duration(entry[key])) for key in instants}
        if "for" in entry and (span := _span_us(entry)):
            times_us["for"] = moved_us(span[1]) - moved_us(span[0])
        return {**entry, **{key: format_duration(us) for key, us in times_us.items()}}

    needs = moved(needs)
    if "workload" in needs:
        needs["workload"] = [moved(call) for call in needs["workload"]]
    return {**case, NEEDS: needs, "faults+": [moved(fault) for fault in case["faults+"]]}


def _span_us(fault: Settings) -> tuple[int, int] | None:
    start_us = parse_duration(fault["at"])
    if "until" in fault:
        return start_us, parse_duration(fault["until"])
    return (start_us, start_us + parse_duration(fault["for"])) if "for" in fault else None
