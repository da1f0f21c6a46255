"""Tests for the operations plot: latency points, throughput and outcome lanes."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import pytest

from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.check.availability import ClientOperation
from splitbrain.views.plots import (
    view,
)
from splitbrain.views.plots.client_operations import _bin_us, _downsample, _occupied_spans, _rates
from tests.views.plots.plot_scenarios import SECOND

pytestmark = pytest.mark.moderate


pytest.importorskip("matplotlib")

PlotText = Callable[..., str]


@pytest.mark.slow
def test_operations_plot_works_without_a_leader(raft_run: RunResult, plot_text: PlotText) -> None:
    run = replace(view(raft_run), observations=())
    shown = plot_text(run, "operations")
    for text in ("latency, ms", "operations/s", "unavailable", "fault C"):
        assert text in shown, text


def test_throughput_is_per_second_in_round_bins() -> None:
    assert [_bin_us((0, n * SECOND)) for n in (1, 8, 30, 240)] == [
        20_000,
        100_000,
        500_000,
        5 * SECOND,
    ]
    # Two in the first 100 µs, one in the last 50: 20,000 a second, and as many again.
    assert _rates([10, 20, 249], (0, 250), 100) == ([0, 1e-4, 2e-4, 2.5e-4], [2e4, 0, 2e4, 2e4])


def test_adjacent_time_bins_are_merged() -> None:
    # A thousandth of 10,000 is 10: the moments fall into bins 0, 1 and 3.
    assert _occupied_spans([4, 9, 12, 30], (0, 10_000)) == [(0, 20), (30, 40)]
    assert _occupied_spans([], (0, 10_000)) == []


def test_overlapping_points_are_drawn_once() -> None:
    one = ClientOperation("c1", "get", 0, 1000, "ok")
    far = one._replace(completed_us=500_000)
    assert _downsample([one, one._replace(client="c2"), far], (0, 1_000_000)) == [
        (0.001, 1),
        (0.5, 500),
    ]
