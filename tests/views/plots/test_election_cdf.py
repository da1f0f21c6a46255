"""Tests for the plot that reproduces Figure 16 of the Raft paper."""

from __future__ import annotations

from pathlib import Path

import pytest

from splitbrain.views.plots.election_cdf import plot_election_cdf
from splitbrain.views.plots.errors import PlotError

pytestmark = pytest.mark.moderate


pytest.importorskip("matplotlib")


def test_a_curve_without_trials_is_an_error(tmp_path: Path) -> None:
    with pytest.raises(PlotError, match="no trials to plot"):
        plot_election_cdf([("title", {"12-24 ms": ()}, ())], tmp_path / "f.svg")
