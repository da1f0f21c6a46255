"""Raft's checks and election metrics, against Ongaro and Ousterhout, USENIX ATC 2014, figure 3.

`replicated-log` stops a run at the first violation, and has invariants beyond figure 3 that often
notice a seeded bug before it does harm. The oracle therefore reads a run without that check, and is
compared with the check's result on a second run of the same seed.
"""

from copy import copy

import pytest

from tests.oracles.comparison import (
    Finding,
    assert_dates,
    assert_figures,
    assert_none,
    assert_verdicts,
    seed_ranges,
)
from tests.oracles.raft_runs import RaftRun, generate
from tests.oracles.runs import Run

FIGURE_3 = (
    *("election safety", "leader append-only", "log matching"),
    *("leader completeness", "state machine safety"),
)


# Few runs violate figure 3. The rare seeds violate four of its properties between them.
@pytest.fixture(scope="module", params=seed_ranges(sample=8, ci=110, rare=[72, 75, 105]))
def runs(request):
    return [RaftRun(generate(seed)) for seed in request.param]


@pytest.fixture(scope="module")
def safety_results(runs):
    """Each run, with the result of `replicated-log` for the same scenario and seed."""
    results = []
    for run in runs:
        experiment = copy(run.experiment)
        experiment.scenario = experiment.scenario | {"checks": ["replicated-log"], "metrics": []}
        results.append((run, Run(experiment).checks["replicated-log"]))
    return results


def test_replicated_log_notices_a_violation_of_figure_3_at_once(safety_results):
    unsafe = [(run, result) for run, result in safety_results if run.violations]
    assert_none(
        [
            (run, f"expected {run.violations}, reported {result}")
            for run, result in unsafe
            if result.verdict != "violated"
            or result.counterexample.time_us > min(run.violations.values())
        ]
    )
    assert unsafe


def test_replicated_log_names_a_property_of_figure_3_only_when_it_is_violated(safety_results):
    named = [(run, result) for run, result in safety_results if result.rule in FIGURE_3]
    assert_none(
        [
            (run, f"expected {run.violations}, reported {result}")
            for run, result in named
            if run.violations.get(result.rule) != result.counterexample.time_us
        ]
    )
    assert named


def test_replicated_log_holds_for_a_safe_run_that_commits(safety_results):
    """Only a seeded bug may break one of the check's further invariants."""
    safe = [
        (run, "ok" if run.has_tested_safety() else "unknown", result)
        for run, result in safety_results
        if not run.violations and not (run.experiment.bug and result.verdict == "violated")
    ]
    assert_none(
        [
            (run, f"expected {expected}, reported {result}")
            for run, expected, result in safe
            if result.verdict != expected
        ]
    )
    assert any(expected == "ok" for _, expected, _ in safe)


def eventual_leader(run):
    """From the deadline until the end, one and the same node is the only leader."""
    deadline = run.stable_from + run.experiment.bound
    if not run.correct:
        return Finding()  # no protocol could elect a leader
    if deadline > run.end:
        return Finding(owed=1)
    late = [(start, leaders) for start, end, leaders in run.leadership if end > deadline]
    for start, leaders in late:
        if len(leaders) != 1 or leaders != late[0][1]:
            return Finding([max(start, deadline)])
    return Finding(held=1)


def test_eventual_leader_gives_the_verdict_of_its_definition(runs):
    assert_verdicts(runs, "eventual-leader", eventual_leader)


def test_eventual_leader_dates_a_violation_no_earlier_than_the_deadline(runs):
    assert_dates(runs, "eventual-leader", eventual_leader)


@pytest.fixture
def elections(runs):
    """The runs in which some node led; the metric is empty for the others."""
    assert all(bool(run.metrics["elections"]) == bool(run.terms_won) for run in runs)
    return [run for run in runs if run.terms_won]


def highest_term(run):
    return max(server.current_term for server in run.servers.values())


def test_elected_counts_the_elections_won(elections):
    def oracle(run):
        return len(run.terms_won)

    assert_figures(elections, oracle, lambda run: run.metrics["elections"]["elected"])


def test_highest_term_is_the_last_term_of_any_server(elections):
    assert_figures(elections, highest_term, lambda run: run.metrics["elections"]["highest_term"])


def test_unled_terms_are_the_terms_without_a_winner(elections):
    def oracle(run):
        return highest_term(run) - len(set(run.terms_won))

    assert_figures(elections, oracle, lambda run: run.metrics["elections"]["unled_terms"])


def test_leaderless_time_is_the_time_in_which_no_server_leads(elections):
    def oracle(run):
        lengths = [end - start for start, end, leaders in run.leadership if not leaders]
        return sum(lengths), max(lengths)

    def reported(run):
        leaderless = run.metrics["elections"]["leaderless"]
        return leaderless["total_us"], leaderless["longest_us"]

    assert_figures(elections, oracle, reported)


def test_time_with_several_leaders_includes_deposed_ones(elections):
    def oracle(run):
        return sum(end - start for start, end, leaders in run.leadership if len(leaders) > 1)

    def reported(run):
        return run.metrics["elections"]["several_leaders"]["total_us"]

    assert_figures(elections, oracle, reported)
