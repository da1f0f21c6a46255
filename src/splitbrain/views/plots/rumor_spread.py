"""Plots gossip dissemination: the fraction of nodes that know each rumor over time."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.report.number_format import duration
from splitbrain.sim.check.gossip import Spread, measure_spread
from splitbrain.views.plots.canvas import current_canvas, ink
from splitbrain.views.plots.errors import PlotError
from splitbrain.views.plots.fault_names import with_faults
from splitbrain.views.plots.single_run_results import RunView
from splitbrain.views.plots.style import (
    COLOURS,
    caption,
    draw_steps,
    legend_above,
    legend_inside,
    new_figure,
    panels_of,
    seconds,
    time_figure,
    truncate_label,
)
from splitbrain.views.plots.swimlanes import shade

if TYPE_CHECKING:
    from matplotlib.axes import Axes
    from matplotlib.figure import Figure


MAX_LABELLED_RUMORS = 8


def gossip_figure(run: RunView) -> Figure:
    """Plot one dissemination curve per rumor.

    With many rumors, the curves are aligned at their publication time and their mean is added.
    Raises PlotError if no node learned a rumor.
    """
    rumors = _spreads(run)
    if not rumors:
        raise PlotError(
            "no rumor was learned in this run; the gossip plot needs a gossip scenario whose "
            "workload publishes a rumor"
        )
    whole = sum(len(one.times) == one.n for one in rumors.values())
    note = f"{whole} of {len(rumors)} rumors reached all {len(run.nodes)} nodes"
    if run.is_fitted and len(rumors) == 1:
        (only_rumor,) = rumors.values()
        note = f"the rumor reached {len(only_rumor.times):,} of {only_rumor.n:,} nodes"
    if len(rumors) <= MAX_LABELLED_RUMORS:
        panels = [(2.9, lambda axes: _draw_named(axes, run, rumors))]
        figure = time_figure(run, with_faults(run, panels), note)
    else:
        figure, (only,) = new_figure([2.9])
        _draw_many(only, run, rumors)
        caption(figure, run, note)
    axes = panels_of(figure)[0]
    axes.set_ylabel("informed nodes, %")
    axes.axhline(100, color=ink(), linewidth=0.8, linestyle=(0, (2, 2)))
    axes.set_ylim(0, 105)
    return figure


def until_last_news(run: RunView) -> RunView:
    """End the window soon after the last news, fault or violation."""
    rumors = run.facts.rumors
    if not 0 < len(rumors) <= MAX_LABELLED_RUMORS:  # many rumors have a time axis of their own
        return run
    times = [one.arrivals[-1].at_us for one in rumors]
    times += (fault.end_us or fault.start_us for fault in run.faults)
    last_us = max(*times, run.violated_us or 0)
    end_us = last_us + max(1, last_us // 6)
    if last_us == 0 or end_us > 0.9 * run.end_us:
        return run
    note = f"the run lasts {duration(run.end_us)}, but no further node is reached"
    return replace(run.within((0, end_us)), note=note)


def _spreads(run: RunView) -> dict[str, Spread]:
    rumors = run.facts.rumors_until(run.end_us)
    nodes = max([len(run.nodes), *(len(one.arrivals) for one in rumors)])  # some may have joined
    return {
        name: measure_spread(((one.at_us, one.node) for one in arrivals), nodes)
        for name, arrivals, _ in rumors
    }


def _steps(one: Spread, start_us: int, end_us: int) -> tuple[list[float], list[float]]:
    """Return the curve of a rumor's spread up to ``end_us``.

    The x values are seconds since ``start_us``; the y values are the percentage of nodes that know
    the rumor.
    """
    points = [(t, share) for t, share in one.coverage_curve() if t <= end_us]
    times = [one.start, *(t for t, _ in points), end_us]
    shares = [0.0, *(share for _, share in points), points[-1][1]]
    return [seconds(t - start_us) for t in times], [100 * share for share in shares]


def _draw_named(axes: Axes, run: RunView, rumors: dict[str, Spread]) -> None:
    shade(axes, run, letters=True, with_stops=True)
    for number, (rumor, one) in enumerate(rumors.items()):
        draw_steps(axes, number, truncate_label(rumor, 20), *_steps(one, 0, run.end_us))
    if run.is_fitted and len(rumors) == 1:
        return
    if current_canvas().ax is None:
        legend_above(axes, 1.05, title="rumor")
    else:
        legend_inside(axes, title="rumor")


def _draw_many(axes: Axes, run: RunView, rumors: dict[str, Spread]) -> None:
    longest = max(one.t_last for one in rumors.values()) or 1
    span = longest * 11 // 10 + 1
    for one in rumors.values():
        until = min(one.start + span, run.end_us)
        times, shares = _steps(one, one.start, until)
        axes.plot(times, shares, drawstyle="steps-post", color=COLOURS[4], linewidth=0.5, alpha=0.6)
    grid = [span * i // 200 for i in range(201)]
    means = [
        100 * sum(s.informed_fraction_at(s.start + t) for s in rumors.values()) / len(rumors)
        for t in grid
    ]
    label = f"mean of {len(rumors)} rumors"
    axes.plot([seconds(t) for t in grid], means, color=COLOURS[1], linewidth=2.0, label=label)
    axes.set_xlim(0, seconds(span))
    axes.set_xlabel("time since publication, s")
    legend_inside(axes)
