"""Tests for suspicion levels, intervals, counts and the default choice of node pairs."""

from __future__ import annotations

from dataclasses import replace

import pytest

from splitbrain.views.plots import (
    RunView,
)
from splitbrain.views.plots.suspicion_data import choose_pairs, counts, levels, suspicion_intervals
from splitbrain.views.trace_observations import TraceObservation

pytestmark = pytest.mark.moderate


def made(
    *told: tuple[int, str, str, str],
    lifecycle: tuple[tuple[int, str, str], ...] = (),
    end_us: int = 100,
) -> RunView:
    """Build plot data from detector d's observations, given as (t, monitor, kind, peer)."""
    seen = tuple(
        TraceObservation(t, m, kind, {"detector": "d", "peer": p}) for t, m, kind, p in told
    )
    return RunView("x", "", 1, None, ("a", "b", "c"), end_us, seen, lifecycle, (), {"d": 1.0})


def test_a_monitor_that_crashes_forgets_its_suspicions() -> None:
    run = made((10, "a", "Suspect", "b"), lifecycle=((30, "a", "crash"), (40, "a", "recover")))
    assert suspicion_intervals(run) == {("d", "a", "b"): [(10, 30)]}


def test_suspicions_are_counted_by_whether_the_target_is_down() -> None:
    run = made(
        (10, "a", "Suspect", "b"),
        (20, "c", "Suspect", "b"),
        (50, "a", "Trust", "b"),
        lifecycle=((30, "b", "crash"),),
    )
    # b is up until 30: a suspects it wrongly from 10, c from 20; from 30 on both are right.
    assert counts(run, "d", of_dead=False) == [(0, 0), (10, 1), (20, 2), (30, 0)]
    assert counts(run, "d", of_dead=True) == [(0, 0), (30, 2), (50, 1), (100, 1)]


def test_crashed_targets_are_chosen_before_suspected_ones() -> None:
    run = made((1, "a", "Suspect", "c"), (2, "a", "Trust", "c"), lifecycle=((50, "b", "crash"),))
    keys = {("d", m, t): () for m, t in (("a", "b"), ("a", "c"), ("c", "a"), ("b", "c"))}
    assert choose_pairs(run, keys) == [("a", "b"), ("a", "c"), ("c", "a")]


def test_pair_choice_covers_each_failure_kind_first() -> None:
    nodes = ("a", "b", "c", "d", "e", "f")
    life = ((5, "b", "crash"), (6, "c", "crash"), (7, "d", "crash"), (8, "e", "pause"))
    seen = (TraceObservation(1, "a", "Suspect", {"detector": "d", "peer": "f"}),)
    run = RunView("x", "", 1, None, nodes, 100, seen, life, (), {"d": 1.0})
    keys = {("d", "a", target): () for target in "bcdef"}
    assert choose_pairs(run, keys) == [("a", "b"), ("a", "e"), ("a", "f")]


def test_the_violated_pair_is_compared_with_another_monitor() -> None:
    run = made((1, "a", "Suspect", "b"), lifecycle=((0, "b", "crash"),))
    keys = {("d", m, t): () for m, t in ("ab", "cb", "ac", "ca")}
    assert choose_pairs(run, keys)[0] == ("a", "b")
    assert choose_pairs(replace(run, violation_nodes=("c", "b")), keys) == [("c", "b"), ("a", "b")]
    assert choose_pairs(replace(run, violation_nodes=("c",)), keys) == choose_pairs(run, keys)


def test_levels_are_in_units_not_thousandths() -> None:
    seen = TraceObservation(5, "a", "SuspicionLevel", {"detector": "d", "peer": "b", "milli": 1500})
    run = RunView("x", "", 1, None, ("a", "b"), 10, (seen,), (), (), {})
    assert levels(run) == {("d", "a", "b"): [(5, 1.5)]}


def test_a_level_reaches_the_threshold_when_its_target_is_suspected_between_samples() -> None:
    pair = {"detector": "d", "peer": "b"}
    seen = (
        TraceObservation(5, "a", "SuspicionLevel", {**pair, "milli": 6500}),
        TraceObservation(7, "a", "Suspect", pair),
        TraceObservation(8, "a", "Trust", pair),
        TraceObservation(10, "a", "SuspicionLevel", {**pair, "milli": 100}),
    )
    run = RunView("x", "", 1, None, ("a", "b"), 10, seen, (), (), {"d": 8.0})
    assert levels(run) == {("d", "a", "b"): [(5, 6.5), (7, 8.0), (10, 0.1)]}


def test_window_leaves_out_the_pairs_that_are_first_reported_after_it() -> None:
    run = made((10, "a", "Suspect", "b"), (20, "b", "Trust", "c"), (70, "c", "Suspect", "b"))
    assert suspicion_intervals(run.within((0, 50))) == {
        ("d", "a", "b"): [(10, 50)],
        ("d", "b", "c"): [],
    }
