"""Plots the leader of each term together with faults and client operations."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING

from splitbrain.report.run_timeline.leaders import WITHOUT_TERMS
from splitbrain.sim.check.elections import Leadership
from splitbrain.views.plots.canvas import ink
from splitbrain.views.plots.client_operations import draw_latencies, outcome_lanes
from splitbrain.views.plots.diverging_logs import logs_panel
from splitbrain.views.plots.errors import PlotError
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
    draw_bars,
    fault_panel,
    lanes_height,
    lanes_panel,
    subtract_spans,
)
from splitbrain.views.plots.timeline import MAX_NODE_LANES, Overlay, draw_nodes, hidden_nodes_note

if TYPE_CHECKING:
    from matplotlib.artist import Artist
    from matplotlib.axes import Axes
    from matplotlib.figure import Figure


LEADER_COLOUR = COLOURS[0]
CANDIDATE_COLOUR = COLOURS[5]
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

    panels: list[Panel] = [
        (lanes_height(len(nodes)) + 0.1, draw),
        *fault_panel(run),
        *(latency_panels(run) if operations is None else operations),
    ]
    more = hidden_nodes_note(run, nodes, (one.node for one in led), "never led")
    if logs := logs_panel(run):
        note = "each cell of a log shows its entry's term; a red outline marks an overwritten entry"
        more = f"{more} · {note}" if more else note
    return time_figure(run, panels, more, logs)


def has_election(run: RunView) -> bool:
    """Return whether a correct node was ever a leader or a candidate."""
    return bool(_leaderships(run) or run.story.candidacies)


def _leaderships(run: RunView) -> Sequence[Leadership]:
    return run.story.leaderships or run.facts.tenures_until(run.end_us)


def latency_panels(run: RunView) -> list[Panel]:
    """Return the panels of the operations' latencies and outcomes, if there are operations."""
    out = run.outages
    outcomes = lanes_panel(outcome_lanes(run, out), run.span)
    return [(1.6, lambda axes: draw_latencies(axes, run, out)), *outcomes] if outcomes else []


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


def _label_terms(
    axes: Axes, row: int, node: str, run: RunView, tenures: Sequence[Leadership]
) -> None:
    """Write each term number of a node inside its bar or to the right of it, if there is space."""
    label_width = _LABEL_WIDTH * text_magnification(axes) * (run.end_us - run.begin_us)
    pauses = run.pauses(node)
    outages = sorted([*run.downs(node), *pauses])
    obstacles = sorted([*(one.from_us for one in tenures), *(start for start, _ in outages)])
    for one in tenures:
        unpaused = subtract_spans((one.from_us, one.to_us), pauses)
        start, end = max(unpaused, key=lambda span: span[1] - span[0], default=(0, 0))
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
