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
from splitbrain.views.plots.setting_names import setting_words, short_path

if TYPE_CHECKING:
    from splitbrain.search.campaign.sweep import Sweep
    from splitbrain.views.plots.campaign_and_sweep_results import ManyRuns

_MAX_LABELS = 8  # this many tick labels fit side by side under a panel
_MAX_UNEVENNESS = 1.12  # the largest ratio of a geometric series, divided by its smallest
_MIN_LOGARITHMIC_RANGE = 4  # over a smaller factor, a logarithmic axis only bends a straight line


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
    return XAxis(path, values, setting_name(sweep, path), is_returned or bool(quantities))


def _are_ordered(values: Sequence[Any]) -> bool:
    """Return whether several values are quantities, or ranges of them such as ``150ms..300ms``."""
    bounds = [
        bound
        for value in values
        for bound in (value.split("..") if isinstance(value, str) else [value])
    ]
    return len(values) > 1 and bool(_parse_quantities(bounds))


def setting_name(sweep: Sweep | ManyRuns, path: str) -> str:
    """Name a setting in words, or for `sb.figure` by its path."""
    if current_canvas().is_returned:
        return short_path(path)
    return setting_words(path, sweep.fault_nouns)


def x_positions(values: Sequence[Any]) -> tuple[list[float], str]:
    """Place the values between 0 and ``len(values) - 1``, and name the scale unless it is linear.

    Quantities get a linear scale if their labels fit, or else a logarithmic one, which an image
    prefers for a geometric series. If neither has room, they are evenly spaced, as other values
    always are.
    """
    steps = len(values) - 1
    numbers = _parse_quantities(values)
    if len(set(numbers)) < 2:
        return [*range(len(values))], ""
    scales = {"": numbers}
    if min(numbers) > 0:
        scales["log scale"] = [math.log(number) for number in numbers]
        if _is_geometric(numbers) and not current_canvas().is_returned:
            del scales[""]
    for name, scaled in scales.items():
        low, width = min(scaled), max(scaled) - min(scaled)
        smallest_gap = min(b - a for a, b in pairwise(sorted(scaled)))
        if smallest_gap * max(_MAX_LABELS, len(values)) >= width:
            return [steps * (x - low) / width for x in scaled], name
    return [sorted(numbers).index(number) for number in numbers], "not to scale"


def _is_geometric(numbers: Sequence[float]) -> bool:
    """Return whether three or more positive numbers grow by about one factor, as 10, 30, 100 do."""
    if max(numbers) < _MIN_LOGARITHMIC_RANGE * min(numbers):
        return False
    steps = [*pairwise(sorted(set(numbers)))]
    ratios, gaps = [b / a for a, b in steps], [b - a for a, b in steps]
    unevenness = max(ratios) / min(ratios)
    # The ratios of 10, 11, 12 are nearly equal too, but their differences are more so.
    return len(steps) > 1 and unevenness <= _MAX_UNEVENNESS and unevenness < max(gaps) / min(gaps)


def _parse_quantities(values: Sequence[Any]) -> list[float]:
    """Return the values as numbers if all are quantities of one kind, or else an empty list."""
    if all(type(value) in (int, float) and math.isfinite(value) for value in values):
        return list(values)
    for parse in (parse_duration, parse_size, parse_bandwidth, parse_probability):
        with suppress(UnitError):
            return [parse(value) for value in values]
    return []
