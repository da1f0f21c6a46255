"""Tests for the timeline plot: node status, faults, and correct and false suspicions."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from splitbrain.scenarios.runs.result import RunResult
from tests.views.plots.plot_scenarios import gossip, ran

pytestmark = pytest.mark.slow


pytest.importorskip("matplotlib")

PlotText = Callable[..., str]


def test_timeline_counts_correct_and_false_suspicions(run: RunResult, plot_text: PlotText) -> None:
    shown = plot_text(run, "timeline")
    for text in ("n1", "n4", "up", "down", "paused", "false suspicions", "fault C"):
        assert text in shown, text


def test_large_timeline_omits_unaffected_nodes(plot_text: PlotText) -> None:
    faults = [{"at": "1s", "crash": "n7"}]
    raw = {**gossip(1), "nodes": 50, "faults": faults, "duration": "5s"}
    shown = plot_text(ran(raw), "timeline")
    assert "49 nodes that were up all the time are not shown" in shown
    assert "n7" in shown.splitlines()
    assert "n8" not in shown.splitlines()
