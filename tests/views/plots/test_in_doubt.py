"""Tests for the plot of participants in doubt."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest

import splitbrain as sb
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.check.commit_records import collect_transactions, in_doubt_periods
from splitbrain.views.plots import PlotError, view
from splitbrain.views.plots.in_doubt import doubt_intervals, transaction_outcomes
from splitbrain.views.plots.registry import WHOLE_RUN, default_plot_kind
from splitbrain.views.trace_observations import TraceObservation
from tests.views.plots.default_plots import default_figure, row_labels

pytestmark = pytest.mark.moderate


pytest.importorskip("matplotlib")


@pytest.mark.slow
def test_bars_match_the_in_doubt_metric(plot_text: Callable[..., str], tmp_path: Path) -> None:
    run = sb.run("two-phase-coordinator-crash")
    assert run.cluster.recorder is not None
    run.cluster.recorder.write(tmp_path / "trace.jsonl.gz", run.end_us)
    periods = in_doubt_periods(collect_transactions(run.settled), run.end_us)
    expected = {node: [one[2:] for one in periods if one[1] == node] for node in ("n2", "n3", "n4")}
    assert doubt_intervals(view(run)) == doubt_intervals(view(tmp_path)) == expected
    assert default_plot_kind(view(run), WHOLE_RUN) == "in-doubt"
    assert "in doubt" in plot_text(run, "in-doubt")


def test_doubts_overlap_and_return_after_a_lost_decision(run: RunResult) -> None:
    steps = [
        ("Voted", 1),
        ("Voted", 2),
        ("Decided", 1),
        ("Decided", 2),
        ("Voted", 2),
        ("InDoubt", 1),
    ]
    seen = tuple(
        TraceObservation(t, "n1", kind, {"tx": tx, "yes": True, "commit": True})
        for t, (kind, tx) in enumerate(steps)
    )
    assert doubt_intervals(replace(view(run), observations=seen)) == {
        "n1": [(0, 3), (5, run.end_us)]
    }


def test_run_without_votes_is_rejected(run: RunResult, plot_text: Callable[..., str]) -> None:
    with pytest.raises(PlotError, match="no participant voted"):
        plot_text(run, "in-doubt")


def test_plot_shows_the_coordinator_and_each_outcome(run: RunResult) -> None:
    decisions = [(9, "n2", "b", False), (15, "n2", "a", True), (16, "n2", "a", True)]
    decisions += [(17, "n2", "c", True), (20, "n3", "c", False)]
    seen = [TraceObservation(n * 1_000_000, "n4", "Began", {"tx": t}) for n, t in enumerate("abcd")]
    seen += [TraceObservation(4_000_000, "n2", "Voted", {"tx": "d", "yes": True})]
    seen += [
        TraceObservation(at_s * 1_000_000, node, "Decided", {"tx": tx, "commit": commit})
        for at_s, node, tx, commit in decisions
    ]
    axes = sb.figure(replace(view(run), observations=tuple(seen)), "in-doubt").axes[0]
    assert axes.get_yticklabels()[3].get_text() == "n4 (coordinator)"
    labels = {(text.get_text(), text.xy[0]) for text in axes.texts}
    assert {("a committed", 15), ("b aborted", 9), ("c split", 20), ("d undecided", 3)} <= labels
    marks = {line.get_label(): [*map(round, line.get_ydata())] for line in axes.lines}
    assert marks == {"commit": [1, 1], "abort": [1, 2]}


def test_no_vote_is_marked_as_an_abort_when_it_is_cast(run: RunResult) -> None:
    seen = (
        TraceObservation(1_000_000, "n1", "Began", {"tx": "a"}),
        TraceObservation(2_000_000, "n2", "Voted", {"tx": "a", "yes": True}),
        TraceObservation(3_000_000, "n3", "Voted", {"tx": "a", "yes": "no"}),
        TraceObservation(9_000_000, "n2", "Decided", {"tx": "a", "commit": False}),
    )
    axes = sb.figure(replace(view(run), observations=seen), "in-doubt").axes[0]
    marks = {line.get_label(): line.get_xydata().round().tolist() for line in axes.lines}
    assert ("a aborted: n3 voted no", 3) in {(text.get_text(), text.xy[0]) for text in axes.texts}
    assert marks == {"votes no": [[3, 2]], "abort": [[9, 1], [3, 2]]}


def test_label_that_does_not_fit_at_its_transaction_is_dropped(run: RunResult) -> None:
    outcomes = {"a": (2_000, False), "b": (2_100, True), "c": (2_200, True), "d": (12_000, False)}
    seen = [TraceObservation(1_000_000, "n2", "Voted", {"tx": "a", "yes": True})]
    for tx, (ms, commit) in outcomes.items():
        seen += [TraceObservation(ms * 1000, "n1", "Began", {"tx": tx})]
        seen += [TraceObservation(ms * 1000, "n1", "Decided", {"tx": tx, "commit": commit})]
    axes = sb.figure(replace(view(run), observations=tuple(seen)), "in-doubt").axes[0]
    labels = {text.get_text(): text.xy[0] for text in axes.texts if text.get_text().endswith("ed")}
    assert labels == {"a aborted": 2, "b committed": 2.1, "d aborted": 12}


@sb.observation
class Voted:
    tx: str
    yes: bool


@sb.process
class LoneVoter:
    def on_start(self, ctx: sb.Context) -> None:
        ctx.observe(Voted("t", yes=True))


def test_doubt_is_plotted_for_a_protocol_that_emits_no_began() -> None:
    run = sb.run({"protocol": LoneVoter, "nodes": 1, "duration": "1s"})
    assert doubt_intervals(view(run)) == {"n1": [(0, 1_000_000)]}


def test_label_of_a_split_ends_where_that_of_the_violation_begins() -> None:
    run = sb.run("two-phase-partition", mistake="aborts-in-doubt")
    sides = {text.get_text(): text.get_ha() for text in sb.figure(run, "in-doubt").axes[0].texts}
    assert (sides["T2 split"], sides["violated"]) == ("right", "left")


def test_the_plot_labels_an_abort_where_the_coordinator_decides_it(run: RunResult) -> None:
    seen = (
        TraceObservation(1_000_000, "n1", "Began", {"tx": "a"}),
        TraceObservation(3_000_000, "n3", "Voted", {"tx": "a", "yes": False}),
        TraceObservation(5_000_000, "n1", "Decided", {"tx": "a", "commit": False}),
    )
    (outcome,) = transaction_outcomes(replace(view(run), observations=seen))
    assert (outcome.outcome, outcome.outcome_us) == ("aborted", 5_000_000)


@pytest.mark.parametrize(
    ("changes", "cause"),
    [
        ({"faults": [{"at": "0s", "crash": "n3"}]}, ("missing", "n3")),
        ({"faults": [{"at": "0s", "crash": ["n2", "n3"]}]}, ("missing", "n2, n3")),
        ({"faults": [{"at": "1015ms", "for": "1s", "crash": "n1"}]}, ("crash", "n1")),
        ({"workload.0.with.add": {"n2/a": 1, "n3/b": -1}}, ("no", "n3")),
        ({}, ("", "")),
    ],
)
def test_an_abort_has_its_cause(changes, cause) -> None:
    transfer = {"invoke": "Transact", "with": {"add": {"n2/a": 1, "n3/b": 1}}}
    workload = [{"at": "1s", "node": "n1", **transfer}]
    scenario = {"protocol": "2pc", "link": "10ms", "duration": "4s", "workload": workload}
    (outcome,) = transaction_outcomes(view(sb.run(scenario, **changes)))
    assert (outcome.cause, outcome.cause_node) == cause


def test_transaction_that_meets_the_locks_of_a_blocked_one_is_distinguished_from_it() -> None:
    workload = [
        {"at": at, "node": node, "invoke": "Transact", "with": {"add": {"n3/b": 1, "n4/c": 1}}}
        for at, node in (("1s", "n1"), ("2s", "n2"))
    ]
    crash = {"at": "1s", "after": {"sends": "Decide"}, "crash": "trigger", "escape": 0, "for": "3s"}
    scenario = {"protocol": "2pc", "nodes": 4, "duration": "5s", "workload": workload}
    run = sb.run(scenario, faults=[crash])
    axes = default_figure(run).axes[0]
    assert row_labels(axes) == ["n1 (coordinates T1)", "n2 (coordinates T2)", "n3", "n4"]
    labels = [(text.get_text(), round(text.xy[1])) for text in axes.texts]
    assert ("T2 aborted: n3 voted no, because T1 holds a lock", 1) in labels
    assert [row for text, row in labels if text == "votes no on T2"] == [2, 3]
    assert run.timeline.entries[0].text == "n1 begins T1 with n3, n4"
