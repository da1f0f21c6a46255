"""A plot of a run or a sweep names the settings that shape its result."""

import json

import pytest

import splitbrain as sb
from splitbrain._api.plots import plan_plot
from splitbrain.scenarios.setup_advice.setting_summary import describe_settings, list_settings
from splitbrain.views.plots.plot_filters import Choice
from splitbrain.views.plots.style import plot_style
from tests.views.plots.default_plots import all_texts, default_figure, line_named

pytestmark = pytest.mark.moderate


pytest.importorskip("matplotlib")

LOSSY = {
    "protocol": "heartbeat",
    "nodes": 2,
    "duration": "10s",
    "link": {"latency": "5ms", "loss": "30%"},
    "parameters": {"timeout": "1.5s"},
}
LOSSY_SETTINGS = "heartbeat · 2 nodes · link: latency 5ms, loss 30% · fixed (timeout: 1.5s)"


def image_texts(source):
    with plot_style():
        return all_texts(plan_plot(source, None, Choice(), (), None, {}).figure())


@pytest.mark.parametrize(
    ("raw", "text"),
    [
        (
            {"protocol": "mine:Raft", "mistake": "votes-twice"},
            "mine:Raft · seeded bug: votes-twice",
        ),
        ({"link": "5ms", "topology": "ring"}, "link: latency 5ms · topology: ring"),
        ({"clocks": {"n1": {"offset": "1s", "ppm": 50}}}, "clocks: n1 (offset 1s, ppm 50)"),
        ({"disk": {"sync": "2ms"}, "parameters": {"k": None}}, "disk: sync 2ms · k: null"),
        ({"parameters": {"voters": [f"n{i}" for i in range(50)]}}, "voters: …"),
        ({"protocol": "command", "parameters": {"env": {"TOKEN": "secret"}}}, "command"),
        ({"link": "5ms", "draw": {"link": ["1ms", "9ms"]}}, ""),
        ({"nodes": ["a", "b"], "parameters": {}}, ""),
    ],
)
def test_settings_are_listed_in_one_line(raw, text):
    assert describe_settings(list_settings(raw)) == text


@pytest.mark.slow
def test_the_settings_stand_between_the_title_and_the_panels():
    figure = default_figure(sb.run(LOSSY))
    figure.draw_without_rendering()
    (subtitle,) = figure.artists
    assert subtitle.get_text() == LOSSY_SETTINGS
    box = subtitle.get_window_extent()
    assert figure.axes[0].get_tightbbox().y1 <= box.y0 < box.y1 <= figure.bbox.y1


@pytest.mark.slow
def test_the_settings_move_to_the_footer_if_the_title_is_replaced():
    run = sb.run(LOSSY)
    assert LOSSY_SETTINGS in sb.figure(run, title="Mine").get_supxlabel()
    assert LOSSY_SETTINGS not in " ".join(all_texts(sb.figure(run, title=False, footer=False)))


@pytest.mark.slow
def test_a_sweep_names_only_the_settings_that_do_not_vary(tmp_path):
    folder = tmp_path / "sweep"
    sweep = sb.sweep(LOSSY, {"timeout": ["1.5s", "3s"], "latency": ["5ms", "9ms"]}, out=folder)
    for source in (sweep, folder):
        assert "heartbeat · 2 nodes · link: loss 30%" in image_texts(source)
    header, *rows = (folder / "rows.jsonl").read_text().splitlines(keepends=True)
    earlier = {key: value for key, value in json.loads(header).items() if key != "settings"}
    (folder / "rows.jsonl").write_text("".join([json.dumps(earlier), "\n", *rows]))
    assert "link: loss 30%" in image_texts(folder)


@pytest.mark.slow
@pytest.mark.parametrize(("parameters", "threshold"), [({}, 8), ({"threshold": 2.5}, 2.5)])
def test_the_legend_names_the_threshold_of_phi(parameters, threshold, tmp_path):
    crash = {"at": "3s", "crash": "n2"}
    scenario = {"protocol": "phi-accrual", "nodes": 2, "duration": "8s", "faults": [crash]}
    run = sb.run({**scenario, "parameters": parameters})
    run.cluster.recorder.write(tmp_path / "trace.jsonl.gz", run.end_us)
    for source in (run, tmp_path):
        assert f"timeout: φ reaches {threshold}" in image_texts(source)


@pytest.mark.slow
@pytest.mark.parametrize(
    "drift",
    [
        {"clocks": {"n1": {"ppm": 800_000}}},
        {"faults": [{"at": "2s", "for": "5s", "clock_drift": "n1", "ppm": 800_000}]},
    ],
)
def test_a_fast_clock_shortens_the_drawn_timeout_to_where_suspicions_begin(drift):
    axes = default_figure(sb.run({**LOSSY, "link": "5ms", **drift})).axes[0]
    timeout = line_named(axes, "timeout, timed by n1's drifting clock")
    (suspicions,) = (line for line in axes.lines if line.get_marker() == "X")
    for at, silence in suspicions.get_xydata():
        in_force = [length for since, length in timeout.get_xydata() if since < at][-1]
        assert silence == pytest.approx(in_force, abs=1e-5)


@pytest.mark.slow
def test_the_legend_sets_the_writes_apart_only_on_a_slow_disk():
    traffic = {"clients": 1, "think": "20ms", "mix": {"get": "50%", "put": "50%"}}
    scenario = {"protocol": "raft", "nodes": 3, "duration": "2s", "traffic": traffic}

    def series(**changes):
        lines = default_figure(sb.run(scenario, **changes)).axes[1].lines
        return [line.get_label().partition(" (")[0] for line in lines]

    assert series() == ["ok"]
    assert series(disk={"sync": "10ms"}) == ["ok: get", "ok: put"]
