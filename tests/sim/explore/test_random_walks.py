"""Random walks, PCT scheduling and PCT's probabilistic guarantee."""

from __future__ import annotations

import pytest

from splitbrain.sim.explore.explorer import explore
from splitbrain.sim.explore.properties import always, on_step
from splitbrain.sim.explore.random_walks import event_source_key
from splitbrain.sim.explore.steps import Step
from tests.sim.explore.models.raft_election import election
from tests.sim.explore.models.small import notes
from tests.sim.explore.models.two_phase import hasty, two_phase


@pytest.mark.parametrize("strategy", ["walk", "pct"])
def test_walks_are_deterministic_given_the_seed(strategy) -> None:
    def told(seed: int) -> tuple:
        found = explore(hasty(3), strategy=strategy, walks=200, seed=seed)
        return found.unique, found.generated, str(found.paths.get("consistent"))

    assert told(1) == told(1)
    assert len({told(seed) for seed in (1, 2, 3)}) > 1


@pytest.mark.parametrize("strategy", ["walk", "pct"])
def test_walks_without_a_violation_are_unknown(strategy) -> None:
    found = explore(two_phase(2), strategy=strategy, walks=20)
    assert found.results["consistent"].verdict == "unknown"
    assert "20 random walks found no violation" in found.why_not_exhausted
    assert found.facts["walks"] == 20


def test_pct_reports_its_probability_bound() -> None:
    """The bound is 1/(n·k^(d-1)), with the measured n sources and k steps."""
    found = explore(two_phase(2), strategy="pct", walks=50, bug_depth=2)
    n, k = found.facts["sources"], found.facts["steps"]
    # The TM's 2 timers, the RMs' 4, the links from and to each RM: 4.
    assert n <= 10
    assert k == 7  # two prepare, two are heard of, commit, two hear of it
    assert found.facts["guarantee_per_walk"] == 1 / (n * k)


@pytest.mark.slow
def test_pct_meets_its_probability_bound() -> None:
    """At least the guaranteed fraction of 400 walks finds a bug of depth 3."""
    hits = 0
    for seed in range(400):
        found = explore(hasty(2), strategy="pct", walks=1, seed=seed, bug_depth=3)
        hits += found.results["consistent"].verdict == "violated"
        guarantee = found.facts["guarantee_per_walk"]
    assert hits / 400 >= guarantee
    assert hits < 400


def test_priorities_let_one_source_run_ahead() -> None:
    """With no change point each link is emptied before another source has its turn, or after."""
    late = always("not 1 before 3", lambda s: s["b"].notes[:1] != (3,))
    found = explore(notes(properties=(late,)), strategy="pct", walks=100, bug_depth=1)
    assert found.verdict.verdict == "unknown"  # within a link PCT keeps the order
    assert explore(notes(properties=(late,)), strategy="walk").verdict.verdict == "violated"


def test_walks_check_step_invariants() -> None:
    wrong = on_step("no decision", lambda a, b, step: b["tm"].decision is None)
    found = explore(two_phase(2, properties=(wrong,)), strategy="walk")
    assert found.results["no decision"].verdict == "violated"
    assert found.paths["no decision"].steps[-1].step.node == "tm"


@pytest.mark.moderate
def test_walk_stops_at_the_depth_limit() -> None:
    found = explore(election(2), strategy="walk", walks=5, depth=12)
    assert found.depth <= 12


def test_steps_map_to_event_sources() -> None:
    assert event_source_key(Step("crash", "n1", None, cost=0)) == ("crash", "n1")
    assert event_source_key(Step("recover", "n1", None)) == ("recover", "n1")
    assert event_source_key(Step("partition", "", None)) == ("network", "partition")
