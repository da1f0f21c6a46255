"""Programs written for 0.8 unpack, restyle and draw on the axes that `sb.figure` gives them."""

from dataclasses import replace

import pytest

import splitbrain as sb

pytestmark = pytest.mark.moderate

Figure = pytest.importorskip("matplotlib.figure").Figure

DETECTORS = {
    "protocol": "heartbeat",
    "nodes": 2,
    "duration": "2s",
    "parameters": {
        "interval": "100ms",
        "detectors": {
            "quick": {"use": "fixed", "timeout": "300ms"},
            "patient": {"use": "fixed", "timeout": "600ms"},
        },
    },
    "faults": [{"at": "1s", "crash": "n2"}],
}
DETECTION_TIMES = ["qos.quick.t_d", "qos.patient.t_d"]


def cluster_size(run):
    return len(run.scenario.nodes)


def plotted_means(axes):
    (line,) = axes.containers
    return list(line.lines[0].get_ydata())


@pytest.fixture(scope="module")
def detectors():
    return sb.sweep(DETECTORS, {"nodes": [2, 3]}, seeds=1, metrics=DETECTION_TIMES)


@pytest.mark.parametrize("kind", [None, "sweep"])
def test_each_named_metric_has_a_panel_in_seconds(detectors, kind):
    panels = sb.figure(detectors, kind).axes
    assert len(panels) == 2
    for axes, name in zip(panels, ["quick", "patient"], strict=True):
        seconds = [row["metrics"]["qos"][name]["t_d"]["value"] / 1e6 for row in detectors.rows]
        assert plotted_means(axes) == pytest.approx(seconds)
        assert axes.get_title("left") == f"{name}: time to detect a crash (s)"


def test_detectors_still_share_the_panel_of_a_measure(detectors):
    (axes,) = sb.figure(detectors, metrics=["detection_time_s"]).axes
    assert len(axes.containers) == 2


def test_the_only_listed_metric_fits_the_callers_axes():
    result = sb.sweep({**DETECTORS, "metrics": [cluster_size]}, {"nodes": [2, 3]}, seeds=1)
    axes = Figure().subplots()
    sb.figure(result, ax=axes)
    assert plotted_means(axes) == [2, 3]
    assert len(sb.figure(result, "cdf").axes) == 1


def test_a_sweep_has_a_panel_for_its_scenarios_only_metric():
    result = sb.sweep({**DETECTORS, "metrics": [cluster_size]}, {"nodes": [2, 3]}, seeds=1)
    (axes,) = sb.figure(result).axes
    assert plotted_means(axes) == [2, 3]


def test_a_run_with_few_operations_still_has_panels_for_latency_and_throughput():
    put = {"at": "1s", "node": "n1", "invoke": "Put", "with": {"key": "color", "value": "red"}}
    run = sb.run({"protocol": "anti-entropy", "nodes": 2, "workload": [put], "duration": "2s"})
    latency, throughput, *_ = sb.figure(run).axes
    assert "latency" in latency.get_ylabel()
    assert "/s" in throughput.get_ylabel()


def test_the_caller_can_choose_the_notation_of_the_ticks(detectors):
    figure = sb.figure(detectors, metrics=["qos.quick.t_d"])
    (axes,) = figure.axes
    axes.ticklabel_format(axis="y", scilimits=(0, 0))
    figure.draw_without_rendering()
    assert axes.yaxis.get_offset_text().get_text() == "1e\N{MINUS SIGN}1"


def test_replacing_a_results_metrics_selects_the_panels():
    result = sb.sweep({**DETECTORS, "metrics": ["qos"]}, {"nodes": [2, 3]}, seeds=1)
    (axes,) = sb.figure(replace(result, metrics=("qos.quick.t_d",))).axes
    assert axes.get_title("left") == "quick: time to detect a crash (s)"


def test_distributions_of_paths_with_the_same_end_fit_the_callers_axes():
    paths = ["elections.leaderless.total_us", "operations.unavailable.total_us"]
    scenario = {"protocol": "raft", "nodes": 3, "duration": "500ms", "traffic": {"clients": 1}}
    result = sb.campaign({**scenario, "metrics": ["elections", "operations"]}, seeds=1)
    axes = Figure().subplots()
    sb.figure(result, "cdf", ax=axes, metrics=paths)
    assert len(set(axes.get_legend_handles_labels()[1])) == 2
