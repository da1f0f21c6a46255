"""The closed-form split vote probability, checked by sampling and against simulated Raft."""

from __future__ import annotations

from random import Random

import pytest

from splitbrain.protocols.values import MS
from splitbrain.reproduce import raft_split_votes
from splitbrain.reproduce.comparison_table import Source
from splitbrain.reproduce.raft_split_votes import (
    CLUSTERS,
    LATENCIES,
    election_times,
    expected_election,
    mean_rows,
    published_rows,
    split_probability,
    splits,
    table_rows,
    variable_rows,
)
from splitbrain.sim.links.latency import Constant
from tests.reproduce.mismatches import wrong

pytestmark = pytest.mark.moderate


TABLE = {  # per cent, at the latencies .02 .05 .1 .15 .2 .3: computed independently
    (3, 3): (0.12, 0.73, 2.8, 6.08, 10.4, 21.6),
    (3, 2): (3.96, 9.75, 19.0, 27.75, 36.0, 51.0),
    (5, 4): (0.23, 1.4, 5.23, 10.95, 18.08, 34.83),
    (5, 3): (5.88, 14.26, 27.1, 38.59, 48.8, 65.7),
    (7, 5): (0.38, 2.26, 8.15, 16.48, 26.27, 47.18),
    (9, 7): (0.03, 0.38, 2.57, 7.38, 14.8, 35.29),
    (9, 5): (9.61, 22.62, 40.95, 55.63, 67.23, 83.19),
}


@pytest.mark.parametrize("cluster", TABLE, ids=str)
def test_split_probability_matches_known_values(cluster: tuple[int, int]) -> None:
    for latency, percent in zip(LATENCIES, TABLE[cluster], strict=True):
        assert 100 * split_probability(*cluster, latency) == pytest.approx(percent, abs=0.0051)


def test_split_probability_matches_monte_carlo() -> None:
    """Draw timeouts, and count who times out within a latency of the first."""
    rng, runs, n, s, latency = Random(1), 20_000, 5, 4, 0.2
    hits = 0
    for _ in range(runs):
        timeouts = sorted(rng.random() for _ in range(s))
        candidates = sum(t < timeouts[0] + latency for t in timeouts)
        hits += candidates > s - n // 2
    assert Source("s").chance("x", 100 * split_probability(n, s, latency), hits, runs).ok


def test_all_sizes_down_to_a_bare_majority() -> None:
    assert len(CLUSTERS) == len(set(CLUSTERS)) == 14
    assert all(2 * s > n >= s for n, s in CLUSTERS)


@pytest.mark.slow
def test_simulated_split_rate_matches_the_formula() -> None:
    rows = list(table_rows(150, clusters=((3, 2), (5, 4)), latencies=(0.05, 0.2)))
    assert len(rows) == 4
    assert wrong(rows) == []


@pytest.mark.slow
def test_another_number_of_servers_up_would_be_noticed() -> None:
    """3 of 5 split 27.1 % of their votes at 0.1, 4 of 5 only 5.2 %: far apart in 150 elections."""
    hits = splits(5, 3, Constant(10 * MS), 150)
    assert Source("s").chance("x", 27.1, hits, 150).ok
    assert not Source("s").chance("x", 5.23, hits, 150).ok


def test_no_latency_no_split_votes() -> None:
    assert splits(5, 5, Constant(0), 20) == 0


@pytest.mark.slow
def test_the_mean_time_of_elections() -> None:
    """Published form at p = 0: 1 + 1/(s + 1) + 2 l."""
    assert expected_election(5, 5, 0.0) == pytest.approx(1 + 1 / 6)
    assert expected_election(5, 4, 0.1) == pytest.approx(1.3 / (1 - 0.0523) + 0.1)
    rows = list(mean_rows(100))
    assert len(rows) == 7 + 2
    assert wrong(rows) == []


def test_election_takes_a_timeout_and_a_round_trip() -> None:
    times = election_times(3, 3, 0.1, 30, seed=5)
    assert 1.2 <= min(times) < 1.6
    assert election_times(3, 3, 0.1, 30, seed=5) == times


@pytest.mark.slow
@pytest.mark.parametrize("rows", [table_rows, published_rows, variable_rows, mean_rows])
@pytest.mark.long
def test_split_vote_results_match_at_full_size(rows: object) -> None:
    found = list(rows())  # type: ignore[operator]
    assert len(found) >= 2
    assert wrong(found) == []


def test_stated_probabilities_are_rounded_closed_forms() -> None:
    """Approximate published values, such as "about half", match within their rounding."""
    for n, s, latency, percent, rounding in raft_split_votes._PUBLISHED:
        exact = 100 * split_probability(n, s, latency)
        assert abs(exact - percent) <= rounding + 1e-9, (n, s, latency, exact)
