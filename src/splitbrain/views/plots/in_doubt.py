"""Plots when each participant of an atomic commit protocol is in doubt."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.sim.check.commit import parse_vote_or_decision
from splitbrain.views.plots.errors import PlotError
from splitbrain.views.plots.single_run_results import RunView, Span, spans
from splitbrain.views.plots.style import COLOURS, time_figure
from splitbrain.views.plots.swimlanes import Lane, draw_bars, fault_lanes, lanes_height, lanes_panel
from splitbrain.views.plots.timeline import MAX_NODE_LANES, draw_nodes

if TYPE_CHECKING:
    from matplotlib.axes import Axes
    from matplotlib.figure import Figure

DOUBT_COLOUR = COLOURS[1]


def doubt_intervals(run: RunView) -> dict[str, list[Span]]:
    """Return, for each node that voted, the intervals in which it has a transaction in doubt.

    Doubt lasts from a yes vote, or a recovery without the outcome, until the node's decision.
    Downtime counts, because the locks stay held.
    """
    pending: dict[str, set[str]] = {}
    changes: dict[str, list[tuple[int, str]]] = {}
    decided: set[tuple[str, str]] = set()
    for t, node, kind, fields in run.of_kind("Voted", "InDoubt", "Decided"):
        if "tx" not in fields or (kind == "Voted" and "yes" not in fields):
            continue  # consensus protocols use these names too
        tx, undecided = repr(fields["tx"]), pending.setdefault(node, set())
        if kind == "Decided":
            decided.add((node, tx))
            undecided.discard(tx)
        elif kind == "InDoubt" or (
            parse_vote_or_decision(fields["yes"]) and (node, tx) not in decided
        ):
            undecided.add(tx)
        if kind != "Decided" or node in changes:
            changes.setdefault(node, []).append((t, "doubt" if undecided else "certain"))
    return {node: spans(own, ["doubt"], ["certain"], run.end_us) for node, own in changes.items()}


def in_doubt_figure(run: RunView) -> Figure:
    """Plot each node's status and periods of doubt. Raises PlotError if no participant voted."""
    from matplotlib.patches import Patch

    doubts = doubt_intervals(run)
    if not doubts:
        raise PlotError(
            "no participant voted in this run; the in-doubt plot needs a protocol such as "
            "two-phase-commit that observes Voted(tx, yes) and Decided(tx, commit)"
        )
    nodes = list(run.nodes)
    if len(nodes) > MAX_NODE_LANES:
        nodes = sorted(nodes, key=lambda node: not (doubts.get(node) or run.downs(node)))
        nodes = nodes[:MAX_NODE_LANES]

    def draw(axes: Axes) -> None:
        label = "in doubt (voted yes, outcome unknown)"
        draw_nodes(axes, run, nodes, [Patch(facecolor=DOUBT_COLOUR, label=label)])
        for row, node in enumerate(nodes):
            draw_bars(axes, row, Lane(node, doubts.get(node, ()), DOUBT_COLOUR), run.span, 0.34)

    panels = [(1.5 * lanes_height(len(nodes)), draw), *lanes_panel(fault_lanes(run), run.span)]
    left_out = len(run.nodes) - len(nodes)
    return time_figure(run, panels, f"{left_out} nodes are not shown" * (left_out > 0))
