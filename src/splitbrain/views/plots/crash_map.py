"""Plots a transaction's outcome for each crash point (columns) and crashed node (rows)."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from splitbrain.views.plots.canvas import current_canvas, font_scale
from splitbrain.views.plots.style import add_title_and_note, legend_above, plot_style, save

if TYPE_CHECKING:
    from matplotlib.figure import Figure

    from splitbrain.search.crash_map import CrashMap


OUTCOME_STYLES = {
    "committed": ("#009E73", ""),
    "aborted": ("#56B4E9", "//"),
    "blocked": ("#E69F00", "xx"),
    "split": ("#000000", ""),
    "nothing": ("#EEEEEE", ""),
}
"""Colour and hatch pattern for each transaction outcome, distinguishable in greyscale."""


def plot_crash_map(found: CrashMap, path: str | Path) -> Path:
    """Plot the transaction outcome at each crash point and save the plot to ``path``.

    Raises:
        PlotError: If the file extension is not supported.
        MissingExtra: If matplotlib is not installed.
    """
    with plot_style():
        return save(crash_map_figure(found), path)


def crash_map_figure(found: CrashMap) -> Figure:
    """Draw the figure of `plot_crash_map`."""
    from matplotlib.patches import Patch

    count = len(found.instants)
    size = (max(6.5, 0.16 * count + 1.8), 0.28 * len(found.rows) + 1.9)
    figure, (axes,) = current_canvas().subplots(size, [1], 1, share=False)
    for at, row in enumerate(found.rows):
        for k, fate in enumerate(row.fates):
            if fate is None:
                continue
            colour, hatch = OUTCOME_STYLES[fate]
            axes.bar(
                k, 0.86, 1.0, at - 0.43, color=colour, hatch=hatch, edgecolor="white", linewidth=0.4
            )
    labels = [f"{row.node} {'recovers' if row.recovers else 'stays down'}" for row in found.rows]
    axes.set_yticks(range(len(labels)), labels, fontsize=7.5 * font_scale())
    axes.set_ylim(len(labels) - 0.4, -0.6)
    axes.set_xlim(-0.6, count - 0.4)
    starts = [k for k in range(count) if k == 0 or found.times_us[k] != found.times_us[k - 1]]
    first = found.times_us[0]
    axes.set_xticks(
        [k - 0.5 for k in starts], [f"{(found.times_us[k] - first) / 1000:g}" for k in starts]
    )
    axes.set_xlabel("crash point, grouped by time since the transaction began, ms")
    seen = dict.fromkeys(fate for row in found.rows for fate in row.fates)
    handles = [
        Patch(
            facecolor=OUTCOME_STYLES[fate][0],
            hatch=OUTCOME_STYLES[fate][1],
            edgecolor="white",
            label=fate,
        )
        for fate in OUTCOME_STYLES
        if fate in seen
    ]
    legend_above(axes, ncols=5, handles=handles)
    note = f"scenario {found.scenario} · seed {found.seed} · map {found.digest}"
    name = found.transaction_name or found.transaction
    title = f"Outcome of transaction {name} by crash point"
    if found.crashes > 1:
        title = f"Worst outcome of transaction {name} by the first of two crashes"
        note = f"blank: not tried · {note}"
    add_title_and_note(figure, note, title)
    return figure
