"""Names a few faults above a default plot, each where it begins. Many get rows of their own."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.sim.units import format_duration
from splitbrain.views.plots.canvas import font_scale, ink
from splitbrain.views.plots.single_run_results import FaultSpan, RunView
from splitbrain.views.plots.style import Panel, annotate, axis_fraction, seconds, text_magnification
from splitbrain.views.plots.swimlanes import fault_panel, names_faults_in_place, visible_faults

if TYPE_CHECKING:
    from matplotlib.axes import Axes

_CHAR_WIDTH = 0.0115  # as a fraction of the axis
_LINE_HEIGHT = 11.5  # points


class _Name(NamedTuple):
    """A fault's label, which extends from ``left`` to ``right`` as fractions of the axis.

    ``line`` counts the lines of text upwards from the panel.
    """

    text: str
    at_us: int
    left: float
    right: float
    line: int
    ends_at_fault: bool
    has_pointer: bool


def with_faults(run: RunView, panels: Sequence[Panel], rows_at: int = 1) -> list[Panel]:
    """Add the faults to a plot: as names above its first panel, or as rows after ``rows_at``."""
    stacked = [*panels[:rows_at], *fault_panel(run), *panels[rows_at:]]
    if not names_faults_in_place(run):
        return stacked
    height, draw = stacked[0]

    def draw_with_names(axes: Axes) -> None:
        draw(axes)
        _write_names(axes, _place_names(run, text_magnification(axes), axes))

    room = _height_of(_place_names(run, 1.0)) / 72
    return [(height + room, draw_with_names), *stacked[1:]]


def _place_names(run: RunView, magnification: float, axes: Axes | None = None) -> list[_Name]:
    names: list[_Name] = []
    # From right to left, so that a label rises above the later ones, and no pointer crosses them.
    faults = [fault for _, fault, _ in visible_faults(run)]
    for fault in reversed(faults):
        text = _label_of(fault, faults)
        at_us = max(fault.start_us, run.begin_us)
        at = axis_fraction(axes, at_us, run.span)
        width = (len(text) + 2) * _CHAR_WIDTH * magnification
        ends_at_fault = at + width > 1 and at > 0.5
        left, right = (at - width, at) if ends_at_fault else (at, at + width)
        below = [one.line for one in names if left < one.right and one.left < right]
        line = max(below, default=-1) + 1
        begins_in_window = at_us == fault.start_us
        names.append(_Name(text, at_us, left, right, line, ends_at_fault, begins_in_window))
    return names


def _label_of(fault: FaultSpan, faults: Sequence[FaultSpan]) -> str:
    """Add the end to a fault's name if its band overlaps another, and could be mistaken for it."""
    end_us = fault.end_us
    if end_us is None or not fault.lasts:
        return fault.text
    overlaps = any(
        other.start_us < end_us and fault.start_us < other.end_us
        for other in faults
        if other is not fault and other.end_us is not None
    )
    return f"{fault.text}, until {format_duration(end_us)}" if overlaps else fault.text


def _height_of(names: Sequence[_Name]) -> float:
    return _LINE_HEIGHT * (max(one.line for one in names) + 1)


def _write_names(axes: Axes, names: Sequence[_Name]) -> None:
    """Write each name beside a pointer to its time, and move the legend and title above them."""
    from matplotlib.transforms import ScaledTranslation

    for name in names:
        rise = _LINE_HEIGHT * font_scale() * name.line + 2
        top = rise + 8 * font_scale()
        x = seconds(name.at_us)
        # The marker's own coordinates are points, so the pointer keeps its length in any layout.
        pointer: Any = {"marker": [(0, 0), (0, 1)], "markersize": 2 * top, "mew": 0.8, "mec": ink()}
        if name.has_pointer:
            axes.plot([x], [1], transform=axes.get_xaxis_transform(), clip_on=False, **pointer)
        place = {
            "xycoords": axes.get_xaxis_transform(),
            "xytext": (-3 if name.ends_at_fault else 3, rise),
            "ha": "right" if name.ends_at_fault else "left",
            "va": "bottom",
        }
        annotate(axes, name.text, (x, 1), fontsize=8, boxed=True, zorder=6, **place)
    lift = _height_of(names) * font_scale() + 2
    if legend := axes.get_legend():
        raised = axes.transAxes + ScaledTranslation(0, lift / 72, axes.figure.dpi_scale_trans)
        legend.set_bbox_to_anchor((1, 1), transform=raised)
        legend.borderaxespad = 0.1
    if title := axes.get_title("left"):
        axes.set_title(title, loc="left", pad=lift + 4)
