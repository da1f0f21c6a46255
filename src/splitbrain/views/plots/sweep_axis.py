"""Chooses the setting on the x axis of a sweep's plot, and places its values."""

from __future__ import annotations

import math
from collections.abc import Sequence
from contextlib import suppress
from itertools import pairwise
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.sim.units import (
    UnitError,
    parse_bandwidth,
    parse_duration,
    parse_probability,
    parse_size,
)
from splitbrain.views.plots.canvas import current_canvas
from splitbrain.views.plots.setting_names import setting_words

if TYPE_CHECKING:
    from splitbrain.search.sweeps.sweep import Sweep
    from splitbrain.views.plots.campaign_and_sweep_results import ManyRuns

MAX_LABELS = 16  # this many slanted tick labels fit side by side under a panel
LOG_SCALE = "log scale"


class XAxis(NamedTuple):
    """The setting on the x axis. Lines join its values only if it ``is_joined``."""

    path: str
    values: Sequence[Any]
    name: str
    is_joined: bool


def choose_x_axis(sweep: Sweep | ManyRuns) -> XAxis:
    """Choose the first setting that is a quantity, or for `sb.figure` simply the first."""
    is_returned = current_canvas().is_returned
    quantities = [vary for vary in sweep.vary if _are_ordered(vary[1])]
    path, values = sweep.vary[0] if is_returned or not quantities else quantities[0]
    return XAxis(path, values, setting_words(path, sweep.fault_nouns), _are_ordered(values))


def _are_ordered(values: Sequence[Any]) -> bool:
    """Return whether several values are quantities, or ranges of them such as ``150ms..300ms``."""
    bounds = [
        bound
        for value in values
        for bound in (value.split("..") if isinstance(value, str) else [value])
    ]
    return len(values) > 1 and bool(_parse_quantities(bounds))


def x_positions(values: Sequence[Any]) -> tuple[list[float], str]:
    """Place the values between 0 and ``len(values) - 1``, and name the scale unless it is linear.

    Quantities get a linear scale, unless their labels crowd each other and have more room on a
    logarithmic one. Other values are evenly spaced.
    """
    numbers = _parse_quantities(values)
    if len(set(numbers)) < 2:
        return [*range(len(values))], ""
    scale = ""
    if min(numbers) > 0 and not _have_room_for_labels(numbers):
        logarithms = [math.log(number) for number in numbers]
        if _smallest_gap(logarithms) > _smallest_gap(numbers):
            numbers = logarithms
            scale = LOG_SCALE
    low = min(numbers)
    width = max(numbers) - low
    return [(len(values) - 1) * (x - low) / width for x in numbers], scale


def _have_room_for_labels(numbers: Sequence[float]) -> bool:
    return _smallest_gap(numbers) * max(MAX_LABELS, len(numbers)) >= 1


def _smallest_gap(numbers: Sequence[float]) -> float:
    """Return the smallest distance between two of the numbers, as a fraction of their range."""
    return min(b - a for a, b in pairwise(sorted(numbers))) / (max(numbers) - min(numbers))


def suits_log_axis(means: Sequence[float], values: Sequence[Any]) -> bool:
    """Return whether results over a logarithmic x axis need a logarithmic y axis too.

    On a linear one, a proportional result would look exponential. A result that grows more slowly
    than the square root of the setting, as the rounds of gossip do, keeps the linear axis.
    """
    numbers = _parse_quantities(values)
    if not means or min(means) <= 0:
        return False
    return max(means) / min(means) >= math.sqrt(max(numbers) / min(numbers))


def _parse_quantities(values: Sequence[Any]) -> list[float]:
    """Return the values as numbers if all are quantities of one kind, or else an empty list."""
    if all(type(value) in (int, float) and math.isfinite(value) for value in values):
        return list(values)
    for parse in (parse_duration, parse_size, parse_bandwidth, parse_probability):
        with suppress(UnitError):
            return [parse(value) for value in values]
    return []
