"""AvailSim's WAN election times, with small and full sample sizes."""

from __future__ import annotations

from statistics import fmean, stdev

import pytest

from splitbrain.reproduce.raft_wan import election_times_ms, wan_rows
from tests.reproduce.mismatches import wrong

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(("down", "mean"), [(0, 430), (1, 467), (2, 623)])
def test_mean_wan_election_times_match(down: int, mean: float) -> None:
    times = election_times_ms(down, 150)
    assert fmean(times) == pytest.approx(mean, abs=3 * stdev(times) / 150**0.5)


def test_different_logs_make_elections_longer() -> None:
    """One server of three can win: the two others' terms only disturb it (623 against 713 ms)."""
    same, differ = (fmean(election_times_ms(2, 300, differ=d)) for d in (False, True))
    assert differ > same + 30


def test_no_election_is_shorter_than_a_timeout_and_a_round_trip() -> None:
    """The majority of five needs two replies: the least timeout, and twice 30 ms at least."""
    assert min(election_times_ms(0, 100)) >= 300 + 60


@pytest.mark.long
def test_wan_results_match_at_full_size() -> None:
    rows = list(wan_rows())
    assert len(rows) == 2 + 4 + 4 + 3
    assert wrong(rows) == []
