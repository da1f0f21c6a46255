"""Plots a space-time diagram with one line per node and one arrow per message.

Follows Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System" (1978), rotated
so that time runs to the right.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from statistics import median
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.sim.units import format_duration
from splitbrain.views.plots.canvas import font_scale, ink, paper
from splitbrain.views.plots.errors import PlotError
from splitbrain.views.plots.fault_names import with_faults
from splitbrain.views.plots.label_layout import LabelLayout
from splitbrain.views.plots.message_arrows import (
    MessageArrow,
    StepMarker,
    message_arrows,
    step_markers,
)
from splitbrain.views.plots.single_run_results import RunView, Span
from splitbrain.views.plots.style import (
    annotate,
    curve_style,
    legend_above,
    panels_of,
    seconds,
    text_magnification,
    time_figure,
)
from splitbrain.views.plots.swimlanes import (
    Lane,
    draw_bars,
    shade,
)

if TYPE_CHECKING:
    from matplotlib.artist import Artist
    from matplotlib.axes import Axes
    from matplotlib.figure import Figure

    from splitbrain.sim.trace.query import Filter


MAX_MESSAGES = 400
"""Maximum number of message arrows; a diagram with more is unreadable."""
DEFAULT_MESSAGES = 100
"""Maximum number of messages in an automatically chosen time window."""
_LANE = 0.4  # inches
_LINE = "#9A9A9A"
_OTHERS: Any = {"color": "#8A8A8A", "linestyle": "-"}
_STEPS = {"operation": ("D", "invocation"), "timer": ("o", "timer"), "start": ("|", "start")}
_MAX_WITH_VALUES = 12  # with more observations of a kind, their values would hide the arrows
_CHAR_WIDTH = 0.0098  # width of a character, as a fraction of the axis


class Diagram(NamedTuple):
    """The messages and the steps in a window, and the number of messages in the whole run."""

    window: Span
    arrows: Sequence[MessageArrow]
    steps: Sequence[StepMarker]
    total: int


def spacetime_figure(run: RunView, only: Filter | None = None, *, whole: bool = False) -> Figure:
    """Plot a run's messages as arrows between nodes, with faults and observations.

    Args:
        run: The run to plot.
        only: A trace filter that selects the messages.
        whole: Plot the run's entire window instead of choosing a short one automatically.

    Raises:
        PlotError: If the run has no trace, or the selection contains no messages or more than
            :data:`MAX_MESSAGES`.
    """
    return draw_diagram(run, select_diagram(run, only, whole=whole))


def select_diagram(run: RunView, only: Filter | None = None, *, whole: bool = False) -> Diagram:
    """Read from the trace what `spacetime_figure` draws, with the same arguments and errors."""
    events = run.recorded()
    if not events:
        raise PlotError(
            "this run was not recorded; run it again without --no-trace, because a space-time "
            "diagram is drawn from the trace"
        )
    shown = only.matches if only else lambda event: True
    found = message_arrows(events, run.span, shown)
    total = len(found)
    if found and not whole:
        run = run.within(_default_window(run, found))
        found = message_arrows(events, run.span, shown)
    if not found:
        typos = [] if only is None else only.unknown_name_warnings(events)
        hint = "; ".join(typos) or "try another --window, or fewer terms in --only"
        raise PlotError(f"no message was in flight from {_format_span(run.span)}; {hint}")
    if len(found) > MAX_MESSAGES:
        raise PlotError(
            f"too many messages to plot: {len(found):,} from {_format_span(run.span)}, limit "
            f"{MAX_MESSAGES}; use a shorter --window, or --only 'type={found[0].kind}'"
        )
    return Diagram(run.span, found, list(step_markers(events, run.span)), total)


def _format_span(span: Span) -> str:
    return f"{format_duration(span[0])} to {format_duration(span[1])}"


def _default_window(run: RunView, found: Sequence[MessageArrow]) -> Span:
    """Choose a window of a few round trips.

    It has the whole exchange if that is short. Otherwise it ends at a violation that messages led
    up to, or else starts just before the first fault that messages follow.
    """
    length = 25 * _median_latency_us(found)
    first_us = min(one.sent_us for one in found)
    last_us = max(found[-1].end_us, max((one.t for one in run.observations), default=0))
    if len(found) <= DEFAULT_MESSAGES and last_us - first_us <= 4 * length:
        margin = max(1, (last_us - first_us) // 12)
        return first_us - margin, last_us + margin
    # A violation at the very end of the run is a missed deadline, whose cause lies further back.
    if run.violated_us is not None and run.begin_us < run.violated_us < run.facts.end_us:
        window = _window_until(run.violated_us, length, found)
        if window is not None:
            return window
    first = run.faults[0].start_us if run.faults else first_us
    begin = max(run.begin_us, min(first, found[-1].end_us) - length // 4)
    after = sorted(one.sent_us for one in found if one.end_us >= begin) or [begin]
    begin = max(begin, after[0] - length // 20)
    end = min(begin + length, run.end_us)
    if len(after) > DEFAULT_MESSAGES:
        end = min(end, max(after[DEFAULT_MESSAGES], begin + 1))
    last = max((one.end_us for one in found if begin <= one.end_us <= end), default=end)
    return begin, min(end, last + length // 20)


def _window_until(end_us: int, length: int, found: Sequence[MessageArrow]) -> Span | None:
    """Return a window that ends just after ``end_us``, if messages arrive in it."""
    recent = [one for one in found if end_us - length <= one.end_us <= end_us]
    if not recent:
        return None
    begin_us = min(one.sent_us for one in recent[-DEFAULT_MESSAGES // 2 :])
    begin_us = max(begin_us, end_us - length)
    margin = (end_us - begin_us) // 12 + 1
    return begin_us - margin, end_us + margin


def _median_latency_us(found: Iterable[MessageArrow]) -> int:
    """Return the median latency of delivered messages in µs."""
    taken = [one.end_us - one.sent_us for one in found if not one.lost]
    return max(1, round(median(taken))) if taken else 1000


def draw_diagram(run: RunView, diagram: Diagram) -> Figure:
    """Draw a diagram of ``run``, without reading its trace."""
    run, found, steps = run.within(diagram.window), diagram.arrows, diagram.steps
    rows = {node: row for row, node in enumerate(_nodes(run, found, steps))}

    def draw(axes: Axes) -> None:
        shade(axes, run, letters=True)
        _draw_lines(axes, run, rows)
        labels, kinds, latency_us = (
            LabelLayout(run.span, _CHAR_WIDTH * text_magnification(axes)),
            _message_styles(found),
            _median_latency_us(found),
        )
        for one in found:
            _draw_arrow(axes, one, rows, kinds[one.kind], latency_us)
        _draw_lost(axes, [one for one in found if one.lost], rows, latency_us, labels)
        _draw_steps(axes, steps, rows, labels)
        axes.set_ylim(len(rows) - 0.55, -0.6)
        axes.set_yticks(range(len(rows)), list(rows))
        axes.tick_params(axis="y", length=0)
        axes.spines["left"].set_visible(False)
        _legend(axes, kinds, found, steps)

    panels = with_faults(run, [(_LANE * max(3, len(rows)) + 0.15, draw)])
    figure = time_figure(run, panels, f"{len(found)} messages, from {_format_span(run.span)}")
    panels_of(figure)[-1].ticklabel_format(axis="x", useOffset=False)
    return figure


def _nodes(run: RunView, found: Sequence[MessageArrow], steps: Sequence[StepMarker]) -> list[str]:
    """List the diagram's rows: servers, then clients. Large clusters omit idle servers."""
    busy = dict.fromkeys(node for one in found for node in (one.src, one.dst))
    if len(run.nodes) <= 10:
        busy.update(dict.fromkeys(run.nodes))
    clients = sorted((n for n in busy if n not in run.nodes), key=lambda n: (len(n), n))
    return [*(node for node in run.nodes if node in busy), *clients]


# -- nodes --------------------------------------------------------------------------------------


def _draw_lines(axes: Axes, run: RunView, rows: dict[str, int]) -> None:
    """Draw each node's timeline, with a black bar while down and a hatched bar while paused."""
    for node, row in rows.items():
        axes.plot([*map(seconds, run.span)], [row, row], color=_LINE, linewidth=0.8, zorder=1)
        for lane in (Lane(node, run.downs(node)), Lane(node, run.pauses(node), hatch="//////")):
            draw_bars(axes, row, lane, run.span, 0.18, linewidth=0.5, zorder=2)


def _draw_steps(
    axes: Axes, steps: Iterable[StepMarker], rows: dict[str, int], labels: LabelLayout
) -> None:
    """Mark timer, start and invocation events in the space-time diagram.

    Observations are labelled where there is space, starting with the least frequent kind.
    """
    here = [one for one in steps if one.node in rows]
    for kind, (marker, _) in _STEPS.items():
        of_kind = [one for one in here if one.step == kind]
        x, y = [seconds(one.t) for one in of_kind], [rows[one.node] for one in of_kind]
        axes.plot(x, y, marker, color=ink(), markersize=3.2, markerfacecolor=paper(), zorder=4)
    observing = [one for one in here if one.text or one.labels]
    frequency = Counter(one.text for one in observing)
    # A step that can do with a shorter label must not crowd out one that cannot.
    for one in sorted(observing, key=lambda one: (bool(one.labels), frequency[one.text], one.t)):
        row = rows[one.node]
        longer = one.labels if frequency[one.text] <= _MAX_WITH_VALUES else ()
        for text in filter(None, (*longer, one.text)):
            if side := labels.choose_side(one.t, row, len(text)):
                place = {"xytext": (2 if side == "left" else -2, 5), "ha": side}
                annotate(axes, text, (seconds(one.t), row), **place, **_SMALL)
                break


_SMALL: Any = {"fontsize": 6.5, "zorder": 6, "boxed": True}


# -- messages -----------------------------------------------------------------------------------


def _message_styles(found: Sequence[MessageArrow]) -> dict[str, dict[str, Any]]:
    """Assign line styles to the seven most frequent message types; the rest share one."""
    frequency = Counter(one.kind for one in found)
    names = sorted(frequency, key=lambda name: (-frequency[name], name))
    return {name: curve_style(i) if i < 7 else _OTHERS for i, name in enumerate(names)}


def _draw_arrow(
    axes: Axes, one: MessageArrow, rows: dict[str, int], colour: dict[str, Any], latency_us: int
) -> None:
    from matplotlib.patches import FancyArrowPatch

    arrow = FancyArrowPatch(
        (seconds(one.sent_us), rows[one.src]),
        _end(one, rows, latency_us),
        arrowstyle="-" if one.lost else "-|>,head_length=3,head_width=1.2",
        linewidth=0.9,
        shrinkA=0,
        shrinkB=0,
        zorder=3,
        **colour,
    )
    axes.add_patch(arrow)


def _end(one: MessageArrow, rows: dict[str, int], latency_us: int) -> tuple[float, float]:
    """Return the point at which a message's arrow ends in the diagram.

    The arrow of a dropped message stops early: about halfway if the message was dropped at send
    time, and beside the receiver's line, at the time of the drop, if it was dropped later.
    """
    start, end = rows[one.src], rows[one.dst]
    if not one.lost:
        return seconds(one.end_us), end
    if one.end_us > one.sent_us:
        return seconds(one.end_us), start + 0.85 * (end - start)
    return seconds(one.sent_us + 0.45 * latency_us), start + 0.45 * (end - start)


def _draw_lost(
    axes: Axes,
    lost: Iterable[MessageArrow],
    rows: dict[str, int],
    latency_us: int,
    labels: LabelLayout,
) -> None:
    """Mark each dropped message with an X and the reason for the drop.

    Messages with the same reason and send time share one label, which covers no other X.
    """
    named: dict[tuple[str, int], None] = {}
    ends = [(one, *_end(one, rows, latency_us)) for one in lost]
    for _, x, y in ends:
        labels.block(x * 1e6, y)
    for one, x, y in ends:
        axes.plot([x], [y], "x", color=ink(), markersize=4.5, zorder=5)
        together = (one.lost, one.sent_us)
        if together not in named and labels.take(x * 1e6, y, len(one.lost)):
            named[together] = None
            annotate(axes, one.lost, (x, y), xytext=(2, -2.5), **_SMALL)


# -- legend -------------------------------------------------------------------------------------


def _legend(
    axes: Axes,
    kinds: dict[str, dict[str, Any]],
    found: Sequence[MessageArrow],
    steps: Sequence[StepMarker],
) -> None:
    from matplotlib.lines import Line2D

    handles: list[Artist] = [
        Line2D([], [], label=name, **colour)
        for name, colour in kinds.items()
        if colour is not _OTHERS
    ]
    if len(handles) < len(kinds):
        handles.append(Line2D([], [], label="others", **_OTHERS))
    present = {one.step for one in steps}
    marks = [(mark, text) for step, (mark, text) in _STEPS.items() if step in present]
    marks += [("x", "dropped")] if any(one.lost for one in found) else []
    for marker, label in marks:
        mark: Any = {"color": ink(), "markersize": 4, "markerfacecolor": paper()}
        handles.append(Line2D([], [], linestyle="", marker=marker, label=label, **mark))
    above = 1 + 0.2 * font_scale() / axes.bbox.height * axes.figure.dpi
    legend_above(axes, above, ncols=5, handles=handles, fontsize=7 * font_scale())
