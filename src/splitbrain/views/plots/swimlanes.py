"""Draws lanes: rows of bars on a time axis that show node states, outcomes and faults."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import chain, islice
from typing import TYPE_CHECKING, Any

from splitbrain.views.plots.canvas import current_canvas, font_scale, ink, paper
from splitbrain.views.plots.single_run_results import FaultSpan, RunView, Span
from splitbrain.views.plots.style import (
    BLACK,
    VIOLATION_COLOUR,
    Panel,
    annotate,
    axis_fraction,
    seconds,
    shorten_label,
    text_magnification,
)

if TYPE_CHECKING:
    from matplotlib.axes import Axes


FAULT = "#808080A0"
BAND = "#80808040"  # translucent, so that overlapping faults are darker
_PALE_BAND = "#80808026"
_BAND_EDGE = "#808080"
MAX_FAULTS = 8
_MAX_NAMED_FAULTS = 4
_MAX_NAME_LENGTH = 64
_MIN_BAR_SHARE = 1 / 400  # of the axis: about as wide as a tick
_THICK = 0.64  # of a bar, as a fraction of its row
_CHARS_PER_ROW = 124  # characters of a lane's label and text that fit across a default plot


@dataclass(frozen=True, slots=True)
class Lane:
    """One row of a timeline plot: bars for intervals, markers for instants, and optional text.

    ``ticks`` stand for bars that are too short to see, and ``hatched`` singles out parts of bars.
    """

    label: str
    bars: Sequence[Span]
    colour: str = BLACK
    hatch: str = ""
    text: str = ""
    marks: Sequence[int] = ()
    is_alarm: bool = False
    ticks: Sequence[int] = ()
    hatched: Sequence[Span] = ()


def lanes_height(count: int) -> float:
    """Return the height in inches of a panel with ``count`` lanes."""
    return 0.21 * count + 0.12


def lanes_panel(lanes: Sequence[Lane], span: Span) -> list[Panel]:
    """Return a list with one plot panel that draws ``lanes``, or [] if there are none."""
    if not lanes:
        return []
    return [(lanes_height(len(lanes)), lambda axes: draw_lanes(axes, lanes, span))]


def fault_panel(run: RunView) -> list[Panel]:
    """Return the panel that lists the faults. A plot in a single ``ax`` has only their bands."""
    return lanes_panel(fault_lanes(run), run.span) if current_canvas().ax is None else []


def draw_lanes(axes: Axes, lanes: Sequence[Lane], span: Span) -> None:
    """Draw each lane as a row of bars, from top to bottom, clipped to ``span``."""
    margin = max([12, *(len(lane.label) for lane in lanes)])  # other panels have labels too
    columns = max(20, int(_CHARS_PER_ROW / text_magnification(axes)) - margin)
    for row, lane in enumerate(lanes):
        height, thick = float(row), _THICK
        if lane.text and not _annotate_beside(axes, row, lane, span, columns):
            _annotate_above(axes, row, lane, span, columns)
            height, thick = row + 0.3, 0.22
        draw_bars(axes, height, lane, span, thick)
        over = Lane(lane.label, lane.hatched, paper(), "////")
        draw_bars(axes, height, over, span, thick, facecolor="none", linewidth=0)
        if lane.ticks:  # a collection, so that the lines of a caller's figure stay the same
            times = [seconds(at) for at in lane.ticks]
            ends = height - thick / 2, height + thick / 2
            axes.vlines(times, *ends, color=lane.colour, linewidth=1.6, clip_on=False)
        if lane.marks:
            times = [seconds(at) for at in lane.marks]
            axes.plot(
                times, [height] * len(times), "v", markersize=5, color=_ink_of(lane), clip_on=False
            )
    axes.set_ylim(len(lanes) - 0.4, -0.6)
    axes.set_yticks(range(len(lanes)), [lane.label for lane in lanes], fontsize=7.5 * font_scale())
    axes.tick_params(axis="y", length=0)
    axes.spines["left"].set_visible(False)
    axes.set_xlim(*map(seconds, span))


def draw_bars(
    axes: Axes, row: float, lane: Lane, span: Span, thick: float = _THICK, **more: Any
) -> None:
    """Draw one lane's bars. ``thick`` is a fraction of the row height.

    Extra keyword arguments are passed to matplotlib. An artist costs milliseconds, however many
    bars it has, so pass all bars of a row in one call.
    """
    colour = ink() if lane.colour == BLACK else lane.colour
    colours = {"facecolor": paper() if lane.hatch else colour, "edgecolor": colour}
    look = {**colours, "hatch": lane.hatch or None, "linewidth": 0.6, **more}
    visible = clip_spans(lane.bars, span)
    if visible:
        bars = [(seconds(start), seconds(end) - seconds(start)) for start, end in visible]
        axes.broken_barh(bars, (row - thick / 2, thick), **look)


def clip_spans(bars: Iterable[Span], span: Span) -> list[Span]:
    """Clip the intervals in ``bars`` to ``span``, dropping those outside it."""
    cut_off = [(max(start, span[0]), min(end, span[1])) for start, end in bars]
    return [(start, end) for start, end in cut_off if start < end]


def is_instant(bar: Span, span: Span) -> bool:
    """Return whether a bar is too short to be seen on an axis that shows ``span``."""
    return bar[1] - bar[0] < _MIN_BAR_SHARE * (span[1] - span[0])


def subtract_spans(span: Span, holes: Iterable[Span]) -> list[Span]:
    """Return the parts of ``span`` outside the ``holes``, which are in order and disjoint."""
    parts, at = [], span[0]
    for start, end in clip_spans(holes, span):
        parts.append((at, start))
        at = end
    parts.append((at, span[1]))
    return [part for part in parts if part[0] < part[1]]


def _extent(axes: Axes, lane: Lane, span: Span) -> tuple[float, float]:
    """Return where a lane's bars and marks begin and end, as fractions of the axis."""
    places = [*lane.marks, *(at for bar in lane.bars for at in bar)]
    return axis_fraction(axes, min(places), span), axis_fraction(axes, max(places), span)


def _annotate_beside(axes: Axes, row: int, lane: Lane, span: Span, columns: int) -> bool:
    """Write the lane's text after or before its bars, and return whether there was space."""
    first, last = _extent(axes, lane, span)
    width, gap = (len(lane.text) + 2) / columns, 3 if lane.bars else 7
    if width <= 1 - last:
        _annotate_lane(axes, lane, lane.text, (last, row), xytext=(gap, 0))
    elif width <= first:
        _annotate_lane(axes, lane, lane.text, (first, row), xytext=(-gap, 0), ha="right")
    else:
        return False
    return True


def _annotate_above(axes: Axes, row: int, lane: Lane, span: Span, columns: int) -> None:
    """Write the lane's text in the upper part of its row."""
    text = shorten_label(lane.text, columns)
    x = max(0, min(_extent(axes, lane, span)[0], 1 - len(text) / columns))
    _annotate_lane(axes, lane, text, (x, row - 0.19), xytext=(1, 0))


def _annotate_lane(
    axes: Axes, lane: Lane, text: str, at: tuple[float, float], **place: Any
) -> None:
    look = {"va": "center", "in_layout": False, "boxed": True, "color": _ink_of(lane), "zorder": 6}
    annotate(axes, text, at, xycoords=axes.get_yaxis_transform(), **look, **place)


def _ink_of(lane: Lane) -> Any:
    return VIOLATION_COLOUR if lane.is_alarm else ink()


# -- faults -----------------------------------------------------------------------------------


def fault_lanes(run: RunView) -> list[Lane]:
    """Return a row for each of the window's first `MAX_FAULTS` faults, and one for the rest.

    A default plot has no rows for a few faults, but it has one for the violation.
    """
    lanes = []
    with_rows = () if names_faults_in_place(run) else visible_faults(run)
    for letter, fault, lasted in with_rows:
        marks = () if lasted else (fault.start_us,)
        lanes.append(Lane(f"fault {letter}", lasted, FAULT, text=fault.text, marks=marks))
    if rest := lanes[MAX_FAULTS:]:
        bars, instants = [b for one in rest for b in one.bars], [t for o in rest for t in o.marks]
        lanes[MAX_FAULTS:] = [Lane(f"{len(rest)} more", bars, FAULT, marks=instants)]
    if run.has_violation_row and run.violated_us is not None:
        lanes.append(
            Lane("violated", (), text=run.violation, marks=[run.violated_us], is_alarm=True)
        )
    return lanes


def names_faults_in_place(run: RunView) -> bool:
    """Return whether the faults are few enough to be named where they begin, in a default plot."""
    if not run.is_fitted:
        return False
    texts = [fault.text for _, fault, _ in islice(visible_faults(run), _MAX_NAMED_FAULTS + 1)]
    return 0 < len(texts) <= _MAX_NAMED_FAULTS and max(map(len, texts)) <= _MAX_NAME_LENGTH


def visible_faults(run: RunView) -> Iterator[tuple[str, FaultSpan, list[Span]]]:
    """Yield each fault in the window, with its letter and its clipped interval, if it has one."""
    for number, fault in enumerate(run.faults):
        lasted = clip_spans([_fault_interval(fault, run)], run.span)
        if lasted or run.begin_us <= fault.start_us < run.end_us:
            yield _letter(number), fault, lasted


def cut_off_intervals(run: RunView) -> dict[str, list[Span]]:
    """Return the intervals in which each node is outside the largest group of a partition.

    If several groups are the largest, all are cut off.
    """
    found: dict[str, list[Span]] = {}
    for _, fault, lasted in visible_faults(run):
        sizes = [*map(len, fault.groups)]
        is_tied = len(sizes) > 1 and sizes[-1] == sizes[-2]
        for node in chain(*(fault.groups if is_tied else fault.groups[:-1])):
            found.setdefault(node, []).extend(lasted)
    return found


def _fault_interval(fault: FaultSpan, run: RunView) -> Span:
    """Return the interval in which a fault is active; it is empty for an instantaneous fault."""
    if fault.end_us is None:
        return fault.start_us, run.end_us if fault.lasts else fault.start_us
    return fault.start_us, fault.end_us


def shade(axes: Axes, run: RunView, *, letters: bool, with_stops: bool = False) -> None:
    """Shade the interval of each fault. If ``letters`` is true, label the bands A, B, ….

    Faults that are named in place get a line where they begin, and no letter. Of those, a crash or
    a pause gets a band only ``with_stops``, which is for a plot that has no rows of nodes.
    """
    if names_faults_in_place(run):
        for _, fault, lasted in visible_faults(run):
            if fault.lasts or with_stops:
                for start, end in lasted:
                    axes.axvspan(seconds(start), seconds(end), fc=_PALE_BAND, lw=0, zorder=0)
            axes.axvline(seconds(fault.start_us), color=ink(), linewidth=0.8, zorder=0.8)
        return
    labels: dict[int, tuple[float, str]] = {}  # bands with nearly the same centre share a label
    for letter, _, lasted in islice(visible_faults(run), MAX_FAULTS):
        for start, end in lasted:
            axes.axvspan(seconds(start), seconds(end), fc=BAND, ec=_BAND_EDGE, lw=0.6, zorder=0)
            centre, near = (start + end) / 2, (run.end_us - run.begin_us) / 60
            key = next((k for k, (at, _) in labels.items() if abs(at - centre) < near), len(labels))
            at, text = labels.get(key, (centre, ""))
            labels[key] = at, f"{text} {letter}".strip()
    for at, text in labels.values() if letters else ():
        place: Any = {"xycoords": axes.get_xaxis_transform(), "xytext": (0, 2)}
        annotate(axes, text, (seconds(at), 1.0), ha="center", va="bottom", **place)


def _letter(number: int) -> str:
    return chr(ord("A") + number % 26) + (str(number // 26 + 1) if number >= 26 else "")
