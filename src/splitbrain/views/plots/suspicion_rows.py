"""Draws every suspicion of a run, in one row for each suspected node."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.report.run_timeline.facts import group_by, with_verb
from splitbrain.sim.node_lists import format_nodes
from splitbrain.views.plots.canvas import font_scale
from splitbrain.views.plots.single_run_results import RunView
from splitbrain.views.plots.style import COLOURS, Panel, legend_above, seconds, truncate_label
from splitbrain.views.plots.suspicion_data import Ground, ShownSuspicion
from splitbrain.views.plots.swimlanes import Lane, draw_lanes, is_instant, shade

if TYPE_CHECKING:
    from matplotlib.axes import Axes


class Look(NamedTuple):
    """How the suspicions with one ground are named and drawn."""

    label: str
    colour: str
    fill: str
    hatch: str | None
    marker: str


LOOKS = {
    Ground.DOWN: Look("right: it is down", COLOURS[0], COLOURS[0], None, "o"),
    Ground.NONE: Look("wrong: it is alive", COLOURS[1], "#FBE3D0", "xxxxxx", "X"),
    Ground.PARTITION: Look("across a partition", "#9B3D8F", "#F3E1F0", "//////", "D"),
    Ground.STARTUP: Look("not yet heard from", "#5A5A5A", "#FFFFFF", None, "s"),
}
_MAX_ROWS = 10
_ROW_HEIGHT = 0.25  # inches
_THICK = 0.76  # of all stripes together, as a fraction of the row
_MAX_LABEL = 25


class _Row(NamedTuple):
    label: str
    suspicions: Sequence[ShownSuspicion]


def suspicions_panel(
    run: RunView,
    suspicions: Sequence[ShownSuspicion],
    detectors: Sequence[str],
    *,
    has_letters: bool,
) -> Panel:
    """Return a panel in which each row has a stripe for each monitor."""
    rows = [*_arrange_rows(run, suspicions, detectors)]

    def draw(axes: Axes) -> None:
        draw_lanes(axes, [Lane(row.label, ()) for row in rows], run.span)
        shade(axes, run, letters=has_letters, with_stops=True)
        _draw_suspicions(axes, run, rows)
        _add_legend(axes, run, suspicions, 1.1 if has_letters else 1.0)

    return _ROW_HEIGHT * len(rows) + 0.3, draw


def _arrange_rows(
    run: RunView, suspicions: Sequence[ShownSuspicion], detectors: Sequence[str]
) -> Iterator[_Row]:
    """Yield each detector's rows. If there are too many, nodes of one kind share a row."""
    by_detector = group_by(suspicions, lambda one: one.detector)
    places = {node: place for place, node in enumerate(run.nodes)}
    needed = len({(one.detector, one.target) for one in suspicions})
    limit = needed if needed <= _MAX_ROWS else max(2, _MAX_ROWS // len(detectors))
    for detector in detectors:
        prefix = f"{truncate_label(detector, 16)}: " if len(detectors) > 1 else ""
        by_target = group_by(by_detector.get(detector, ()), lambda one: one.target)
        targets = sorted(by_target, key=lambda node: places.get(node, len(places)))
        groups = [[node] for node in targets]
        if len(targets) > limit:
            crashed = [node for node in targets if run.downs(node)]
            others = [node for node in targets if node not in crashed]
            own_rows = [[node] for node in crashed] if len(crashed) < limit else [crashed]
            groups = [*own_rows, others] if others else own_rows
        for group in groups:
            own = [one for node in group for one in by_target[node]]
            yield _Row(prefix + _describe_row(own, group), own)
        if not groups:
            yield _Row(f"{prefix}no suspicion", ())


def _describe_row(suspicions: Sequence[ShownSuspicion], targets: Sequence[str]) -> str:
    monitors = list(dict.fromkeys(one.monitor for one in suspicions))
    whom = format_nodes(targets)
    if len(targets) > 1:
        is_short = len(whom) <= _MAX_LABEL // 2
        return f"suspicions of {whom}" if is_short else f"suspicions of {len(targets)} nodes"
    text = f"{with_verb(monitors, 'suspects', 'suspect')} {whom}"
    is_short = len(text) <= _MAX_LABEL or len(monitors) == 1
    return text if is_short else f"{len(monitors)} nodes suspect {whom}"


def _draw_suspicions(axes: Axes, run: RunView, rows: Sequence[_Row]) -> None:
    """Draw each suspicion as a bar, or as a tick if it is too short for that."""
    from matplotlib.collections import PolyCollection

    places = {node: place for place, node in enumerate(run.nodes)}
    boxes: dict[Ground, list[list[tuple[float, float]]]] = {}
    ticks: dict[Ground, list[tuple[float, float]]] = {}
    for number, row in enumerate(rows):
        monitors = dict.fromkeys(one.monitor for one in row.suspicions)
        ordered = sorted(monitors, key=lambda node: places.get(node, len(places)))
        stripes = {node: stripe for stripe, node in enumerate(ordered)}
        for one in row.suspicions:
            thick = _THICK / len(stripes)
            top = number - _THICK / 2 + thick * stripes[one.monitor]
            for ground, span in one.parts():
                left, right = map(seconds, span)
                if is_instant(span, run.span):
                    ticks.setdefault(ground, []).append((left, top + thick / 2))
                else:
                    box = [(left, top), (right, top), (right, top + thick), (left, top + thick)]
                    boxes.setdefault(ground, []).append(box)
    for ground, look in LOOKS.items():
        if ground in boxes:
            bars = PolyCollection(boxes[ground], label=look.label, **_bar_style(look))
            axes.add_collection(bars, autolim=False)
        if ground in ticks:
            x, y = zip(*ticks[ground], strict=True)
            axes.plot(x, y, label=look.label, clip_on=False, zorder=3, **_tick_style(look))
    for number in range(1, len(rows)):
        axes.axhline(number - 0.5, color="#80808040", linewidth=0.5, zorder=0)


def _bar_style(look: Look) -> dict[str, Any]:
    return {"facecolor": look.fill, "edgecolor": look.colour, "hatch": look.hatch, "linewidth": 0.5}


def _tick_style(look: Look) -> dict[str, Any]:
    """Return a tick, or a dot for a right suspicion, so that it differs in more than colour."""
    marker, size = ("o", 3) if look is LOOKS[Ground.DOWN] else ("|", 7)
    style = {"marker": marker, "ms": size * font_scale(), "mew": 1.6}
    return {**style, "linestyle": "none", "color": look.colour}


def _add_legend(
    axes: Axes, run: RunView, suspicions: Sequence[ShownSuspicion], above: float
) -> None:
    """Explain the looks, and count the suspicions by their ground when they began."""
    from matplotlib.legend_handler import HandlerTuple
    from matplotlib.lines import Line2D
    from matplotlib.patches import Patch

    counts = Counter(one.ground for one in suspicions)
    parts = [part for one in suspicions for part in one.parts()]
    drawn = {ground for ground, _ in parts}
    with_ticks = {ground for ground, span in parts if is_instant(span, run.span)}
    handles: dict[str, Any] = {}
    for ground, look in LOOKS.items():
        if ground in drawn or ground in counts:
            label = f"{look.label} ({counts[ground]:,})" if counts[ground] else look.label
            bar = Patch(**_bar_style(look))
            tick = Line2D([], [], **_tick_style(look))
            handles[label] = (tick, bar) if ground in with_ticks else bar
    if handles:
        legend_above(
            axes,
            above,
            handles=list(handles.values()),
            labels=list(handles),
            handler_map={tuple: HandlerTuple(ndivide=None, pad=0)},
            handlelength=2.4 if with_ticks else 1.6,
            columnspacing=1.2,
        )
