"""Reports, JSON and plots show each fault and the nodes that it chose."""

from __future__ import annotations

import random

import pytest

import splitbrain as sb
from splitbrain.sim.faults.usage import format_chosen_nodes
from splitbrain.views.plots import view
from splitbrain.views.plots.swimlanes import Lane, cut_off_intervals, draw_lanes, fault_lanes
from tests.views.plots.plot_scenarios import SECOND, ran

pytestmark = pytest.mark.moderate


pytest.importorskip("matplotlib")
RANDOM = {"random": 1}
BASE = {"name": "chosen", "title": "Chosen", "protocol": "heartbeat", "nodes": 5, "duration": "4s"}


def with_fault(**fault):
    return {**BASE, "faults": [{"at": "1s", "for": "2s", **fault}]}


@pytest.mark.parametrize("shape", ["halves", "bridge", {"minority": "n3"}, {"majority": RANDOM}])
def test_groups_are_the_sides_that_the_trace_cuts(shape, tmp_path) -> None:
    run = sb.run(with_fault(partition=shape), out=tmp_path)
    (cut,) = [e["cut"] for e in run.cluster.recorder.events() if e["kind"] == "fault"]
    small, large = run.to_json()["faults"][0]["groups"]
    assert sorted([small, large]) == sorted(senders for senders, _ in cut)
    assert ran(with_fault(partition=shape), trace=False).usage[0].groups == run.usage[0].groups
    for data in (view(run), view(tmp_path)):
        assert f"partition: {', '.join(small)} | {', '.join(large)}" in fault_lanes(data)[0].text
        cut_off = small + large if len(small) == len(large) else small
        assert cut_off_intervals(data) == {node: [(SECOND, 3 * SECOND)] for node in cut_off}


def test_lane_has_one_artist_for_all_its_bars_and_one_for_its_marks() -> None:
    from matplotlib.figure import Figure

    axes = Figure().add_subplot()
    starts = range(0, 50 * SECOND, SECOND)
    lane = Lane("busy", [(at, at + SECOND // 2) for at in starts], marks=starts)
    draw_lanes(axes, [lane, Lane("idle", [])], (0, 50 * SECOND))
    (bars,), (marks,) = axes.collections, axes.lines
    extents = [tuple(path.get_extents().intervalx) for path in bars.get_paths()]
    assert extents == [(at, at + 0.5) for at in range(50)]
    assert list(marks.get_xdata()) == list(range(50)) and marks.get_linestyle() == "None"


def test_bridge_is_named_after_the_sides() -> None:
    assert format_chosen_nodes(("c",), (("a",), ("b", "d"))) == "a | b, d via c"


@pytest.mark.parametrize(
    "fault", [{"crash": RANDOM}, {"link": {"from": RANDOM, "to": "all"}, "loss": "50%"}]
)
def test_random_node_is_named(fault, tmp_path) -> None:
    run = sb.run(with_fault(**fault), out=tmp_path)
    (node,) = run.to_json()["faults"][0]["targets"]
    assert node in fault_lanes(view(run))[0].text
    assert fault_lanes(view(tmp_path)) == fault_lanes(view(run))


def test_overlapping_faults_have_edges_and_whole_labels() -> None:
    faults = [
        {"at": "1500ms", "for": "1s", "partition": {"minority": RANDOM}},
        {"at": "2s", "for": "1s", "pause": "n1"},
    ]
    nodes, lanes, *_ = sb.figure({**BASE, "faults": faults}, "timeline").axes
    assert len(nodes.patches) == 2
    assert all(band.get_linewidth() and band.get_facecolor()[3] < 1 for band in nodes.patches)
    assert lanes.texts[0].get_text() == "partition: n3, n4 | n1, n2, n5"


def test_faults_beyond_the_limit_share_a_row_and_show_in_a_window() -> None:
    faults = [{"at": f"{300 * n}ms", "for": "100ms", "pause": "n1"} for n in range(1, 12)]
    data = view(ran({**BASE, "faults": faults}))
    assert (fault_lanes(data)[-1].label, len(fault_lanes(data)[-1].bars)) == ("3 more", 3)
    late = data.within((3 * SECOND, 4 * SECOND))
    assert [lane.label for lane in fault_lanes(late)] == ["fault J", "fault K"]


def crash_twice(env, cluster):
    for _ in range(2):
        yield env.timeout(SECOND)
        yield cluster.inject({"crash": RANDOM, "for": "200ms"})


def test_faults_that_simpy_injects_are_shown(tmp_path) -> None:
    run = sb.run({**BASE, "simpy": f"{__name__}:crash_twice"}, out=tmp_path)
    assert [fault.start_us for fault in view(run).faults] == [SECOND, 2_200_000]
    assert view(tmp_path).faults == view(run).faults


@pytest.mark.parametrize("size", [(7.5, 4), (4, 4), (13, 4)])
def test_fault_labels_stay_clear_of_the_bars(size) -> None:
    rng = random.Random(1)
    faults = []
    for _ in range(8):
        start = rng.randrange(2000)
        window = {"at": f"{start}ms", "until": f"{rng.randrange(start + 100, 4000)}ms"}
        faults.append({**window, "link": "all", "loss": "1%", "delay": "2ms"})
    figure = sb.figure({**BASE, "faults": faults}, "timeline", size=size)
    figure.draw_without_rendering()
    lanes = figure.axes[1]
    bars = [
        path.get_extents(lanes.transData) for one in lanes.collections for path in one.get_paths()
    ]
    assert len(bars) == len(lanes.texts) == 8
    assert [text for text in lanes.texts if text.get_window_extent().count_overlaps(bars)] == []
