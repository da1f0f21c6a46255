"""Multiplies the times of a ``fuzz-*`` scenario, so that they suit a subclass's timers."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from fractions import Fraction
from typing import Any, NamedTuple

from splitbrain.scenarios.process.class_defaults import ClassDefault
from splitbrain.scenarios.reading.draw_syntax import NEEDS, parse_draw
from splitbrain.scenarios.reading.setting_paths import Raw
from splitbrain.sim.units import format_duration, parse_duration
from splitbrain.sim.validation import FieldError

# The timers that set a protocol's pace. The first is the one that the network must be fast enough
# for. Other durations, such as the lifetime of a session, say nothing about the pace.
_TIMERS = {
    "raft": ("election_timeout", "heartbeat"),
    "two-phase-commit": ("vote_timeout", "inquire", "resend"),
    "heartbeat": ("interval", "initial_grace"),
    "rumor": ("period",),
}
_SYSTEM = ("parameters", "node_parameters", "link", "disk")
_DESCRIPTION = ("name", "title", "text")


class TimeFactors(NamedTuple):
    """The factors for a scenario's times.

    They differ if, say, a class waits up to 5 s for a leader but as little as 100 ms: the bounds
    must then be longer, while the links must stay fast.

    Attributes:
        system: For the links, the disks and the parameters that the class leaves to the scenario.
        schedule: For the rest: the load, the faults, the time bounds and the duration.
    """

    system: Fraction
    schedule: Fraction


def time_factors(raw: Raw, bundled: str, defaults: Iterable[ClassDefault]) -> TimeFactors:
    """Compare a class's timers with those in the ``parameters`` of a bundled scenario."""
    timers = _TIMERS.get(bundled, ())
    own = {default.key: default.value for default in defaults if default.value is not None}
    ratios = {
        timer: _ratios(own[timer], raw["parameters"][timer]) for timer in timers if timer in own
    }
    all_ratios = [ratio for of_timer in ratios.values() for ratio in of_timer]
    if not all_ratios or min(all_ratios) <= 0:  # the loader reports an invalid timer
        return TimeFactors(Fraction(1), Fraction(1))
    slowest = max(all_ratios)
    if timers[0] in ratios:
        return TimeFactors(ratios[timers[0]][0], slowest)
    # The first timer is still ours, and a shorter one would only make the scenario harsher.
    factor = max(slowest, Fraction(1))
    return TimeFactors(factor, factor)


def _ratios(own_us: Any, written: Any) -> list[Fraction]:
    """Divide a duration, or both ends of a range, by what the scenario writes."""
    if isinstance(written, list):
        return [ratio for pair in zip(own_us, written, strict=True) for ratio in _ratios(*pair)]
    return [Fraction(own_us) / parse_duration(written)]


def with_scaled_times(raw: Raw, factors: TimeFactors) -> Raw:
    """Multiply every duration in a bundled scenario's data, including those that it draws."""

    def scale_setting(path: str, value: Any) -> Any:
        if path == NEEDS:  # of an aimed case
            return {needed: scale_setting(needed, one) for needed, one in value.items()}
        section = path.partition(".")[0]
        return _scale(value, factors.system if section in _SYSTEM else factors.schedule)

    def scale_entry(name: str, entry: Any) -> Any:
        if not (isinstance(entry, Mapping) and "one_of" in entry):
            return scale_setting(name, entry)
        parsed = parse_draw({name: entry})[name]  # which gives aimed cases their shared settings
        alternatives = [
            {path: scale_setting(path, value) for path, value in parsed[index].items()}
            for index in range(len(parsed))
        ]
        return {"one_of": alternatives}

    scaled = {
        key: value if key in _DESCRIPTION else scale_setting(key, value)
        for key, value in raw.items()
    }
    scaled["draw"] = {name: scale_entry(name, entry) for name, entry in raw["draw"].items()}
    return scaled


def _scale(value: Any, factor: Fraction) -> Any:
    if isinstance(value, Mapping):
        return {key: _scale(item, factor) for key, item in value.items()}
    if isinstance(value, list):
        return [_scale(item, factor) for item in value]
    if not isinstance(value, str) or factor == 1:
        return value
    try:
        ends_us = [parse_duration(end, allow_negative=True) for end in value.split("..")]
    except FieldError:
        return value
    return "..".join(format_duration(round(end_us * factor)) for end_us in ends_us)
