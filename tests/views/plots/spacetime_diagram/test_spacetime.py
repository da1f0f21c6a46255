"""Tests for message selection and labels in space-time diagrams."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest

import splitbrain as sb
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.trace.query import Filter
from splitbrain.views.plots import (
    PlotError,
    plot_run,
    view,
)
from splitbrain.views.plots.plot_filters import Choice
from splitbrain.views.plots.spacetime_diagram.message_arrows import arrows_by_event
from splitbrain.views.plots.spacetime_diagram.spacetime import _default_window
from tests.views.plots.plot_scenarios import RAFT, SECOND, ran

pytestmark = pytest.mark.moderate


pytest.importorskip("matplotlib")

PlotText = Callable[..., str]


def test_default_window_is_short_and_starts_before_the_first_fault(
    raft_run: RunResult,
) -> None:
    run = view(raft_run)
    begin, end = _default_window(run, [*arrows_by_event(run.recorded(), run.span).values()])
    assert begin < 1 * SECOND < end  # the leader crashes at 1 s
    assert end - begin < SECOND // 4  # latencies are 1 to 5 ms


@pytest.mark.slow
def test_the_diagram_names_nodes_types_losses_and_faults(
    raft_run: RunResult, plot_text: PlotText
) -> None:
    window = (990_000, 1_010_000)
    shown = plot_text(raft_run, "spacetime", Choice(window))
    for text in (
        "n3",
        "c1",
        "AppendEntries",
        ": down",
        "dropped",
        "fault A",
        "from 990ms to",
    ):
        assert text in shown, text


@pytest.mark.slow
def test_only_the_chosen_messages_are_drawn(raft_run: RunResult, plot_text: PlotText) -> None:
    choice = Choice((0, SECOND), only=Filter.parse("type=RequestVote,Vote"))
    shown = plot_text(raft_run, "spacetime", choice)
    assert "RequestVote" in shown and "leader, term 1" in shown
    assert "AppendEntries" not in shown


def test_too_many_messages_are_rejected_with_a_hint(raft_run: RunResult, tmp_path: Path) -> None:
    with pytest.raises(PlotError, match=r"too many messages to plot: .* limit 400; use a shorter"):
        plot_run(raft_run, "spacetime", tmp_path / "f.svg", Choice((0, 5 * SECOND)))


def test_a_run_without_a_trace_has_no_messages(tmp_path: Path) -> None:
    run = ran(RAFT, trace=False)
    with pytest.raises(PlotError, match="this run was not recorded"):
        plot_run(run, "spacetime", tmp_path / "f.svg")


def test_labels_stay_at_their_times_and_are_hidden_outside_the_limits() -> None:
    figure = sb.figure(sb.run("two-phase-participant-crash"), "spacetime", window="0.99s..1.02s")
    axes = figure.axes[0]
    labels = [text for text in axes.texts if text.get_text().startswith(("Prepare", "Vote"))]

    call = next(text for text in axes.texts if text.get_text().startswith("Transact"))

    def distance_from_call() -> float:
        figure.draw_without_rendering()
        return call.get_window_extent().x0 - axes.transData.transform((1, 0))[0]

    def shown() -> list[str]:
        figure.draw_without_rendering()
        return [text.get_text() for text in labels if text.get_window_extent().width > 1]

    before = distance_from_call()
    assert len(shown()) == len(labels) > 0
    axes.set_xlim(0.9, 1.5)
    assert distance_from_call() == pytest.approx(before, abs=0.1)
    axes.set_xlim(2, 3)
    assert shown() == []
