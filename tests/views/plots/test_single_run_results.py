"""Plot data is the same whether it is loaded from memory or from a trace."""

from __future__ import annotations

import tracemalloc
from dataclasses import replace
from pathlib import Path

import pytest

from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.trace import compressed_events, read
from splitbrain.views.plots import (
    PlotError,
    RunView,
    plot_run,
    view,
)
from splitbrain.views.plots.single_run_results import FaultSpan
from tests.views.plots.plot_scenarios import DETECTORS, SECOND, ran

pytestmark = pytest.mark.moderate


pytest.importorskip("matplotlib")


def test_a_trace_shows_the_same_run_as_the_result(run: RunResult, folder: Path) -> None:
    ours, theirs = view(run), view(folder)
    assert [(o.t, o.node, o.kind, dict(o.fields)) for o in ours.observations] == [
        (o.t, o.node, o.kind, dict(o.fields)) for o in theirs.observations
    ]
    for name in ("name", "title", "seed", "digest", "nodes", "end_us", "faults", "thresholds"):
        assert getattr(ours, name) == getattr(theirs, name), name
    assert ours.lifecycle == theirs.lifecycle


def peak_bytes(work) -> int:
    tracemalloc.start()
    try:
        work()
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


@pytest.mark.slow
def test_a_long_trace_is_read_without_holding_all_its_events(tmp_path: Path, monkeypatch) -> None:
    run = ran({"protocol": "raft", "nodes": 5, "duration": "10s"})
    trace = tmp_path / "trace.jsonl.gz"
    run.cluster.recorder.write(trace, run.end_us)
    whole = view(trace)  # also imports what the measured call needs
    monkeypatch.setattr(read, "LONG", 16)
    monkeypatch.setattr(compressed_events, "BLOCK", 16)

    assert view(trace) == whole
    all_events = peak_bytes(lambda: list(read.iter_events(trace)))
    assert peak_bytes(lambda: view(trace)) < all_events / 2


@pytest.mark.parametrize("trace", [True, False])
def test_only_operations_that_reached_their_node_are_plotted(trace: bool) -> None:
    times = ("500ms", "1500ms", "2500ms")
    scenario = {
        "protocol": "tests.views.plots.refuser:Refuser",
        "nodes": 1,
        "workload": [{"at": at, "node": "n1", "invoke": "Ask"} for at in times],
        "faults": [{"at": "1s", "until": "2s", "crash": "n1"}],
        "duration": "3s",
    }
    result = ran(scenario, trace=trace)
    assert [one.outcome.value for one in result.history] == ["n1 is down"] * 3
    assert [one.invoked_us for one in view(result).operations] == [500_000, 2_500_000]


def test_outages_have_the_threshold_of_a_scenario_that_was_edited_in_python() -> None:
    result = ran({"protocol": "tests.views.plots.refuser:Refuser", "nodes": 1, "duration": "1s"})
    edited = replace(result, scenario=replace(result.scenario, unavailable_after_us=123_000))
    assert view(edited).outages.threshold_us == 123_000


def test_thresholds_are_on_the_scale_of_each_detector(run: RunResult) -> None:
    assert view(run).thresholds == {"timeout": 1.0, "phi": 8.0}


def test_stops_are_paired_with_their_ends_and_cut_off_by_the_window() -> None:
    lifecycle = (
        *((1, "a", "pause"), (2, "a", "pause"), (5, "a", "crash"), (6, "a", "recover")),
        *((7, "a", "crash"), (7, "a", "recover"), (9, "a", "leave")),
    )
    run = RunView("x", "", 1, None, ("a",), 20, (), lifecycle, (), {})
    assert (run.pauses("a"), run.downs("a")) == ([(1, 5)], [(5, 6), (9, 20)])
    assert (run.within((0, 3)).pauses("a"), run.within((0, 3)).downs("a")) == ([(1, 3)], [])


def test_faults_are_in_order_of_time_and_end_with_the_run(tmp_path: Path) -> None:
    late = {"at": "25s", "until": "29s", "crash": "n3"}
    raw = {**DETECTORS, "faults": [late, *DETECTORS["faults"]]}
    faults = view(ran(raw)).faults
    assert [fault.start_us // SECOND for fault in faults] == [8, 18, 20, 25]
    assert faults[2] == FaultSpan(20 * SECOND, None, "n4 crashes", ("n4",))


def test_a_window_outside_of_the_run_is_refused() -> None:
    run = RunView("x", "", 1, None, ("a",), 100, (), (), (), {})
    assert run.within((-5, 50)).span == (0, 50)
    with pytest.raises(PlotError, match="the run, which lasts from 0s to 100us"):
        run.within((100, 200))


def test_folder_without_a_trace_is_rejected(tmp_path: Path) -> None:
    with pytest.raises(PlotError, match=r"no trace\.jsonl\.gz"):
        plot_run(tmp_path, "timeline", tmp_path / "f.svg")
