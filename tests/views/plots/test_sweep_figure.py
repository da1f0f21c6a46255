"""Tests for the axes, offsets and note of the sweep plot."""

import math
from itertools import product
from random import Random

import pytest

import splitbrain as sb
from splitbrain._api.plots import plan_plot
from splitbrain.search.sweeps.sweep_table import points
from splitbrain.views.plots.campaign_and_sweep_results import ManyRuns
from splitbrain.views.plots.plot_filters import Choice
from splitbrain.views.plots.setting_names import setting_words
from splitbrain.views.plots.style import plot_style
from splitbrain.views.plots.sweep_axis import x_positions
from splitbrain.views.plots.sweep_figure import sweep_figure

pytestmark = pytest.mark.moderate


pytest.importorskip("matplotlib")


def drawn(*samples):
    """Plot two lines over three timeouts, with one seed for each sample of the metric."""
    vary = (("timeout", ("20s", "6s", "8s")), ("mode", ("a", "b")))
    rows = [
        {"job": job, "settings": {"timeout": x, "mode": m}, "verdict": "ok", "metrics": {"y": y}}
        for job, (x, m, y) in enumerate(product(vary[0][1], vary[1][1], samples))
    ]
    sweep = ManyRuns("sweep", "x", "", tuple(range(len(samples))), tuple(rows), vary)
    with plot_style():
        return sweep_figure(sweep, points(sweep, rows, ["y"]), ["y"])


def line_positions(figure):
    return [list(one.lines[0].get_xdata()) for one in figure.axes[0].containers]


def note(figure):
    return " ".join(text.get_text() for text in figure.findobj(lambda a: hasattr(a, "get_text")))


@pytest.mark.parametrize(
    ("values", "positions", "scale"),
    [
        (["6s", "8s", "14000ms"], [0, 0.5, 2], ""),
        ([10, 2, 4], [2, 0, 0.5], ""),
        ([0, "10%", "40%"], [0, 0.5, 2], ""),
        (["1kB", "10kB", "1MB"], [0, 2 / 3, 2], "log scale"),
        ([0, "100%", "1%"], [0, 2, 0.02], ""),
        (["unbounded", 200, 10], [0, 1, 2], ""),
        ([True, False], [0, 1], ""),
        ([None, {"a": 1}, [2]], [0, 1, 2], ""),
        ([5], [0], ""),
    ],
)
def test_quantities_are_placed_to_scale(values, positions, scale):
    assert x_positions(values) == (pytest.approx(positions), scale)


@pytest.mark.slow
def test_one_seed_has_no_offsets_and_promises_no_interval():
    figure = drawn(3)
    assert line_positions(figure) == [pytest.approx([0, 2 / 7, 2])] * 2
    assert "95 % CI" not in note(figure)


@pytest.mark.slow
def test_error_bars_are_offset_and_end_at_zero():
    figure = drawn(0, 10)
    first, second = line_positions(figure)
    bottom, top = figure.axes[0].get_ylim()
    assert first != second and "95 % CI" in note(figure)
    assert -0.05 * top < bottom <= 0


@pytest.mark.slow
def test_a_negative_sample_keeps_the_whole_interval():
    assert drawn(-1, 9).axes[0].get_ylim()[0] < 4 - 12.7 * 5  # t = 12.7 for two samples


def drawn_against(values, result):
    rows = [
        {"job": job, "settings": {"x": x}, "verdict": "ok", "metrics": {"y": result(x)}}
        for job, x in enumerate(values)
    ]
    sweep = ManyRuns("sweep", "x", "", (1,), tuple(rows), (("x", tuple(values)),))
    with plot_style():
        return sweep_figure(sweep, points(sweep, rows, ["y"]), ["y"]).axes[0]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(20))
def test_a_proportional_result_is_a_straight_line(seed):
    random = Random(seed)
    candidates = [0, 1, 2, 3, 4, 5, 8, 10, 16, 30, 64, 100, 101, 1000, 10_000]
    values = [1, 2, 4, 8] if seed == 0 else random.sample(candidates, random.randint(3, 6))
    axes = drawn_against(values, lambda x: 3 * x)
    pixels = sorted(axes.transData.transform(axes.containers[0].lines[0].get_xydata()).tolist())
    (left, bottom), (right, top) = pixels[0], pixels[-1]
    on_the_line = [bottom + (top - bottom) * (x - left) / (right - left) for x, _ in pixels]
    assert [y for _, y in pixels] == pytest.approx(on_the_line)


@pytest.mark.slow
def test_a_logarithmic_result_keeps_a_linear_y_axis():
    axes = drawn_against([10, 100, 1000, 10_000], math.log)
    assert (axes.get_xlabel(), axes.get_yscale()) == ("x (log scale)", "linear")


@pytest.mark.slow
def test_the_caller_can_format_the_y_axis_of_a_figure_with_a_logarithmic_x_axis():
    scenario = {"protocol": "heartbeat", "nodes": 2, "duration": "2s", "checks": []}
    result = sb.sweep(scenario, {"interval": ["5ms", "10ms", "500ms"]}, seeds=1)
    (axes,) = sb.figure(result, metrics=["messages"]).axes
    axes.ticklabel_format(axis="y", scilimits=(0, 0))
    axes.set_ylim(0, 1000)
    assert "log scale" in axes.get_xlabel() and axes.get_ylim() == (0, 1000)


@pytest.mark.slow
def test_a_value_next_to_another_keeps_only_its_tick():
    axes = drawn_against([0, 1, 50, 100], float)
    assert [label.get_text() for label in axes.get_xticklabels()] == ["0", "", "50", "100"]


@pytest.mark.parametrize(
    ("path", "nouns", "words"),
    [
        ("faults.0.for", ["crash"], "length of the crash"),
        ("faults.2.at", ["crash", "pause", "crash"], "start of crash 2"),
        ("faults.1.loss", ["crash", "link fault"], "loss of the link fault"),
        ("faults.0.for", [], "length of fault 1"),
        ("faults.0.crash.random", ["crash"], "number of nodes in the crash"),
        ("parameters.election_timeout", [], "election timeout"),
    ],
)
def test_a_setting_is_named_in_words(path, nouns, words):
    assert setting_words(path, nouns) == words


def image_axes(sweep):
    with plot_style():
        return plan_plot(sweep, None, Choice(), (), None, {}).figure().axes[0]


@pytest.mark.slow
def test_a_stored_sweep_names_the_fault_whose_length_it_varies(tmp_path):
    scenario = {"protocol": "gossip", "faults": [{"at": "1s", "for": "1s", "pause": "n2"}]}
    sweep = sb.sweep(scenario, {"faults.0.for": ["1s", "2s"]}, seeds=1, out=tmp_path / "sweep")
    for source in (sweep, tmp_path / "sweep"):
        assert image_axes(source).get_xlabel() == "length of the pause"


@pytest.mark.slow
def test_the_quantity_is_on_the_axis_and_categories_are_not_joined():
    modes = {"mode": ["push", "pull", "push-pull"]}
    both = sb.sweep({"protocol": "gossip"}, {**modes, "nodes": [4, 6]}, seeds=1)
    assert image_axes(both).get_xlabel() == "number of nodes"
    assert [one.lines[0].get_linestyle() != "None" for one in image_axes(both).containers] == [
        True
    ] * 3
    assert [len(positions) for positions in line_positions(sb.figure(both))] == [3, 3]
    (only,) = image_axes(sb.sweep({"protocol": "gossip"}, modes, seeds=1)).containers
    assert only.lines[0].get_linestyle() == "None"


@pytest.mark.slow
def test_an_interval_of_samples_that_are_not_negative_is_cut_off_at_zero():
    figure = drawn(0, 10)
    assert figure.axes[0].dataLim.y0 == 0
    assert "intervals are cut off at 0" in note(figure)
    assert "cut off" not in note(drawn(100, 101))
