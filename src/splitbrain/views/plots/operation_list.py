"""Draws operations one per row, from invocation to response, with their results."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from splitbrain.views.plots.canvas import font_scale, ink
from splitbrain.views.plots.client_operations import FAIL, INFO, OK
from splitbrain.views.plots.listed_operations import ListedOperation
from splitbrain.views.plots.single_run_results import RunView, Span
from splitbrain.views.plots.style import (
    VIOLATION_COLOUR,
    Panel,
    annotate,
    seconds,
    shorten_label,
    text_magnification,
)
from splitbrain.views.plots.swimlanes import shade

if TYPE_CHECKING:
    from matplotlib.axes import Axes

_COLOURS = {"ok": OK, "fail": FAIL, "info": INFO, "open": "#5A5A5A"}
_ROW = 0.25  # inches
_CHARS_PER_ROW = 100


def operations_panel(
    run: RunView, operations: Sequence[ListedOperation], title: str = ""
) -> list[Panel]:
    """Return a panel that lists those of the operations that the window shows, if there are any."""
    shown = [one for one in operations if _is_visible(one, run.span)]
    if not shown:
        return []

    def draw(axes: Axes) -> None:
        shade(axes, run, letters=False)
        for row, one in enumerate(shown):
            _draw_operation(axes, row, one, run)
        axes.set_ylim(len(shown) - 0.4, -0.7)
        clients = [one.client for one in shown]
        axes.set_yticks(range(len(shown)), clients, fontsize=7.5 * font_scale())
        axes.tick_params(axis="y", length=0)
        axes.spines["left"].set_visible(False)
        axes.set_title(title, loc="left")

    return [(_ROW * len(shown) + 0.15, draw)]


def _is_visible(one: ListedOperation, span: Span) -> bool:
    has_ended = one.completed_us is not None and one.completed_us < span[0]
    return one.invoked_us <= span[1] and not has_ended


def _draw_operation(axes: Axes, row: int, one: ListedOperation, run: RunView) -> None:
    begin, end = run.span
    from_us = max(begin, one.invoked_us)
    to_us = one.completed_us
    if to_us is None:  # it is pending until its client crashes
        crashes = (at_us for at_us, _ in run.downs(one.client) if at_us >= one.invoked_us)
        to_us = next(crashes, end)
    to_us = min(end, max(begin, to_us))
    columns = int(_CHARS_PER_ROW / text_magnification(axes))
    text = f"{shorten_label(one.request, 2 * columns // 3)} → {one.result}"
    text = shorten_label(f"{text}  ({one.note})" if one.note else text, columns)

    first, last = (from_us - begin) / (end - begin), (to_us - begin) / (end - begin)
    width = (len(text) + 2) / columns
    bar_row, thickness = float(row), 5.0
    place: dict[str, Any]
    if width <= 1 - last:
        at, place = (last, float(row)), {"xytext": (6, 0)}
    elif width <= first:
        at, place = (first, float(row)), {"xytext": (-6, 0), "ha": "right"}
    else:  # above a thinner bar
        at, place = (max(0, min(first, 1 - width)), row - 0.2), {"xytext": (1, 0)}
        bar_row, thickness = row + 0.28, 2.5

    colour = VIOLATION_COLOUR if one.is_offending else _COLOURS[one.outcome]
    # The markers at both ends keep an operation that takes no time visible.
    look: Any = {"color": colour, "linewidth": thickness, "solid_capstyle": "butt", "zorder": 3}
    times = [seconds(from_us), seconds(to_us)]
    axes.plot(times, [bar_row] * 2, marker="|", markersize=thickness + 3, mew=1.5, **look)
    place |= {"xycoords": axes.get_yaxis_transform(), "va": "center", "in_layout": False}
    text_colour = VIOLATION_COLOUR if one.is_offending else ink()
    annotate(axes, text, at, fontsize=8, boxed=True, color=text_colour, zorder=6, **place)
