"""A run with a user's estimator is viewed without its module, and fuzzed with it."""

from __future__ import annotations

import json
import sys

import pytest

from splitbrain.scenarios.runs.code_digest import code_digest
from splitbrain.views.plots import view
from splitbrain.views.viewer.chart_series import SeriesCollector

pytestmark = pytest.mark.moderate

MODULE = """
from dataclasses import dataclass
from splitbrain.protocols.detectors.phi_accrual import PhiAccrual, PhiOptions

@dataclass(frozen=True)
class Eager(PhiAccrual):
    options: PhiOptions = PhiOptions(threshold=3)
"""
SCENARIO = """
protocol: heartbeat
parameters: {detectors: {phi: {}, mine: {use: "eager_phi:Eager"}}, sample_every: 500ms}
nodes: 2
faults: [{at: 3s, crash: n2}]
checks: [strong-completeness: {bound: 3s}]
duration: 7s
"""


def unload():
    sys.modules.pop("eager_phi", None)
    code_digest.cache_clear()


@pytest.fixture
def stored(splitbrain, folder, without_matplotlib):
    """A run whose estimator's module exists only inside the run's folder."""
    (folder / "eager_phi.py").write_text(MODULE)
    (folder / "own.yaml").write_text(SCENARIO)
    assert splitbrain("run", "own.yaml", "--out", "report").exit_code == 0
    (folder / "eager_phi.py").rename(folder / "report" / "eager_phi.py")
    unload()
    yield folder / "report"
    unload()


def test_plot_and_page_have_the_threshold_without_importing_the_class(
    splitbrain, stored, monkeypatch
):
    charts, series = [], SeriesCollector.series

    def collect(*args, **kwargs):
        charts.append(series(*args, **kwargs))
        return charts[-1]

    monkeypatch.setattr(SeriesCollector, "series", collect)
    (stored / "view.html").unlink()
    assert splitbrain("view", stored).exit_code == 0
    expected = {"phi": 8, "mine": 3}
    assert charts[0]["suspicion"]["thresholds"] == view(stored).thresholds == expected
    assert "eager_phi" not in sys.modules


def test_estimator_in_the_run_folder_is_replayed_only_with_trust(splitbrain, stored):
    refused = splitbrain("replay", stored)
    assert refused.exit_code == 2 and "--trust" in refused.stderr
    assert "eager_phi" not in sys.modules
    assert (
        json.loads(splitbrain("replay", stored, "--trust", "--json").stdout)["outcome"]
        == "identical"
    )


def test_campaign_is_not_resumed_after_the_estimator_has_changed(splitbrain, stored, folder):
    (folder / "eager_phi.py").write_text(MODULE)
    fuzz = ("fuzz", "own.yaml", "--workers", 1, "--out", "campaign", "--num-seeds")
    assert splitbrain(*fuzz, 1).exit_code == 0
    (folder / "eager_phi.py").write_text(MODULE.replace("=3", "=3.5"))
    unload()
    refused = splitbrain(*fuzz, 2, "--resume")
    assert refused.exit_code == 2 and "code" in refused.stderr
