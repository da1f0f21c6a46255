"""The gossip plot labels a few rumors individually and averages many."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from tests.views.plots.plot_scenarios import gossip, ran

pytestmark = pytest.mark.slow


pytest.importorskip("matplotlib")

PlotText = Callable[..., str]


def test_a_few_rumors_have_a_named_curve_each(plot_text: PlotText) -> None:
    run = ran(gossip(3))
    shown = plot_text(run, "gossip")
    assert "of 3 rumors reached all 12 nodes" in shown
    assert {"r1", "r2", "r3", "informed nodes, %"} <= set(shown.splitlines())


def test_many_rumors_have_a_mean(plot_text: PlotText) -> None:
    run = ran(gossip(20))
    shown = plot_text(run, "gossip")
    assert "mean of 20 rumors" in shown
    assert "time since publication, s" in shown
