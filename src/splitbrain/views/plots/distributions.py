"""CDF plots of operation latencies in one run, and of metrics across seeds.

Operations that did not succeed count as the slowest.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.report.metric_labels import label_of
from splitbrain.views.plots.errors import PlotError
from splitbrain.views.plots.single_run_results import RunView
from splitbrain.views.plots.style import (
    add_caption,
    caption,
    draw_steps,
    label_log_axis,
    legend_inside,
    new_figure,
)

if TYPE_CHECKING:
    from matplotlib.axes import Axes
    from matplotlib.figure import Figure

    from splitbrain.views.plots.campaign_and_sweep_results import ManyRuns


MAX_PANELS = 6
MAX_CURVES = 8
_LOG_SCALE_RATIO = 30
"""The x axis is logarithmic if the ratio of largest to smallest value exceeds this."""


class Curve(NamedTuple):
    """Samples of one CDF. Trials that produced no value are treated as infinitely large."""

    values: Sequence[float]
    trials: int


Curves = dict[str, Curve]


# -- one run: operation latency -----------------------------------------------------------------


def latency_figure(run: RunView) -> Figure:
    """Plot latency percentiles for each operation type.

    Operations that did not succeed count as infinitely slow. Raises PlotError if none succeeded.
    """
    begin, end = run.span
    here = [one for one in run.operations if begin <= one.invoked_us <= end]
    curves: Curves = {}
    for name in sorted({one.name for one in here}):
        of_name = [one for one in here if one.name == name]
        ended = (one.latency_us for one in of_name if one.kind == "ok")
        times = [us / 1000 for us in ended if us is not None]
        if times:
            curves[f"{name} ({len(of_name):,})"] = Curve(times, len(of_name))
    if not curves:
        raise PlotError(
            "no client operation succeeded in this run; there are no latencies to plot, so check "
            "the scenario's traffic settings"
        )
    figure, (axes,) = new_figure([3.2])
    shown = sorted(curves, key=lambda name: -curves[name].trials)[:MAX_CURVES]
    _draw(axes, {name: curve for name, curve in curves.items() if name in shown})
    _set_percentile_scale(axes, max(curve.trials for curve in curves.values()))
    axes.set_xlabel("latency, ms")
    axes.set_ylabel("percentile")
    legend_inside(axes, title="operation")
    note = "operations that did not succeed count as infinitely slow"
    if len(shown) < (types := len({one.name for one in here})):
        note += f" · {len(shown)} of {types} types: the most frequent of those that succeeded"
    caption(figure, run, note)
    return figure


def _set_percentile_scale(axes: Axes, count: int) -> None:
    """Scale the axis so that the percentiles 90, 99, 99.9, … are evenly spaced.

    The axis ends at the highest percentile that ``count`` samples can resolve.
    """
    import numpy

    least = 0.5 / max(count, 2)

    def nines(percent: Any) -> Any:
        return -numpy.log10(numpy.maximum(1 - numpy.asarray(percent) / 100, least))

    def back(height: Any) -> Any:
        return 100 * (1 - 10.0 ** -numpy.asarray(height))

    axes.set_yscale("function", functions=(nines, back))
    axes.set_ylim(0, 100 * (1 - least))
    ticks = [0, 50, 90, 99, 99.9, 99.99, 99.999]
    axes.set_yticks([tick for tick in ticks if 1 - tick / 100 > least])
    axes.yaxis.set_major_formatter(lambda value, _: f"{value:.6g}")


# -- many runs ----------------------------------------------------------------------------------


def distributions_figure(
    runs: ManyRuns, metrics: Sequence[str], *, has_fixed_axes: bool = False
) -> Figure:
    """Plot the CDF of each metric across seeds, with one curve per sweep setting.

    Metrics share a panel if they differ only in their detector or rumor, such as ``qos.phi.t_d``
    and ``qos.fixed.t_d``. With ``has_fixed_axes``, all whose paths end in the same part do.
    """
    panels = _panels(runs, metrics, has_fixed_axes=has_fixed_axes)
    if not panels:
        raise PlotError("no run has a value for the selected metrics; choose another --metric")
    return _figure(runs, panels)


def _panels(
    runs: ManyRuns, metrics: Sequence[str], *, has_fixed_axes: bool = False
) -> dict[str, Curves]:
    """Group the metrics' CDF curves into panels, keyed by panel title."""
    groups: dict[str, list[str]] = {}
    for metric in metrics:
        group = metric.rpartition(".")[2] if has_fixed_axes else _split_label(metric)[1]
        groups.setdefault(group, []).append(metric)
    panels: dict[str, Curves] = {}
    for paths in groups.values():
        title, _ = _title_and_curve_names(paths)
        curves = _curves(runs, paths)
        if any(curve.values for curve in curves.values()):
            panels[title] = curves
    return panels


def _title_and_curve_names(paths: Sequence[str]) -> tuple[str, dict[str, str]]:
    """Return the title of a panel, and the name of each of its metrics in the legend."""
    first = label_of(paths[0])
    if len(paths) == 1:
        return first.heading, {paths[0]: ""}
    titles = {_split_label(path)[1] for path in paths}
    if len(titles) == 1:
        return titles.pop(), {path: _split_label(path)[0] for path in paths}
    last_part = paths[0].rpartition(".")[2].removesuffix("_us")
    title = first._replace(words=last_part, subject="").heading
    return title, {path: label_of(path).name for path in paths}


def _split_label(key: str) -> tuple[str, str]:
    """Return what sets a metric's curve apart from others in its panel, and the panel's title."""
    label = label_of(key)
    if label.subject:
        return label.subject, label._replace(subject="").heading
    parent, _, last = label.words.rpartition(".")
    return parent, label._replace(words=last).heading


def _curves(runs: ManyRuns, paths: Sequence[str]) -> Curves:
    from splitbrain.search.sweeps.sweep_metrics import values_by_key

    found: Curves = {}
    settings: dict[str, list[dict[str, float]]] = {}
    for row in runs.rows:
        settings.setdefault(_settings_label(row["settings"]), []).append(values_by_key(row))
    _, names = _title_and_curve_names(paths)
    for path, name in names.items():
        scale = label_of(path).scale
        for setting, rows in settings.items():
            values = [row[path] * scale for row in rows if path in row]
            words = [name] if len(names) > 1 else []
            if setting:
                words.append(setting)
            found[" ".join(words)] = Curve(values, len(rows))
    return found


def _settings_label(settings: Mapping[str, Any]) -> str:
    return ", ".join(f"{path}={value}" for path, value in settings.items())


def _figure(runs: ManyRuns, panels: dict[str, Curves]) -> Figure:
    shown = dict(list(panels.items())[:MAX_PANELS])
    figure, axes = new_figure([2.3] * len(shown), share=False)
    for panel, (title, curves) in zip(axes, shown.items(), strict=True):
        _draw(panel, dict(list(curves.items())[:MAX_CURVES]))
        panel.set_xlabel(title)
        panel.set_ylabel("cumulative % of runs")
        panel.set_ylim(0, 103)
        if any(curves):
            panel.legend(loc="center left", bbox_to_anchor=(1.01, 0.5))
    notes = []
    if any(
        len(curve.values) < curve.trials for curves in shown.values() for curve in curves.values()
    ):
        notes.append("a curve ends below 100 % if some runs have no value for the metric")
    if len(panels) > MAX_PANELS or any(len(curves) > MAX_CURVES for curves in panels.values()):
        notes.append("some curves are omitted")
    title = f"{runs.name}: distribution across seeds"
    add_caption(figure, title=title, settings=runs.settings, source=runs.source, notes=notes)
    return figure


# -- curves -------------------------------------------------------------------------------------


def _draw(axes: Axes, curves: Curves) -> None:
    values = [value for curve in curves.values() for value in curve.values]
    lowest, highest = min(values), max(values)
    wide = lowest > 0 and highest > _LOG_SCALE_RATIO * lowest
    right = highest * 1.15 if wide else highest + 0.05 * (highest - lowest or 1)
    left = lowest / 1.15 if wide else lowest - 0.05 * (highest - lowest or 1)
    for number, (label, curve) in enumerate(curves.items()):
        draw_steps(axes, number, label, *_steps(curve, left, right))
    if wide:
        axes.set_xscale("log")
    axes.set_xlim(left, right)
    if wide:
        label_log_axis(axes.xaxis)


def _steps(curve: Curve, left: float, right: float) -> tuple[list[float], list[float]]:
    """Return the x and y (per cent) coordinates of the empirical CDF."""
    ordered = sorted(curve.values)
    shares = [100 * rank / curve.trials for rank in range(1, len(ordered) + 1)]
    last = shares[-1] if shares else 0.0
    return [left, *ordered, right], [0.0, *shares, last]
