"""Plots gossip dissemination: the share of the live nodes that know each rumor over time.

As in the report, a node counts from when it first learns a rumor, but not while it is down.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import accumulate, pairwise
from typing import TYPE_CHECKING, NamedTuple

from splitbrain._runtime.text import pluralize
from splitbrain.report.number_format import duration
from splitbrain.sim.check.node_stops import DOWN
from splitbrain.sim.node_lists import format_nodes
from splitbrain.views.plots.canvas import current_canvas, ink
from splitbrain.views.plots.errors import PlotError
from splitbrain.views.plots.fault_names import with_faults
from splitbrain.views.plots.single_run_results import RunView, Span
from splitbrain.views.plots.style import (
    COLOURS,
    annotate,
    caption,
    draw_steps,
    legend_above,
    legend_inside,
    new_figure,
    panels_of,
    seconds,
    text_magnification,
    time_figure,
    truncate_label,
)
from splitbrain.views.plots.swimlanes import is_instant, shade, subtract_spans
from splitbrain.views.shown_facts import NamedRumor

if TYPE_CHECKING:
    from matplotlib.axes import Axes
    from matplotlib.figure import Figure


MAX_LABELLED_RUMORS = 8
_CHAR_WIDTH = 0.0105  # as a fraction of the axis


class _Count(NamedTuple):
    """A number of nodes, which is ``counts[i]`` from ``times[i]`` on, and 0 before the first."""

    times: Sequence[int]
    counts: Sequence[int]

    def at(self, at_us: int) -> int:
        """Return the number at some time."""
        index = bisect_right(self.times, at_us)
        return self.counts[index - 1] if index else 0


class _Census:
    """Counts the nodes that are up, and those of them that know or spread a rumor."""

    def __init__(self, run: RunView, rumors: Iterable[NamedRumor]) -> None:
        joined = (arrival.node for rumor in rumors for arrival in rumor.arrivals)
        self.nodes = list(dict.fromkeys((*run.nodes, *joined)))
        self._after_end_us = run.end_us + 1
        self._downs = {
            node: run.facts.stop_spans(node, DOWN, self._after_end_us) for node in run.facts.stops
        }
        self.live = self._count({node: (0, self._after_end_us) for node in self.nodes})
        self.has_crashes = any(count < len(self.nodes) for count in self.live.counts)

    def informed(self, rumor: NamedRumor) -> _Count:
        """Count the live nodes that a rumor has reached."""
        return self._count({one.node: (one.at_us, self._after_end_us) for one in rumor.arrivals})

    def uninformed(self, rumor: NamedRumor, at_us: int) -> list[str]:
        """Return the live nodes that a rumor has not reached at some time."""
        informed = {one.node for one in rumor.arrivals if one.at_us <= at_us}
        down = {
            node
            for node, spans in self._downs.items()
            if any(start <= at_us < end for start, end in spans)
        }
        return [node for node in self.nodes if node not in informed and node not in down]

    def spreading(self, rumor: NamedRumor) -> _Count:
        """Count the nodes that spread a rumor. As in the timeline, a crash ends that too."""
        periods = {}
        for one in rumor.arrivals:
            crashes = [start for start, _ in self._downs.get(one.node, ()) if start >= one.at_us]
            removed_us = rumor.removed_us.get(one.node, self._after_end_us)
            periods[one.node] = one.at_us, min([removed_us, *crashes])
        return self._count(periods)

    def _count(self, periods: Mapping[str, Span]) -> _Count:
        changes: Counter[int] = Counter()
        for node, period in periods.items():
            for start, end in subtract_spans(period, self._downs.get(node, ())):
                changes[start] += 1
                changes[end] -= 1
        times = sorted(at for at, change in changes.items() if change and at < self._after_end_us)
        return _Count(times, list(accumulate(changes[at] for at in times)))

    def percentage(self, count: _Count, at_us: int) -> float:
        """Return a count as a percentage of the nodes that are up at that time."""
        return 100 * count.at(at_us) / max(1, self.live.at(at_us))

    def curve(self, count: _Count, span: Span, origin_us: int) -> tuple[list[float], list[float]]:
        """Return the steps of a `percentage` within ``span``, in seconds since ``origin_us``."""
        start, end = span
        changes = sorted({at for at in (*count.times, *self.live.times) if start < at <= end})
        times = [start, *changes, end]
        x = [seconds(at - origin_us) for at in (start, *times)]
        return x, [0.0, *(self.percentage(count, at) for at in times)]


def gossip_figure(run: RunView) -> Figure:
    """Plot one dissemination curve per rumor.

    With many rumors, the curves are aligned at their publication time and their mean is added.
    Raises PlotError if no node learned a rumor.
    """
    rumors = run.facts.rumors_until(run.end_us)
    if not rumors:
        raise PlotError(
            "no rumor was learned in this run; the gossip plot needs a gossip scenario whose "
            "workload publishes a rumor"
        )
    census = _Census(run, rumors)
    note = _describe_reach(run, census, rumors)
    if len(rumors) <= MAX_LABELLED_RUMORS:
        panels = [(2.9, lambda axes: _draw_named(axes, run, census, rumors))]
        figure = time_figure(run, with_faults(run, panels), note)
    else:
        figure, (only,) = new_figure([2.9])
        _draw_many(only, run, census, rumors)
        caption(figure, run, note)
    axes = panels_of(figure)[0]
    axes.set_ylabel("informed, % of live nodes" if census.has_crashes else "informed nodes, %")
    axes.axhline(100, color=ink(), linewidth=0.8, linestyle=(0, (2, 2)))
    axes.set_ylim(-2, 110)  # a curve at zero would hide behind the axis
    return figure


def _describe_reach(run: RunView, census: _Census, rumors: Sequence[NamedRumor]) -> str:
    live = census.live.at(run.end_us)
    if not live:
        return "no node is up at the end"
    nodes = pluralize(live, "node" if live == len(census.nodes) else "live node")
    reached = [census.informed(one).at(run.end_us) for one in rumors]
    if len(rumors) == 1:
        return f"the rumor reached {reached[0]:,} of {nodes}"
    return f"{reached.count(live)} of {len(rumors)} rumors reached all {nodes}"


def until_last_news(run: RunView) -> RunView:
    """End the window soon after the last news, fault or violation, or the end of a rumor."""
    rumors = run.facts.rumors
    if not 0 < len(rumors) <= MAX_LABELLED_RUMORS:  # many rumors have a time axis of their own
        return run
    times = [one.arrivals[-1].at_us for one in rumors]
    if len(rumors) == 1:
        times += rumors[0].removed_us.values()
    times += (fault.end_us or fault.start_us for fault in run.faults)
    times += (at_us for at_us, _, _ in run.lifecycle)
    last_us = max(*times, run.violated_us or 0)
    end_us = last_us + max(1, last_us // 6)
    if last_us == 0 or end_us > 0.9 * run.end_us:
        return run
    note = f"the run lasts {duration(run.end_us)}, but no further node is reached"
    return replace(run.within((0, end_us)), note=note)


def _draw_named(axes: Axes, run: RunView, census: _Census, rumors: Sequence[NamedRumor]) -> None:
    shade(axes, run, letters=True, with_stops=True)
    shows_spreading = len(rumors) == 1 and bool(rumors[0].removed_us)
    for number, rumor in enumerate(rumors):
        span = rumor.arrivals[0].at_us, run.end_us
        label = "informed" if shows_spreading else truncate_label(rumor.name, 20)
        label += f" (from {rumor.arrivals[0].node})"
        draw_steps(axes, number, label, *census.curve(census.informed(rumor), span, 0))
        if shows_spreading:  # a rumor dies out when this curve reaches zero
            spreading = _without_spikes(run, census.spreading(rumor))
            draw_steps(axes, 1, "still spreading", *census.curve(spreading, span, 0))
    if len(rumors) == 1:
        _label_plateau(axes, run, census, rumors[0])
    if census.has_crashes:
        _label_live_nodes(axes, run, census.live)
    title = None if shows_spreading else "rumor"
    if current_canvas().ax is None:
        legend_above(axes, 1.05, title=title)
    else:
        legend_inside(axes, title=title)


def _without_spikes(run: RunView, count: _Count) -> _Count:
    """Drop the dip between the start of a round and the arrival of its messages.

    Of changes that are too close to tell apart, only the last one is kept.
    """
    times = []
    first_us = count.times[0] if count.times else 0
    for at_us, next_us in pairwise(count.times):
        if not is_instant((first_us, next_us), run.span):
            times.append(at_us)
            first_us = next_us
    times += count.times[-1:]
    return _Count(times, [count.at(at_us) for at_us in times])


def _label_plateau(axes: Axes, run: RunView, census: _Census, rumor: NamedRumor) -> None:
    """Name the live nodes that lack a rumor during its longest standstill, if there is room."""
    informed = census.informed(rumor)
    first_us = max(run.begin_us, rumor.arrivals[0].at_us)
    changes = {at for at in (*informed.times, *census.live.times) if first_us < at < run.end_us}
    plateaus = [
        (start, end)
        for start, end in pairwise([first_us, *sorted(changes), run.end_us])
        if informed.at(start) < census.live.at(start)
    ]
    if not plateaus:
        return
    start, end = max(plateaus, key=lambda span: span[1] - span[0])
    text = f"uninformed: {format_nodes(census.uninformed(rumor, start))}"
    char_us = _CHAR_WIDTH * text_magnification(axes) * (run.end_us - run.begin_us)
    if len(text) * char_us < end - start:
        share = census.percentage(informed, start)
        is_high = share > 80  # the line of 100 % would cross a label above the curve
        place = {"xytext": (0, -4 if is_high else 4), "va": "top" if is_high else "bottom"}
        annotate(axes, text, (seconds((start + end) / 2), share), ha="center", fontsize=8, **place)


def _label_live_nodes(axes: Axes, run: RunView, live: _Count) -> None:
    """Say above the line of 100 % how many nodes it stands for, in each period that has room."""
    char_us = _CHAR_WIDTH * text_magnification(axes) * (run.end_us - run.begin_us)
    changes = [at for at in live.times if run.begin_us < at < run.end_us]
    for start, end in pairwise([run.begin_us, *changes, run.end_us]):
        text = pluralize(live.at(start), "live node")
        if len(text) * char_us < end - start:
            place = seconds((start + end) / 2), 100
            annotate(axes, text, place, xytext=(0, 2), ha="center", va="bottom", fontsize=8)


def _draw_many(axes: Axes, run: RunView, census: _Census, rumors: Sequence[NamedRumor]) -> None:
    longest = max(one.arrivals[-1].at_us - one.arrivals[0].at_us for one in rumors) or 1
    span = longest * 11 // 10 + 1
    grid = [span * i // 200 for i in range(201)]
    means = [0.0] * len(grid)
    for rumor in rumors:
        start = rumor.arrivals[0].at_us
        informed = census.informed(rumor)
        times, shares = census.curve(informed, (start, min(start + span, run.end_us)), start)
        axes.plot(times, shares, drawstyle="steps-post", color=COLOURS[4], linewidth=0.5, alpha=0.6)
        for index, delay_us in enumerate(grid):
            means[index] += census.percentage(informed, start + delay_us) / len(rumors)
    label = f"mean of {len(rumors)} rumors"
    axes.plot([seconds(t) for t in grid], means, color=COLOURS[1], linewidth=2.0, label=label)
    axes.set_xlim(0, seconds(span))
    axes.set_xlabel("time since publication, s")
    legend_inside(axes)
