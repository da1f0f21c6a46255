"""Tests for the labels, pair selection and errors of the suspicion plot."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest

import splitbrain as sb
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.views.plots import (
    PlotError,
    plot_run,
)
from splitbrain.views.plots.plot_filters import Choice
from tests.views.plots.plot_scenarios import DETECTORS, gossip, ran

pytestmark = pytest.mark.moderate


pytest.importorskip("matplotlib")

PlotText = Callable[..., str]


@pytest.mark.slow
def test_suspicion_plot_is_fully_labelled(run: RunResult, plot_text: PlotText) -> None:
    pairs = [("n1", "n4"), ("n1", "n2")]
    shown = plot_text(run, "suspicion", Choice(pairs=pairs))
    for text in (
        DETECTORS["title"],
        "scenario drawn · seed 1",
        f"trace {run.digest[:8]}\n",
        "n4 crashes",
        "n4 down",
        "n2 paused",
        "timeout",
        "phi",
        "threshold",
        "partition: n1, n2 | n3, n4",
        "fault A",
        "time, s",
        "phi: n1 suspects n4",
    ):
        assert text in shown, text


@pytest.mark.slow
def test_chosen_pairs_are_the_ones_shown(run: RunResult, plot_text: PlotText) -> None:
    shown = plot_text(run, "suspicion", Choice(pairs=[("n3", "n2")]))
    assert "phi: n3 suspects n2" in shown
    assert "n1 →" not in shown and "n1 suspects" not in shown


@pytest.mark.slow
def test_suspicion_plot_without_samples_has_only_lanes(plot_text: PlotText) -> None:
    parameters = {"detectors": {"timeout": {"use": "fixed", "timeout": "3s"}}}
    shown = plot_text(ran({**DETECTORS, "parameters": parameters}), "suspicion")
    assert "suspicion level" not in shown
    assert "timeout: n1 suspects n4" in shown


@pytest.mark.slow
def test_phi_is_drawn_without_samples_and_the_selection_is_named(plot_text: PlotText) -> None:
    raw = {**DETECTORS, "parameters": {**DETECTORS["parameters"], "sample_every": "0s"}}
    shown = plot_text(ran(raw), "suspicion")
    assert "suspicion level" in shown and "no levels" not in shown
    assert "3 of 12 pairs" in shown


def test_a_run_without_detectors_has_no_suspicions_to_draw(tmp_path: Path) -> None:
    with pytest.raises(PlotError, match="no suspicions"):
        plot_run(ran(gossip(1)), "suspicion", tmp_path / "f.svg")


@pytest.mark.slow
def test_the_ghost_members_plot_shows_the_violated_pair(plot_text: PlotText) -> None:
    run = sb.run("gossip-ghost-member", trace=False, duration="46s")
    monitor, target = run.checks[0][1].counterexample.nodes
    shown = plot_text(run, "suspicion")
    assert f"{monitor} → {target}" in shown and shown.count(f" → {target}") == 2
    assert "no levels" not in shown


def test_a_few_suspicions_are_all_drawn_and_many_are_a_selection() -> None:
    def drawn(nodes):
        deaf = {"at": "2s", "for": "6s", "partition": [["n1"]]}
        raw = {"protocol": "heartbeat", "nodes": nodes, "faults": [deaf], "duration": "10s"}
        run = sb.run(raw, trace=False)
        suspicions = {
            f"{seen.detector}: {node} suspects {seen.peer}"
            for _, node, seen, _ in run.observations
            if type(seen).__name__ == "Suspect"
        }
        axes = sb.figure(run, "suspicion").axes[0]
        rows = {label.get_text() for label in axes.get_yticklabels()}
        return len(suspicions), len(suspicions & rows), axes.get_title("right")

    assert drawn(5) == (8, 8, "every suspicion is shown")
    assert drawn(10) == (18, 3, "3 of 90 pairs, 3 of 18 suspicions")
