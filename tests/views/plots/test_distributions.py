"""Tests for the CDF plots of latencies and metrics."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.check.availability import ClientOperation
from splitbrain.views.plots import RunView, distributions
from splitbrain.views.plots.campaign_and_sweep_results import ManyRuns
from splitbrain.views.plots.distributions import Curve, _curves, _steps
from tests.views.plots.plot_scenarios import SECOND

pytestmark = pytest.mark.moderate


pytest.importorskip("matplotlib")

PlotText = Callable[..., str]


def test_cdf_treats_missing_values_as_infinite() -> None:
    assert _steps(Curve([3.0, 1.0], 4), 0.5, 9.0) == ([0.5, 1.0, 3.0, 9.0], [0.0, 25.0, 50.0, 50.0])


def test_cdf_has_a_curve_per_detector_and_setting() -> None:
    rows = [
        {"settings": {"loss": loss}, "metrics": {"phi": {"t_d": 2e6}, "fixed": {"t_d": loss * 1e6}}}
        for loss in (1, 1, 5)
    ]
    found = _curves(ManyRuns("sweep", "x", "", (1, 2), tuple(rows)), ["phi.t_d", "fixed.t_d"])
    assert found == {
        "phi loss=1": Curve([2.0, 2.0], 2),
        "phi loss=5": Curve([2.0], 1),
        "fixed loss=1": Curve([1.0, 1.0], 2),
        "fixed loss=5": Curve([5.0], 1),
    }


@pytest.mark.slow
def test_latency_plot_shows_tail_percentiles(raft_run: RunResult, plot_text: PlotText) -> None:
    shown = plot_text(raft_run, "latency").splitlines()
    assert {"50", "90", "latency, ms"} <= set(shown)
    assert "99.99" not in shown  # some hundred operations don't tell


def test_zero_latency_counts_as_fastest(monkeypatch: pytest.MonkeyPatch) -> None:
    """Regression: latencies of 0 µs were dropped and so counted as failed operations."""
    asked = tuple(ClientOperation("c1", "get", 0, us, "ok") for us in (0, 0, 0, 5_000))
    run = RunView("made", "", 1, None, ("n1",), SECOND, (), (), (), {}, asked)
    drawn: list[distributions.Curves] = []
    draw = distributions._draw

    def seen(axes: Any, curves: distributions.Curves) -> None:
        drawn.append(curves)
        draw(axes, curves)

    monkeypatch.setattr(distributions, "_draw", seen)
    distributions.latency_figure(run)
    assert drawn == [{"get (4)": distributions.Curve([0, 0, 0, 5], 4)}]
