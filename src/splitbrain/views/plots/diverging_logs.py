"""Draws the entries at which Raft's logs conflict, as the paper's figures 7 and 8 do."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import cycle
from typing import TYPE_CHECKING, Any

from splitbrain.views.plots.canvas import current_canvas, font_scale, ink, paper
from splitbrain.views.plots.single_run_results import RunView
from splitbrain.views.plots.story import Divergence, LogTerms
from splitbrain.views.plots.style import VIOLATION_COLOUR, Panel, seconds

if TYPE_CHECKING:
    from matplotlib.axes import Axes

MAX_ROWS = 9
_COLUMNS = 12
_AGREEING_COLUMNS = 3
_TERM_COLOURS = ("#CAB2D6", "#D9D9D9", "#FBB4AE", "#8DD3C7", "#E5D8BD", "#FDDAEC")
"""These avoid blue, orange and yellow, which stand for the states of nodes."""
_HEADER_ROWS = 2.4


def logs_panel(run: RunView) -> Panel | None:
    """Return a panel without a time axis, or None if no logs diverge within the window."""
    found = run.story.divergence
    if found is None or current_canvas().ax is not None:
        return None
    if not run.begin_us <= found.at_us <= run.end_us:
        return None
    terms = {log[found.first_index] for log in found.after.values() if found.first_index in log}
    if run.is_fitted and not found.overwritten and len(terms) < 2:  # the table shows no conflict
        return None
    losers = {node for node, _, _ in found.overwritten}
    notable = sorted(found.before, key=lambda node: node not in losers)[:MAX_ROWS]
    nodes = [node for node in found.before if node in notable]
    return 0.2 * (len(nodes) + _HEADER_ROWS), lambda axes: _draw_logs(axes, found, nodes)


def logs_note(run: RunView) -> str:
    """Explain the cells of the `logs_panel`, for the footer."""
    found = run.story.divergence
    note = "each cell of a log shows its entry's term; a red outline marks an overwritten entry"
    if found is not None and found.appended:
        return f"{note}, and is dashed if the entry was appended later"
    return note


def _draw_logs(axes: Axes, found: Divergence, nodes: list[str]) -> None:
    axes.set_axis_off()
    final = "Logs at the end"
    if not found.overwritten:
        _draw_table(axes, 0, final, found.after, found, nodes)
        return
    title = f"Logs at {seconds(found.at_us):.3f} s"
    if found.leader:
        title += f", when {found.leader.node} wins term {found.leader.term}"
    _draw_table(axes, 0, title, found.before, found, nodes)
    _draw_table(axes, 0.53, final, found.after, found, nodes)


def _draw_table(
    axes: Axes,
    left: float,
    title: str,
    logs: Mapping[str, LogTerms],
    found: Divergence,
    nodes: list[str],
) -> None:
    """Draw one row for each log, in the half of the panel that begins at ``left``."""
    from matplotlib.patches import Rectangle

    width, height = 0.44 / _COLUMNS, 1 / (len(nodes) + _HEADER_ROWS)
    first = max(1, found.first_index - _AGREEING_COLUMNS)
    indexes = range(first, first + _COLUMNS)

    both = (*found.before.values(), *found.after.values())
    terms = sorted({log[index] for log in both for index in indexes if index in log})
    colours = dict(zip(terms, cycle(_TERM_COLOURS)))
    appended = found.appended if logs is found.before else frozenset()

    def write(text: str, column: float, row: float, fontsize: float = 7, **look: Any) -> None:
        x, y = left + column * width, 1 - (row + _HEADER_ROWS + 0.5) * height
        look = {"ha": "center", "va": "center_baseline", **look}
        axes.text(x, y, text, transform=axes.transAxes, fontsize=fontsize * font_scale(), **look)

    write(title, 0, -2.2, ha="left", fontsize=8)
    write("index", -0.2, -1, ha="right", fontsize=6)
    for column, index in enumerate(indexes):
        if len(str(index)) < 4 or column % 3 == 0:
            write(str(index), column + 0.5, -1, fontsize=6, in_layout=False)
    for row, node in enumerate(nodes):
        write(node, -0.2, row, ha="right", fontsize=7.5)
        later = {index: term for owner, index, term in appended if owner == node}
        log = {**logs[node], **later}
        for column, index in enumerate(indexes):
            if (term := log.get(index)) is None:
                continue
            is_lost = logs is found.before and (node, index, term) in found.overwritten
            corner = left + column * width, 1 - (row + _HEADER_ROWS + 0.92) * height
            cell = Rectangle(corner, width, 0.84 * height, transform=axes.transAxes, clip_on=False)
            fill, text_colour = (paper(), ink()) if index in later else (colours[term], "black")
            # A cell lies within the panel, so the layout need not take the time to measure it.
            cell.set(facecolor=fill, edgecolor=ink(), lw=0.4, in_layout=False)
            if is_lost:
                cell.set(edgecolor=VIOLATION_COLOUR, lw=1.6, zorder=2)
            elif index in later:
                cell.set(edgecolor=VIOLATION_COLOUR, lw=0.9, linestyle=(0, (2, 1.5)))
            axes.add_artist(cell)
            write(str(term), column + 0.5, row, color=text_colour, in_layout=False)
        if log and min(log) > first + 2:  # there is room for the word
            write("in a snapshot", 0, row, ha="left", fontsize=6)
        if log and max(log) < first:
            write(f"ends at index {max(log)}", 0, row, ha="left", fontsize=6)
        if log and max(log) > indexes[-1]:
            write("…", _COLUMNS + 0.1, row, ha="left")
