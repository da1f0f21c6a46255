"""The gossip plot labels a few rumors individually and averages many."""

from __future__ import annotations

import re
from collections.abc import Callable

import pytest

import splitbrain as sb
from tests.views.plots.default_plots import all_texts, default_figure
from tests.views.plots.plot_scenarios import gossip, ran

pytestmark = pytest.mark.slow


pytest.importorskip("matplotlib")

PlotText = Callable[..., str]


def test_a_few_rumors_have_a_named_curve_each(plot_text: PlotText) -> None:
    run = ran(gossip(3))
    shown = plot_text(run, "gossip")
    assert "of 3 rumors reached all 12 nodes" in shown
    assert {"r1", "r2", "r3", "informed nodes, %"} <= {*re.split(r"\n| \(from n\d+\)", shown)}


def test_many_rumors_have_a_mean(plot_text: PlotText) -> None:
    run = ran(gossip(20))
    shown = plot_text(run, "gossip")
    assert "mean of 20 rumors" in shown
    assert "time since publication, s" in shown


def test_plot_names_the_origin_and_the_live_nodes_that_a_partition_keeps_uninformed() -> None:
    publish = {"at": "1s", "node": "n2", "invoke": "Publish", "with": {"rumor": "news"}}
    cut = {"at": "0s", "for": "20s", "partition": [["n5", "n6", "n7", "n8"]]}
    scenario = {"protocol": "gossip", "nodes": 8, "duration": "30s", "workload": [publish]}
    scenario["parameters"] = {"mode": "push-pull", "k": None}
    run = sb.run(scenario, faults=[cut, {"at": "0s", "crash": "n8"}])
    assert {"news (from n2)", "uninformed: n5–n7"} <= {*all_texts(default_figure(run))}
