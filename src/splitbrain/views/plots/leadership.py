"""Plots the leader of each term together with faults and client operations."""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING

from splitbrain.report.number_format import duration
from splitbrain.report.run_timeline.leaders import WITHOUT_TERMS
from splitbrain.sim.check.elections import Leadership
from splitbrain.views.plots.canvas import ink, paper
from splitbrain.views.plots.client_operations import draw_latencies, outcomes_panel
from splitbrain.views.plots.diverging_logs import logs_note, logs_panel
from splitbrain.views.plots.errors import PlotError
from splitbrain.views.plots.fault_names import with_faults
from splitbrain.views.plots.single_run_results import RunView, Span
from splitbrain.views.plots.style import (
    COLOURS,
    Panel,
    annotate,
    seconds,
    text_magnification,
    time_figure,
)
from splitbrain.views.plots.swimlanes import (
    Lane,
    clip_spans,
    cut_off_intervals,
    draw_bars,
    lanes_height,
    subtract_spans,
)
from splitbrain.views.plots.timeline import MAX_NODE_LANES, Overlay, draw_nodes, hidden_nodes_note
from splitbrain.views.shown_facts import merge_spans

if TYPE_CHECKING:
    from matplotlib.artist import Artist
    from matplotlib.axes import Axes
    from matplotlib.figure import Figure


LEADER_COLOUR = COLOURS[0]
CANDIDATE_COLOUR = COLOURS[5]
_CHAR_WIDTH = 0.0105  # as a fraction of the axis
_LABEL_WIDTH = 0.075  # width of a term label, as a fraction of the axis


def roles_figure(
    run: RunView, operations: Sequence[Panel] | None = None, overlay: Overlay | None = None
) -> Figure:
    """Plot each node's candidacies and terms as leader, plus faults and client operations.

    Periods of unavailability are shaded, and logs that diverge are drawn below.

    Args:
        run: The run to plot.
        operations: The panels to draw in place of the `latency_panels`.
        overlay: Draws more on the nodes' rows.

    Raises:
        PlotError: If there was no election.
    """
    if not has_election(run):
        raise PlotError(
            "no leader was elected in this run; the roles plot needs a protocol such as raft "
            "that elects leaders"
        )
    led = _clip_leaderships(_leaderships(run), run.span)
    nodes = _select_nodes(run, led)

    def draw(axes: Axes) -> None:
        _draw_leaders(axes, run, nodes, led, overlay(axes, run, nodes) if overlay else ())

    rows = len(nodes) + 1 if _lost_majorities(run) else len(nodes)
    height = lanes_height(rows) + (0.35 if run.is_fitted else 0.1)
    below = latency_panels(run) if operations is None else operations
    panels = with_faults(run, [(height, draw), *below])
    more = hidden_nodes_note(run, nodes, (one.node for one in led), "never led")
    if logs := logs_panel(run):
        more = f"{more} · {logs_note(run)}" if more else logs_note(run)
    return time_figure(run, panels, more, logs)


def has_election(run: RunView) -> bool:
    """Return whether a correct node was ever a leader or a candidate."""
    return bool(_leaderships(run) or run.story.candidacies)


def _leaderships(run: RunView) -> Sequence[Leadership]:
    return run.story.leaderships or run.facts.tenures_until(run.end_us)


def latency_panels(run: RunView) -> list[Panel]:
    """Return the panels of the operations' latencies and outcomes, if there are operations."""
    out = run.outages
    if not run.operations and not out.windows:
        return []
    height = 1.3 if run.is_fitted else 1.6
    return [(height, lambda axes: draw_latencies(axes, run, out)), *outcomes_panel(run)]


# -- leaders ------------------------------------------------------------------------------------


def _clip_leaderships(led: Iterable[Leadership], span: Span) -> list[Leadership]:
    """Clip leadership intervals to ``span``."""
    return [
        one._replace(from_us=start, to_us=end)
        for one in led
        for start, end in clip_spans([(one.from_us, one.to_us)], span)
    ]


def _select_nodes(run: RunView, led: Iterable[Leadership]) -> list[str]:
    if len(run.nodes) <= MAX_NODE_LANES:
        return list(run.nodes)
    leaders = {one.node for one in led} or {node for node, _, _ in run.story.candidacies}
    return [node for node in run.nodes if node in leaders][:MAX_NODE_LANES]


def _draw_leaders(
    axes: Axes,
    run: RunView,
    nodes: Sequence[str],
    led: Sequence[Leadership],
    more: Sequence[Artist],
) -> None:
    from matplotlib.patches import Patch

    legend = [Patch(facecolor=LEADER_COLOUR, label="leader")]
    if run.story.candidacies:
        legend.append(Patch(facecolor=CANDIDATE_COLOUR, label="candidate"))
    draw_nodes(axes, run, nodes, [*legend, *more])
    for row, node in enumerate(nodes):
        bars = [(start, end) for who, start, end in run.story.candidacies if who == node]
        # The outline keeps an election of a few milliseconds visible.
        draw_bars(
            axes, row, Lane(node, bars, CANDIDATE_COLOUR), run.span, linewidth=1.5, zorder=1.5
        )
        own = [one for one in led if one.node == node]
        lane = Lane(node, [(one.from_us, one.to_us) for one in own], LEADER_COLOUR)
        draw_bars(axes, row, lane, run.span, linewidth=0.3, edgecolor="white")
        if WITHOUT_TERMS.isdisjoint(run.protocols):
            _label_terms(axes, row, node, run, own)
    if lost := _lost_majorities(run):
        _draw_lost_majorities(axes, run, len(nodes), lost)


def _lost_majorities(run: RunView) -> list[Span]:
    return clip_spans(run.details().lost_majorities, run.span) if run.is_fitted else []


def _draw_lost_majorities(axes: Axes, run: RunView, row: int, lost: Sequence[Span]) -> None:
    """Draw a bracket under the nodes' rows for each period, and name the longest."""
    x = [at for start, end in lost for at in (seconds(start), seconds(end), math.nan)]
    axes.plot(x, [row] * len(x), color=ink(), linewidth=1.0, marker="|", markersize=7)
    axes.set_ylim(bottom=row + 0.6)
    start, end = max(lost, key=lambda span: span[1] - span[0])
    text = f"no majority for {duration(end - start)}" if end < run.end_us else "no majority"
    width_us = _CHAR_WIDTH * len(text) * text_magnification(axes) * (run.end_us - run.begin_us)
    if end - start > width_us:
        at_us, place = (start + end) // 2, {"xytext": (0, 0), "ha": "center"}
    elif run.end_us - end > width_us:
        at_us, place = end, {"xytext": (4, 0), "ha": "left"}
    else:
        at_us, place = start, {"xytext": (-4, 0), "ha": "right"}
    box = {"boxstyle": "square,pad=0.15", "fc": paper(), "ec": "none"}
    look = {"fontsize": 8, "va": "center", "bbox": box, "zorder": 6}  # above a violation's line
    annotate(axes, text, (seconds(at_us), row), **look, **place)


def _label_terms(
    axes: Axes, row: int, node: str, run: RunView, tenures: Sequence[Leadership]
) -> None:
    """Write each term number of a node inside its bar or to the right of it, if there is space."""
    label_width = _LABEL_WIDTH * text_magnification(axes) * (run.end_us - run.begin_us)
    pauses = run.pauses(node)
    outages = sorted([*run.downs(node), *pauses])
    obstacles = sorted([*(one.from_us for one in tenures), *(start for start, _ in outages)])
    cut_off = cut_off_intervals(run).get(node, ()) if run.is_fitted else ()
    outlines = merge_spans(cut_off)
    for one in tenures:
        unpaused = subtract_spans((one.from_us, one.to_us), pauses)
        # The outline of a partition would cross the label.
        connected = [part for span in unpaused for part in subtract_spans(span, outlines)]
        parts = [(start, end) for start, end in connected if end - start > label_width] or unpaused
        start, end = max(parts, key=lambda span: span[1] - span[0], default=(0, 0))
        fits = end - start > label_width
        at = (start + end) // 2 if fits else one.to_us
        if not fits:
            if begun := bisect_right(outages, at, key=lambda outage: outage[0]):
                at = max(at, outages[begun - 1][1])
            following = bisect_left(obstacles, at)
            if min([run.end_us, *obstacles[following : following + 1]]) - at < label_width:
                continue
        place = {"xytext": (0 if fits else 3, -0.5), "ha": "center" if fits else "left"}
        colour = "white" if fits else ink()
        label = f"{run.term_word} {one.term}"
        annotate(axes, label, (seconds(at), row), va="center", color=colour, **place)
