"""Uses a table's timestamps to settle or question the unit of its round trips."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from statistics import median_low
from typing import NamedTuple

from splitbrain.protocols.values import MS, SECOND
from splitbrain.sim.recordings.builder import RecordingBuilder
from splitbrain.sim.recordings.columns import UNITS
from splitbrain.sim.recordings.options import RTT_UNITS

_LONGEST_USUAL_RTT_US = 5 * SECOND


class Reply(NamedTuple):
    """A row whose round trip is a number without a unit."""

    rtt: float
    sent_us: int | None
    arrival_us: int | None


def infer_rtt_unit(replies: Sequence[Reply], builder: RecordingBuilder) -> float:
    """Return the µs per unit. Unless the times show another unit, it is a millisecond.

    Raises:
        AmbiguityError: If the times rule milliseconds out, but suggest no other unit.
    """
    if name := _unit_of_times(replies):
        if name != "ms":
            builder.notes.append(f"round trips are read as {name}, to match the two times")
        return UNITS[name]
    median = median_low([reply.rtt for reply in replies] or [1])
    times = [us for reply in replies if (us := reply.sent_us or reply.arrival_us) is not None]
    spacing_us = median_low([abs(later - earlier) for earlier, later in pairwise(times)] or [0])
    if spacing_us and median * MS > max(_LONGEST_USUAL_RTT_US, 2 * spacing_us):
        builder.doubt(
            f"round trips of about {median:,g} without a unit, {spacing_us / SECOND:.3g}s apart",
            f"a unit; give --rtt-unit {', '.join(RTT_UNITS[:-1])} or {RTT_UNITS[-1]}",
            "round trips are read as ms",
        )
    elif replies:
        builder.notes.append(
            "round trips are read as ms; if they are not, give --rtt-unit s, us or ns"
        )
    return MS


def check_rtt_unit(unit: float, replies: Sequence[Reply], builder: RecordingBuilder) -> None:
    """Warn if the rows' two times contradict the unit that the header or an option gives."""
    if (name := _unit_of_times(replies)) and UNITS[name] != unit:
        stated = next(unit_name for unit_name in RTT_UNITS if UNITS[unit_name] == unit)
        builder.notes.append(
            f"warning: round trips are read as {stated}, but each row's two times show {name}; "
            f"if the times are right, give --rtt-unit {name}"
        )


def _unit_of_times(replies: Sequence[Reply]) -> str | None:
    """Return the unit in which over three quarters of the round trips fit their rows' times."""
    for name in RTT_UNITS:
        fitting = sum(_fits(reply, UNITS[name]) for reply in replies)
        if 4 * fitting > 3 * len(replies):
            return name
    return None


def _fits(reply: Reply, unit: float) -> bool:
    """Return whether the round trip spans the row's two times, or twice that if it is one way."""
    if reply.sent_us is None or reply.arrival_us is None:
        return False
    elapsed_us = reply.arrival_us - reply.sent_us
    return 0.5 * elapsed_us < reply.rtt * unit < 3 * elapsed_us
