"""Plots as matplotlib figures: the user's axes and style, and the options of size and text."""

from __future__ import annotations

from dataclasses import replace

import pytest

import splitbrain as sb
from splitbrain.views.plots import PlotError, view
from splitbrain.views.plots.style import label_log_axis
from tests.views.plots.plot_scenarios import gossip, ran

matplotlib = pytest.importorskip("matplotlib")
from matplotlib.figure import Figure  # noqa: E402

pytestmark = pytest.mark.moderate


@pytest.fixture(scope="module")
def rumor():
    return ran({**gossip(1), "duration": "5s"})


def test_figure_follows_rcparams(rumor) -> None:
    style = {"font.size": 18, "axes.prop_cycle": "cycler(color=['red'])", "figure.figsize": (9, 5)}
    with matplotlib.rc_context(style):
        figure = sb.figure(rumor)
    axes = figure.axes[0]
    assert tuple(figure.get_size_inches()) == (9, 5)
    assert axes.lines[0].get_color() == "red"
    assert (axes.yaxis.label.get_size(), axes.texts[0].get_size()) == (18, 14)
    assert figure.get_suptitle() == "Rumors" and rumor.digest[:8] in figure.get_supxlabel()


def test_drawing_into_an_axes_leaves_the_rest_of_the_figure_alone(rumor) -> None:
    figure = Figure()
    theirs, ours = figure.subplots(2)
    theirs.set_ylabel("$x$")
    assert sb.figure(rumor, ax=ours, title="$n = 12$") is figure
    assert figure.axes == [theirs, ours] and not figure.texts and not theirs.lines
    assert (theirs.get_ylabel(), ours.get_ylabel()) == ("$x$", "informed nodes, %")
    assert ours.get_title() == "$n = 12$"


def test_legend_in_the_users_axes_avoids_the_curve_unless_rcparams_place_it(rumor) -> None:
    def legend_centre(style):
        axes = Figure().subplots()
        with matplotlib.rc_context(style):
            sb.figure(rumor, ax=axes)
        axes.plot([0.7, 1], [0.08, 0.08], transform=axes.transAxes)  # through the lower right
        box = axes.get_legend().get_window_extent().transformed(axes.transAxes.inverted())
        return (box.x0 + box.x1) / 2, (box.y0 + box.y1) / 2

    x, y = legend_centre({})
    assert x < 0.7 or y > 0.3
    x, y = legend_centre({"legend.loc": "upper left"})
    assert x < 0.3 and y > 0.7


@pytest.mark.parametrize(("style", "length"), [({}, 3), ({"legend.handlelength": 1}, 1)])
def test_legend_handles_fit_a_dash_pattern_unless_rcparams_set_them(rumor, style, length) -> None:
    with matplotlib.rc_context(style):
        assert sb.figure(rumor).axes[0].get_legend().handlelength == length


def test_labels_from_a_run_are_not_parsed_as_math(rumor) -> None:
    assert sb.figure(replace(view(rumor), title="$a$")).get_suptitle() == r"\$a\$"


@pytest.mark.slow
def test_several_panels_need_a_subfigure(run) -> None:
    with pytest.raises(PlotError, match=r"has 3 panels.*fig="):
        sb.figure(run, ax=Figure().subplots())
    figure = Figure()
    left, right = figure.subfigures(1, 2)
    assert sb.figure(run, fig=right) is figure
    assert (len(left.axes), len(right.axes)) == (0, 3)


@pytest.mark.parametrize(
    "options",
    [{"size": (0, 3)}, {"size": "6x4"}, {"dpi": -1}, {"size": (99, 99), "dpi": 2000}, {"ax": [1]}],
)
def test_invalid_options_are_rejected(rumor, options) -> None:
    with pytest.raises(PlotError, match=next(iter(options))):
        sb.figure(rumor, **options)


@pytest.mark.slow
def test_sweeps_campaigns_and_crash_maps_draw_into_an_axes() -> None:
    from splitbrain.search.crash_map import crash_map

    scenario = {**gossip(1), "duration": "3s", "metrics": ["gossip"]}
    sweep = sb.sweep(scenario, {"nodes": [4, 5]}, 2, workers=1)
    crashes = crash_map(sb.load("two-phase-participant-crash"), nodes=("n1",))
    figure = Figure()
    axes = figure.subplots(3)
    sb.figure(sweep, ax=axes[0], metrics=sweep.metrics[:1])
    sb.figure(sweep, "cdf", ax=axes[1], metrics=sweep.metrics[:1])
    sb.figure(crashes, ax=axes[2])
    assert len(figure.axes) == 3 and all(one.has_data() for one in axes)


@pytest.mark.parametrize("limits", [(11, 900), (21, 49), (100, 101), (0.3, 3000)])
def test_logarithmic_axis_has_two_labels(limits) -> None:
    axes = Figure().subplots()
    axes.set(yscale="log", ylim=limits)
    label_log_axis(axes.yaxis)
    assert sum(limits[0] <= tick <= limits[1] for tick in axes.get_yticks()) >= 2


@pytest.mark.slow
def test_a_stored_sweep_is_plotted_with_the_metrics_it_was_last_given(tmp_path):
    def titles(source, **options):
        return [axes.get_title("left") for axes in sb.figure(source, **options).axes]

    scenario = {**gossip(1), "duration": "3s", "metrics": ["gossip"]}
    arguments = scenario, {"nodes": [4, 5]}, 2
    first, second, *_ = sb.sweep(*arguments, out=tmp_path).metrics
    sweep = sb.sweep(*arguments, metrics=[second], out=tmp_path, resume=True)
    assert titles(tmp_path) == titles(sweep)
    assert titles(tmp_path, metrics=[first]) == titles(sweep, metrics=[first]) != titles(sweep)


def test_a_sweep_whose_panels_leave_a_gap_in_the_grid_is_returned():
    sweep = sb.sweep("abd-register", {"link.loss": [0, 0.01]}, seeds=1, duration="2s", faults=[])
    wanted = [*sweep.metrics[:4], "operations.latency_us.p90"]
    assert len(sb.figure(sweep, metrics=wanted).axes) == 5
