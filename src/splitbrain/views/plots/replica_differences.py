"""Draws how far the replicas are apart over time, and when they agree again."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.report.number_format import format_timestamp
from splitbrain.views.plots.label_layout import LabelLayout
from splitbrain.views.plots.single_run_results import RunView
from splitbrain.views.plots.style import (
    COLOURS,
    Panel,
    annotate,
    seconds,
    shorten_label,
    text_magnification,
)
from splitbrain.views.plots.swimlanes import shade

if TYPE_CHECKING:
    from matplotlib.axes import Axes

_CHAR_WIDTH = 0.0095  # width of a character, as a fraction of the axis
_MIN_SHARE = 0.03  # of the window


def differences_panel(run: RunView) -> list[Panel]:
    """Return the panel, or [] if the replicas hardly ever differ in the compared field."""
    details = run.details()
    lengths = ((one.to_us or run.end_us) - one.from_us for one in details.disagreements)
    is_long = sum(lengths) >= _MIN_SHARE * (run.end_us - run.begin_us)
    is_notable = is_long or any(one.spans_repair for one in details.disagreements)
    if not is_notable or not any(one.entries for one in details.differences):
        return []

    def draw(axes: Axes) -> None:
        from matplotlib.ticker import MaxNLocator

        shade(axes, run, letters=False)
        times = [seconds(one.at_us) for one in details.differences]
        entries = [one.entries for one in details.differences]
        times.append(seconds(run.facts.end_us))
        entries.append(entries[-1])
        axes.fill_between(times, entries, step="post", color=COLOURS[1], linewidth=0.6)
        axes.set_ylim(0, 1.35 * max(entries))  # room for the labels
        axes.yaxis.set_major_locator(MaxNLocator(3, integer=True))
        field = shorten_label(details.compared_field, 30)
        axes.set_title(f"entries of “{field}” in which the live replicas differ", loc="left")
        _label_agreements(axes, run)

    return [(1.2, draw)]


def _label_agreements(axes: Axes, run: RunView) -> None:
    """Mark when the replicas agreed for good, and when they did after each repair."""
    periods = run.details().disagreements
    labels = LabelLayout(run.span, _CHAR_WIDTH * text_magnification(axes))
    for one in reversed(periods):
        # If the dissenting replicas have merely crashed, nobody has come to agree.
        is_notable = (one.spans_repair or one is periods[-1]) and not one.ends_by_stop
        if one.to_us is None or not is_notable or not run.begin_us <= one.to_us <= run.end_us:
            continue
        value = "" if one.value is None else f" on {shorten_label(str(one.value), 20)}"
        text = f"agree{value} at {format_timestamp(one.to_us)}"
        if side := labels.choose_side(one.to_us, 0, len(text)):
            axes.axvline(seconds(one.to_us), color=COLOURS[2], linewidth=1.2)
            place = {"xytext": (3 if side == "left" else -3, -2), "ha": side, "va": "top"}
            top = {"xycoords": axes.get_xaxis_transform(), "in_layout": False}
            annotate(axes, text, (seconds(one.to_us), 1), fontsize=8, boxed=True, **top, **place)
